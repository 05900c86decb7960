import {
  ByteReader,
  ByteWriter,
  blob,
  list,
  struct,
  uint,
  type ValueOf
} from '@ringset/base/encoding'
import { isGroup } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import {
  type BaseCursor,
  type Expiry,
  hardLimits,
  sessionState,
  uid
} from '@ringset/protocol/packets'
import {
  applyRosterPart,
  applyToGroup,
  clearSettings,
  decodePackedPart,
  encodePackedPart,
  type GroupRows,
  rosterParts
} from '#conversation/groups/state/group-events.ts'
import { bucketCount } from '#conversation/groups/state/groups.ts'
import { isPresent } from '#conversation/groups/state/member.ts'
import { unpack } from '#conversation/groups/state/packed-members.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { pairOf } from '#conversation/threads/state/pair-threads.ts'
import {
  involvementsBefore,
  readInvolvements,
  writeInvolvements
} from '#conversation/threads/state/thread-rules.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { countMessage, takeCounts, takeMembers } from '#kernel/state/sessions/session-state.ts'
import { newState, type SessionRow } from '#kernel/state/sessions/sessions.ts'
import { firstMessage, readMessage, timelineKey } from '#kernel/state/sessions/timelines.ts'

/*
 * The base of a session is what a copy would have derived from the deleted messages: the counts,
 * and the roster of a group. Each copy applies a message to its base when it deletes it. The base
 * of a large group is sent in pieces. Each piece has the form of a base, with some buckets as its
 * roster. See docs/internals/large-groups.md.
 */

const sentBase = struct({
  first: uint(),
  readableFrom: uint(),
  /** The counts before `first`, and the current cursors. */
  state: sessionState,
  roster: list(blob(hardLimits.frameBytes)),
  senders: list(struct({ uid, sentTo: uint() }))
})

/** No more buckets are added once a piece has this many members. Each member costs two look-ups. */
export const pieceMembers = 2_048
const involvementBytes = 16
/** After this time without a piece, an older base may replace the staged base. */
const abandonedMs = 10_000

/** Returns the group's state before its first stored message, under an id that no session uses. */
function baseGroup({ groups }: RouterState, rows: RowReader, row: SessionRow): GroupRows {
  return { groups, rows, group: { slot: row.slot, session: `base/${row.session}` } }
}

/**
 * Applies an `expiry` message.
 * @param isReplaced whether the caller is going to replace the base's roster.
 */
export function deleteExpired(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { first, outcome }: Expiry,
  isReplaced = false
): void {
  const { rows, space } = entry
  const { slot, session } = row
  const base = state.retention.base(rows, row)
  if (first <= base.first) return
  const group = isGroup(session) && !isReplaced ? baseGroup(state, rows, row) : undefined
  // Discard any staged base pieces, since the copy has received the expired messages after all.
  if (group && state.groups.staged(rows, row).first <= first) discardPieces(state, rows, row)
  const last = Math.min(first - 1, row.latest)
  for (let found = firstMessage(rows, slot, session, row.first, last); found !== undefined;) {
    const { msgid } = found
    const message = decodeMessage(found.row)
    countMessage({ session, state: base.state }, message)
    if (group !== undefined) applyToGroup(group, message, space)
    state.storedBytes.free(entry, row, message)
    state.amendments.expire(rows, row, msgid)
    state.amendments.late.remove(rows, row, message)
    state.groups.threads.remove(rows, row, message)
    rows.delete(timelineKey(slot, session, msgid))
    found = firstMessage(rows, slot, session, msgid + 1, last)
  }
  if (group && state.groups.deletedAt(rows, row) > 0) clearSettings(group)
  base.first = first
  if (outcome !== 'archived') base.readableFrom = first
  state.retention.bases.touch(base)
  row.first = Math.max(row.first, first)
  countAsSeen(state, rows, row)
}

/** Counts deleted messages as seen, without moving the read cursor, which the sender can see. */
export function countAsSeen(state: RouterState, rows: RowReader, row: SessionRow): void {
  if (!state.retention.hasBase(rows, row)) return
  const { members } = state.retention.base(rows, row).state
  for (const [i, member] of row.state.members.entries()) {
    member.seen = Math.max(member.seen, members[1 - i]!.sent)
  }
  state.sessions.touch(row)
}

