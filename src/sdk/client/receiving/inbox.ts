/*
 * The client's reorder buffer. Pages of messages arrive duplicated, out of order or not at all, but
 * the application's listener must see each session in order. Like a TCP receiver, the inbox keeps a
 * *cursor* for each session: it drops messages up to the cursor, delivers the next one, and buffers
 * later ones. `CatchUp` fetches what is missing.
 *
 * Invariants:
 * - The listener gets one message of a session at a time, in msgid order. Only ranges that the
 *   server no longer has, or does not send to this device, are skipped.
 * - A cursor passes a message only when the listener has finished with it. After a crash a message
 *   may therefore be redelivered, but is not lost.
 * - The buffer is bounded. Messages that do not fit are fetched again.
 */

import { getOrInsert, Link, LinkedSet } from '@ringset/base/collections'
import { platformBytes } from '@ringset/base/encoding'
import { eraMessages, isGroup, isInShare, isNext, missedRange, nextEra } from '@ringset/protocol'
import {
  type Cursor,
  isSummary,
  type LogPosition,
  type Message,
  type Page
} from '@ringset/protocol/packets'
import { DevicePosition } from './device-position.ts'
import { HighWaterMark } from './high-water-mark.ts'

/**
 * Delivers a message of any kind. Returns `done` if it was processed, or `pending` if `settled`
 * will be called once it has been.
 */
export type Deliver = (session: string, message: Message) => 'done' | 'pending'

export interface InboxOptions {
  /**
   * Limits on buffered messages that arrived before their predecessors, per session and in total.
   * Dropped messages are fetched again.
   */
  readonly aheadPerSession: number
  readonly ahead: number
  /** Whether the listener gets a `missedRange` in place of messages that are no longer stored. */
  readonly reportsMissed?: boolean
}

export const defaultInboxOptions: InboxOptions = {
  /**
   * Buffered out-of-order messages per session. At the limit: the excess messages are fetched
   * again.
   */
  aheadPerSession: 512,
  /**
   * Buffered out-of-order messages in total. At the limit: the excess messages are fetched again.
   */
  ahead: 10_000,
  reportsMissed: true
}

const noMessages = new Map<number, Message>()
const noCursors: readonly Cursor[] = []

class SessionState {
  readonly session: string
  /** All messages up to this msgid have been processed. */
  cursor: number
  /** The highest msgid received. */
  seen: number
  /** The highest msgid that the gateway has reported. */
  latest: number
  /** Most sessions never buffer a message, and share one empty map. See `buffer`. */
  ahead = noMessages
  /** The message that the listener is processing; undefined if none. */
  offered: number | undefined
  /**
   * Whether a *summary* was buffered: a stand-in for a range of messages of a large group. It has
   * the last msgid of its range, so it may be next although its msgid is not `cursor + 1`.
   */
  hasSummaries = false
  readonly unreportedLink: Link<SessionState> = new Link(this)
  readonly changedLink: Link<SessionState> = new Link(this)

  constructor(session: string, cursor: number) {
    this.session = session
    this.cursor = cursor
    this.seen = cursor
    this.latest = cursor
  }

  buffer(message: Message): void {
    if (this.ahead === noMessages) this.ahead = new Map()
    this.ahead.set(message.msgid, message)
    this.hasSummaries ||= isSummary(message)
  }

  get waitsForListener(): boolean {
    return this.offered !== undefined
  }
}

/** Maximum size of a cursor without its session id, in bytes on the wire. */
const cursorExtraBytes = 10
/** The maximum number of changed cursors in one PING. */
const changedCursorsMax = 1_000

class CursorList {
  readonly cursors: Cursor[] = []
  #roomBytes: number

  constructor(limitBytes: number) {
    this.#roomBytes = limitBytes
  }

  /** Adds a session's cursor. Returns false if it does not fit. */
  add(state: SessionState): boolean {
    const { session, cursor } = state
    this.#roomBytes -= platformBytes.encodedLength(session) + cursorExtraBytes
    if (this.#roomBytes < 0) return false
    // Request nothing for a session that is waiting for its listener. Otherwise the same page would
    // arrive repeatedly and crowd out other sessions.
    const msgid = state.waitsForListener ? Number.MAX_SAFE_INTEGER : cursor
    this.cursors.push({ session, msgid })
    return true
  }
}

/** Orders the received messages, and tracks which cursors must be acknowledged and stored. */
export class Inbox {
  readonly position: DevicePosition
  /**
   * An owner that stores the cursors stores this mark with them, and assigns it before the start.
   */
  highWaterMark = new HighWaterMark()
  readonly #deliver: Deliver
  readonly #options: InboxOptions
  readonly #sessions = new Map<string, SessionState>()
  readonly #gaps = new Set<SessionState>()
  readonly #unreportedSessions = new LinkedSet<SessionState>()
  readonly #changedSessions = new LinkedSet<SessionState>()
  /**
   * Sessions whose cursors go into each PING, until a PONG has no *head* for them. A head is a
   * session's latest msgid, and makes the device report its cursor again.
   */
  readonly #unconfirmedSessions = new Set<SessionState>()
  #moves = 0
  #aheadCount = 0
  #refills = 0

