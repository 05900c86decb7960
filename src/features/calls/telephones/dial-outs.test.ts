import { noMetrics, RingsetError, silentLog } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { callLimits } from '@ringset/protocol/features'
import { recordLimits } from '@ringset/protocol/packets'
import { featureLevels, highestLevel } from '@ringset/routing-table'
import type { ServiceContext } from '@ringset/services/foundation'
import { Records } from '@ringset/services/records'
import { type RecordPort, withReceipt } from '@ringset/services/testing'
import { MemoryMixer } from '@ringset/test/support/calls/memory-mixer.ts'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { callTargetOf } from '../call-access.ts'
import { CallStore } from '../call-store.ts'
import { callApi } from '../methods.ts'
import { DialOutPollers } from './dial-out-pollers.ts'
import { DialOuts, type DialRequest } from './dial-outs.ts'

const [a, b, c] = ['+49300001', '+49300002', '+49300003'] as const
const longUid = 'u'.repeat(64)
const place = callTargetOf('p2p/ann/ann')
const limitMs = 300_000
const never = new Promise<never>(() => {})

type Notice = { key: string; body: { customType: string; fields: Record<string, unknown> } }

/** Nodes with one record store and one media server, on a virtual clock. */
class World {
  readonly startMs = Date.now()
  readonly memory = new MemoryRecords(() => Date.now())
  readonly mixer = new MemoryMixer()
  readonly table = { level: highestLevel, clusterId: 'a', lineage: { mode: 'production' } }
  readonly notices = new Map<string, Notice['body']>()
  readonly api = this.node()
  entry = this.node()
  isBanned = false
  erasedAtMs = 0
  erasures = 0
  onNotice = (): void => {}

  node() {
    const node = { isUp: true, losesAnswers: 0 }
    const call = async (...request: Parameters<RecordPort['call']>) => {
      const answer = await (node.isUp ? this.memory.call(...request) : never)
      if (request[1] === 'RECORDS_WRITE' && node.losesAnswers-- > 0)
        throw new RingsetError('TIMEOUT')
      return answer
    }
    const records = new Records({ wallMs: () => Date.now(), call: call as RecordPort['call'] })
    const phone = {
      trunk: 'trunk',
      users: ['ann', longUid],
      allowedPrefixes: ['+49'],
      deniedPrefixes: ['+49900']
    }
    const context = {
      records,
      metrics: noMetrics,
      log: { warn() {} },
      clock: { wallMs: () => Date.now(), nowMs: () => Date.now() },
      config: {
        cluster: {},
        calls: { enabled: true, phone, mediaServers: [{ id: 'j', url: '' }] }
      },
      table: () => ({ table: this.table }),
      asUser: () => ({
        check: async () => {
          if (this.isBanned) throw new RingsetError('BANNED')
        }
      }),
      asBackend: () => ({
        append: async ({ key, body }: Notice) => {
          this.onNotice()
          this.notices.set(key, body)
        },
        erasure: async () => ({ finishedAtMs: this.erasedAtMs }),
        eraseUser: async () => this.erasures++
      })
    } as unknown as ServiceContext
    const store = new CallStore(context)
    const unreachable = new Proxy(this.mixer, { get: () => () => never })
    store.servers.get = () => (node.isUp ? this.mixer : unreachable) as never
    const pollers = new DialOutPollers(context, store)
    store.runTasks(
      async () => false,
      stored => pollers.takeOver(stored)
    )
    return Object.assign(node, { records, store, dialOuts: new DialOuts(context, store) })
  }

  dial(numbers: string[], key = 'key', more: Partial<DialRequest> = {}, node = this.api) {
    const idempotency = { id: key, contentId: `${key} ${numbers}` }
    const request = { uid: 'ann', numbers, ringMs: 30_000, limitMs, idempotency }
    return node.dialOuts.start({ ...request, ...more })
  }

  /** Dials as the API does, with a receipt. */
  async call(numbers: string[], key = 'key', node = this.api, name = 'shop') {
    const config = { limits: { idempotencyWindowMs: 86_400_000 } }
    const ports = { ...node, tokenKeys: { value: [Buffer.from('a')] }, config, log: silentLog }
    const idempotency = { given: key, id: key, contentId: `${key} ${numbers}` }
    const caller = { name, via: 'api' } as const
    const { retry, sharesKeys } = callApi.methods.dialConference!
    const call = { retry, sharesKeys, caller, idempotency, names: ['ann'] }
    return (await withReceipt(ports, call, () => this.dial(numbers, key, {}, node))).answer
  }