export function hasLargeBase(state: RouterState, rows: RowReader, row: SessionRow): boolean {
  return isGroup(row.session) && state.groups.info(rows, baseGroup(state, rows, row).group).isLarge
}

/**
 * Encodes the base for a copy that needs messages starting at `from`. Returns undefined if those
 * messages are still stored. For a large group, returns the piece at the cursor, or the first piece
 * if the base has changed.
 */
export function encodeBase(
  state: RouterState,
  rows: RowReader,
  row: SessionRow,
  from: number,
  cursor: BaseCursor
): Buffer | undefined {
  if (from >= row.first || !state.retention.hasBase(rows, row)) return undefined
  const base = state.retention.base(rows, row)
  const members = base.state.members.map((member, i) => {
    const { readTo, deliveredTo } = row.state.members[i]!
    return { ...member, readTo, deliveredTo }
  })
  const next = cursor.first === base.first && cursor.next < bucketCount ? cursor.next : 0
  const { roster, senders, involved } = hasLargeBase(state, rows, row)
    ? pieceOf(state, rows, row, next, cursor.sizeBytes)
    : wholeOf(state, rows, row)
  const writer = new ByteWriter(roster.reduce((sum, part) => sum + part.length + 4, 256))
  sentBase.write(writer, { ...base, state: { ...base.state, members }, roster, senders })
  writeInvolvements(involved, writer)
  return writer.finish()
}

function senderIn({ groups, rows, group }: GroupRows, uid: string) {
  const { sentTo } = groups.activities.peek(rows, group.slot, `${group.session}/${uid}`)
  return sentTo === 0 ? [] : [{ uid, sentTo }]
}

function wholeOf(state: RouterState, rows: RowReader, row: SessionRow) {
  const { groups } = state
  const at = baseGroup(state, rows, row)
  const members = [...groups.members(rows, at.group)]
  // For a large group, only examine the base's members. The copy derives the threads of later
  // members from the messages that it receives.
  const present = groups.info(rows, row).isLarge
    ? members
    : [...groups.members(rows, row)].filter(isPresent)
  const uids = [...present.map(({ uid }) => uid), ...pairOf(row.session)]
  return {
    roster: isGroup(row.session) ? rosterParts(at) : [],
    senders: members.flatMap(({ uid }) => senderIn(at, uid)),
    involved: uids.flatMap(uid => involvementsBefore({ ...at, group: row }, row.first, uid))
  }
}

/** Builds the piece of a base that begins at the bucket `from`. It has at least one bucket. */
function pieceOf(
  state: RouterState,
  rows: RowReader,
  row: SessionRow,
  from: number,
  limitBytes: number
): ReturnType<typeof wholeOf> {
  const at = baseGroup(state, rows, row)
  const live = { ...at, group: row }
  const { senders, involved }: ReturnType<typeof wholeOf> = {
    roster: [],
    senders: [],
    involved: []
  }
  const buckets: Buffer[] = []
  let sizeBytes = 0
  let members = 0
  do {
    const packed = state.groups.bucket(rows, at.group, from + buckets.length)
    buckets.push(packed)
    sizeBytes += 1 + packed.length
    for (const { uid } of unpack(packed)) {
      members++
      for (const sender of senderIn(at, uid)) {
        senders.push(sender)
        sizeBytes += uid.length + 8
      }
      for (const threads of involvementsBefore(live, row.first, uid)) {
        involved.push(threads)
        sizeBytes += uid.length + involvementBytes * threads.items.length
      }
    }
  } while (from + buckets.length < bucketCount && sizeBytes < limitBytes && members < pieceMembers)
  return { roster: [encodePackedPart(at, from, buckets)], senders, involved }
}

/** Whether an encoded base is just one piece, so that later messages may not be applicable yet. */
export function isPiece(base: Buffer): boolean {
  return decodePackedPart(sentBase.read(new ByteReader(base)).roster[0]) !== undefined
}

/** Returns the first msgid after an encoded base. */
export const firstAfter = (base: Buffer): number => new ByteReader(base).varint()

