import { type ErrorCode, Prng } from '@ringset/base'
import { answer, errorPayload, type Packet } from '@ringset/protocol/packets'
import { RouteClient, type RouteEnv } from '@ringset/route-client'
import { compileTable } from '@ringset/routing-table/codec'
import { twoSetTable, uidsOf } from '@ringset/test/support/router-table.ts'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { BackendCalls } from '../logic-client.ts'
import { Backlog } from './backlog.ts'
import { allAnswered } from './batches.ts'
import type { BackendLink } from './call.ts'

const deadlineMs = 1_000

/** A back end and two sets in virtual time. Every 10 ms, the sets answer `perTick` requests. */
class World {
  view = twoSetTable()
  perTick = Number.POSITIVE_INFINITY
  downSet = ''
  sealedSlot = -1
  /** If set, messages with this text are rejected, and ordering within a session is enforced. */
  refusedText: string | undefined
  /** If set, messages are deduplicated. It has the device that stored each id. */
  devices: Map<number, string> | undefined
  knowsDevices = true
  /** The number of the next responses that are lost. */
  losesAnswers = 0
  readonly stored: string[] = []
  readonly sent: Packet[] = []
  readonly calls: BackendCalls
  readonly route: RouteClient
  readonly #inbox: [to: string, Packet][] = []
  #msgid = 0
  #position = 0

  constructor(link: Partial<BackendLink> = {}) {
    const env: RouteEnv = {
      nowMs: () => performance.now(),
      random: new Prng(1),
      bootId: 1,
      table: () => this.view,
      send: (to, sent) => {
        this.sent.push(sent)
        if (to.split('/')[1] !== this.downSet) this.#inbox.push([to, sent])
        return true
      }
    }
    const route = new RouteClient(env)
    const backlog = new Backlog(env, deadlineMs)
    this.route = route
    for (const setId of ['s1', 's2']) route.learn({ setId, replicaId: 1, term: 1 })
    this.calls = new BackendCalls({
      env,
      route,
      backlog,
      deadlineMs,
      ready: async () => {},
      isClosed: () => false,
      ...link
    })
    setInterval(() => {
      for (const [to, request] of this.#inbox.splice(0, this.perTick)) {
        const response = this.#answer(to, request)
        if (this.losesAnswers > 0) this.losesAnswers--
        else route.onPacket(to, response)
      }
      route.tick()
    }, 10)
  }

  setOf(uid: string): string {
    return this.view.owner(this.view.slotOf(uid))!.setId
  }

  /** Resolves with the msgid, or the error code. */
  note(uid: string, options = {}): Promise<number | ErrorCode> {
    return this.calls.append({ uid, to: uid, body: 'x' }, options).then(
      sent => sent.msgid,
      error => error.code
    )
  }

  /** Assigns the slots starting at `first` to s2, and the rest to s1. */
  divide(first: number): void {
    const table = this.view.table!
    const epoch = table.epoch + 1
    const runs = [
      { first: 0, count: first, setId: 's1', slotEpoch: epoch },
      { first, count: table.slotCount - first, setId: 's2', slotEpoch: epoch }
    ]
    this.view = compileTable({ ...table, epoch, runs })
    this.route.onTable()
  }

  /** Stops a set, and marks its routers as down in the table. An empty name ends the outage. */
  stop(setId: string): void {
    const table = this.view.table!
    const sets = table.sets.map(set => {
      const state = set.id === setId ? 'down' : 'up'
      return { ...set, routers: set.routers.map(one => ({ ...one, bootId: 1, state }) as const) }
    })
    this.downSet = setId
    this.view = compileTable({ ...table, epoch: table.epoch + 1, sets })
    this.route.onTable()
  }

