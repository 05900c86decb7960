/*
 * The flow control of a back end as a state machine: its lanes, its ordered appends and its route
 * client run in virtual time against a set that fails in seeded ways. After the last fault, every
 * queue must drain, and every place must be free.
 */

import { type ErrorCode, Prng } from '@ringset/base'
import { answer, errorPayload, type Packet } from '@ringset/protocol/packets'
import { RouteClient, type RouteEnv } from '@ringset/route-client'
import { compileTable } from '@ringset/routing-table/codec'
import { pick } from '@ringset/test/support/random-cases.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { sample } from '@ringset/test/support/sample.ts'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { BackendCalls } from '../logic-client.ts'
import { Backlog } from './backlog.ts'
import type { BackendCallOptions } from './call.ts'

const deadlineMs = 10_000
const refusals = ['NO_LEADER', 'OVERLOADED', 'SLOT_SEALED', 'PROPOSAL_DROPPED'] as const
/**
 * `frozen` routers read requests later, `silent` ones drop them, and `mute` ones drop responses.
 * `full` links accept only a few requests.
 */
const states = ['serving', 'off', 'frozen', 'silent', 'mute', 'full', ...refusals] as const

class World {
  readonly route: RouteClient
  readonly calls: BackendCalls
  /** The requests that the routers have not read yet. */
  readonly inbox: [to: string, Packet][] = []
  /** The bodies of the stored messages, by session. */
  readonly stored = new Map<string, string[]>()
  readonly #voters: number
  readonly #positions = new Map<string, number>()
  #view
  #state: (typeof states)[number] = 'serving'
  #leader = 1
  #term = 1