  /** Dials the numbers, and makes every phone answer immediately. */
  async connect(...numbers: string[]) {
    const dialed = await this.dial(numbers)
    await this.pass(1_000)
    for (const number of numbers) this.mixer.answer(number)
    await this.pass(3_000)
    return dialed
  }

  async pass(timeMs: number): Promise<void> {
    for (let leftMs = timeMs; leftMs > 0; leftMs -= 1_000) {
      await vi.advanceTimersByTimeAsync(1_000)
      const due = [...this.memory.stored.values()].filter(({ dueAtMs }) => dueAtMs <= Date.now())
      if (this.entry.isUp)
        void this.entry.records.runDue(
          async () => ({ records: due, next: '' }),
          () => {}
        )
    }
  }

  /** The notices after the start. */
  get steps(): string[] {
    return [...this.notices.values()]
      .slice(1)
      .map(({ customType, fields }) =>
        [customType.replace('ringset.call.', ''), fields.number, fields.reason].filter(Boolean)
      )
      .map(words => words.join(' '))
  }
}

let world: World
beforeEach(() => {
  vi.useFakeTimers()
  world = new World()
})
afterEach(() => void vi.useRealTimers())

it('a refused session timer is retried a bounded number of times, and then reported', async () => {
  await world.dial([a, b])
  for (let i = 0; i < 6; i++) {
    await world.pass(1_000)
    if (world.mixer.connected().includes(a)) world.mixer.hangUp(a, 'failed', 422)
  }
  expect(world.mixer.dialed).toEqual([a, b, a, a, a, a])
  expect([...world.notices.values()].at(-1)!.fields).toMatchObject({ sipStatus: 422 })
  expect(await world.entry.store.refusals.recent()).toMatchObject([{ sipStatus: 422 }])
})

it('a denied prefix wins over an allowed one', async () => {
  await expect(world.dial([a, '+49900123456'])).rejects.toMatchObject({ code: 'CALL_NOT_ALLOWED' })
})

it('three telephones talk until fewer than two remain', async () => {
  const { mixer } = world
  const { id } = await world.connect(a, b, c)
  mixer.hangUp(a)
  await world.pass(100_000)
  expect(mixer.connected()).toEqual([b, c])
  mixer.hangUp(c)
  await world.pass(2_000)
  expect([mixer.connected(), mixer.rooms.size]).toEqual([[], 0])
  expect(world.steps).toEqual([
    `leg.answered ${a}`,
    `leg.answered ${b}`,
    'answered',
    `leg.answered ${c}`,
    `leg.ended ${a} completed`,
    `leg.ended ${c} completed`,
    `leg.ended ${b} stopped`,
    'ended completed'
  ])
  await world.pass(130_000)
  expect([...world.memory.stored.values()].map(({ key }) => key)).toEqual([`u/dial-receipt/${id}`])
})

it.each([
  ['busy', 'missed busy'],
  ['declined', 'ended declined'],
  ['failed', 'ended failed']
] as const)('a call of two ends when one side is %s', async (reason, last) => {
  await world.dial([a, b])
  await world.pass(1_000)
  world.mixer.hangUp(b, reason)
  await world.pass(1_000)
  expect(world.steps).toEqual([`leg.ended ${b} ${reason}`, `leg.ended ${a} stopped`, last])
  expect(world.mixer.connected()).toEqual([])
})

it('two continue when the third does not answer', async () => {
  await world.dial([a, b, c])
  await world.pass(1_000)
  for (const number of [a, c]) world.mixer.answer(number)
  await world.pass(28_000)
  expect(world.mixer.connected()).toEqual([a, b, c])
  await world.pass(3_000)
  expect(world.mixer.connected()).toEqual([a, c])
  expect(world.steps.at(-1)).toBe(`leg.ended ${b} missed`)
})

it('a telephone whose sound does not arrive has failed', async () => {
  world.mixer.mix = async () => {}
  await world.connect(a, b)
  await world.pass(20_000)
  expect(world.steps.at(-1)).toBe('ended failed')
})

