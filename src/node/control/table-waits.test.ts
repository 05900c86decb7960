import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { TableWaits } from './kept-tables.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Returns an object whose `done` field becomes true when the promise resolves. */
function watched(waiting: Promise<void>): { done: boolean } {
  const state = { done: false }
  void waiting.then(() => {
    state.done = true
  })
  return state
}

describe('calls that wait for a newer table', () => {
  it('resolve with the first newer one, not with a known one', async () => {
    const waits = new TableWaits()
    const at4 = watched(waits.newer(4, 1_000))
    const at5 = watched(waits.newer(5, 1_000))
    waits.adopted(4)
    await vi.advanceTimersByTimeAsync(0)
    expect([at4.done, at5.done]).toEqual([false, false])
    waits.adopted(5)
    await vi.advanceTimersByTimeAsync(0)
    expect([at4.done, at5.done]).toEqual([true, false])
    waits.adopted(7)
    await vi.advanceTimersByTimeAsync(0)
    expect(at5.done).toBe(true)
    expect(vi.getTimerCount()).toBe(0)
  })

  it('end after their timeout', async () => {
    const waits = new TableWaits()
    const waiting = watched(waits.newer(4, 1_000))
    await vi.advanceTimersByTimeAsync(999)
    expect(waiting.done).toBe(false)
    await vi.advanceTimersByTimeAsync(1)
    expect(waiting.done).toBe(true)
  })

  it('have a limit', async () => {
    const waits = new TableWaits()
    const waiting = Array.from({ length: 64 }, () => waits.newer(4, 1_000))
    await expect(waits.newer(4, 1_000)).rejects.toMatchObject({ code: 'OVERLOADED' })
    waits.adopted(5)
    await Promise.all(waiting)
    const again = waits.newer(5, 1_000)
    await vi.advanceTimersByTimeAsync(1_000)
    await again
  })
})
