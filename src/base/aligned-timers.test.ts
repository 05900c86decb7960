import { EventEmitter, once } from 'node:events'
import { expect, it, vi } from 'vitest'
import { everyAligned } from './aligned-timers.ts'

it('aligned checks share their wake-ups, whenever they were started', () => {
  vi.useFakeTimers()
  const wakeUps = new Set<number>()
  let runs = 0
  const timers = [1_000, 1_000, 2_000].map(everyMs => {
    vi.advanceTimersByTime(130)
    return everyAligned(everyMs, () => wakeUps.add(performance.now()) && runs++)
  })
  vi.advanceTimersByTime(10_000)
  for (const timer of timers) timer.stop()
  const left = vi.getTimerCount()
  vi.useRealTimers()
  expect({ wakeUps: wakeUps.size, runs, left }).toEqual({ wakeUps: 10, runs: 25, left: 0 })
})

it('stays on its own timers when a later test installs fake ones', async () => {
  const checked = new EventEmitter()
  const timer = everyAligned(10, () => checked.emit('run'))
  vi.useFakeTimers()
  await once(checked, 'run')
  const fakes = vi.getTimerCount()
  vi.useRealTimers()
  timer.stop()
  expect(fakes).toBe(0)
})
