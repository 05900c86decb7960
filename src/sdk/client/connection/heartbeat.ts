import type { Random } from '@ringset/base'

const startMs = 30_000
const growth = 1.5
const shrink = 0.8
/**
 * The interval announced while ticks are rare. It is long enough that at least two ticks occur
 * before the gateway closes an idle connection.
 */
const rareMs = 90_000
/** Two idle periods that differ by less than this fraction are attributed to the same timeout. */
const tolerance = 0.1

/**
 * Adaptive heartbeat interval: it grows while connections survive it, and settles below the last
 * good value after a failure. Middleboxes drop idle connections after a timeout that they do not
 * announce.
 */
export class Heartbeat {
  #minMs = startMs
  #maxMs = startMs
  #intervalMs: number
  #goodIntervalMs = 0
  /** The upper bound on the interval, which prevents a failed interval from being retried. */
  #ceilingMs = Number.POSITIVE_INFINITY

  /**
   * How long the connection had been idle when it last closed. It is 0 if there was no such close,
   * or if a connection has since survived a longer silence.
   */
  #suspectSilenceMs = 0

  /** Set while timers run only once a minute, as in hidden browser tabs. */
  ticksRarely = false

  constructor(random: Random) {
    // Add jitter, or devices that connect at the same time would keep sending heartbeats in sync.
    this.#intervalMs = startMs * (1 - random.float() / 3)
  }

  /** Time from one heartbeat to the next. */
  get intervalMs(): number {
    return this.#clampMs(Math.min(this.announcedMs, this.#ceilingMs))
  }

  /** The gateway expects the next heartbeat within this time. */
  get announcedMs(): number {
    return this.#clampMs(this.ticksRarely ? Math.max(this.#intervalMs, rareMs) : this.#intervalMs)
  }

  /** Applies the server's limits. */
  bounds(minMs: number, maxMs: number): void {
    this.#minMs = Math.max(minMs, 1)
    this.#maxMs = Math.max(maxMs, this.#minMs)
  }

  /** Records that a heartbeat was answered after a full idle interval. */
  survived(): void {
    this.#goodIntervalMs = this.intervalMs
    if (this.#goodIntervalMs > this.#suspectSilenceMs) this.#suspectSilenceMs = 0
    this.#intervalMs = Math.min(this.intervalMs * growth, this.#ceilingMs)
  }

  /** Records that a heartbeat went unanswered. */
  failed(): void {
    this.#lowerCeiling(this.intervalMs)
  }

  /**
   * Records that the connection closed after `silenceMs` without a packet. A gateway restart also
   * closes connections, and must not shorten every client's interval. So the close counts only if
   * the silence exceeded the last good interval, or matched the silence before the previous close.
   */
  closed(silenceMs: number): void {
    if (silenceMs < this.#minMs) return
    const isLonger = this.#goodIntervalMs > 0 && silenceMs > this.#goodIntervalMs * (1 + tolerance)
    const isRepeated = Math.abs(silenceMs - this.#suspectSilenceMs) < silenceMs * tolerance
    this.#suspectSilenceMs = silenceMs
    if (isLonger || isRepeated) this.#lowerCeiling(Math.min(silenceMs, this.intervalMs))
  }

  #lowerCeiling(failedMs: number): void {
    const goodMs = this.#goodIntervalMs || this.intervalMs
    this.#ceilingMs = Math.max(this.#minMs, failedMs * shrink)
    this.#intervalMs = Math.min(goodMs, this.#ceilingMs)
  }

  #clampMs(ms: number): number {
    return Math.round(Math.min(Math.max(ms, this.#minMs), this.#maxMs))
  }
}
