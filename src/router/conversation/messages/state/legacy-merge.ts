/*
 * Version 3.0.0 merged diverged histories: it appended the *fork* of a session, the messages whose
 * msgids another history had used too, under new msgids. No leader proposes these commands any
 * more. They remain so that a replica can apply a log of that version, and must never change.
 */

import { list, struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import { differ, isBreak } from '@ringset/protocol'
import { decodeMessage, encodeMessage, withoutReferencesFrom } from '@ringset/protocol/content'
import {
  decodeGroupEvent,
  encodeGroupEvent,
  hardLimits,
  isContent,
  type Message,
  memberCountChange,
  messageKinds,
  name,
  plainHeader,
  session
} from '@ringset/protocol/packets'
import { decodeRow, encodeRow } from '@ringset/raft'
import { restateSome } from '#conversation/groups/state/group-commands.ts'
import { isPresent } from '#conversation/groups/state/member.ts'
import { MessageAttachments } from '#conversation/records/state/message-attachments.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { command } from '#conversation/router-state.ts'
import { announce, appendOwnMessage } from '#kernel/state/commands/append.ts'
import { applyMessage } from '#kernel/state/commands/apply-message.ts'
import { type AppliedEntry, sizedMessage } from '#kernel/state/commands/command.ts'
import { arrivalCommandsFor, arriving } from '#kernel/state/commands/slot-commands.ts'
import { divergedKey, divergedRows } from '#kernel/state/fence/resumption-state.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import { readMessage, timelineRow } from '#kernel/state/sessions/timelines.ts'

const arrivalCommand = arrivalCommandsFor<RouterState>()

interface Fork {
  /** The first msgid that both histories have used. */
  readonly forkMsgid: number
  /** The other sets that have a copy of the session. */
  readonly targetSets: readonly string[]
}

const forkLayout = struct({
  ...arriving,
  session,
  forkMsgid: uint(),
  targetSets: list(name),
  messages: list(sizedMessage)
})

export const legacyMergeCommands = {
  /**
   * The legacy form of `appendFork`. It expects only content messages, and leaves their bodies and
   * files unchanged.
   */
  appendDiverged: arrivalCommand({
    number: 225,
    isHousekeeping: false,
    layout: forkLayout,
    apply(state, { slot, session, messages, ...fork }, entry) {
      const row = state.sessions.get(entry.rows, slot, session)
      for (const message of messages) storeAgain(state, entry, row, decodeMessage(message), fork)
    }
  }),

  /**
   * Appends messages after their session's break, because another history has used their original
   * msgids.
   */
  appendFork: arrivalCommand({
    number: 238,
    isHousekeeping: false,
    layout: forkLayout,
    apply(state, { slot, session, messages, ...fork }, entry) {
      const row = state.sessions.get(entry.rows, slot, session)
      for (const message of messages) carryOver(state, entry, row, decodeMessage(message), fork)
    }
  }),

  /** Appends diverged messages to their sessions, skipping any that are already present. */
  appendSetAside: command({
    number: 235,
    isHousekeeping: false,
    layout: struct({
      items: list(struct({ key: text(hardLimits.frameBytes), targetSets: list(name) }))
    }),
    apply(state, { items }, entry) {
      const { rows } = entry
      for (const { key, targetSets } of items) {
        const stored = rows.get(key)
        if (stored === undefined) continue
        const { slot, session, forkMsgid, message } = decodeRow(divergedRows, stored)
        const row = state.sessions.get(rows, slot, session)
        const isHome = state.ownership.state(rows, row.slot) === 'importing'
        // The leader repeats the command until no message is left.
        if (isHome && !restateSome(state, entry, row, targetSets)) break
        rows.delete(key)
        const present = readMessage(rows, row, message.msgid)
        if (!isHome) continue
        if (present === undefined || differ(present, message)) {
          carryOver(state, entry, row, message, { forkMsgid, targetSets })
          continue
        }
        const files = new MessageAttachments(state, entry, row)
        files.reattach(message, present.msgid)
        if (!canBeStoredAgain(present)) files.release(present.msgid)
      }
      return { done: true }
    }
  })
}

/** Saves a message dropped from its home for `appendSetAside`, if it belongs to the fork. */
export function storeDiverged(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  kept: ValueOf<typeof divergedRows.codec>
): void {
  const { message, forkMsgid } = kept
  if (message.msgid < forkMsgid || !(canBeStoredAgain(message) || isDeparture(message))) return
  new MessageAttachments(state, entry, row).detach(message)
  entry.rows.put(divergedKey(row.session, message), encodeRow(divergedRows, kept))
}

/** Whether `storeAgain` can store a message: it is content, and has not been erased. */
function canBeStoredAgain(message: Message): boolean {
  return isContent(message) && !isBreak(message) && message.header?.status === undefined
}

/** Whether a message records that members have left a group, or were removed from it. */
function isDeparture({ header, body }: Message): boolean {
  if (header?.kind !== messageKinds.membership) return false
  return memberCountChange(decodeGroupEvent(body)) < 0
}

/** Appends the next message of a fork. It must satisfy `canBeStoredAgain` or `isDeparture`. */
function carryOver(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  message: Message,
  fork: Fork
): void {
  if (isDeparture(message)) {
    repeatDeparture(state, entry, row, message, fork)
    return
  }
  const body = withoutReferencesFrom(message, fork.forkMsgid)
  storeAgain(state, entry, row, { ...message, body }, fork)
  new MessageAttachments(state, entry, row).reattach(message, row.latest)
}

/**
 * Replays a departure, ignoring non-members. The owner stays, because the successor may have joined
 * only in the fork.
 */
function repeatDeparture(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  { from, clientMsgId, type, body: original }: Message,
  { targetSets }: Fork
): void {
  const { groups } = state
  const { owner, settings, isLarge } = groups.info(entry.rows, row)
  const event = decodeGroupEvent(original)
  const uids = event.uids.filter(
    uid => uid !== owner && isPresent(groups.member(entry.rows, row, uid))
  )
  if (uids.length === 0) return
  const body = encodeGroupEvent({ ...event, uids, owner, title: settings.title }, isLarge)
  const message = { from, clientMsgId, type, kind: messageKinds.membership, body }
  appendOwnMessage(state, entry, row, message, targetSets)
}

/** Appends a message from another history to its session, with a new msgid and the current time. */
function storeAgain(
  state: RouterState,
  entry: AppliedEntry,
  row: SessionRow,
  message: Message,
  { forkMsgid, targetSets }: Fork
): void {
  const msgid = row.latest + 1
  const { thread: _, indexed: __, ...kept } = message.header ?? plainHeader
  const target = kept.target < forkMsgid ? kept.target : 0
  const header = { ...kept, target, ordinalOffset: msgid - row.state.ordinal - 1 }
  const stored = timelineRow(encodeMessage({ ...message, msgid, atMs: entry.wallMs, header }))
  applyMessage(state, entry, row, row.localMembers, msgid, stored)
  announce(state, entry, row, stored, targetSets, true)
}
