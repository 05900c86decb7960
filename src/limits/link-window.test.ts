import { describe, expect, it } from 'vitest'
import { LinkWindow, windowBytesMin } from './link-window.ts'

interface Path {
  readonly bytesPerSecond: number
  readonly roundTripMs: number
  /** The lag that delays each response, and that the processes report. */
  readonly lagMs?: number
  /** Further lag that the processes report, but that misses the probes. */
  readonly otherLagMs?: number
}

/** A simulated link on which each transfer sends one chunk, then waits for all responses. */
class Link {
  readonly window = new LinkWindow()
  nowMs = 0
  #sentBytes = 0

  constructor(path: Path) {
    this.#send(0, path)
  }

  /** Returns how long the last round occupied the link. */
  transfer(path: Path, rounds: number, transfers = 1, limitBytes = 512 * 1024): number {
    let busyMs = 0
    for (let i = 0; i < rounds; i++) {
      busyMs = this.#send(transfers * Math.min(this.window.bytes, limitBytes), path)
    }
    return busyMs
  }

  #send(
    sizeBytes: number,
    { bytesPerSecond, roundTripMs, lagMs = 0, otherLagMs = 0 }: Path
  ): number {
    this.#sentBytes += sizeBytes
    const isProbed = this.window.takeProbe(this.#sentBytes, () => this.nowMs)
    const busyMs = (1_000 * sizeBytes) / bytesPerSecond
    this.nowMs += busyMs + roundTripMs + lagMs
    if (isProbed) this.window.answered(this.#sentBytes, this.nowMs, lagMs + otherLagMs)
    return busyMs
  }
}

const fast = { bytesPerSecond: 1e8, roundTripMs: 1 }
const slow = { bytesPerSecond: 187_500, roundTripMs: 40 }

describe('the window of a link', () => {
  it.each([fast, { ...fast, roundTripMs: 400 }])('opens on a fast path: %o', path => {
    const link = new Link(path)
    link.transfer(path, 5)
    expect(link.window.bytes).toBeGreaterThanOrEqual(512 * 1024)
    expect(link.window.congestion(link.nowMs)).toBeUndefined()
  })

  it.each([1, 4])('keeps the queue of %d transfers short, and measures the rate', transfers => {
    const link = new Link(slow)
    const busyMs = link.transfer(slow, 20, transfers)
    expect(busyMs).toBeGreaterThan(100)
    expect(busyMs).toBeLessThanOrEqual(300)
    expect(link.window.congestion(link.nowMs)?.bytesPerSecond).toBeCloseTo(187_500, -3)
    expect(link.window.congestion(link.nowMs + 60_000)).toBeUndefined()
  })

  it('does not overstate the rate on a busy machine', () => {
    const link = new Link(slow)
    link.transfer({ ...slow, otherLagMs: 80 }, 20)
    expect(link.window.congestion(link.nowMs)?.bytesPerSecond).toBeCloseTo(187_500, -3)
  })

  it('closes after one long queue when a fast path becomes slow', () => {
    const link = new Link(fast)
    link.transfer(fast, 100)
    expect(link.transfer(slow, 6)).toBeLessThanOrEqual(300)
  })

  it('does not grow by light traffic', () => {
    const link = new Link(slow)
    const { bytes } = link.window
    link.transfer({ ...slow, roundTripMs: 100 }, 2_000, 1, 500)
    expect(link.window.bytes).toBe(bytes)
  })

  it('stays open while the processes are starved', () => {
    const link = new Link(fast)
    link.transfer({ ...fast, lagMs: 800 }, 20)
    expect(link.window.bytes).toBeGreaterThanOrEqual(512 * 1024)
  })

  it('opens again after the path has become longer', () => {
    const link = new Link(fast)
    const far = { ...fast, roundTripMs: 500 }
    link.transfer(far, 6)
    expect(link.window.bytes).toBe(windowBytesMin)
    link.transfer(far, 40)
    expect(link.window.bytes).toBeGreaterThanOrEqual(512 * 1024)
  })
})
