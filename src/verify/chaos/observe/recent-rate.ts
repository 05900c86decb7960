const overMs = 1_000

/** A counter's increase over the last second. */
export class RecentRate {
  /** Values of the counter. The first is the newest one that is at least a second old. */
  readonly #seen: { readonly count: number; readonly atMs: number }[] = []

  /** The rate of increase over the last second, or since the first call if that is more recent. */
  perSecond(count: number, nowMs: number): number {
    const seen = this.#seen
    seen.push({ count, atMs: nowMs })
    while (seen.length > 2 && nowMs - seen[1]!.atMs >= overMs) seen.shift()
    const passedMs = nowMs - seen[0]!.atMs
    return passedMs > 0 ? Math.round(((count - seen[0]!.count) * 1_000) / passedMs) : 0
  }
}