  constructor(seed: number, voters: number, firstWindow = 256) {
    this.#voters = voters
    this.#view = oneSetTable(voters)
    const env: RouteEnv = {
      nowMs: () => performance.now(),
      random: new Prng(seed),
      bootId: 1,
      table: () => this.#view,
      send: (to, sent) => {
        if (this.#state === 'off' || (this.#state === 'full' && this.inbox.length >= 2))
          return false
        return this.inbox.push([to, sent]) > 0
      }
    }
    const route = new RouteClient(env, { firstWindow, minWindow: Math.min(firstWindow, 16) })
    const link = { env, route, backlog: new Backlog(env, deadlineMs), deadlineMs }
    this.route = route
    this.calls = new BackendCalls({ ...link, ready: async () => {}, isClosed: () => false })
    setInterval(() => {
      for (const [to, request] of this.inbox.splice(0, this.#state === 'frozen' ? 0 : 50)) {
        if (this.#state === 'silent') continue
        const response = this.#answer(to, request)
        if (this.#state !== 'mute') route.onPacket(to, response)
      }
      route.tick()
    }, 20)
  }

  enter(state: (typeof states)[number]): void {
    const changesLinks = (state === 'off') !== (this.#state === 'off')
    this.#state = state
    if (!changesLinks) return
    this.inbox.length = 0
    for (let id = 1; id <= this.#voters; id++) this.route.onPeer(`router/s1/${id}`, state !== 'off')
  }

  elect(): void {
    this.#leader = (this.#leader % this.#voters) + 1
    this.#term++
  }

  /** Publishes a table with this state of all routers. */
  report(state: 'up' | 'down'): void {
    const table = this.#view.table!
    const sets = table.sets.map(set => ({
      ...set,
      routers: set.routers.map(router => ({ ...router, bootId: 1, state }))
    }))
    this.#view = compileTable({ ...table, epoch: table.epoch + 1, sets })
    this.route.onTable()
  }

  /** Resolves with `stored`, or the error code. */
  note(uid: string, body: string, options: BackendCallOptions = {}): Promise<string> {
    return this.calls.append({ uid, to: uid, body }, options).then(
      () => 'stored',
      error => error.code
    )
  }

  #answer(to: string, request: Packet): Packet {
    const refuse = (code: ErrorCode, more = {}) =>
      answer(request, 'ERROR', { ...errorPayload(code), ...more })
    const refusal = refusals.find(code => code === this.#state)
    if (refusal !== undefined) return refuse(refusal)
    const hint = { setId: 's1', replicaId: this.#leader, term: this.#term }
    if (to !== `router/s1/${this.#leader}`) return refuse('NOT_LEADER', { hint })
    if (request.kind !== 'APPEND') return answer(request, 'LOOKUP_OK', { users: [] }, this.#term)
    const { session, order, body } = request.payload
    const position = this.#positions.get(session) ?? 0
    if (order!.after > position) return refuse('OUT_OF_ORDER')
    if (order!.position > position) {
      this.#positions.set(session, order!.position)
      this.stored.set(session, [...(this.stored.get(session) ?? []), `${body}`])
    }
    return answer(request, 'APPEND_OK', { msgid: 1, duplicate: false, atMs: 1 }, this.#term)
  }
}

async function pass(ms: number): Promise<void> {
  for (let leftMs = ms; leftMs >= 0; leftMs -= 100) {
    await vi.advanceTimersByTimeAsync(0)
    vi.advanceTimersByTime(Math.min(leftMs, 100))
  }
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

/** Resolves with the result of `work`, or with `stuck` after 30 s. */
async function settled<T>(work: PromiseLike<T>): Promise<T | 'stuck'> {
  let result: T | 'stuck' = 'stuck'
  void work.then(value => {
    result = value
  })
  for (let i = 0; i < 150 && result === 'stuck'; i++) await pass(200)
  return result
}

/** Checks that the lane, the window and the search for a leader have all their places. */
async function expectFreePlaces(world: World, voters: number): Promise<void> {
  await pass(3_000)
  expect([world.route.pending, world.route.lacksLeader]).toEqual([0, false])
  expect(await settled(world.note('ann', ''))).toBe('stored')
  world.enter('off')
  world.enter('serving')
  const probing = numbers(16).map(i => world.note(`free${i}`, ''))
  await pass(0)
  expect(world.inbox.length).toBeGreaterThanOrEqual(Math.min(voters, 2))
  expect(await settled(Promise.all(probing))).toEqual(Array(16).fill('stored'))
}

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

it('resumes after each of many outages of its only server', async () => {
  let world = new World(0, 1)
  const random = new Prng(1)
  for (const outage of sample(numbers(100), 20)) {
    // The windows of a new back end are the largest.
    if (outage % 2 === 1) {
      vi.clearAllTimers()
      world = new World(outage, 1)
    }
    const messages = numbers(600).map(i => ({ uid: `u${outage}-${i}`, to: 'ann', body: 'x' }))
    expect(await settled(world.note('ann', ''))).toBe('stored')
    world.enter('off')
    const sending = world.calls.appendAll(messages, { waitForSet: true }).then(count => count)
    await pass(20_000 + random.below(100))
    // The link opens before the node leads.
    world.enter('frozen')
    await pass(random.below(100))
    world.enter('NO_LEADER')
    await pass(random.below(500))
    world.elect()
    world.enter('serving')
    expect(await settled(sending), `outage ${outage}`).toBe(600)
  }
  await expectFreePlaces(world, 1)
}, 600_000)

it.each(sample(numbers(70), 24))('drains with seed %i', async seed => {
  const random = new Prng(seed)
  const voters = pick(random, [1, 3])
  const world = new World(seed, voters, pick(random, [2, 16, 256]))
  const patient: Promise<string>[] = []
  const others: Promise<string>[] = []
  let stop = new AbortController()
  let count = 0
  const burst = (results: Promise<string>[], options: BackendCallOptions): void => {
    const users = pick(random, [1, 5, 1_000])
    for (const i of numbers(pick(random, [1, 20, 300])))
      results.push(world.note(`u${i % users}`, `${count++}`, options))
  }
  const steps = [
    () => world.enter(pick(random, states)),
    () => world.enter(pick(random, ['off', 'frozen', 'NO_LEADER', 'serving'] as const)),
    () => world.elect(),
    () => world.report(pick(random, ['up', 'down'] as const)),
    () => burst(patient, { waitForSet: true }),
    () => burst(others, { waitForSet: true, signal: stop.signal }),
    () => burst(others, { waitForSet: random.below(2) === 0, timeoutMs: 1 + random.below(5_000) }),
    () => {
      stop.abort()
      stop = new AbortController()
    }
  ]
  for (const _ of numbers(30)) {
    pick(random, steps)()
    await pass(random.below(pick(random, [1, 100, 4_000])))
  }
  world.enter('serving')
  expect(await settled(Promise.all(patient))).toEqual(patient.map(() => 'stored'))
  expect(await settled(Promise.all(others))).not.toBe('stuck')
  for (const bodies of world.stored.values())
    expect(bodies).toEqual([...new Set(bodies)].sort((a, b) => Number(a) - Number(b)))
  await expectFreePlaces(world, voters)
})