  #answer(to: string, request: Packet): Packet {
    const refuse = (code: ErrorCode) => answer(request, 'ERROR', errorPayload(code))
    if (request.slot === this.sealedSlot) return refuse('SLOT_SEALED')
    if (request.kind === 'APPEND' && this.refusedText !== undefined) {
      const { order, body } = request.payload
      if (order!.after > this.#position) return refuse('OUT_OF_ORDER')
      if (`${body}` === this.refusedText) return refuse('TOO_MANY_KEYS')
      this.#position = order!.position
      this.stored.push(`${body}`)
    }
    if (request.kind === 'APPEND' && this.devices !== undefined) {
      const { clientMsgId, deviceId } = request.payload
      const first = this.devices.get(clientMsgId)
      this.devices.set(clientMsgId, first ?? deviceId)
      const sameDevice = this.knowsDevices ? first === deviceId : undefined
      if (first)
        return answer(request, 'APPEND_OK', { msgid: 1, duplicate: true, atMs: 1, sameDevice })
    }
    if (request.kind !== 'LOOKUP')
      return answer(request, 'APPEND_OK', { msgid: ++this.#msgid, duplicate: false, atMs: 1 })
    const { uids } = request.payload
    if (uids.some(uid => this.setOf(uid) !== to.split('/')[1])) return refuse('MOVED')
    if (uids.some(uid => this.view.slotOf(uid) === this.sealedSlot)) return refuse('SLOT_SEALED')
    const users = uids.map(uid => ({
      uid,
      routes: [],
      bannedSinceMs: 0,
      notBeforeMs: 0,
      changes: 0
    }))
    return answer(request, 'LOOKUP_OK', { users })
  }
}

/**
 * Advances virtual time and returns the promise's result. The promise must have settled by then.
 */
async function within<T>(timeMs: number, promise: Promise<T>): Promise<T> {
  await vi.advanceTimersByTimeAsync(timeMs)
  return await Promise.race([promise, Promise.reject(new Error('still pending'))])
}

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `user-${i}`)
const [ofS1, ofS2] = ['s1', 's2'].map(set => uidsOf(twoSetTable(), set, 1)[0]) as [string, string]

let world: World
beforeEach(() => {
  vi.useFakeTimers()
  world = new World()
})
afterEach(() => void vi.useRealTimers())

describe('a burst', () => {
  it('completes although it takes twice the default timeout', async () => {
    world.perTick = 5
    const results = await within(3_000, Promise.all(names(1_000).map(uid => world.note(uid))))
    expect(results.filter(result => typeof result === 'string')).toEqual([])
  })

  it('fails within the timeout if its set is down, and does not delay another set', async () => {
    world.downSet = 's2'
    const burst = Promise.all(names(400).map(() => world.note(ofS2)))
    expect(await within(20, world.note(ofS1))).toBe(1)
    const codes = await within(deadlineMs + 100, burst)
    expect([codes[0], codes.at(-1)]).toEqual(['TIMEOUT', 'SET_UNAVAILABLE'])
  })

  it('keeps the order of a session whose slot moves', async () => {
    const uid = names(100).find(name => world.setOf(name) === 's1' && world.view.slotOf(name) > 0)!
    world.perTick = 50
    const early = names(600).map(() => world.note(uid))
    await vi.advanceTimersByTimeAsync(10)
    world.divide(1)
    const msgids = await within(1_000, Promise.all([...early, world.note(uid)]))
    expect(msgids).toEqual(msgids.map((_, i) => i + 1))
  })

  it('to a sealed slot does not block the other slots of its set', async () => {
    world.sealedSlot = world.view.slotOf(ofS1)
    const other = uidsOf(world.view, 's1', 9).find(
      uid => world.view.slotOf(uid) !== world.sealedSlot
    )!
    for (const _ of names(500)) void world.note(ofS1)
    expect(await within(deadlineMs / 2, world.note(other))).toBe(1)
  })

  it('does not extend the timeout of a call behind it', async () => {
    world.downSet = 's1'
    for (const _ of names(400)) void world.note(ofS1, { timeoutMs: 60_000 })
    expect(await within(200, world.note(ofS1, { timeoutMs: 100 }))).toBe('OVERLOADED')
    expect(await within(deadlineMs + 100, world.note(ofS1))).toBe('SET_UNAVAILABLE')
  })

  it('sends nothing after an abort, and frees its places', async () => {
    const stop = new AbortController()
    world.downSet = 's1'
    const burst = Promise.all(names(300).map(() => world.note(ofS1, { signal: stop.signal })))
    await vi.advanceTimersByTimeAsync(20)
    const { length } = world.sent
    stop.abort()
    expect(new Set(await within(0, burst))).toEqual(new Set(['CANCELLED']))
    world.downSet = ''
    expect(await within(deadlineMs, world.note(ofS1))).toBe(1)
    expect(world.sent).toHaveLength(length + 1)
  })
})

describe('an outage', () => {
  it('fails calls fast, and never with TIMEOUT', async () => {
    world.stop('s2')
    const options = { timeoutMs: 120_000 }
    expect(await within(1_200, world.note(ofS2, options))).toBe('SET_INTERRUPTED')
    expect(await within(20, world.note(ofS2, options))).toBe('SET_UNAVAILABLE')
  })

  it('fails calls fast although waiting calls fill the queue of its set', async () => {
    const waiters = uidsOf(world.view, 's2', 1_000)
    world.downSet = 's2'
    for (const uid of waiters) void world.note(uid, { waitForSet: true })
    const earlier = world.note(waiters.at(-3)!, { timeoutMs: 120_000 })
    world.stop('s2')
    expect(await within(2_200, earlier)).toBe('SET_UNAVAILABLE')
    expect(await within(20, world.note(waiters.at(-1)!))).toBe('SET_UNAVAILABLE')
    const limited = world.note(waiters.at(-2)!, { waitForSet: true, timeoutMs: 100 })
    expect(await within(200, limited)).toBe('SET_UNAVAILABLE')
  })

  it.each([
    [true, 290],
    [false, 0]
  ])('that is not known yet ends the calls of a crowded caller (%s)', async (isCrowded, ended) => {
    const service = new World({
      backlog: undefined as never,
      charge: (_, send) => send(undefined, () => isCrowded)
    })
    service.downSet = 's2'
    const codes: unknown[] = []
    for (const uid of uidsOf(service.view, 's2', 300))
      void service.note(uid, { timeoutMs: 10_000 }).then(code => codes.push(code))
    await vi.advanceTimersByTimeAsync(4_000)
    expect(Math.min(codes.length, 290)).toBe(ended)
  })

  it('is waited for with waitForSet, up to the timeout', async () => {
    world.stop('s2')
    await vi.advanceTimersByTimeAsync(1_200)
    const patient = world.note(ofS2, { waitForSet: true })
    const limited = world.note(ofS2, { waitForSet: true, timeoutMs: 5_000 })
    expect(await within(4_900, Promise.race([limited, 'open']))).toBe('open')
    expect(await within(5_000, limited)).toMatch(/^(TIMEOUT|SET_UNAVAILABLE)$/)
    world.stop('')
    expect(await within(4_000, patient)).toBe(1)
  })

  it("is waited for by a group's requests that take several steps", async () => {
    world.stop('s2')
    await vi.advanceTimersByTimeAsync(1_200)
    const group = world.calls.group(ofS2, { uid: ofS2, waitForSet: true })
    const readers = group.readBy(1).catch(error => error.code)
    await vi.advanceTimersByTimeAsync(5_000)
    expect(await Promise.race([readers, 'open'])).toBe('open')
  })

  it('lets a waiting stream serve other sets up to its buffer, and then finish in order', async () => {
    world.stop('s2')
    const messages = names(600).map((body, i) => ({
      uid: 'shop',
      group: i % 2 ? ofS1 : ofS2,
      body
    }))
    const options = { timeoutMs: 120_000, waitForSet: true, readAhead: 400 }
    const results: unknown[] = []
    const consume = async () => {
      for await (const { message, error } of world.calls.appendAll(messages, options))
        results.push(error ?? message)
    }
    const consumed = consume()
    await vi.advanceTimersByTimeAsync(10_000)
    const toS1 = world.sent.filter(
      one => one.kind === 'APPEND' && one.payload.session.endsWith(ofS1)
    )
    expect([toS1.length, results.length]).toEqual([200, 0])
    world.stop('')
    await within(5_000, consumed)
    expect(results).toEqual(messages)
  })
})

describe('a result', () => {
  /** Sends a message. A set that is frozen receives it several times. */
  async function send(key: string | undefined, isFrozen: boolean) {
    world.devices ??= new Map()
    world.perTick = isFrozen ? 0 : Number.POSITIVE_INFINITY
    const message = { uid: ofS1, to: ofS1, body: 'x', ...(key && { key }) }
    const sending = world.calls.append(message, { timeoutMs: 10_000 })
    await vi.advanceTimersByTimeAsync(3_000)
    world.losesAnswers = Number(isFrozen)
    world.perTick = Number.POSITIVE_INFINITY
    const { duplicate, uncertain } = await within(100, sending)
    return uncertain ? 'uncertain' : duplicate
  }

  it('is a duplicate only after an earlier call, whatever the client has retried', async () => {
    expect(await send(undefined, true)).toBe(false)
    expect(await send('a', true)).toBe(false)
    expect(await send('a', true)).toBe(true)
    expect(await send('a', false)).toBe(true)
  })

  it('is uncertain after a retry, if the router cannot tell who stored the message', async () => {
    world.knowsDevices = false
    expect(await send('a', true)).toBe('uncertain')
    expect(await send('a', false)).toBe(true)
  })
})

describe('a batch', () => {
  const uids = names(1_000)
  const failed = async () =>
    (await within(2_000, world.calls.lookup(uids))).flatMap(({ uid, error }) => (error ? uid : []))

  it('needs a few requests, and keeps order and repeated names', async () => {
    const asked = [...uids.slice(1), uids[5]!]
    const users = allAnswered(await within(50, world.calls.lookup(asked)))
    expect(users.map(({ uid }) => uid)).toEqual(asked)
    expect(world.sent.length).toBeLessThanOrEqual(6)
  })

  it('fails only the names of a set that is down', async () => {
    world.downSet = 's2'
    expect(await failed()).toEqual(uids.filter(uid => world.setOf(uid) === 's2'))
  })

  it('fails only the names of a slot that stays sealed', async () => {
    world.sealedSlot = world.view.slotOf(uids[500]!)
    expect(await failed()).toEqual(uids.filter(uid => world.view.slotOf(uid) === world.sealedSlot))
  })

  it('is divided again when some of its slots have moved', async () => {
    setTimeout(() => world.divide(7), 5)
    expect(await failed()).toEqual([])
    expect(world.sent.length).toBeGreaterThan(6)
  })
})

describe('appendAll', () => {
  const notes = (count: number) => names(count).map(body => ({ uid: ofS1, to: ofS1, body }))
  const outcomeOf = (stream: PromiseLike<number>) =>
    within(
      500,
      Promise.resolve(stream).catch(error => error.code)
    )

  it('sends all messages when it is awaited', async () => {
    expect(await outcomeOf(world.calls.appendAll(notes(3)))).toBe(3)
    expect(world.sent).toHaveLength(3)
  })

  it.each([5, 127, 128])('stores nothing after the refused message %i', async position => {
    world.refusedText = `user-${position}`
    expect(await outcomeOf(world.calls.appendAll(notes(300)))).toBe('TOO_MANY_KEYS')
    expect(world.stored).toEqual(names(position))
  })

  it('sends only the messages before an invalid one', async () => {
    const messages = [...notes(2), null as never, ...notes(2)]
    expect(await outcomeOf(world.calls.appendAll(messages))).toBe('INVALID_ARGUMENT')
    expect(world.sent).toHaveLength(2)
  })

  it('skips a refused message with continueOnError, and still reports it', async () => {
    world.refusedText = 'user-1'
    const stream = world.calls.appendAll(notes(3), { continueOnError: true })
    expect(await outcomeOf(stream)).toBe('TOO_MANY_KEYS')
    expect(world.stored).toEqual(['user-0', 'user-2'])
  })

  it('sends nothing after its reader has left', async () => {
    const stream = world.calls.appendAll(notes(900))
    await within(10, stream.next())
    await stream.return!()
    const { length } = world.sent
    await vi.advanceTimersByTimeAsync(500)
    expect(world.sent).toHaveLength(length)
  })
})

it('reports that a call with an aborted signal had no effect', async () => {
  const kicked = world.calls.kick(ofS1, { signal: AbortSignal.abort() })
  await expect(kicked).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not-done' })
})
