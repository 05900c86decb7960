/*
 * An erasure must reach the messages after one that is damaged on a majority of the replicas. Once
 * the log has marked such a row, the erasure replaces it with a message that shows nothing. Nobody
 * can tell who sent the original, so it is recalled too, which erases its readable copies.
 */

import { nextEra, ordinalOf } from '@ringset/protocol'
import { decodeMessage, messageTypes } from '@ringset/protocol/content'
import { isContent, type Message, messageKinds, plainHeader } from '@ringset/protocol/packets'
import { damagedKey, markedKeys, rowDamage } from '@ringset/raft'
import { noBody } from '#conversation/messages/state/amendments.ts'
import type { AppliedEntry } from '#kernel/state/commands/command.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import {
  firstMessage,
  getMessage,
  replaceMessage,
  timelineKey
} from '#kernel/state/sessions/timelines.ts'

type Found = ReturnType<typeof firstMessage>

/** Like `firstMessage`, but throws DATA_DAMAGED if `msgid` is missing before the end of its era. */
export function messageFrom(rows: RowReader, row: SessionRow, msgid: number): Found {
  const { slot, session, latest } = row
  const found = firstMessage(rows, slot, session, msgid, latest)
  if (msgid > latest || found?.msgid === msgid) return found
  const endsEra = nextEra(msgid) <= latest && !getMessage(rows, slot, session, msgid + 1)
  if (endsEra) return found
  throw rowDamage(timelineKey(slot, session, msgid), 'a timeline has a gap')
}

/** Like `messageFrom`, but returns `marked` if the log has marked the damage at `msgid`. */
export function messageOrMark(
  { rows }: AppliedEntry,
  row: SessionRow,
  msgid: number
): Found | 'marked' {
  try {
    return messageFrom(rows, row, msgid)
  } catch (error) {
    const key = damagedKey(error)
    const isOwn = key?.endsWith(timelineKey(row.slot, row.session, msgid).slice(4)) === true
    if (isOwn && markedKeys(rows).includes(key!)) return 'marked'
    throw error
  }
}

/** Overwrites a marked message. The next readable message gives it its time and its ordinal. */
export function replaceDamaged(
  entry: AppliedEntry,
  row: SessionRow,
  msgid: number,
  uid: string
): void {
  let found: Found | 'marked' = 'marked'
  for (let at = msgid + 1; found === 'marked'; at++) found = messageOrMark(entry, row, at)
  const next = found && decodeMessage(found.row)
  const ordinal = Math.min(msgid, (next && ordinalBefore(next)) ?? row.state.ordinal)
  const header = { ...plainHeader, kind: messageKinds.hidden, ordinalOffset: msgid - ordinal }
  const sender = { from: uid, deviceId: '', clientMsgId: 0 }
  const atMs = next?.atMs ?? entry.wallMs
  const content = { type: messageTypes.text, header, body: noBody }
  replaceMessage(entry.rows, row, { msgid, atMs, ...sender, ...content })
}

function ordinalBefore(message: Message): number | undefined {
  const ordinal = ordinalOf(message)
  return ordinal === undefined ? undefined : ordinal - Number(isContent(message))
}
