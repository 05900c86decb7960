import { RingsetError, retryIdMs, retryIdPrefix, silentLog } from '@ringset/base'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { idempotencyOf, type Retry } from '../foundation/routes/idempotency.ts'
import { claimMs, withReceipt } from './receipts.ts'

const dayMs = 86_400_000

interface Attempt {
  key?: string
  request?: object
  retry?: Retry
  actsAs?: string
  names?: string[]
  run?: () => Promise<object>
}

/** Servers that share nothing but the records. */
function setUp() {
  const clock = { nowMs: 1_000 }
  const store = new MemoryRecords(() => clock.nowMs)
  const tokenKeys = { value: [Buffer.from('first')] }
  const config = { limits: { idempotencyWindowMs: dayMs } }
  const ports = { records: store.records, tokenKeys, config, log: silentLog }
  let runs = 0
  async function attempt(given: Attempt = {}): Promise<unknown> {
    const { key = 'k', request = {}, retry = 'stored', actsAs, names = ['ann'] } = given
    const caller = { name: 'shop', via: 'api', ...(actsAs && { actsAs }) } as const
    const call = { caller, retry, names, idempotency: idempotencyOf('BanUser', request, key) }
    return await withReceipt(ports, call, given.run ?? (async () => ({ run: ++runs }))).then(
      ({ answer }) => answer,
      error => error.code
    )
  }
  /** Begins an attempt that ends only with `finish`. */
  async function begin(given: Attempt = {}) {
    const [started, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<object>()]
    const run = () => Promise.resolve(started.resolve()).then(() => answer.promise)
    const result = attempt({ ...given, run })
    onTestFinished(() => answer.resolve({}))
    await started.promise
    return { result, finish: answer.resolve }
  }
  return { clock, store, tokenKeys, attempt, begin }
}

const failing = (code: 'TIMEOUT' | 'NOT_MEMBER') => () => Promise.reject(new RingsetError(code))

it.each([
  ['a key', 'k', dayMs],
  ['a retry id', `${retryIdPrefix}1`, retryIdMs]
])('replays the answer for %s until it expires', async (_, key, lifetimeMs) => {
  const { clock, attempt } = setUp()
  expect(await attempt({ key })).toEqual({ run: 1 })
  clock.nowMs += lifetimeMs - 1
  expect(await attempt({ key })).toEqual({ run: 1 })
  expect(await attempt({ key, request: { other: true } })).toBe('IDEMPOTENCY_KEY_REUSED')
  clock.nowMs++
  expect(await attempt({ key })).toEqual({ run: 2 })
})

it("gives no caller another's answer", async () => {
  const { attempt } = setUp()
  const answers = [
    await attempt(),
    await attempt({ actsAs: 'ann' }),
    await attempt({ actsAs: 'bo' })
  ]
  expect(answers).toEqual([1, 2, 3].map(run => ({ run })))
})

it('encrypts an answer, and never runs its call again under a new secret', async () => {
  const { store, tokenKeys, attempt } = setUp()
  const answer = { secret: 'rsk_'.repeat(5_000) }
  await attempt({ run: async () => answer })
  const sealed = [...store.stored.values()].map(({ value }) => JSON.parse(`${value}`).sealed)
  expect(Buffer.from(sealed.join(''), 'base64url').includes('rsk_rsk_')).toBe(false)
  tokenKeys.value.unshift(Buffer.from('second'))
  expect(await attempt()).toEqual(answer)
  tokenKeys.value.pop()
  expect(await attempt()).toBe('CALL_INTERRUPTED')
})

it('does not run a call again whose answer was too long to store', async () => {
  const { attempt } = setUp()
  await attempt({ run: async () => ({ text: 'x'.repeat(300_000) }) })
  expect(await attempt()).toBe('CALL_INTERRUPTED')
})

it.each([
  ['stored', 'TIMEOUT', { run: 1 }],
  ['once', 'NOT_MEMBER', { run: 1 }],
  ['once', 'TIMEOUT', 'CALL_INTERRUPTED']
] as const)(
  'a call that is %s, and has failed with %s, then gives %j',
  async (retry, code, next) => {
    const { attempt } = setUp()
    expect(await attempt({ retry, run: failing(code) })).toBe(code)
    expect(await attempt({ retry })).toEqual(next)
  }
)

it.each([
  ['stored', { run: 1 }],
  ['once', 'CALL_INTERRUPTED']
] as const)('a call that is %s, and whose server has died, gives %j', async (retry, next) => {
  const { clock, attempt, begin } = setUp()
  await begin({ retry })
  expect(await attempt({ retry })).toBe('IDEMPOTENCY_KEY_IN_USE')
  clock.nowMs += claimMs
  expect(await attempt({ retry })).toEqual(next)
})

it('keeps the claim of a long call', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const { clock, attempt, begin } = setUp()
  const { result, finish } = await begin()
  for (let step = 0; step < 6; step++) {
    clock.nowMs += claimMs / 2
    await vi.advanceTimersByTimeAsync(claimMs / 2)
    expect(await attempt()).toBe('IDEMPOTENCY_KEY_IN_USE')
  }
  finish({ long: true })
  expect([await result, await attempt()]).toEqual([{ long: true }, { long: true }])
})

it('runs one of several concurrent attempts', async () => {
  const { attempt } = setUp()
  const results = await Promise.all([attempt(), attempt(), attempt()])
  expect(results.filter(one => one !== 'IDEMPOTENCY_KEY_IN_USE')).toContainEqual({ run: 1 })
  expect(await attempt({ key: 'other' })).toEqual({ run: 2 })
})

it.each([
  ['STORAGE_QUOTA_EXCEEDED', 'TOO_MANY_KEYS'],
  ['DISK_NEARLY_FULL', 'DISK_NEARLY_FULL'],
  ['SET_UNAVAILABLE', 'SET_UNAVAILABLE']
] as const)('%s blocks no revocation', async (cause, code) => {
  const { store, attempt } = setUp()
  store.onCall = () => {
    throw new RingsetError(cause)
  }
  expect([await attempt(), await attempt({ retry: 'revokes' })]).toEqual([code, { run: 1 }])
})
