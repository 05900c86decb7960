/**
 * The age of the oldest unacknowledged item of a channel, counted from when this leader first saw
 * it. Items that arrive close together share one sample, so that the number of samples grows only
 * with the logarithm of an outage's duration.
 */
export class BacklogAge {
  /** The items up to `last` were first seen at `atMs` or a little later. Oldest first. */
  readonly #samples: { last: number; readonly atMs: number }[] = []

  /** Samples the outbox positions. Returns the oldest item's age, or 0 if the outbox is empty. */
  sampleMs(acked: number, last: number, nowMs: number): number {
    const samples = this.#samples
    while (samples.length > 0 && samples[0]!.last <= acked) samples.shift()
    const ageMs = nowMs - (samples[0]?.atMs ?? nowMs)
    const newest = samples.at(-1)
    if (last <= (newest?.last ?? acked)) return ageMs
    if (newest !== undefined && nowMs - newest.atMs <= ageMs / 20) newest.last = last
    else samples.push({ last, atMs: nowMs })
    return ageMs
  }
}
