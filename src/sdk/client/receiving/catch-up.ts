/*
 * The client's repair loop. Pushes may be lost, and nothing reveals the loss of the last one. So
 * the heartbeat, PING, also asks what the device has missed (`DeviceSync` answers it). The missing
 * messages arrive as pushes for the `Inbox`, followed by PONG.
 *
 * A PING has the device's *position*, the place in its set's log up to which it knows all changes,
 * and the *cursors* that have moved: for a session, the msgid up to which the device has it. If
 * there is no position, or the set cannot use it, all cursors are compared, one *share* (a hash
 * partition of the sessions that fits into a PING) at a time.
 *
 * Invariants:
 * - At most one PING is awaited. If nothing at all arrives before its timeout, the connection
 *   counts as dead.
 * - A catch-up that makes no progress backs off.
 */

import { backoffMs, type Random } from '@ringset/base'
import { shareAfter, wholeShare } from '@ringset/protocol'
import type { Cursor, LogPosition, PayloadOf } from '@ringset/protocol/packets'
import { Heartbeat } from '../connection/heartbeat.ts'
import type { Inbox } from './inbox.ts'

const answerTimeoutMs = 10_000
/** The timeout for a PING after the application was suspended. It is short, since a user waits. */
const probeTimeoutMs = 500
/**
 * How long a request may go unanswered before a PING is sent. A live gateway reports a read timeout
 * after 5 s.
 */
const probeAfterMs = 5_500
const minPauseMs = 200
const maxPauseMs = 10_000
/**
 * The share at which halving stops. Shares are numbered as in a binary heap, where `n` splits into
 * `2n` and `2n + 1`, so this share covers about a millionth of the sessions.
 */
const smallestShare = 2 ** 20
/**
 * After this many messages a PING is sent early. A set reports at most 1,000 changed sessions, and
 * asks for a comparison of all sessions above that.
 */
const messagesPerPing = 400
/**
 * Size of the cursors in one PING. A gateway that accepts larger messages also accepts larger
 * PINGs.
 */
const cursorBytes = { min: 8 * 1024, max: 64 * 1024 }

interface CatchUpEnv {
  readonly random: Random
  /**
   * If defined, sessions start at their newest message. It is called when all of them have a
   * cursor.
   */
  readonly onStarted?: (() => void) | undefined
  onChangesUnknown?(): void
  /** See `CoreEnv.shown`. */
  readonly shown?: (() => string[]) | undefined
}

/**
 * Decides when to send PING, and with which cursors: after connecting, at each heartbeat, when a
 * message arrives before its predecessor, when requests get no response, and again while the
 * response reports more messages.
 */
export class CatchUp {
  /**
   * Whether the last response on this connection completed the comparison and included all
   * messages.
   */
  isCompared = false
  readonly #env: CatchUpEnv
  readonly #inbox: Inbox
  readonly #send: (ping: PayloadOf<'PING'>) => number
  readonly #heartbeat: Heartbeat
  /** The deadline for the next PING. Only a PING can detect that the newest message was lost. */
  #heartbeatAtMs = Number.POSITIVE_INFINITY
  /** The fraction of the interval to wait before a heartbeat. It is 1 after the first heartbeat. */
  #phase = 1
  /** When the current pause ends, or infinity if not paused. */
  #pausedUntilMs = Number.POSITIVE_INFINITY
  #pauses = 0
  /** Sequence of the unanswered PING; 0 if none. */
  #sequence = 0
  #sentAtMs = 0
  #answerByMs = 0
  #receivedAtMs = 0
  /** Time of the first request since the last received packet; infinite if none. */
  #requestedAtMs = Number.POSITIVE_INFINITY
  /** Time of the first dropped PING since the last received packet; infinite if none. */
  #droppedAtMs = Number.POSITIVE_INFINITY
  #wholeInterval = false
  #progress = 0
  #progressAtPing = 0
  #refillsAtPing = 0
  #movesAtPing = 0
  #hadGapsAtPing = false
  /** Whether the last response reported more messages. */
  #hasMoreMessages = false
  #limitBytes = cursorBytes.min
  /** During a full comparison, the share of the sessions whose cursors go into the next PING. */
  #share = wholeShare
  /** The cursors of the unanswered PING. */
  #reported: readonly Cursor[] = []
  /** Whether the groups that the device shows have changed since the last PING. */
  #isShownOutdated = false
  /** Set while the device skips messages from before its start. */
  #onStarted: (() => void) | undefined