it.each(['no node', 'the starting node'])('the call lasts for its time if %s fails', async who => {
  const { limitAtMs } = await world.connect(a, b)
  world.api.isUp = who === 'no node'
  await world.pass(limitAtMs - callLimits.hangUpMs - 1_000 - Date.now())
  expect(world.mixer.connected()).toEqual([a, b])
  await world.pass(3_000)
  expect([world.mixer.connected(), world.mixer.dialed]).toEqual([[], [a, b]])
  expect(world.steps.at(-1)).toBe('ended stopped')
})

it.each([5, 200, 234, 236, 260, 292])(
  'no telephone outlives the limit if all nodes crash after %i s',
  async seconds => {
    const { limitAtMs } = await world.connect(a, b)
    await world.pass(world.startMs + seconds * 1_000 - Date.now())
    expect(world.mixer.connected()).toEqual([a, b])
    world.api.isUp = false
    world.entry.isUp = false
    await world.pass(limitAtMs - Date.now())
    expect(world.mixer.connected()).toEqual([])

    await world.pass(600_000)
    world.entry = world.node()
    await world.pass(2_000)
    const last = [...world.notices.values()].at(-1)!.fields
    expect(last.reason).toBe(seconds < 230 ? 'lost' : 'stopped')
    expect(last.durationMs).toBeLessThan(Math.min(limitMs, (seconds + 65) * 1_000))
    expect([world.mixer.rooms.size, world.mixer.dialed]).toEqual([0, [a, b]])
  }
)

it('a hang-up is noticed even when the links may no longer be used', async () => {
  await world.connect(a, b)
  await world.pass(limitMs - 40_000)
  world.mixer.hangUp(a)
  await world.pass(2_000)
  expect([world.mixer.connected(), world.steps.at(-1)]).toEqual([[], 'ended completed'])
})

it('an answer is kept while the set is down, and a longer outage ends the call', async () => {
  await world.dial([a, b])
  await world.pass(1_000)
  for (const number of [a, b]) world.mixer.answer(number)
  world.memory.isDown = () => true
  await world.pass(20_000)
  world.memory.isDown = undefined
  await world.pass(40_000)
  expect([world.mixer.connected(), world.steps.length]).toEqual([[a, b], 3])
  world.memory.isDown = () => true
  await world.pass(65_000)
  expect(world.mixer.connected()).toEqual([])
})

it.each([10_000, limitMs - 40_000])('a media server that fails at %i ms loses it', async atMs => {
  await world.connect(a, b)
  await world.pass(atMs)
  world.mixer.isDown = true
  await world.pass(3_000)
  expect(world.steps.slice(3)).toEqual([`leg.ended ${a} lost`, `leg.ended ${b} lost`, 'ended lost'])
})

it('a ban of the user ends the call', async () => {
  await world.connect(a, b)
  world.isBanned = true
  await world.pass(5_000)
  expect([world.mixer.connected(), world.steps.at(-1)]).toEqual([[], 'ended stopped'])
})

it('an erasure is repeated after a notice that it may have missed, and ends the numbers', async () => {
  await world.connect(a, b, c)
  world.onNotice = () => {
    world.erasedAtMs ||= Date.now()
  }
  world.mixer.hangUp(a)
  await world.pass(2_000)
  expect([world.erasures, world.steps.at(-1)]).toEqual([1, `leg.ended ${a} completed`])
  world.notices.clear()
  world.isBanned = true
  await world.pass(5_000)
  expect([world.erasures, world.notices.size]).toEqual([1, 3])
  expect(JSON.stringify([...world.notices])).not.toContain('+49')
})

it('a retry dials nothing: at once, at another node, with a new API key, after the end', async () => {
  const retry = () => world.call([a, b], 'key', world.entry, 'rotated')
  const dialed = world.call([a, b])
  await expect(retry()).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_IN_USE' })
  const first = await dialed
  expect(await retry()).toEqual(first)
  await expect(world.call([a, c], 'other')).rejects.toMatchObject({ code: 'LINE_BUSY' })
  await world.pass(600_000)
  expect(await retry()).toEqual(first)
  await expect(world.call([a, c])).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' })
  await world.pass(1_000)
  expect(world.mixer.dialed).toEqual([a, b])
})

it('a retry without a receipt, as with servers of 5.0.0, dials nothing, also later', async () => {
  world.table.level = featureLevels.retryIds - 1
  const retry = () => world.dial([a, b], 'key', {}, world.entry)
  const both = Promise.all([world.dial([a, b]), retry()])
  await world.pass(1_000)
  const [first, second] = await both
  expect(second).toEqual(first)
  await expect(world.dial([a, c], 'other')).rejects.toMatchObject({ code: 'LINE_BUSY' })
  await world.pass(600_000)
  world.table.level = highestLevel
  expect(await world.call([a, b])).toEqual(first)
  await expect(world.dial([a, c])).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' })
  await world.pass(1_000)
  expect(world.mixer.dialed).toEqual([a, b])
})

