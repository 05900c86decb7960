/*
 * Finds what a device has missed. Pushes may be lost, so each heartbeat of a device becomes a SYNC
 * to its user's set. The client's side is src/sdk/client/receiving/catch-up.ts.
 *
 * Comparing all sessions in each heartbeat would be too expensive. So a device sends its
 * *position*, the place in this set's log up to which it knows all changes, and only some *cursors*
 * (the msgid up to which it has a session). The response contains a new position, a *head* (the
 * newest msgid) for sessions that changed, and the messages after the cursors. If the position is
 * too old or unknown (see former-changes.ts), the response says `compare`. The device then reports
 * all its cursors, one *share* (a hash partition of its sessions) at a time.
 *
 * Invariants:
 * - A change is either covered by the response, or comes after the returned position.
 * - The work of a response is bounded. A long SYNC has several *parts*: `next` says where the
 *   gateway continues.
 * - A damaged message holds back only its session. The device gets the head without the messages,
 *   and so reports that cursor again.
 */

import { eraMessages, isInShare, p2pSession, wholeShare } from '@ringset/protocol'
import {
  type Cursor,
  groupLimits,
  type LogPosition,
  type MsgidRange,
  type Page,
  type PayloadOf,
  type ReadState
} from '@ringset/protocol/packets'
import type { Receipts } from '#conversation/delivery/leader/receipts.ts'
import type { LeftGroups } from '#conversation/groups/leader/left-groups.ts'
import { catchUpPage } from '#conversation/groups/leader/summary-pages.ts'
import { listedParticipant, shownState, userOf } from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import type { Term } from '#conversation/term.ts'
import type { CopyBarrier } from '#kernel/leader/channels/copy-barrier.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import type { TimeCuts } from '#kernel/leader/time-cuts.ts'
import type { RowWork } from '#kernel/state/rows/row-work.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { ChangeIndex } from './change-index.ts'
import type { FormerChanges } from './former-changes.ts'
import { type MessagePages, messageOverheadBytes, type ReadPage } from './message-pages.ts'
import { type StartTimes, settledAbove, skipBeforeStart } from './start-times.ts'

type Request = PayloadOf<'SYNC'>
type Answer = PayloadOf<'SYNC_OK'>

export interface SyncPorts extends Term {
  readonly receipts: Receipts
  readonly changes: ChangeIndex
  readonly formerChanges: FormerChanges
  readonly startTimes: StartTimes
  readonly timeCuts: TimeCuts
  readonly barrier: CopyBarrier
  readonly leftGroups: LeftGroups
}

/** The response to a SYNC in progress. */
interface Found {
  readonly pages: Page[]
  readonly heads: Cursor[]
  readonly reads: ReadState[]
  position: LogPosition | undefined
  startMs?: number
  compare: boolean
  more: boolean
  roomBytes: number
}

/** The work budget for one part of a SYNC. */
const partWorkBytes = 128 * 1024
/** The `share` of a request that compares only the sessions whose cursors it reports. */
const noShare = 0

/** Answers SYNC, on the leader. */
export class DeviceSync {
  readonly #term: SyncPorts
  readonly #pages: MessagePages

  constructor(term: SyncPorts, pages: MessagePages) {
    this.#term = term
    this.#pages = pages
  }

