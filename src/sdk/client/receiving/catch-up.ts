import type { Random } from '../../../base/ports.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import type { Cursor } from '../../../protocol/packets/layouts.ts'
import { shareAfter, wholeShare } from '../../../protocol/share.ts'
import { Heartbeat } from '../connection/heartbeat.ts'
import type { Inbox } from './inbox.ts'

const answerTimeoutMs = 10_000
/** The same after the application was suspended. A user is waiting then. */
const probeTimeoutMs = 500
/** Longer than the 5 s after which a gateway responds that a read has timed out. */
const probeAfterMs = 5_500
const minPauseMs = 200
const maxPauseMs = 10_000
/** Shares are not halved beyond this one. */
const smallestShare = 2 ** 20
/**
 * Limit of shares per heartbeat; the next heartbeat continues. All shares of the largest accounts
 * together are megabytes.
 */
const heartbeatShares = 16
/**
 * Size of the cursors in one PING. A gateway that accepts larger messages also accepts larger
 * PINGs.
 */
const cursorBytes = { min: 8 * 1024, max: 64 * 1024 }

/**
 * Decides when to send PING, and with which cursors. At most one PING is unanswered. It is sent
 * after connecting, at each heartbeat, when a message arrives before its predecessor, when requests
 * get no response, and again while the response reports more messages. Without progress the
 * interval grows, until the listener has processed messages.
 */
export class CatchUp {
  readonly #random: Random
  readonly #inbox: Inbox
  readonly #send: (ping: PayloadOf<'PING'>) => number
  readonly #heartbeat = new Heartbeat()
  /**
   * When all cursors are sent again. Only this finds a lost last message of a session, so nothing
   * else delays it.
   */
  #heartbeatAtMs = Number.POSITIVE_INFINITY
  /** End of the pause; infinite: no pause. */
  #pausedUntilMs = Number.POSITIVE_INFINITY
  #pauseMs = minPauseMs
  /** Sequence of the unanswered PING; 0: none. */
  #sequence = 0
  #sentAtMs = 0
  #answerByMs = 0
  #receivedAtMs = 0
  /** Time of the first request since the last received packet; infinite: none. */
  #requestedAtMs = Number.POSITIVE_INFINITY
  /** Time of the first dropped PING since the last received packet; infinite: none. */
  #droppedAtMs = Number.POSITIVE_INFINITY
  #wholeInterval = false
  #progress = 0
  #progressAtPing = 0
  #refillsAtPing = 0
  /** The last response reported more messages. */
  #hasMoreMessages = false
  #limitBytes = cursorBytes.min
  /** The share of sessions whose cursors the next PING contains. */
  #share = wholeShare
  /** The share of the unanswered PING. 0: only sessions with gaps. */
  #requestedShare = 0
  /** Number of shares to send without a pause, including the unanswered one. */
  #sharesLeft = 0
  /** Set while the device skips messages from before its start. */
  #onStarted: (() => void) | undefined

  /**
   * @param env `onStarted`: if defined, sessions start at their newest message. It is called when
   * all of them have a cursor.
   * @param send returns the sequence of the PING, 0 when it was dropped.
   */
  constructor(
    env: { readonly random: Random; readonly onStarted?: (() => void) | undefined },
    inbox: Inbox,
    send: (ping: PayloadOf<'PING'>) => number
  ) {
    this.#random = env.random
    this.#onStarted = env.onStarted
    this.#inbox = inbox
    this.#send = send
  }

  /** @param bodyLimitBytes the largest message that the gateway accepts. */
  connected(nowMs: number, minMs: number, maxMs: number, bodyLimitBytes: number): void {
    this.#heartbeat.bounds(minMs, maxMs)
    this.#limitBytes = Math.max(cursorBytes.min, Math.min(bodyLimitBytes, cursorBytes.max))
    this.#share = wholeShare
    this.#pauseMs = minPauseMs
    this.#receivedAtMs = nowMs
    this.#sendAllCursors(nowMs, Number.POSITIVE_INFINITY)
    this.#wholeInterval = false
    this.#hasMoreMessages = false
  }

