import { stretchedMs } from '@ringset/base'
import { overdueMs } from '@ringset/protocol'

/** The `sequence` of progress pings. `RoundTrips` and `LinkWindow` use lower numbers. */
export const progressPing = 2 ** 31 + 1
/** A ping is resent after this time, because a peer with a full queue drops its response. */
const pingLostMs = 10_000
/** The cap on the round-trip time. A longer handshake means a slow process, not a distant one. */
const roundTripMaxMs = 1_000

/**
 * Measures whether the packets of a link arrive. Incoming data does not prove that: only one
 * direction may work, or a few bytes may trickle through. So a ping is sent behind the packets on
 * the same connection, and its response acknowledges them all. An idle link sends no pings.
 */
export class LinkProgress {
  /** The shortest round-trip time seen, initially measured from the handshake. */
  roundTripMs = roundTripMaxMs
  #hasTraffic = false
  #pingedAtMs: number | undefined

  measured(roundTripMs: number): void {
    this.roundTripMs = Math.min(this.roundTripMs, roundTripMs)
  }

  /** Records that the link carried a packet. */
  used(): void {
    this.#hasTraffic = true
  }

  /** Whether there are unacknowledged packets, and no ping is in flight. */
  needsPing(nowMs: number): boolean {
    return this.#pingedAtMs === undefined ? this.#hasTraffic : nowMs - this.#pingedAtMs > pingLostMs
  }

  pinged(nowMs: number): void {
    this.#hasTraffic = false
    this.#pingedAtMs = nowMs
  }

  answered(nowMs: number): void {
    if (this.#pingedAtMs !== undefined) this.measured(Math.max(nowMs - this.#pingedAtMs, 0))
    this.#pingedAtMs = undefined
  }

  /** @param lagMs the larger of the two processes' `RecurringLag` values. */
  isStalled(nowMs: number, lagMs: number): boolean {
    return nowMs - (this.#pingedAtMs ?? nowMs) > this.roundTripMs + stretchedMs(overdueMs, lagMs)
  }
}