  /**
   * Answers one part of a SYNC. Cursors for other users' sessions are ignored, so that one bad
   * cursor does not prevent the device from syncing. The generator takes one step per session.
   * Messages that arrive between two steps are pushed as usual, and are after the returned
   * position.
   */
  *answer(request: Request): ReadSteps<Answer> {
    const { uid, position, skip, startMs } = request
    const { startTimes, barrier } = this.#term
    const { work } = this.#term
    const settledMs = startMs && (yield* startTimes.settled(uid, startMs, barrier))
    const reported = new Map<string, number>()
    for (const { session, msgid } of request.cursors) {
      reported.set(session, Math.max(msgid, reported.get(session) ?? 0))
    }
    const found: Found = {
      pages: [],
      heads: [],
      reads: [],
      position: undefined,
      compare: false,
      more: false,
      roomBytes: this.#term.limits.pageBytes,
      ...(settledMs && { startMs: settledMs })
    }
    if (position !== undefined && skip === 0)
      yield* this.#addChanges(found, uid, position, reported)
    if (canStartByTime(request) && (yield* this.#startByTime(found, request))) {
      return answerOf(found, 0, work)
    }
    let next = skip
    let startBytes: number | undefined
    for (const [session, cursor] of this.#sessions(request, reported)) {
      startBytes ??= work.ofRequest
      if (work.ofRequest - startBytes >= partWorkBytes) return answerOf(found, next, work)
      yield
      next++
      if (cursor !== undefined) yield* this.#compare(found, request, session, cursor)
      if (found.more && found.roomBytes <= 0) break
    }
    return answerOf(found, 0, work)
  }

  /**
   * Starts a new device from a time: see start-times.ts.
   * @returns false if the device has to compare all sessions instead.
   */
  *#startByTime(found: Found, request: Request): ReadSteps<boolean> {
    const { limits, changes, startTimes, timeCuts } = this.#term
    const { machine, rows } = this.#term
    const { slot, uid } = userOf(this.#term, request.uid)
    const { sessionCount, groupCount } = machine.users.counts(rows, slot, uid)
    const count = sessionCount + groupCount
    const start = count > limits.scannedSessions && startTimes.now(slot)
    if (!start) return false
    const ofUser = machine.users.groups(rows, slot, uid)
    const recent =
      start.index === undefined
        ? undefined
        : yield* changes.changesOf(uid, start.index, limits.changedSessions, ofUser)
    if (recent?.sessions !== undefined) {
      for (const session of new Set([...recent.sessions, ...recent.groups])) {
        yield
        yield* this.#compare(found, request, session, 0)
      }
      found.startMs = start.startMs
    } else if (count > limits.changedSessions) {
      const cutMs = yield* timeCuts.cut(settledAbove)
      if (cutMs === undefined) startTimes.remember(uid, start.startMs)
      found.startMs = cutMs ?? start.startMs
    }
    return found.startMs !== undefined
  }

  *#addChanges(
    found: Found,
    uid: string,
    since: LogPosition,
    reported: ReadonlyMap<string, number>
  ): Generator<void, void> {
    const { env, machine, rows } = this.#term
    const slot = env.table().slotOf(uid)
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    // An index from another epoch refers to another set's log. An index from an unknown branch
    // refers to a history that this set has lost.
    const { branch } = since
    const isOfThisLog =
      since.slotEpoch === slotEpoch &&
      (!branch || machine.branches.contains(rows, { branch, index: since.index }, machine.index))
    const moved = isOfThisLog ? undefined : yield* this.#term.formerChanges.changesOf(uid, since)
    if (moved === 'pending') {
      Object.assign(found, { position: since, more: true })
      return
    }
    const sinceIndex = isOfThisLog ? since.index : Number.POSITIVE_INFINITY
    const ofUser = machine.users.groups(rows, slot, uid)
    const { changedSessions } = this.#term.limits
    const changes =
      moved ?? (yield* this.#term.changes.changesOf(uid, sinceIndex, changedSessions, ofUser))
    const { index, sessions, groups } = changes
    found.position = { slotEpoch, index, branch: machine.branches.current(rows) }
    found.compare = sessions === undefined
    if (found.compare) env.metrics.count('router_unknown_positions_total')
    for (const session of new Set([...(sessions ?? []), ...groups])) {
      yield
      const participant = listedParticipant(this.#term, uid, session)
      if (!participant?.isPresent) this.#term.leftGroups.note(uid, session)
      // Do not reveal later messages to a former member.
      if (participant === undefined || !(participant.isPresent || sessions!.has(session))) continue
      const state = shownState(this.#term, uid, participant)
      const hasOwnChange = state.settings || (state.userLevel && session === p2pSession(uid, uid))
      if (participant.isInformed || hasOwnChange) found.reads.push(state)
      // The head is also sent for a session that the device has reported, because this part may end
      // before the session is compared.
      const { latest } = participant
      if (latest !== (reported.get(session) ?? 0)) found.heads.push({ session, msgid: latest })
    }
  }

  /**
   * Yields the reported sessions and then all of the user's sessions, in a stable order. Each comes
   * with the device's cursor, or with undefined if it was already reported or belongs to another
   * share.
   */
  *#sessions(
    { uid, share, skip }: Request,
    reported: ReadonlyMap<string, number>
  ): Generator<readonly [string, number | undefined], void> {
    let left = skip
    for (const one of reported) {
      if (left > 0) left--
      else yield one
    }
    if (share === noShare) return
    const { env, machine, rows } = this.#term
    for (const session of machine.users.sessions(rows, env.table().slotOf(uid), uid, left)) {
      const isListed = reported.has(session) || !isInShare(share, session)
      yield [session, isListed ? undefined : 0]
    }
  }

  *#compare(
    found: Found,
    request: Request,
    session: string,
    reported: number
  ): Generator<void, void> {
    const participant = listedParticipant(this.#term, request.uid, session)
    if (participant === undefined) return
    try {
      yield* this.#addMissed(found, request, participant, reported)
    } catch (error) {
      const damage = this.#term.damage.report(error)
      // A caller without a position would not learn from a head that it must ask again.
      const asksOnce = request.position === undefined && request.share === noShare
      if (asksOnce || this.#term.replica.awaitsRepair()) throw damage
      found.heads.push({ session, msgid: participant.latest })
    }
  }

  /**
   * Adds the messages after the cursor, one page at most. With `fromNewest`, a device that has no
   * messages from the session gets an empty page, whose `first` moves its cursor to the latest
   * message. It reports that cursor only if the session also has a head.
   */
  *#addMissed(
    found: Found,
    request: Request,
    participant: Participant,
    reported: number
  ): Generator<void, void> {
    const { uid, fromNewest, startMs } = request
    const { row, latest } = participant
    const { session } = row
    const cursor = this.#cursorOf(reported, latest)
    if (participant.member?.isShutOut && fromNewest && cursor === 0) return
    const needsReceipt = this.#takeReceipt(uid, row, cursor)
    let skipped = fromNewest && cursor === 0 ? latest : cursor
    if (startMs) {
      const oldToMs = this.#term.startTimes.oldToMs(uid, startMs)
      skipped = skipBeforeStart(this.#term.rows, participant, skipped, oldToMs)
    }
    const skips = cursor < latest && skipped === latest && found.roomBytes > 0
    if ((latest !== cursor && !skips) || needsReceipt) {
      found.heads.push({ session, msgid: latest })
    }
    if (latest <= cursor) return
    if (found.roomBytes <= 0) found.more = true
    else if (skips) {
      found.pages.push({ session, first: latest + 1, latest, messages: [], wantedFrom: latest + 1 })
      found.roomBytes -= messageOverheadBytes
    } else {
      // A page covers one membership period. Its `first` moves the cursor to that period.
      const { from, to } = participant.received.find(period => period.to > skipped)!
      const next = { from: skipped > cursor ? Math.max(from, skipped + 1) : from, to }
      const read = yield* this.#read(found, request, participant, next, cursor)
      found.pages.push({ ...read.page, wantedFrom: next.from })
      found.roomBytes -= read.bytes
      found.more ||= !read.whole
    }
  }

  /**
   * Reads the page that a device lacks. A *passive* device, which names the groups on its screen in
   * `shown`, gets only summaries of a large group, unless the group is on screen and few messages
   * are missing.
   */
  *#read(
    found: Found,
    request: Request,
    participant: Participant,
    range: MsgidRange,
    cursor: number
  ): Generator<void, ReadPage> {
    const { limits } = this.#term
    const { uid, shown } = request
    const { row, latest, member } = participant
    const from = Math.max(range.from, cursor + 1)
    const wantsAll =
      shown === undefined ||
      (shown.includes(row.session) && latest - from < groupLimits.missedMessages) ||
      !(member && this.#term.machine.groups.info(this.#term.rows, row).isLarge)
    if (wantsAll) {
      return yield* this.#pages.ofUserInSteps(
        uid,
        participant,
        [range],
        from,
        limits.pageMessages,
        found.roomBytes
      )
    }
    // Add the current read state, because a state from an earlier step of this response may be
    // older than the page.
    found.reads.push(shownState(this.#term, uid, participant))
    return catchUpPage(this.#term, this.#pages, participant, { ...range, from }, found.roomBytes)
  }

  /**
   * Returns the cursor from which a device continues. A cursor from before a restore is capped at
   * `latest`, because the device may have messages that the backup lacked.
   */
  #cursorOf(reported: number, latest: number): number {
    const era = this.#term.env.table().table?.origin?.era ?? 0
    return reported < era * eraMessages ? Math.min(reported, latest) : reported
  }

  /**
   * Treats a cursor in a direct conversation as a receipt for the other member.
   * @returns true if the device must report it again.
   */
  #takeReceipt(uid: string, row: SessionRow, msgid: number): boolean {
    const { session } = row
    const route = this.#term.routes.ofMember(session, uid, row)
    if (route === undefined) return false
    this.#term.receipts.addFromHeartbeat({ uid, session, msgid }, route, row)
    return lacksReceipt(row, route, uid) && !this.#term.receipts.isFrozen(uid, route)
  }
}

/**
 * Whether a device may sync from a start time instead of from cursors. Only its first request
 * qualifies, because the response cannot be continued.
 */
function canStartByTime({ fromNewest, startMs, share, cursors, skip }: Request): boolean {
  return fromNewest && startMs === 0 && share === wholeShare && cursors.length === 0 && skip === 0
}

/**
 * Whether the user's stored receipt is behind the other member's newest message. A receipt in the
 * leader's memory may be lost, so the device keeps reporting its cursor until it is stored.
 */
function lacksReceipt({ state }: SessionRow, { members }: SessionRoute, uid: string): boolean {
  const member = members.indexOf(uid)
  if (members[1 - member] === uid) return false
  return state.members[1 - member]!.newest > state.members[member]!.deliveredTo
}

function answerOf({ roomBytes: _, ...found }: Found, next: number, work: RowWork): Answer {
  return { ...found, next: found.more ? 0 : next, costBytes: Math.ceil(work.ofRequest) }
}
