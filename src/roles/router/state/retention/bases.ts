import { ByteReader, ByteWriter } from '../../../../base/bytes.ts'
import { blob, list, struct, uint } from '../../../../base/fields.ts'
import { decodeMessage } from '../../../../protocol/content/stored-message.ts'
import { hardLimits, sessionState, uid } from '../../../../protocol/packets/layouts.ts'
import type { Expiry } from '../../../../protocol/packets/retention-kinds.ts'
import { isGroup } from '../../../../protocol/session.ts'
import type { AppliedEntry } from '../commands/command.ts'
import {
  applyRosterPart,
  applyToGroup,
  type GroupRows,
  rosterParts
} from '../groups/group-events.ts'
import type { RouterState } from '../router-state.ts'
import type { RowReader } from '../rows/row-table.ts'
import { countMessage, takeCounts, takeMembers } from '../sessions/session-state.ts'
import { newState, type SessionRow } from '../sessions/sessions.ts'
import { firstMessage, readMessage, timelineKey } from '../sessions/timelines.ts'
import { readInvolvements, writeInvolvements } from '../threads/thread-rules.ts'

/*
 * The base of a session is what a copy would have derived from the deleted messages: the counts,
 * and the roster of a group. Each copy applies a message to its base when it deletes it (ADR 106).
 */

const sentBase = struct({
  first: uint(),
  readableFrom: uint(),
  /** The counts before `first`, and the present cursors. */
  state: sessionState,
  roster: list(blob(hardLimits.frameBytes)),
  senders: list(struct({ uid, sentTo: uint() }))
})

/** The rows of a group before its first stored message. No session has such an id. */
function baseGroup({ groups }: RouterState, rows: RowReader, row: SessionRow): GroupRows {
  return { groups, rows, group: { slot: row.slot, session: `base/${row.session}` } }
}

/** Applies a message of the kind `expiry`. */
export function deleteExpired(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { first, outcome }: Expiry
): void {
  const { rows, space } = entry
  const { slot, session } = row
  const base = state.retention.base(rows, row)
  if (first <= base.first) return
  const group = isGroup(session) ? baseGroup(state, rows, row) : undefined
  const last = Math.min(first - 1, row.latest)
  for (let found = firstMessage(rows, slot, session, row.first, last); found !== undefined; ) {
    const { msgid } = found
    const message = decodeMessage(found.row)
    countMessage({ session, state: base.state }, message)
    if (group !== undefined) applyToGroup(group, message, space)
    state.storedBytes.free(entry, message)
    state.amendments.expire(rows, row, msgid)
    state.amendments.late.remove(rows, row, message)
    state.groups.threads.remove(rows, row, message)
    rows.delete(timelineKey(slot, session, msgid))
    found = firstMessage(rows, slot, session, msgid + 1, last)
  }
  base.first = first
  if (outcome !== 'archived') base.readableFrom = first
  state.retention.bases.touch(base)
  row.first = Math.max(row.first, first)
  countAsSeen(state, rows, row)
}

/** A deleted message is not unread. The read cursor stays, because the sender can see it. */
export function countAsSeen(state: RouterState, rows: RowReader, row: SessionRow): void {
  if (!state.retention.hasBase(rows, row)) return
  const { members } = state.retention.base(rows, row).state
  for (const [i, member] of row.state.members.entries()) {
    member.seen = Math.max(member.seen, members[1 - i]!.sent)
  }
  state.sessions.touch(row)
}

/** The base for a copy that needs the messages from `from` on; undefined if they are stored. */
export function encodeBase(
  state: RouterState,
  rows: RowReader,
  row: SessionRow,
  from: number
): Buffer | undefined {
  if (from >= row.first || !state.retention.hasBase(rows, row)) return undefined
  const base = state.retention.base(rows, row)
  const members = base.state.members.map((member, i) => {
    const { readTo, deliveredTo } = row.state.members[i]!
    return { ...member, readTo, deliveredTo }
  })
  const at = baseGroup(state, rows, row)
  const roster = isGroup(row.session) ? rosterParts(at) : []
  // A large group has too many rows of members for one turn (ADR 238).
  const isLarge = state.groups.info(rows, row).isLarge
  const senders = [...(isLarge ? [] : state.groups.members(rows, at.group))]
    .map(({ uid }) => ({
      uid,
      sentTo: state.groups.activities.peek(rows, row.slot, `${at.group.session}/${uid}`).sentTo
    }))
    .filter(({ sentTo }) => sentTo > 0)
  const writer = new ByteWriter(roster.reduce((sum, part) => sum + part.length + 4, 256))
  sentBase.write(writer, { ...base, state: { ...base.state, members }, roster, senders })
  if (!isLarge) writeInvolvements({ ...at, group: row }, row.first, writer)
  return writer.finish()
}

/** The oldest msgid that follows an encoded base. */
export const firstAfter = (base: Buffer): number => new ByteReader(base).varint()

/** Replaces all messages of a copy by a base that is ahead of them. */
export function installBase(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  encoded: Buffer
): void {
  const { rows, space } = entry
  const { groups } = state
  const reader = new ByteReader(encoded)
  const { first, readableFrom, roster, senders, ...sent } = sentBase.read(reader)
  if (row.latest === 0) state.counters.add(rows, 'sessions', 1)
  // A slot move may have stored further messages, which are not visible yet.
  const { slot, session } = row
  for (let msgid = row.latest + 1; msgid < first; msgid++) {
    const stored = readMessage(rows, row, msgid)
    if (stored === undefined) break
    groups.threads.remove(rows, row, stored)
    state.amendments.drop(rows, row, msgid)
    rows.delete(timelineKey(slot, session, msgid))
  }
  deleteExpired(state, entry, row, { first, outcome: 'deleted' })
  const base = Object.assign(state.retention.base(rows, row), { readableFrom })
  takeCounts(base, sent.state)
  takeCounts(row, sent.state)
  state.orders.note(row)
  takeMembers(row, sent.state, 0, state.members.owned(rows, row.session, space))
  row.latest = first - 1
  countAsSeen(state, rows, row)
  if (!isGroup(row.session)) {
    readInvolvements({ groups, rows, group: row }, reader)
    return
  }
  for (const at of [baseGroup(state, rows, row), { groups, rows, group: row }]) {
    groups.clear(rows, at.group)
    for (const part of roster) applyRosterPart(at, part)
    for (const { uid, sentTo } of senders) {
      groups.activities.touch(Object.assign(groups.activity(rows, at.group, uid), { sentTo }))
    }
  }
  readInvolvements({ groups, rows, group: row }, reader)
  state.rosterChanged(entry, row, undefined)
}

/** The copy is deleted. */
export function dropBase(state: RouterState, rows: RowReader, row: SessionRow): void {
  if (!state.retention.hasBase(rows, row)) return
  const base = state.retention.base(rows, row)
  state.retention.bases.touch(Object.assign(base, { first: 0, readableFrom: 1, state: newState() }))
  state.amendments.dropSession(rows, row)
  state.amendments.late.dropSession(rows, row)
  if (isGroup(row.session)) state.groups.clear(rows, baseGroup(state, rows, row).group)
}
