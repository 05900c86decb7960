import { noMetrics } from '@ringset/base'
import { entry } from '@ringset/control/config'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { type Attempt, GuessLimits } from './guess-limits.ts'
import { PrefixScheduler } from './prefix-queue.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const hashMs = 200

/** The default limits and the hashing queue, after 20 s of 50 guesses per second. */
async function attacked(guessOf: (i: number) => [name: string, address: string]) {
  const limits = new GuessLimits(entry.parse({}), { nowMs: () => Date.now(), metrics: noMetrics })
  const hashes = new PrefixScheduler(1)
  const hash = ({ path }: Attempt) =>
    hashes.run(path, () => new Promise(resolve => setTimeout(resolve, hashMs)))
  const guesses = { sent: 0, checked: 0 }
  setInterval(async () => {
    const attempt = await limits.admitUnknown(...guessOf(guesses.sent++)).catch(() => undefined)
    if (attempt) await hash(attempt).then(() => guesses.checked++, attempt.forget)
  }, 20)
  await vi.advanceTimersByTimeAsync(20_000)
  const signsIn = async (admitted: Attempt | Promise<Attempt>, withinMs: number) => {
    const done = vi.fn()
    void Promise.resolve(admitted).then(attempt => hash(attempt).then(attempt.forget).then(done))
    await vi.advanceTimersByTimeAsync(withinMs)
    expect(done).toHaveBeenCalled()
  }
  return { limits, guesses, signsIn }
}

const inOnePrefix = (i: number): string => `2001:db8:0:${(i % 256).toString(16)}::1`

it('admits 20 of 20 new devices while one /56 guesses unknown names', async () => {
  const { limits, signsIn } = await attacked(i => [`unknown${i}`, inOnePrefix(i)])
  for (let i = 0; i < 20; i++) {
    const address = i % 2 ? `192.0.2.${i}` : `2001:db8:0:${i + 1}00::1`
    await signsIn(limits.admitUnknown(`user${i}`, address), 3 * hashMs)
  }
})

it.each([
  ['one address', () => '192.0.2.1'],
  ['one /56', inOnePrefix]
])('admits a new device of a user whose password %s guesses', async (_, addressOf) => {
  const { limits, guesses, signsIn } = await attacked(i => ['admin', addressOf(i)])
  expect(guesses.checked).toBe(13)
  await signsIn(limits.admitUnknown('admin', '192.0.2.2'), 6_500)
  await signsIn(limits.admitKnown('admin', addressOf(0), 'laptop'), 3 * hashMs)
})

it('reserves turns for known devices while each guess comes from another provider', async () => {
  const { limits, signsIn } = await attacked(i => [`unknown${i}`, `2001:${i}::1`])
  await signsIn(limits.admitKnown('ann', '2001:1::1', 'laptop'), 3 * hashMs)
})
