/*
 * What a message means for groups, threads, earlier messages and retention. Every copy of a session
 * derives these effects by itself, so only the messages travel between sets.
 */

import { isGroup } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import {
  disappearanceIn,
  expiryIn,
  isContent,
  type Message,
  type MessageHeader,
  messageKinds
} from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import { applyToGroup } from '#conversation/groups/state/group-events.ts'
import { latestFor } from '#conversation/groups/state/member.ts'
import { deleteExpired } from '#conversation/retention/state/bases.ts'
import { applyDisappearance } from '#conversation/retention/state/disappearance.ts'
import { scheduleNewest } from '#conversation/retention/state/schedule.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { involvedBy } from '#conversation/threads/state/pair-threads.ts'
import { applyToPairThreads, applyToThreads } from '#conversation/threads/state/thread-rules.ts'
import { noteNewGroup } from '#conversation/users/state/guests.ts'
import type { AppliedEntry, Planning } from '#kernel/state/commands/command.ts'
import type { MessageEffects } from '#kernel/state/rules.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { kindOf, readMessage } from '#kernel/state/sessions/timelines.ts'
import { planEffects } from './message-plan.ts'

/** Returns the effects, which change these tables. */
export function messageEffects(state: RouterState): MessageEffects {
  return {
    plan: (planning, message, row) => planEffects(planning as Planning<RouterState>, message, row),

    stored(entry, row, stored, message) {
      if (isContent(message) && message.header?.thread === undefined) return
      const encoded = stored.subarray(1)
      if (state.storedBytes.countsAny(entry.rows) && kindOf(encoded) === messageKinds.recall) {
        freeRecalled(state, entry, row, decodeMessage(encoded).header!)
      }
      changeEarlier(state, entry, row, encoded)
    },
    changeEarlier: (entry, row, encoded) => changeEarlier(state, entry, row, encoded),

    publishing(entry, row, message) {
      if (isGroup(row.session)) changeGroup(state, entry, row, message)
      else if (message.header?.thread) {
        reportInvolved(state, entry, row, involvedBy(row.session, message))
      }
    },

    published(entry, row, message) {
      if (state.storedBytes.countsAny(entry.rows)) state.storedBytes.add(entry, row, message)
      if (message.header?.kind !== messageKinds.expiry) scheduleNewest(state, entry, row)
      else deleteExpired(state, entry, row, expiryIn(message)!)
    },

    userAdded: (entry, uid) => state.hooks.userAdded?.(entry, uid),

    introduced(entry, row, { slot, uid }) {
      const { rows } = entry
      noteNewGroup(state, entry, { slot, owner: uid })
      const member = state.groups.member(rows, row, uid)
      if (member === undefined) return
      // The join event arrived before this introduction, so the user missed it. Send the devices
      // the newest message, which makes them fetch the rest.
      state.changes.addOwn(state.index, uid, row.session)
      state.orders.note(row, uid)
      state.listener.membersChanged?.(row, [uid])
      const latest = latestFor(member, row.latest)
      const message = readMessage(rows, row, latest)
      if (message !== undefined) state.listener.appended?.(row, latest, message)
    },

    reordered: (row, uid) => state.orders.note(row, uid),
    endEntry: entry => state.orders.update(entry)
  }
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
    if (message !== undefined) state.storedBytes.free(entry, row, message, message.body.length)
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
