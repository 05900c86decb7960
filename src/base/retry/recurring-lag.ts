/** A lag is recurring if it occurred in `secondsMin` of the last `secondsKept` seconds. */
const secondsKept = 30
const secondsMin = 3
/** Delays up to this are ignored, because timers can be this late even on an idle machine. */
const negligibleMs = 20

/**
 * A process's recurring event loop lag. Its peers add it to their timeouts. A single long pause is
 * ignored, so a later freeze is still detected promptly.
 */
export class RecurringLag {
  /** The longest delay in each recent second, oldest first. Seconds without a delay are omitted. */
  #seconds: { readonly second: number; lateMs: number }[] = []
  #lagMs = 0

  /** Records that a timer fired late. */
  late(nowMs: number, lateMs: number): void {
    if (lateMs <= negligibleMs) return
    const second = Math.floor(nowMs / 1_000)
    const last = this.#seconds.at(-1)
    if (last?.second === second) last.lateMs = Math.max(last.lateMs, lateMs)
    else this.#seconds.push({ second, lateMs })
    this.#update(nowMs)
  }

  /** The recurring lag; 0 for a process that runs without delay. */
  lagMs(nowMs: number): number {
    const first = this.#seconds[0]
    if (first !== undefined && isExpired(first.second, nowMs)) this.#update(nowMs)
    return this.#lagMs
  }

  /** The number of recent seconds that had a delay, as of the last call of another method. */
  get lateSeconds(): number {
    return this.#seconds.length
  }

  #update(nowMs: number): void {
    this.#seconds = this.#seconds.filter(({ second }) => !isExpired(second, nowMs))
    const longestFirst = this.#seconds.map(({ lateMs }) => lateMs).sort((a, b) => b - a)
    this.#lagMs = Math.round(longestFirst[secondsMin - 1] ?? 0)
  }
}

function isExpired(second: number, nowMs: number): boolean {
  return nowMs / 1_000 - second > secondsKept
}

/** The ratio of timeout to lag. Occasional stalls last several times the recurring lag. */
const stallsPerLag = 5
const stretchedMaxMs = 20_000

/**
 * Extends a timeout to allow for a process's recurring lag. A lag below a fifth of the timeout
 * changes nothing.
 */
export function stretchedMs(timeoutMs: number, lagMs: number): number {
  return Math.max(timeoutMs, Math.min(stallsPerLag * lagMs, stretchedMaxMs))
}
