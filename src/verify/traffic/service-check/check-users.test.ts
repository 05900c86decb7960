import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { refusal } from '@ringset/route-client'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { CheckUsers, refused } from './check-users.ts'

const newUsers = (): CheckUsers =>
  new CheckUsers({
    addresses: [],
    webAddresses: [],
    origin: undefined,
    secret: Buffer.alloc(32),
    signal: new AbortController().signal
  })

async function problemsOf(error: RingsetError): Promise<number> {
  const users = newUsers()
  await refused(users, 'write to others', 'FORBIDDEN', () => Promise.reject(error))
  return users.wrong.length + users.late.length
}

describe('a message that must be refused', () => {
  it.each([false, true])('needs the expected reason; retried: %s', async retried => {
    expect(await problemsOf(refusal(new RingsetError('FORBIDDEN'), retried))).toBe(0)
    expect(await problemsOf(refusal(new RingsetError('BAD_SESSION'), retried))).toBe(1)
  })

  it('needs a response', async () => {
    expect(await problemsOf(new RingsetError('CANCELLED'))).toBe(1)
  })
})

describe('a step', () => {
  beforeEach(() => vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
  afterEach(() => vi.useRealTimers())

  /** Whether a step that waits for twenty results, one after the other, is awaited to its end. */
  async function ends(resultMs: number): Promise<boolean> {
    const users = newUsers()
    const step = async (): Promise<void> => {
      for (let i = 0; i < 20; i++) await users.result('a result', pause(resultMs))
    }
    const hasEnded = users.untilStalled(step())
    await vi.advanceTimersByTimeAsync(200_000)
    return await hasEnded
  }

  it('may take any time while its results arrive', async () => {
    expect(await ends(5_000)).toBe(true)
  })

  it('may take any time while its results arrive late', async () => {
    expect(await ends(10_000)).toBe(true)
  })

  it('is abandoned if no result arrives', async () => {
    expect(await ends(3_600_000)).toBe(false)
  })
})
