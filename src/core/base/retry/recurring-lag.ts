/** A lag counts if it was reached in `secondsMin` of the last `secondsKept` seconds. */
const secondsKept = 30
const secondsMin = 3
/** A timer on an idle machine can be this late. */
const negligibleMs = 20

/**
 * A process's recurring event loop lag. Its peers add it to their timeouts. One long pause does not
 * count, so a process that is stopped again is noticed in time.
 */
export class RecurringLag {
  /** The longest delay of each recent second that had one, oldest first. */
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

  #update(nowMs: number): void {
    this.#seconds = this.#seconds.filter(({ second }) => !isExpired(second, nowMs))
    const longestFirst = this.#seconds.map(({ lateMs }) => lateMs).sort((a, b) => b - a)
    this.#lagMs = Math.round(longestFirst[secondsMin - 1] ?? 0)
  }
}

function isExpired(second: number, nowMs: number): boolean {
  return nowMs / 1_000 - second > secondsKept
}

/** Single stalls are several times as long as the recurring ones. */
const stallsPerLag = 5
const stretchedMaxMs = 20_000

/**
 * A timeout for a process with this recurring lag. A lag below a fifth of the timeout changes
 * nothing.
 */
export function stretchedMs(timeoutMs: number, lagMs: number): number {
  return Math.max(timeoutMs, Math.min(stallsPerLag * lagMs, stretchedMaxMs))
}
