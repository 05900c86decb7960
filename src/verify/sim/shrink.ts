import { subsetsToTry } from '../check/delta-debugging.ts'
import type { SimOptions, SimVerdict } from './simulate.ts'
import type { Swarm } from './swarm.ts'

/** The smallest failing run that was found. */
export interface Shrunk {
  readonly options: SimOptions
  readonly verdict: SimVerdict
  /** Number of runs used. */
  readonly runs: number
}

/** Simplifications of the world, tried one after the other. Each is kept if the run still fails. */
const simplifications: readonly Partial<Swarm>[] = [
  { sets: 1, routers: 3, arbiters: 1 },
  { tickMs: 20 },
  { backends: 0 },
  { secondDevices: 0 },
  { users: 4 },
  { users: 2 },
  { shared: false },
  { wire: false },
  { carry: 'stamp' },
  { tiny: false },
  { lasting: false },
  { snapshotChunkBytes: 128 * 1024 },
  { compareMs: 0 },
  { drift: 0 },
  { diskSpikes: 0 },
  { trailingEntries: 10_000 },
  { latencyMinMs: 1, latencyMeanMs: 0.001 },
  { diskMinMs: 1, diskMeanMs: 0.001 }
]
/** Extra time after the failure, since it may occur slightly later with fewer faults. */
const marginMs = 200

/**
 * Searches for a smaller run that violates the same invariant: shorter, with fewer faults, in a
 * simpler world. Every attempt is a complete run, at most `runsMax` in total.
 */
export function shrink(
  failing: SimOptions,
  verdict: SimVerdict,
  run: (options: SimOptions) => SimVerdict,
  runsMax: number
): Shrunk {
  return new Shrinker(failing, verdict, run, runsMax).shrink()
}

class Shrinker {
  #options: SimOptions
  #verdict: SimVerdict
  readonly #run: (options: SimOptions) => SimVerdict
  readonly #runsMax: number
  #runs = 0

  constructor(
    failing: SimOptions,
    verdict: SimVerdict,
    run: (options: SimOptions) => SimVerdict,
    runsMax: number
  ) {
    this.#options = failing
    this.#verdict = verdict
    this.#run = run
    this.#runsMax = runsMax
  }

  shrink(): Shrunk {
    this.#shorten()
    this.#dropFaults()
    for (const swarm of simplifications) this.#try({ swarm: { ...this.#options.swarm, ...swarm } })
    this.#dropFaults()
    this.#shorten()
    return { options: this.#options, verdict: this.#verdict, runs: this.#runs }
  }

  #try(change: Partial<SimOptions>): boolean {
    if (this.#runs >= this.#runsMax) return false
    this.#runs++
    const options = { ...this.#options, ...change }
    const verdict = this.#run(options)
    if (verdict.ok || verdict.check !== this.#verdict.check) return false
    this.#options = options
    this.#verdict = verdict
    return true
  }

  /** Removes the time after the failure, or after the last fault. */
  #shorten(): void {
    const { virtualMs, faults } = this.#verdict
    const { faultMs } = this.#options
    for (const endMs of [(faults.at(-1)?.atMs ?? 0) + marginMs, virtualMs + marginMs]) {
      const shorterMs = Math.ceil(endMs)
      if (shorterMs < faultMs && this.#try({ faultMs: shorterMs })) return
    }
  }

  #dropFaults(): void {
    const subsets = subsetsToTry(this.#verdict.faults.map(({ number }) => number))
    let next = subsets.next()
    while (!next.done && this.#runs < this.#runsMax) {
      next = subsets.next(this.#try({ faults: next.value }))
    }
  }
}