it('a write whose answer is lost still dials once', async () => {
  world.api.losesAnswers = 1
  await world.connect(a, b)
  expect([world.mixer.connected(), world.mixer.dialed]).toEqual([
    [a, b],
    [a, b]
  ])
})

it('a node that crashes before it has dialed leaves a failed call', async () => {
  world.mixer.dialing = never
  const dialed = await world.call([a, b])
  world.api.isUp = false
  world.mixer.dialing = undefined
  expect(await world.call([a, b], 'key', world.entry)).toEqual(dialed)
  await world.pass(32_000)
  expect([world.mixer.dialed, world.steps.at(-1)]).toEqual([[], 'ended failed'])
})

it.each([false, true])('an end during the dialing hangs up (next call: %s)', async hasNext => {
  world.mixer.dialing = pause(500)
  const { id } = await world.dial([a, b])
  await world.entry.store.apply(place, { type: 'end', id, reason: 'stopped' })
  world.mixer.dialing = undefined
  const next = hasNext ? [c, `${c}0`] : []
  if (hasNext) await world.dial(next, 'next')
  await world.pass(1_000)
  expect(world.mixer.dialed).toEqual([...next, a, b])
  expect([world.mixer.connected(), world.mixer.rooms.size]).toEqual([next, Number(hasNext)])
})

it('a device of the user neither joins the call nor replaces it', async () => {
  const { id } = await world.connect(a, b)
  const device = { uid: 'ann', leg: '0', signInId: 1, id }
  const call = { id: 'own', place: place.id, kind: 'phone', hasVideo: false } as const
  const { store } = world.entry
  await expect(
    store.apply(place, { ...device, type: 'start', call, isPeerBusy: false })
  ).rejects.toMatchObject({ code: 'CALL_FULL' })
  await expect(store.apply(place, { ...device, type: 'answer' })).rejects.toMatchObject({
    code: 'CALL_OVER'
  })
  expect(world.mixer.connected()).toEqual([a, b])
})

it('a refused request stores nothing and dials nothing', async () => {
  const codeOf = (...request: Parameters<World['dial']>) =>
    world.dial(...request).catch(({ code }) => code)
  const nine = Array.from({ length: 9 }, (_, i) => `${a}${i}`)
  for (const numbers of [[a], [a, a], nine, [a, `${b}@elsewhere`], [a, `${b}\n`]])
    expect(await codeOf(numbers)).toBe('BAD_REQUEST')
  expect(await codeOf([a, b], 'key', { limitMs: 96_000 })).toBe('BAD_REQUEST')
  expect(await codeOf([a, '+19005550100'])).toBe('CALL_NOT_ALLOWED')
  expect(await codeOf([a, b], 'key', { uid: 'bob' })).toBe('CALL_NOT_ALLOWED')
  world.memory.onCall = kind => {
    if (kind === 'RECORDS_WRITE') throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
  }
  expect(await codeOf([a, b])).toBe('CALL_NOT_ALLOWED')
  world.memory.onCall = () => {}
  world.mixer.isDown = true
  expect(await codeOf([a, b])).toBe('MEDIA_FAILED')
  const codes = await Promise.all(Array.from({ length: 12 }, () => codeOf([a, b])))
  expect(codes.at(-1)).toBe('RATE_LIMITED')
  world.table.lineage.mode = 'trial'
  expect(await codeOf([a, b])).toBe('CALL_NOT_ALLOWED')
  expect([world.memory.stored.size, world.mixer.dialed]).toEqual([0, []])
})

it('the largest conference fits its record', async () => {
  const numbers = Array.from(
    { length: callLimits.telephones },
    (_, i) => `+49${'1'.repeat(12)}${i}`
  )
  await world.dial(numbers, 'key', { uid: longUid })
  await world.pass(1_000)
  for (const number of numbers) world.mixer.answer(number)
  await world.pass(limitMs)
  expect(world.steps).toHaveLength(2 * numbers.length + 2)
  for (const { value } of world.memory.stored.values())
    expect(value.length).toBeLessThan(recordLimits.valueBytes - 1_000)
})
