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
 * the callers ensure. Any new effect of a message belongs in one of the two steps: see
 * `MessageEffects`.
 */

import { assert } from '@ringset/base'
import { isGroup, isNext } from '@ringset/protocol'
import { decodeMessage, storedAtMs } from '@ringset/protocol/content'
import type { Message } from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import type { KernelState } from '../kernel-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { firstMessage, messageIn, putMessage, readMessage } from '../sessions/timelines.ts'
import type { AppliedEntry } from './command.ts'

/**
 * Adds the next message to a session.
 * @param localMembers a bitmask in which bit i is set if member i belongs to this set.
 * @param stored the message's timeline row; see `timelineRow`. Must not be modified afterwards.
 */
export function applyMessage(
  state: KernelState,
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
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  msgid: number,
  stored: Buffer,
  decoded = messageIn(stored)
): void {
  const { rows } = entry
  putMessage(rows, row.slot, row.session, msgid, stored)
  state.listener.stored?.(row.session, storedAtMs(decoded))
  state.rules.effects.stored(entry, row, stored, decoded)
}

/**
 * The second step of applying a message: it makes a stored message the newest of its session,
 * counts it and reports it for delivery. A slot move runs this step with the session's state. A
 * copy that has no member yet takes the result from the old set instead: see `advanceSession`. The
 * messages of a group always pass both steps at once.
 */
export function publishMessage(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  localMembers: number,
  msgid: number,
  message: Message
): void {
  advanceSession(state, entry, row, msgid)
  const { effects } = state.rules
  if (!isGroup(row.session)) {
    state.sessions.markWarm(row)
    state.members.index(entry, row, localMembers)
  }
  effects.publishing(entry, row, message)
  state.count(row, message)
  effects.published(entry, row, message)
  state.listener.published?.(row, message)
  if (row.localMembers !== 0) state.appended(row, msgid, message)
}

/** Publishes the messages up to `latest` that a slot move has stored, if they exist. */
export function publishStored(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  latest: number
): void {
  for (;;) {
    const next = firstMessage(entry.rows, row.slot, row.session, row.latest + 1, latest)
    if (next === undefined) return
    // Reapply the effect on earlier messages, because a channel may have rewritten the original of
    // a recalled message since the import.
    state.rules.effects.changeEarlier(entry, row, next.row)
    publishMessage(state, entry, row, row.localMembers, next.msgid, decodeMessage(next.row))
  }
}

/** Makes the stored messages up to `latest` visible. The caller counts them. */
export function advanceSession(
  state: KernelState,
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
  { ownership }: KernelState,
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
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  uid: string
): boolean {
  const { copies, counters, rules, users } = state
  const { rows, space } = entry
  const slot = slotOfKey(uid, space)
  const listing = copies.listing(rows, slot, uid, row.session)
  if (listing.listed) return false
  copies.listings.touch(Object.assign(listing, { listed: true }))
  if (users.add(rows, slot, uid, row.session)) {
    counters.add(rows, 'users', 1)
    rules.effects.userAdded(entry, uid)
  }
  const isNew = copies.addSlot(rows, row, slot)
  rules.effects.introduced(entry, row, { slot, uid })
  return isNew
}

/**
 * Adds a non-empty session to any member's index that is missing it. Those members are sent the
 * newest message, and fetch the earlier messages themselves.
 */
export function introduceSession(
  state: KernelState,
  entry: AppliedEntry,
  row: SessionRow,
  localMembers: number
): void {
  if (!state.members.index(entry, row, localMembers)) return
  const message = readMessage(entry.rows, row, row.latest)
  if (message !== undefined) state.appended(row, row.latest, message)
}