  constructor(
    deliver: Deliver,
    cursors: Iterable<Cursor> = [],
    options: InboxOptions = defaultInboxOptions,
    position?: LogPosition
  ) {
    this.position = new DevicePosition(position)
    this.#deliver = deliver
    this.#options = options
    for (const { session, msgid } of cursors) {
      this.#sessions.set(session, new SessionState(session, msgid))
    }
  }

  /** Whether any session is missing a message that precedes a received message. */
  get hasGaps(): boolean {
    return this.#gaps.size > 0
  }

  /**
   * Counts how often the listener has drained the buffer of a session that has more messages.
   * Dropped messages can then be fetched again.
   */
  get refills(): number {
    return this.#refills
  }

  /**
   * Number of times that a cursor has moved. A group counts once until its cursor is confirmed:
   * otherwise all members of a busy group would send an early PING at the same message.
   */
  get moves(): number {
    return this.#moves
  }

  /** Number of sessions whose cursors the next PINGs have to contain. */
  get unconfirmed(): number {
    return this.#unconfirmedSessions.size
  }

  /** Whether `takeAcks` has something to return. */
  get hasAcks(): boolean {
    return !this.#unreportedSessions.isEmpty
  }

  /** Whether a sender is waiting for a receipt from any pending acknowledgement. */
  get hasReceipts(): boolean {
    return this.#unreportedSessions.find(hasReceipts) !== undefined
  }

  /** Forgets all sessions, and returns their ids. */
  clear(): string[] {
    const sessions = [...this.#sessions.keys()]
    for (const known of [
      this.#sessions,
      this.#gaps,
      this.#unreportedSessions,
      this.#changedSessions
    ])
      known.clear()
    this.#unconfirmedSessions.clear()
    this.position.restart(undefined)
    this.#aheadCount = 0
    return sessions
  }

  /**
   * Handles a restore from backup, after which new messages start at `firstNewMsgid`. Cursors are
   * kept, except those from an earlier restore, which used the same msgids for other messages.
   */
  continueBefore(firstNewMsgid: number): void {
    const highest = firstNewMsgid - 1
    for (const state of this.#sessions.values()) {
      if (state.cursor > highest) this.#changedSessions.add(state.changedLink)
      if (state.offered !== undefined) state.offered = Math.min(state.offered, highest)
      state.cursor = Math.min(state.cursor, highest)
      state.seen = state.cursor
      state.latest = state.cursor
      state.ahead = noMessages
    }
    this.#gaps.clear()
    this.#aheadCount = 0
    this.position.restart(undefined)
  }

  /** Resumes from cursors that the owner loaded after construction. */
  restore(cursors: Iterable<Cursor>): void {
    for (const { session, msgid } of cursors) {
      const first = msgid + 1
      this.accept({ session, first, latest: msgid, messages: [], wantedFrom: first })
    }
  }

  cursor(session: string): number {
    return this.#sessions.get(session)?.cursor ?? 0
  }

  /** The highest msgid that is known to exist; 0 if none. */
  newestMsgid(session: string): number {
    const state = this.#sessions.get(session)
    return state === undefined ? 0 : Math.max(state.seen, state.latest)
  }

  /** Returns false if none of the pages contained anything new. */
  acceptAll(pages: readonly Page[]): boolean {
    let anythingNew = false
    for (const page of pages) anythingNew = this.accept(page) || anythingNew
    return anythingNew
  }

  /** Returns false if all messages were duplicates or exceeded the buffer. */
  accept(page: Page): boolean {
    const state = this.#state(page.session)
    const before = state.cursor
    state.latest = Math.max(state.latest, page.latest)
    if (page.first > state.cursor + 1 && state.offered === undefined) this.#skip(state, page)
    // Summaries are not acknowledged.
    const isSilent = page.messages[0]?.from === '' && this.#needsNoAck(state, page)
    let kept = false
    for (const message of page.messages) kept = this.#takeMessage(state, message) || kept
    this.#drain(state)
    if (before === 0 && page.messages.length === 0 && state.cursor >= state.latest) {
      // The session starts at its newest message. A head follows if the set needs a receipt.
      this.#unreportedSessions.delete(state.unreportedLink)
      this.#unconfirmedSessions.delete(state)
    } else if (isSilent) this.#unreportedSessions.delete(state.unreportedLink)
    else this.#unreportedSessions.add(state.unreportedLink)
    return kept || state.cursor > before
  }

  /**
   * Moves the cursor to the start of a page, over messages that have expired or are not for this
   * device. Only expired messages are reported as missed, and only the `wantedFrom` field of a
   * heartbeat response distinguishes the two cases. Other pages therefore wait for that response,
   * unless the server is too old to send the field. Such a server's positions have no `branch`.
   */
  #skip(state: SessionState, { first, wantedFrom }: Page): void {
    const { reportsMissed } = this.#options
    const awaitsAnswer = this.highWaterMark.value?.position.branch !== undefined
    if (reportsMissed && awaitsAnswer && wantedFrom === undefined) return
    // A jump to a new era of msgids needs no report: its break message signals the possible loss.
    const isReported = reportsMissed && first % eraMessages !== 0
    const missedFrom = isReported ? Math.max(wantedFrom ?? first, state.cursor + 1) : first
    const cursor = Math.min(missedFrom, first) - 1
    if (cursor > state.cursor) this.#moveCursor(state, cursor)
    if (missedFrom < first) this.#takeMessage(state, missedRange(missedFrom, first - 1))
  }

