/**
 * An estimate is the lowest of this many samples, so that a busy process does not appear distant.
 */
const samplesMin = 5
const samplesMax = 10
/** Probes are frequent while there is no estimate, or the last sample is above `nearMs`. */
const probeEveryMs = { far: 1_000, near: 15_000 }
const nearMs = 25

/** Measures the round trip to one process with numbered pings. */
export class RoundTrips {
  /** The estimated round-trip time, or 0 if it is not known yet. */
  estimateMs = 0
  readonly #samplesMs: number[] = []
  #probe = 0
  #isAnswered = true
  #sentAtMs = Number.NEGATIVE_INFINITY

  /** Returns the sequence number of the probe to send now, or undefined if none is due. */
  nextProbe(nowMs: number): number | undefined {
    const samples = this.#samplesMs
    const isSettled = samples.length >= samplesMin && samples.at(-1)! <= nearMs
    const everyMs = isSettled || !this.#isAnswered ? probeEveryMs.near : probeEveryMs.far
    if (nowMs < this.#sentAtMs + everyMs) return undefined
    this.#sentAtMs = nowMs
    this.#isAnswered = false
    return ++this.#probe
  }

  answered(probe: number, nowMs: number): void {
    if (probe !== this.#probe || this.#isAnswered) return
    this.#isAnswered = true
    const samples = this.#samplesMs
    if (samples.push(nowMs - this.#sentAtMs) > samplesMax) samples.shift()
    if (samples.length >= samplesMin) this.estimateMs = Math.min(...samples)
  }
}
