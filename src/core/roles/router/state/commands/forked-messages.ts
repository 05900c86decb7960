/*
 * A *fork* is the part of a session whose msgids another history has given to other messages. A
 * recovery or a resumption appends it after the session's break, under new msgids.
 *
 * Invariants:
 * - Departures keep their place among the messages, so a removed member cannot read later ones.
 * - A message keeps its files, and does not refer to a msgid that now names another message.
 */

import { withoutReferencesFrom } from '#protocol/content/content.ts'
import { encodeMessage } from '#protocol/content/stored-message.ts'
import { isBreak, isGap } from '#protocol/eras.ts'
import {
  decodeGroupEvent,
  encodeGroupEvent,
  memberCountChange
} from '#protocol/packets/group-layouts.ts'
import type { Message } from '#protocol/packets/layouts.ts'
import { isContent, messageKinds, plainHeader } from '#protocol/packets/message-header.ts'
import { isPresent } from '../groups/member.ts'
import { MessageFiles } from '../records/message-files.ts'
import type { RouterState } from '../router-state.ts'
import type { SessionRow } from '../sessions/sessions.ts'
import { timelineRow } from '../sessions/timelines.ts'
import { announce, appendOwnMessage } from './append.ts'
import { applyMessage } from './apply-message.ts'
import type { AppliedEntry } from './command.ts'

interface Fork {
  /** The first msgid that both histories have used. */
  readonly forkMsgid: number
  /** The other sets that have a copy of the session. */
  readonly targetSets: readonly string[]
}

/** Whether `storeAgain` can store a message: it is content, and has not been erased. */
export function canBeStoredAgain(message: Message): boolean {
  return isContent(message) && !isBreak(message) && message.header?.status === undefined
}

/** Whether a message records that members have left a group, or were removed from it. */
export function isDeparture({ header, body }: Message): boolean {
  if (header?.kind !== messageKinds.membership) return false
  return memberCountChange(decodeGroupEvent(body)) < 0
}

/** Appends the next message of a fork. It must satisfy `canBeStoredAgain` or `isDeparture`. */
export function carryOver(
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
  new MessageFiles(state, entry, row).reattach(message, row.latest)
}

/**
 * It has no effect on users who are no members. The owner stays, because the successor may have
 * joined only in the fork; `ringset open` decides about such a group.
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

/** Appends a message of another history to its session, with a new msgid and the present time. */
export function storeAgain(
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

/**
 * Whether two messages with one msgid are from two histories. A recall or a timer erases the body
 * of a message, but keeps its time.
 */
export function differ(a: Message, b: Message): boolean {
  if (isGap(a) || isGap(b)) return false
  const haveBodies = a.body.length > 0 && b.body.length > 0
  return a.atMs !== b.atMs || (haveBodies && !a.body.equals(b.body))
}
