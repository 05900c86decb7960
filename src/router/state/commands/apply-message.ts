/*
 * Applies a message to a session. A message can enter a set from its sender, through a channel from
 * another set, by a pull that fills a gap, or with a moving slot. All paths end here, so that every
 * copy of a session derives the same state. There are two steps:
 *
 * 1. `storeMessage` writes the message and its effects on earlier ones, such as an edit.
 * 2. `publishMessage` makes it the session's newest message, counts it and reports it for delivery.
 *
 * They are separate because a slot move stores the bulk of the messages in advance, and publishes
 * them only with the session's state.
 *
 * Invariants: a move may repeat step 1, so it must be idempotent. Step 2 runs in msgid order, which
 * the callers ensure. Any new effect of a message belongs in one of the two steps.
 */

import { assert } from '@ringset/base/errors.ts'
import { decodeMessage, storedAtMs } from '@ringset/protocol/content/stored-message.ts'
import { isNext } from '@ringset/protocol/eras.ts'
import type { Message } from '@ringset/protocol/packets/layouts.ts'
import {
  isContent,
  type MessageHeader,
  messageKinds
} from '@ringset/protocol/packets/message-header.ts'
import { disappearanceIn, expiryIn } from '@ringset/protocol/packets/retention-kinds.ts'
import { isGroup } from '@ringset/protocol/session.ts'
import { slotOfKey } from '@ringset/routing-table/slot-of.ts'
import { applyToGroup } from '../../messaging/groups/state/group-events.ts'
import { latestFor } from '../../messaging/groups/state/member.ts'
import { deleteExpired } from '../../messaging/retention/state/bases.ts'
import { applyDisappearance } from '../../messaging/retention/state/disappearance.ts'
import { scheduleNewest } from '../../messaging/retention/state/schedule.ts'
import { involvedBy } from '../../messaging/threads/state/pair-threads.ts'
import { applyToPairThreads, applyToThreads } from '../../messaging/threads/state/thread-rules.ts'
import type { RouterState } from '../router-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { firstMessage, kindOf, messageIn, putMessage, readMessage } from '../sessions/timelines.ts'
import { noteNewGroup } from '../users/guests.ts'
import type { AppliedEntry } from './command.ts'

/**
 * Adds the next message to a session.
 * @param localMembers a bitmask in which bit i is set if member i belongs to this set.
 * @param stored the message's timeline row; see `timelineRow`. Must not be modified afterwards.
 */
export function applyMessage(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  localMembers: number,
  msgid: number,
  stored: Buffer
): void {
  const decoded = messageIn(stored)
  assert(decoded.msgid === msgid, 'a message is stored under its own msgid')
  assert(isNext(decoded, row.latest), 'msgids are contiguous, except across a break')
  storeMessage(state, entry, row, msgid, stored, decoded)
  publishMessage(state, entry, row, localMembers, msgid, decoded)
}

/**
 * The first step of applying a message: it writes the rows that depend only on the message. Readers
 * do not see them yet. A slot move runs this step early, and may repeat it.
 */
export function storeMessage(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  msgid: number,
  stored: Buffer,
  decoded = messageIn(stored)
): void {
  const { rows } = entry
  putMessage(rows, row.slot, row.session, msgid, stored)
  state.listener.stored?.(row.session, storedAtMs(decoded))
  if (isContent(decoded) && decoded.header?.thread === undefined) return
  const message = stored.subarray(1)
  if (state.storedBytes.countsAny(rows) && kindOf(message) === messageKinds.recall) {
    freeRecalled(state, entry, row, decodeMessage(message).header!)
  }
  changeEarlier(state, entry, row, message)
}

/** Applies the effect that a message, such as an edit or a recall, has on earlier messages. */
function changeEarlier(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  message: Buffer
): void {
  const kind = kindOf(message)
  if (!isGroup(row.session)) changePairThreads(state, entry, row, message)
  if (kind === messageKinds.disappearance) {
    applyDisappearance(state, entry, row, disappearanceIn(decodeMessage(message))!)
  } else if (kind !== messageKinds.content) state.amendments.apply(entry.rows, row, message)
}

/**
 * Applies a message to the threads of a one-to-one conversation. This is part of `storeMessage`,
 * because a slot move may skip `publishMessage` for a copy of such a conversation.
 */
function changePairThreads(
  { groups }: RouterState,
  { rows }: AppliedEntry,
  row: SessionRow,
  encoded: Buffer
): void {
  const kind = kindOf(encoded)
  if (kind !== messageKinds.content && kind !== messageKinds.recall) return
  const message = decodeMessage(encoded)
  if (message.header?.thread === undefined) return
  if (kind === messageKinds.content) applyToPairThreads({ groups, rows, group: row }, message)
  else groups.threads.withdraw(rows, row, readMessage(rows, row, message.header.target))
}

/**
 * Subtracts the bodies of a message and its edits from the sender's storage usage, before a recall
 * erases them.
 */
function freeRecalled(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { target, late = [] }: MessageHeader
): void {
  const { edits } = state.amendments.ofMessage(entry.rows, row, target)
  for (const msgid of new Set([target, ...late, ...edits.map(edit => edit.msgid)])) {
    const message = readMessage(entry.rows, row, msgid)
    if (message !== undefined) state.storedBytes.free(entry, row.slot, message, message.body.length)
  }
}