  /** The device has lost its cursors. See `onStarted` of the constructor. */
  restart(onStarted: (() => void) | undefined): void {
    this.#onStarted = onStarted
  }

  /** The other side, or something on the way to it, has closed the connection. */
  closed(nowMs: number): void {
    this.#heartbeat.closed(nowMs - this.#receivedAtMs)
  }

  untilHeartbeatMs(nowMs: number): number {
    return Math.ceil(Math.min(this.#heartbeatAtMs - nowMs, this.#heartbeat.intervalMs)) + 1
  }

  disconnected(): void {
    this.#sequence = 0
    this.#heartbeatAtMs = Number.POSITIVE_INFINITY
    this.#pausedUntilMs = Number.POSITIVE_INFINITY
    this.#requestedAtMs = Number.POSITIVE_INFINITY
    this.#droppedAtMs = Number.POSITIVE_INFINITY
  }

  packetReceived(nowMs: number): void {
    this.#receivedAtMs = nowMs
    this.#requestedAtMs = Number.POSITIVE_INFINITY
    this.#droppedAtMs = Number.POSITIVE_INFINITY
  }

  /**
   * A request other than PING was sent, or must wait because too many bytes are unsent. A response
   * is expected.
   */
  requestSent(nowMs: number): void {
    this.#requestedAtMs = Math.min(this.#requestedAtMs, nowMs)
  }

  /**
   * Messages have arrived.
   * @param anythingNew false when all of them were duplicates or exceeded the buffer.
   */
  pushed(nowMs: number, anythingNew: boolean): void {
    if (anythingNew) this.#progress++
    const paused = this.#pausedUntilMs < Number.POSITIVE_INFINITY
    if (this.#inbox.hasGaps && this.#sequence === 0 && !paused) this.#ping(nowMs, false)
  }

  /** Checks at once whether the connection works, and requests missing messages. */
  probe(nowMs: number): void {
    if (this.#sequence === 0) this.#sendAllCursors(nowMs, Number.POSITIVE_INFINITY)
    // What arrived after an earlier PING does not show that the connection still works.
    this.#sentAtMs = nowMs
    this.#answerByMs = Math.min(this.#answerByMs, nowMs + probeTimeoutMs)
  }

  /**
   * @param rarely `tick` is called only once a minute. The gateway must expect fewer heartbeats.
   */
  ticksRarely(nowMs: number, rarely: boolean): void {
    this.#heartbeat.ticksRarely = rarely
    const connected = this.#heartbeatAtMs < Number.POSITIVE_INFINITY
    if (rarely && connected && this.#sequence === 0) this.#sendAllCursors(nowMs, heartbeatShares)
  }

  pong(nowMs: number, sequence: number, more: boolean): void {
    if (sequence !== this.#sequence || sequence === 0) return
    this.#sequence = 0
    if (this.#wholeInterval) this.#heartbeat.survived()
    this.#wholeInterval = false
    this.#hasMoreMessages = more
    const isSendingAllCursors = this.#sharesLeft > 0
    if (!more && this.#requestedShare > 0) {
      this.#share = shareAfter(this.#requestedShare)
      this.#sharesLeft = this.#share === wholeShare ? 0 : Math.max(this.#sharesLeft - 1, 0)
    }
    const unfinished = more || this.#inbox.hasGaps
    if (!unfinished && this.#sharesLeft === 0) this.#finishStart()
    if (!unfinished || this.#progress > this.#progressAtPing) this.#pauseMs = minPauseMs
    if (!unfinished && this.#sharesLeft > 0) this.#ping(nowMs, true)
    else if (more && this.#progress > this.#progressAtPing) this.#ping(nowMs, true)
    else if (unfinished) this.#pause(nowMs, 0)
    else if (isSendingAllCursors) this.#heartbeatAtMs = nowMs + this.#heartbeat.intervalMs
  }

  /** An ERROR arrived. Returns true when it belongs to the unanswered PING. */
  refused(nowMs: number, sequence: number, retryAfterMs: number): boolean {
    if (sequence !== this.#sequence || sequence === 0) return false
    this.#sequence = 0
    this.#pause(nowMs, retryAfterMs)
    return true
  }

  /** Sends what is due. Returns false when the server does not respond: the connection is dead. */
  tick(nowMs: number): boolean {
    if (this.#sequence !== 0) {
      if (nowMs < this.#answerByMs) return true
      if (this.#receivedAtMs <= this.#sentAtMs) {
        this.#heartbeat.failed()
        return false
      }
      // The connection works; only the response was lost.
      this.#sequence = 0
      this.#pause(nowMs, 0)
    } else if (nowMs >= this.#droppedAtMs + answerTimeoutMs) {
      // Not even a PING fits into the send buffer, and nothing was acknowledged.
      return false
    } else if (nowMs >= this.#heartbeatAtMs) {
      this.#wholeInterval = nowMs - this.#receivedAtMs >= this.#heartbeat.intervalMs * 0.9
      this.#sendAllCursors(nowMs, this.#sharesLeft || heartbeatShares)
    } else if (nowMs >= this.#pausedUntilMs || this.#hasRoomAgain()) {
      this.#ping(nowMs, this.#hasMoreMessages || this.#sharesLeft > 0)
    } else if (nowMs >= this.#requestedAtMs + probeAfterMs) {
      // A crashed machine closes no connection, and the next heartbeat may be minutes away.
      this.#wholeInterval = false
      this.#ping(nowMs, false)
      this.#requestedAtMs = Number.POSITIVE_INFINITY
    }
    return true
  }

  #finishStart(): void {
    const onStarted = this.#onStarted
    this.#onStarted = undefined
    onStarted?.()
  }

  #sendAllCursors(nowMs: number, shares: number): void {
    this.#heartbeatAtMs = nowMs + this.#heartbeat.intervalMs
    this.#sharesLeft = shares
    this.#ping(nowMs, true)
  }

  /** The listener has processed the buffered messages of a session that has more. */
  #hasRoomAgain(): boolean {
    return (
      this.#inbox.refills > this.#refillsAtPing && (this.#hasMoreMessages || this.#inbox.hasGaps)
    )
  }

  /**
   * @param full send all cursors, or a share of them if they do not fit into one PING. The gateway
   * then also finds sessions that the client does not know. Otherwise send only the cursors of
   * sessions with gaps.
   */
  #ping(nowMs: number, full: boolean): void {
    const cursors = full ? this.#shareCursors() : undefined
    const intervalMs = this.#heartbeat.announcedMs
    this.#progressAtPing = this.#progress
    this.#refillsAtPing = this.#inbox.refills
    this.#sentAtMs = nowMs
    this.#answerByMs = nowMs + answerTimeoutMs
    this.#pausedUntilMs = Number.POSITIVE_INFINITY
    this.#requestedShare = full ? this.#share : 0
    this.#sequence = this.#send({
      intervalMs,
      share: cursors === undefined ? 0 : this.#share,
      cursors: cursors ?? this.#inbox.gapCursors(this.#limitBytes),
      fromNewest: this.#onStarted !== undefined
    })
    if (this.#sequence > 0) return
    this.#droppedAtMs = Math.min(this.#droppedAtMs, nowMs)
    this.#pause(nowMs, 0)
  }

  /**
   * Halves the share until its cursors fit. Undefined if that does not help, because an attacker
   * has chosen uids with the same checksum.
   */
  #shareCursors(): Cursor[] | undefined {
    for (;;) {
      const cursors = this.#inbox.shareCursors(this.#share, this.#limitBytes)
      if (cursors !== undefined || this.#share >= smallestShare) return cursors
      this.#share *= 2
    }
  }

  #pause(nowMs: number, retryAfterMs: number): void {
    const delayMs = Math.max(this.#pauseMs * (0.5 + this.#random.float()), retryAfterMs)
    this.#pauseMs = Math.min(this.#pauseMs * 2, maxPauseMs)
    this.#pausedUntilMs = nowMs + delayMs
  }
}
