import { describe, expect, it } from 'vitest'
import { PathSelector, type PathState } from './path-selector.ts'

/** A selector with scripted round-trip times. The direct path is named ''. */
class Paths {
  nowMs = 0
  state: PathState = 'stalled'
  readonly roundTripsMs: Record<string, number> = { '': Infinity, c: 10, d: 10 }
  /** The peer handles its input only at multiples of this time. */
  turnMs = 10
  readonly adopted: string[] = []
  opened = 0
  readonly #trials = new Set<{ via: string; left: number; sentAtMs: number; onEcho(): void }>()
  readonly selector = new PathSelector({
    nowMs: () => this.nowMs,
    lagMs: () => 0,
    candidates: () => ['c', 'd'],
    open: (via, { onEcho }) => {
      const trial = { via, left: 3, sentAtMs: this.nowMs, onEcho }
      this.opened++
      this.#trials.add(trial)
      return {
        probe: () => Object.assign(trial, { left: 1, sentAtMs: this.nowMs }),
        close: () => this.#trials.delete(trial),
        adopt: () => {
          this.#trials.delete(trial)
          this.adopted.push(via)
          this.state = via === '' ? 'direct' : 'detour'
        }
      }
    }
  })

  get open(): number {
    return this.#trials.size
  }

  run(forMs: number): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; this.nowMs += 10) {
      if (this.nowMs % 100 === 0) this.selector.tick(this.state)
      for (const trial of this.nowMs % this.turnMs === 0 ? [...this.#trials] : []) {
        if (trial.left === 0 || this.nowMs - trial.sentAtMs < this.roundTripsMs[trial.via]!)
          continue
        trial.sentAtMs = this.nowMs
        if (--trial.left === 0) trial.onEcho()
      }
    }
  }

  /** Runs until the path reaches `state`, and returns the elapsed time. */
  runUntil(state: PathState): number {
    const fromMs = this.nowMs
    while (this.state !== state && this.nowMs < fromMs + 600_000) this.run(10)
    return this.nowMs - fromMs
  }
}

describe('a detour', () => {
  it.each([
    ['stalled', 500],
    ['missing', 1_000],
    ['refused', 1_000]
  ] as const)('replaces a %s link within %d ms', (state, boundMs) => {
    const paths = new Paths()
    paths.state = state
    expect(paths.runUntil('detour')).toBeLessThan(boundMs)
    expect([paths.adopted, paths.open]).toEqual([['c'], 0])
  })

  it('outlasts the report that the direct path is broken', () => {
    const paths = new Paths()
    expect(paths.selector.isDirectPathBroken).toBe(false)
    paths.run(2_000)
    expect(paths.selector.isDirectPathBroken).toBe(true)
    paths.roundTripsMs[''] = 10
    paths.run(1_000)
    expect([paths.state, paths.selector.isDirectPathBroken]).toEqual(['detour', false])
  })

  it('uses the next node if the first does not reach the peer', () => {
    const paths = new Paths()
    paths.roundTripsMs.c = Infinity
    paths.run(1_000)
    expect(paths.adopted).toEqual(['d'])
  })

  it('replaces a lossy link that recovers for a moment during the race', () => {
    const paths = new Paths()
    paths.run(100)
    paths.state = 'direct'
    paths.run(500)
    expect(paths.adopted).toEqual(['c'])
  })

  it.each([50, 400, 1_000, 5_000])('is not taken to a peer that runs every %d ms', turnMs => {
    const paths = new Paths()
    paths.roundTripsMs[''] = 10
    paths.turnMs = turnMs
    paths.run(120_000)
    expect(paths.adopted).toEqual([])
  })

  it('is not taken to a distant peer', () => {
    const paths = new Paths()
    Object.assign(paths.roundTripsMs, { '': 720, c: 720, d: 720 })
    paths.run(120_000)
    expect(paths.adopted).toEqual([])
  })

  it('is tried rarely for a dead peer, and not taken when the peer is back', () => {
    const paths = new Paths()
    paths.state = 'missing'
    Object.assign(paths.roundTripsMs, { c: Infinity, d: Infinity })
    paths.run(400_000)
    expect(paths.opened).toBeLessThan(110)
    Object.assign(paths.roundTripsMs, { '': 10, c: 10, d: 10 })
    paths.run(10_000)
    paths.state = 'direct'
    paths.run(1_000)
    expect([paths.adopted, paths.open]).toEqual([[], 0])
  })
})

describe('the direct path', () => {
  it('is used again after a hold-down that doubles with each relapse, and is reset later', () => {
    const paths = new Paths()
    const holdDownsS = [0, 0, 0, 700_000].map(healthyMs => {
      paths.state = 'direct'
      paths.run(100 + healthyMs)
      paths.state = 'stalled'
      paths.roundTripsMs[''] = Infinity
      paths.runUntil('detour')
      paths.roundTripsMs[''] = 10
      return Math.floor(paths.runUntil('direct') / 1_000)
    })
    expect(holdDownsS).toEqual([5, 10, 20, 5])
  })

  it('is not used while it flaps', () => {
    const paths = new Paths()
    for (let i = 0; i < 50; i++) {
      paths.roundTripsMs[''] = Infinity
      paths.run(1_500)
      paths.roundTripsMs[''] = 10
      paths.run(3_000)
    }
    expect(paths.adopted).toEqual(['c'])
  })
})
