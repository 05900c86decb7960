import { describe, expect, it } from 'vitest'
import { BackgroundWork } from './background-work.ts'

const one = {}
const other = {}

describe('background work', () => {
  it('is done one piece at a time, and pauses three times as long as a piece took', () => {
    const background = new BackgroundWork()
    expect(background.begin(one, 1_000)).toBe(true)
    expect(background.begin(other, 1_010)).toBe(false)
    background.end(one, 1_020)
    for (const worker of [one, other]) expect(background.begin(worker, 1_079)).toBe(false)
    expect(background.begin(other, 1_080)).toBe(true)
  })

  it('may be restarted by its worker, and counts from there', () => {
    const background = new BackgroundWork()
    expect(background.begin(one, 0)).toBe(true)
    expect(background.begin(one, 400)).toBe(true)
    background.end(other, 405)
    background.end(one, 410)
    expect(background.begin(one, 439)).toBe(false)
    expect(background.begin(one, 440)).toBe(true)
  })

  it('is not blocked by a worker that has stopped, and never pauses for long', () => {
    const background = new BackgroundWork()
    background.begin(one, 0)
    expect(background.begin(other, 999)).toBe(false)
    expect(background.begin(other, 1_000)).toBe(true)
    background.end(one, 1_001)
    background.end(other, 1_900)
    expect(background.begin(one, 2_899)).toBe(false)
    expect(background.begin(one, 2_900)).toBe(true)
  })
})