/**
 * The second step of applying a message: it makes a stored message the newest of its session,
 * counts it and reports it for delivery. A slot move runs this step with the session's state. A
 * copy that has no member yet takes the result from the old set instead: see `advanceSession`. The
 * messages of a group always pass both steps at once.
 */
export function publishMessage(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  localMembers: number,
  msgid: number,
  message: Message
): void {
  advanceSession(state, entry, row, msgid)
  if (isGroup(row.session)) changeGroup(state, entry, row, message)
  else {
    state.sessions.markWarm(row)
    state.members.index(entry, row, localMembers)
    if (message.header?.thread) reportInvolved(state, entry, row, involvedBy(row.session, message))
  }
  state.count(row, message)
  if (state.storedBytes.countsAny(entry.rows)) state.storedBytes.add(entry, row.slot, message)
  if (message.header?.kind !== messageKinds.expiry) scheduleNewest(state, entry, row)
  else deleteExpired(state, entry, row, expiryIn(message)!)
  state.listener.published?.(row, message)
  if (row.localMembers !== 0) state.appended(row, msgid, message)
}

/** Publishes the messages up to `latest` that a slot move has stored, if they exist. */
export function publishStored(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  latest: number
): void {
  for (;;) {
    const next = firstMessage(entry.rows, row.slot, row.session, row.latest + 1, latest)
    if (next === undefined) return
    // Reapply the effect on earlier messages, because a channel may have rewritten the original of
    // a recalled message since the import.
    changeEarlier(state, entry, row, next.row)
    publishMessage(state, entry, row, row.localMembers, next.msgid, decodeMessage(next.row))
  }
}

function reportInvolved(
  state: RouterState,
  { rows, space }: AppliedEntry,
  row: SessionRow,
  uids: readonly string[]
): void {
  for (const uid of uids) {
    if (state.ownership.state(rows, slotOfKey(uid, space)) !== 'none') state.ownChanged(row, uid)
  }
}

function changeGroup(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  decoded: Message
): void {
  const { rows, space } = entry
  const at = { groups: state.groups, rows, group: row }
  reportInvolved(state, entry, row, applyToThreads(at, decoded))
  const uids = applyToGroup(at, decoded, space)
  if (state.groups.info(rows, row).isLarge) state.listener.largeGroupChanged?.()
  if (uids?.length === 0) return
  state.rosterChanged(entry, row, uids)
  // Record a change for each affected user too. Heartbeats ignore the changes of a group that their
  // user has left, so the devices would otherwise miss the removal.
  for (const uid of uids ?? []) {
    if (state.ownership.state(rows, slotOfKey(uid, space)) === 'none') continue
    state.changes.addOwn(state.index, uid, row.session)
  }
}

/** Makes the stored messages up to `latest` visible. The caller counts them. */
export function advanceSession(
  state: RouterState,
  { rows }: AppliedEntry,
  row: SessionRow,
  latest: number
): void {
  assert(latest > row.latest, 'a msgid is published once')
  if (row.latest === 0) state.counters.add(rows, 'sessions', 1)
  row.first ||= 1
  row.latest = latest
  state.sessions.touch(row)
}

/**
 * Whether a group can be added to this user's index now (an *introduction*). The user's slot must
 * be here in full, and not sealed: a sealed slot's new set might miss the addition.
 */
export function acceptsIntroductions(
  { ownership }: RouterState,
  { rows, space }: AppliedEntry,
  uid: string
): boolean {
  const state = ownership.state(rows, slotOfKey(uid, space))
  return state === 'owned' || state === 'imported'
}

/**
 * Adds a group to a user's index, unless it is already listed. See `acceptsIntroductions`.
 * @returns whether the group is new to the user's slot.
 */
export function introduceMember(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  uid: string
): boolean {
  const { copies, counters, groups, users } = state
  const { rows, space } = entry
  const slot = slotOfKey(uid, space)
  const listing = copies.listing(rows, slot, uid, row.session)
  if (listing.listed) return false
  copies.listings.touch(Object.assign(listing, { listed: true }))
  if (users.add(rows, slot, uid, row.session)) {
    counters.add(rows, 'users', 1)
    state.dailyCounts.addUser(entry, uid)
  }
  noteNewGroup(state, entry, { slot, owner: uid })
  const isNew = copies.addSlot(rows, row, slot)
  const member = groups.member(rows, row, uid)
  if (member === undefined) return isNew
  // The join event arrived before this introduction, so the user missed it. Send the devices the
  // newest message, which makes them fetch the rest.
  state.changes.addOwn(state.index, uid, row.session)
  state.orders.note(row, uid)
  state.listener.membersChanged?.(row, [uid])
  const latest = latestFor(member, row.latest)
  const message = readMessage(rows, row, latest)
  if (message !== undefined) state.listener.appended(row, latest, message)
  return isNew
}

/**
 * Adds a non-empty session to any member's index that is missing it. Those members are sent the
 * newest message, and fetch the earlier messages themselves.
 */
export function introduceSession(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  localMembers: number
): void {
  if (!state.members.index(entry, row, localMembers)) return
  const message = readMessage(entry.rows, row, row.latest)
  if (message !== undefined) state.appended(row, row.latest, message)
}
