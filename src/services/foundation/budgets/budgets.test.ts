import { RingsetError } from '@ringset/base'
import { waitMaxMs } from '@ringset/limits'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { Budgets, userPacing } from './budgets.ts'
import { type CallWork, chargedRequest, stepBytes, uncharged } from './call-work.ts'

const mib = 1024 * 1024
const clock = { nowMs: () => Date.now(), wallMs: () => Date.now() }
const rates = { readBytesPerSecondPerUser: mib, sendBytesPerSecondPerUser: 64 * 1024 }
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)

/** A request to a set that takes 10 ms. */
const read = (workBytes = 0, answer: unknown = undefined) =>
  chargedRequest(false, async meter => {
    await new Promise(resolve => setTimeout(resolve, 10))
    if (meter !== undefined) meter.bytes += workBytes
    return answer
  })

describe('the budget of a user', () => {
  let budgets: Budgets
  let ended: string[]

  /** Starts a call, whose name or error is added to `ended`. */
  function call(uid: string, name: string, task: () => Promise<unknown>): CallWork {
    const work = budgets.admit(uid)
    work.run(task).then(
      () => ended.push(name),
      error => ended.push(`${name} ${error.code}`)
    )
    return work
  }

  beforeEach(() => {
    vi.useFakeTimers()
    budgets = new Budgets(rates, clock)
    ended = []
  })
  afterEach(() => vi.useRealTimers())

  it('paces an operation that knows nothing of it, and not other users', async () => {
    call('eve', 'long', async () => {
      for (let i = 0; i < 6; i++) await read(mib)
    })
    await pass(100)
    call('ann', 'short', () => read())
    await pass(2_800)
    expect(ended).toEqual(['short'])
    await pass(300)
    expect(ended).toEqual(['short', 'long'])
  })

  it('lets few calls read at once, and refuses only those that have not begun', async () => {
    const twice = () => read(2 * mib).then(() => read())
    for (let i = 0; i < 100; i++) call('eve', `${i}`, twice)
    await pass(waitMaxMs + 10)
    expect(ended.filter(name => name.endsWith('RATE_LIMITED'))).toHaveLength(100 - userPacing.seats)
    expect(() => budgets.admit('eve')).toThrow(/the limit on request work/)
    await pass(5_000)
    expect(ended.filter(name => /^\d+$/.test(name))).toEqual(['0', '1', '2', '3'])
  })

  it('tells a request when other calls are short of the seat that it holds', async () => {
    const checks: (() => boolean)[] = []
    const hang = () =>
      chargedRequest(false, (_, isCrowded) => new Promise(() => checks.push(isCrowded!)))
    call('ann', 'first', hang)
    await pass(100)
    expect(checks[0]!()).toBe(false)
    for (let i = 0; i < userPacing.seats; i++) call('ann', 'more', hang)
    await pass(100)
    expect(checks[0]!()).toBe(true)
  })

  it('refuses no accepted call, and none that waits only for a slow set', async () => {
    const slow = () => chargedRequest(false, () => new Promise(done => setTimeout(done, 5_000)))
    for (let i = 0; i < 2 * userPacing.seats; i++) call('ann', 'slow', slow)
    const accepted = call('eve', 'accepted', async () => {
      await new Promise(resolve => setTimeout(resolve, 10))
      await accepted.pace()
    })
    accepted.accept()
    accepted.debit(8 * mib)
    await pass(10_100)
    expect(ended.sort()).toEqual(['accepted', ...Array(2 * userPacing.seats).fill('slow')])
  })

  it('delays bodies in their order, and refuses only one that would wait too long', async () => {
    const receive = (name: string, sizeBytes: number, isForHandler = false) =>
      budgets
        .receive('eve', isForHandler, async meter => meter(sizeBytes))
        .then(
          () => ended.push(name),
          error => ended.push(`${name} ${error.code}`)
        )
    for (const name of ['first', 'second', 'third']) void receive(name, 0.45 * mib)
    void receive('small', 1_000)
    void receive('handler', 60_000, true)
    await pass(6_500)
    expect(ended.sort()).toEqual(['first', 'handler', 'small', 'third RATE_LIMITED'])
    await pass(1_000)
    expect(ended.at(-1)).toBe('second')
  })

  it('charges the work of a request that fails', async () => {
    const work = call('eve', 'refused', () =>
      chargedRequest(false, async meter => {
        meter!.bytes = 5_000
        throw new RingsetError('NOT_MEMBER')
      })
    )
    await pass(1)
    expect([ended, work.spentBytes]).toEqual([['refused NOT_MEMBER'], stepBytes + 5_000])
  })

  it('begins no call while its client does not read the answers', async () => {
    const unread = call('eve', 'unread', () => read(0, Buffer.alloc(5 * mib)))
    await pass(10_000)
    call('eve', 'refused', () => read())
    await pass(waitMaxMs + 10)
    call('eve', 'later', () => read())
    await pass(1_000)
    expect(ended).toEqual(['unread', 'refused RATE_LIMITED'])
    unread.release()
    await pass(20)
    expect(ended.at(-1)).toBe('later')
  })

  it('keeps the order of the messages of a call', async () => {
    const sent: number[] = []
    const numbers = Array.from({ length: 2_000 }, (_, i) => i)
    call('eve', 'batch', () =>
      Promise.all(numbers.map(i => chargedRequest(true, async () => sent.push(i))))
    )
    await pass(10_000)
    expect(sent).toEqual(numbers)
  })

  it('does not delay shared work, or timers that outlive a call', async () => {
    call('eve', 'debt', async () => {
      await read(60 * mib)
      void uncharged(() => read()).then(() => ended.push('shared'))
      setTimeout(() => read().then(() => ended.push('timer')), 20)
    })
    await pass(100)
    expect(ended).toEqual(['debt', 'shared', 'timer'])
  })

  it('ends the steps of a call that is cancelled', async () => {
    const work = call('eve', 'left', () => read(60 * mib).then(() => read()))
    await pass(100)
    work.cancel(new RingsetError('BAD_REQUEST'))
    await pass(1)
    expect(ended).toEqual(['left BAD_REQUEST'])
  })
})