  /** @param send sends a PING, and returns its sequence number, or 0 if it was dropped. */
  constructor(env: CatchUpEnv, inbox: Inbox, send: (ping: PayloadOf<'PING'>) => number) {
    this.#env = env
    this.#heartbeat = new Heartbeat(env.random)
    this.#onStarted = env.onStarted
    this.#inbox = inbox
    this.#send = send
  }

  connected(nowMs: number, welcome: PayloadOf<'CONNECTED'>): void {
    const { heartbeatMinMs, heartbeatMaxMs, bodyLimitBytes, position } = welcome
    this.#heartbeat.bounds(heartbeatMinMs, heartbeatMaxMs)
    this.#limitBytes = Math.max(cursorBytes.min, Math.min(bodyLimitBytes, cursorBytes.max))
    this.#pauses = 0
    this.#receivedAtMs = nowMs
    // Spreads the heartbeats of devices that connect together.
    this.#phase = 1 - 0.9 * this.#env.random.float()
    this.#wholeInterval = false
    this.#hasMoreMessages = false
    if (this.#inbox.position.current === undefined) this.#compareAll(position)
    this.#ping(nowMs)
  }

  /** Call when the device has lost its cursors. See `CatchUpEnv.onStarted`. */
  restart(onStarted: (() => void) | undefined): void {
    this.#onStarted = onStarted
  }

  /** Call when the gateway or a middlebox closes the connection. */
  closed(nowMs: number): void {
    this.#heartbeat.closed(nowMs - this.#receivedAtMs)
  }

  untilHeartbeatMs(nowMs: number): number {
    return Math.ceil(Math.min(this.#heartbeatAtMs - nowMs, this.#heartbeat.intervalMs)) + 1
  }

  disconnected(): void {
    this.isCompared = false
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
   * Call when a request other than PING is sent or is held back by a full send buffer. A response
   * is then expected.
   */
  requestSent(nowMs: number): void {
    this.#requestedAtMs = Math.min(this.#requestedAtMs, nowMs)
  }

  /**
   * Call when messages arrive.
   * @param anythingNew false when all of them were duplicates or exceeded the buffer.
   */
  pushed(nowMs: number, anythingNew: boolean): void {
    if (anythingNew) this.#progress++
    const paused = this.#pausedUntilMs < Number.POSITIVE_INFINITY
    if (this.#inbox.hasGaps && this.#sequence === 0 && !paused) this.#ping(nowMs)
  }

  shownChanged(): void {
    this.#isShownOutdated = true
  }

  /** Checks immediately whether the connection works, and requests missing messages. */
  probe(nowMs: number): void {
    if (this.#sequence === 0) this.#ping(nowMs)
    // Packets received before this probe do not prove that the connection still works.
    this.#sentAtMs = nowMs
    this.#answerByMs = Math.min(this.#answerByMs, nowMs + probeTimeoutMs)
  }

  /** @param rarely whether `tick` runs only once a minute, which means fewer heartbeats. */
  ticksRarely(nowMs: number, rarely: boolean): void {
    this.#heartbeat.ticksRarely = rarely
    const connected = this.#heartbeatAtMs < Number.POSITIVE_INFINITY
    if (rarely && connected && this.#sequence === 0) this.#ping(nowMs)
  }

  pong(nowMs: number, sequence: number, pong: PayloadOf<'PONG'>): void {
    if (sequence !== this.#sequence || sequence === 0) return
    const inbox = this.#inbox
    const { more, heads, position, compare } = pong
    this.#sequence = 0
    if (this.#wholeInterval) this.#heartbeat.survived()
    this.#wholeInterval = false
    this.#hasMoreMessages = more
    if (pong.startMs) inbox.position.startMs = pong.startMs
    // If `more` is set, the server has not examined all the cursors, so do not confirm them.
    const { unconfirmed } = inbox
    inbox.confirm(more ? [] : this.#reported, heads)
    // Not all cursors fit in one PING. If it made no progress, the rest wait for the heartbeat.
    const hasBacklog =
      unconfirmed > this.#reported.length + messagesPerPing && inbox.unconfirmed < unconfirmed
    this.#reported = []
    const isRepeated = compare && !inbox.position.isComplete
    if (!more && !inbox.position.isComplete) this.#endShare()
    if (position !== undefined && compare) this.#compareAll(position)
    else if (position !== undefined) inbox.advance(position)

    const { isComplete } = inbox.position
    this.isCompared = isComplete && !more
    const unfinished = more || inbox.hasGaps || isRepeated
    const hasProgress = this.#progress > this.#progressAtPing
    const hasNewGaps = inbox.hasGaps && !this.#hadGapsAtPing
    if (!unfinished && isComplete) this.#finishStart()
    if (!unfinished || hasProgress) this.#pauses = 0
    const canFetchMore = (more && hasProgress) || hasNewGaps
    const hasMoreCursors = !isComplete || hasBacklog
    if (unfinished ? canFetchMore : hasMoreCursors) this.#ping(nowMs)
    else if (unfinished) this.#pause(nowMs, 0)
    else {
      this.#movesAtPing = inbox.moves
      this.#scheduleHeartbeat(nowMs)
    }
  }

  /** Handles an ERROR. Returns true if it is the response to the pending PING. */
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
      this.#phase = 1
      this.#ping(nowMs, true)
    } else if (nowMs >= this.#pausedUntilMs || this.#hasRoomAgain() || this.#isBusy()) {
      this.#ping(nowMs)
    } else if (nowMs >= this.#requestedAtMs + probeAfterMs) {
      // Ping now, because a crashed machine does not close its connections and the next heartbeat
      // may be minutes away.
      this.#wholeInterval = false
      this.#ping(nowMs)
      this.#requestedAtMs = Number.POSITIVE_INFINITY
    }
    return true
  }

  #finishStart(): void {
    const onStarted = this.#onStarted
    this.#onStarted = undefined
    onStarted?.()
  }

  #compareAll(position: LogPosition): void {
    this.#inbox.position.restart(position)
    this.#share = wholeShare
    this.#env.onChangesUnknown?.()
  }

  #endShare(): void {
    this.#share = shareAfter(this.#share)
    if (this.#share === wholeShare) this.#inbox.position.compared()
  }

  #scheduleHeartbeat(nowMs: number): void {
    this.#heartbeatAtMs = nowMs + this.#phase * this.#heartbeat.intervalMs
  }

  #isBusy(): boolean {
    const isPaused = this.#pausedUntilMs < Number.POSITIVE_INFINITY
    const moves = this.#inbox.moves - this.#movesAtPing
    return !isPaused && (moves >= messagesPerPing || this.#isShownOutdated)
  }

  /** Whether the listener has drained the buffer of a session that has more messages to fetch. */
  #hasRoomAgain(): boolean {
    return (
      this.#inbox.refills > this.#refillsAtPing && (this.#hasMoreMessages || this.#inbox.hasGaps)
    )
  }

  #ping(nowMs: number, periodic = false): void {
    const inbox = this.#inbox
    const all = inbox.position.isComplete ? undefined : this.#shareCursors()
    const cursors = all ?? inbox.changedCursors(this.#limitBytes)
    this.#reported = cursors
    this.#isShownOutdated = false
    this.#progressAtPing = this.#progress
    this.#refillsAtPing = inbox.refills
    this.#movesAtPing = inbox.moves
    this.#hadGapsAtPing = inbox.hasGaps
    this.#sentAtMs = nowMs
    this.#answerByMs = nowMs + answerTimeoutMs
    this.#pausedUntilMs = Number.POSITIVE_INFINITY
    this.#scheduleHeartbeat(nowMs)
    this.#sequence = this.#send({
      intervalMs: this.#heartbeat.announcedMs,
      share: all === undefined ? 0 : this.#share,
      cursors,
      fromNewest: this.#onStarted !== undefined,
      position: inbox.position.current,
      periodic,
      startMs: inbox.position.startMs,
      shown: this.#env.shown?.()
    })
    if (this.#sequence > 0) return
    this.#droppedAtMs = Math.min(this.#droppedAtMs, nowMs)
    this.#pause(nowMs, 0)
  }

  /**
   * Halves the share until its cursors fit. Returns undefined if that does not help, because an
   * attacker has chosen uids with the same checksum.
   */
  #shareCursors(): Cursor[] | undefined {
    for (;;) {
      const cursors = this.#inbox.shareCursors(this.#share, this.#limitBytes)
      if (cursors !== undefined || this.#share >= smallestShare) return cursors
      this.#share *= 2
    }
  }

  #pause(nowMs: number, retryAfterMs: number): void {
    const pauseMs = backoffMs(this.#pauses++, minPauseMs, maxPauseMs)
    const delayMs = Math.max(pauseMs * (0.5 + this.#env.random.float()), retryAfterMs)
    this.#pausedUntilMs = nowMs + delayMs
  }
}