  #needsNoAck(state: SessionState, { messages }: Page): boolean {
    const isReported = this.#unreportedSessions.find(other => other === state) === undefined
    return messages.every(isSummary) && isReported && state.ahead.size === 0
  }

  /**
   * Handles the response to a PING.
   * @param reported the cursors that the PING contained.
   * @param heads the sessions' latest msgids, from the response.
   */
  confirm(reported: readonly Cursor[], heads: readonly Cursor[]): void {
    for (const { session, msgid } of reported) {
      const state = this.#sessions.get(session)
      if (state?.cursor === msgid && state.latest <= msgid) this.#unconfirmedSessions.delete(state)
    }
    if (heads.length === 0) return
    const sessions = new Set(reported.map(({ session }) => session))
    for (const { session, msgid } of heads) {
      const state = this.#state(session)
      state.latest = Math.max(state.latest, msgid)
      state.seen = Math.max(state.seen, msgid)
      this.#drain(state)
      // Move it to the end, so that every session gets a turn if they do not fit into one PING.
      this.#unconfirmedSessions.delete(state)
      this.#unconfirmedSessions.add(state)
      // Acknowledge again, because an earlier run may have exited before it could acknowledge a
      // message.
      if (!sessions.has(session)) this.#unreportedSessions.add(state.unreportedLink)
    }
  }

