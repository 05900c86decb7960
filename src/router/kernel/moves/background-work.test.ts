import { describe, expect, it } from 'vitest'
import { BackgroundWork } from './background-work.ts'

const one = {}
const other = {}
const busy = (): number => 1_000

describe('background work', () => {
  it('is done one piece at a time, and pauses three times as long as a piece took', () => {
    const background = new BackgroundWork(busy)
    expect(background.begin(one, 1_000)).toBe(true)
    expect(background.begin(other, 1_010)).toBe(false)
    background.end(one, 1_020)
    for (const worker of [one, other]) expect(background.begin(worker, 1_079)).toBe(false)
    expect(background.begin(other, 1_080)).toBe(true)
  })

  it('may be restarted by its worker, and counts from there', () => {
    const background = new BackgroundWork(busy)
    expect(background.begin(one, 0)).toBe(true)
    expect(background.begin(one, 400)).toBe(true)
    background.end(other, 405)
    background.end(one, 410)
    expect(background.begin(one, 439)).toBe(false)
    expect(background.begin(one, 440)).toBe(true)
  })

  it('is not blocked by a worker that has stopped, and never pauses for long', () => {
    const background = new BackgroundWork(busy)
    background.begin(one, 0)
    expect(background.begin(other, 999)).toBe(false)
    expect(background.begin(other, 1_000)).toBe(true)
    background.end(one, 1_001)
    background.end(other, 1_900)
    expect(background.begin(one, 2_899)).toBe(false)
    expect(background.begin(one, 2_900)).toBe(true)
  })

  /** The share of a second for which a worker with slices of 2 ms works. */
  function workedShare(ownRate: number, sourceRate: number): number {
    const background = new BackgroundWork(() => ownRate)
    let workedMs = 0
    for (let nowMs = 0; nowMs < 1_000; nowMs += 2) {
      if (!background.begin(one, nowMs)) continue
      background.noteSource(nowMs, sourceRate)
      background.end(one, nowMs + 2)
      workedMs += 2
    }
    return workedMs / 1_000
  }

  it('uses all the time of idle sets, and yields as either set gets busy', () => {
    expect(workedShare(0, 0)).toBe(1)
    expect(workedShare(10, 10)).toBeCloseTo(0.87, 1)
    expect(workedShare(100, 0)).toBeCloseTo(0.4, 1)
    expect(workedShare(1_000, 0)).toBe(0.25)
    expect(workedShare(0, 1_000)).toBe(0.25)
  })
})