/**
 * Replaces all of a copy's messages with a newer base. Pieces are staged until the last piece
 * installs them all.
 * @returns false if the copy is unchanged.
 */
export function installBase(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  encoded: Buffer
): boolean {
  const { rows } = entry
  const { groups } = state
  const reader = new ByteReader(encoded)
  const sent = sentBase.read(reader)
  const live = { groups, rows, group: row }
  const both = isGroup(row.session) ? [baseGroup(state, rows, row), live] : []
  const piece = decodePackedPart(sent.roster[0])
  if (piece === undefined) {
    skipTo(state, entry, row, sent, false)
    for (const at of both) {
      groups.clear(rows, at.group)
      for (const part of sent.roster) applyRosterPart(at, part)
    }
  } else {
    if (!acceptsPiece(state, entry, row, sent.first, piece.from)) return false
    const head = { first: sent.first, atMs: entry.wallMs }
    for (const at of both) groups.stage(rows, at.group, head, piece.buckets)
    if (piece.info !== undefined) skipTo(state, entry, row, sent, true)
  }
  for (const at of both) {
    for (const { uid, sentTo } of sent.senders) {
      groups.activities.touch(Object.assign(groups.activity(rows, at.group, uid), { sentTo }))
    }
  }
  readInvolvements(live, reader)
  if (piece !== undefined) {
    if (piece.info === undefined) return false
    for (const at of both) groups.installStaged(rows, at.group, piece.info)
  }
  if (isGroup(row.session)) state.rosterChanged(entry, row, undefined)
  return true
}

/** Whether this is the expected piece. The first piece of a new base discards the staged pieces. */
function acceptsPiece(
  state: RouterState,
  { rows, wallMs }: AppliedEntry,
  row: SessionRow,
  first: number,
  from: number
): boolean {
  const staged = state.groups.staged(rows, row)
  if (first === staged.first) return from === staged.next
  // Two sources with different bases must not undo each other's work.
  const isAbandoned = Math.abs(wallMs - staged.atMs) > abandonedMs
  if (from > 0 || (first < staged.first && !isAbandoned)) return false
  discardPieces(state, rows, row)
  return true
}

function discardPieces(state: RouterState, rows: RowReader, row: SessionRow): void {
  state.groups.discardStaged(rows, row)
  state.groups.discardStaged(rows, baseGroup(state, rows, row).group)
}

/** Deletes all of a copy's messages, and adopts the base's counts. */
function skipTo(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { first, readableFrom, ...sent }: ValueOf<typeof sentBase>,
  isLarge: boolean
): void {
  const { rows, space } = entry
  const { groups } = state
  if (row.latest === 0) state.counters.add(rows, 'sessions', 1)
  // Also delete the messages that a slot move has stored but not yet made visible.
  const { slot, session } = row
  for (let msgid = row.latest + 1; msgid < first; msgid++) {
    const stored = readMessage(rows, row, msgid)
    if (stored === undefined) break
    groups.threads.remove(rows, row, stored)
    state.amendments.drop(rows, row, msgid)
    rows.delete(timelineKey(slot, session, msgid))
  }
  deleteExpired(state, entry, row, { first, outcome: 'deleted' }, isLarge)
  const base = Object.assign(state.retention.base(rows, row), { readableFrom })
  takeCounts(base, sent.state)
  takeCounts(row, sent.state)
  state.orders.note(row)
  takeMembers(row, sent.state, 0, state.members.owned(rows, row.session, space))
  row.latest = first - 1
  countAsSeen(state, rows, row)
}

/** Deletes the base and the staged pieces of a copy that is deleted. */
export function dropBase(state: RouterState, rows: RowReader, row: SessionRow): void {
  if (isGroup(row.session)) discardPieces(state, rows, row)
  if (!state.retention.hasBase(rows, row)) return
  const base = state.retention.base(rows, row)
  state.retention.bases.touch(Object.assign(base, { first: 0, readableFrom: 1, state: newState() }))
  state.amendments.dropSession(rows, row)
  state.amendments.late.dropSession(rows, row)
  if (isGroup(row.session)) state.groups.clear(rows, baseGroup(state, rows, row).group)
}