  /** Records that all changes up to `position` are known, even if some messages are unfetched. */
  advance(position: LogPosition): void {
    this.position.advance(position, () =>
      [...this.#unconfirmedSessions].map(({ session, cursor, latest }) => {
        return { session, msgid: Math.max(cursor, latest) }
      })
    )
  }

  /** Returns a new position to store. Save it with or after the results of `takeChanged`. */
  takePosition(): LogPosition | undefined {
    return this.position.takeStorable(this.#isDone)
  }

  readonly #isDone = ({ session, msgid }: Cursor): boolean => {
    const state = this.#state(session)
    // If a later message exists, the next run finds the session among the reported changes.
    return state.cursor > msgid || !this.#unconfirmedSessions.has(state)
  }

  /** Call when a `pending` delivery has been processed. */
  settled(session: string): void {
    const state = this.#sessions.get(session)
    const { offered } = state ?? {}
    if (state === undefined || offered === undefined) return
    state.offered = undefined
    this.#aheadCount -= state.ahead.delete(offered) ? 1 : 0
    this.#moveCursor(state, offered)
    this.#resume(state)
  }

  /**
   * Cursors to acknowledge: those of all sessions that received a message or moved since the last
   * call.
   */
  takeAcks(limit: number): Cursor[] {
    let cursors: Cursor[] = []
    const unreported = this.#unreportedSessions
    for (let state = unreported.first; state && cursors.length < limit; state = unreported.first) {
      unreported.delete(state.unreportedLink)
      if (state.cursor === 0) continue
      // Use an array literal for the usual single cursor. Pushing to an empty array would make V8
      // allocate 17 elements.
      if (cursors.length === 0) cursors = [cursorOf(state)]
      else cursors.push(cursorOf(state))
    }
    return cursors
  }

  /** Cursors that moved since the last call, for the store. */
  takeChanged(): readonly Cursor[] {
    if (this.#changedSessions.isEmpty) return noCursors
    const cursors = this.#changedSessions.toArray().map(cursorOf)
    this.#changedSessions.clear()
    return cursors
  }

  /** Returns as many cursors as fit: sessions with gaps first, then unconfirmed sessions. */
  changedCursors(limitBytes: number): Cursor[] {
    const list = new CursorList(limitBytes)
    for (const state of this.#gaps) if (!list.add(state)) return list.cursors
    for (const state of this.#unconfirmedSessions) {
      if (list.cursors.length >= changedCursorsMax) break
      if (!this.#gaps.has(state) && !list.add(state)) break
    }
    return list.cursors
  }

  /**
   * Returns the cursors of all sessions in a share, plus as many other sessions with gaps as fit.
   * Returns undefined if the share itself does not fit.
   */
  shareCursors(share: number, limitBytes: number): Cursor[] | undefined {
    const list = new CursorList(limitBytes)
    for (const state of this.#sessions.values()) {
      if (isInShare(share, state.session) && !list.add(state)) return undefined
    }
    for (const state of this.#gaps) {
      if (!isInShare(share, state.session) && !list.add(state)) break
    }
    return list.cursors
  }

  #state(session: string): SessionState {
    return getOrInsert(this.#sessions, session, newSession)
  }

  /** Resumes when the listener is ready, including messages not requested while it was busy. */
  #resume(state: SessionState): void {
    state.seen = Math.max(state.seen, state.latest)
    this.#drain(state)
    if (this.#gaps.has(state)) this.#refills++
  }

  /** Returns false if the message is a duplicate or exceeds the buffer. */
  #takeMessage(state: SessionState, message: Message): boolean {
    const { msgid } = message
    if (msgid <= state.cursor) return false
    if (msgid > state.seen) state.seen = msgid
    const next = isNext(message, state.cursor)
    if (next && !state.waitsForListener) {
      // A summary may end with a message that is buffered.
      if (state.ahead.size > 0 && state.ahead.delete(msgid)) this.#aheadCount--
      this.#offer(state, message)
      if (state.ahead.size > 0) this.#drain(state)
      return true
    }
    if (state.ahead.has(msgid)) return false
    const { aheadPerSession, ahead } = this.#options
    // The next message is always accepted, because all others wait for it.
    const full = state.ahead.size >= aheadPerSession || this.#aheadCount >= ahead
    if (full && !next) return false
    state.buffer(message)
    this.#aheadCount++
    return true
  }

  #drain(state: SessionState): void {
    while (!state.waitsForListener) {
      const next = nextBufferedMessage(state)
      if (!next) break
      state.ahead.delete(next.msgid)
      this.#aheadCount--
      this.#offer(state, next)
    }
    if (state.seen > state.cursor && !state.waitsForListener) this.#gaps.add(state)
    else this.#gaps.delete(state)
  }

  /**
   * Passes the message after the cursor to the listener. It stays in `ahead` while it is pending,
   * to detect duplicates.
   */
  #offer(state: SessionState, next: Message): void {
    // A summary may begin before the cursor.
    const message = next.header && isSummary(next) ? { ...next, clientMsgId: state.cursor } : next
    state.offered = message.msgid
    if (this.#deliver(state.session, message) === 'pending') {
      state.buffer(message)
      this.#aheadCount++
      return
    }
    state.offered = undefined
    this.#moveCursor(state, message.msgid)
  }

  #moveCursor(state: SessionState, cursor: number): void {
    if (state.ahead.size > 0 && cursor > state.cursor + 1) {
      for (const msgid of [...state.ahead.keys()]) {
        if (msgid <= cursor && state.ahead.delete(msgid)) this.#aheadCount--
      }
    }
    state.cursor = cursor
    if (state.seen < cursor) state.seen = cursor
    this.#unreportedSessions.add(state.unreportedLink)
    this.#changedSessions.add(state.changedLink)
    if (!this.#unconfirmedSessions.has(state) || !isGroup(state.session)) this.#moves++
    this.#unconfirmedSessions.add(state)
  }
}

function newSession(session: string): SessionState {
  return new SessionState(session, 0)
}

function cursorOf({ session, cursor }: SessionState): Cursor {
  return { session, msgid: cursor }
}

function hasReceipts({ session }: SessionState): boolean {
  return !isGroup(session)
}

function nextBufferedMessage(state: SessionState): Message | undefined {
  const { ahead, cursor, seen, hasSummaries } = state
  const next = ahead.get(cursor + 1)
  if (next !== undefined || (seen < nextEra(cursor) && !hasSummaries)) return next
  for (const message of ahead.values()) if (isNext(message, cursor)) return message
  return undefined
}
