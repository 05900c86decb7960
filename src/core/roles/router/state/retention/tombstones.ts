import { isBreak } from '#protocol/eras.ts'
import type { Message } from '#protocol/packets/layouts.ts'
import { messageKinds } from '#protocol/packets/message-header.ts'
import { disappearanceIn, expiryIn } from '#protocol/packets/retention-kinds.ts'
import { slotRowKey, sortable } from '../rows/row-keys.ts'
import type { SlotRowKind } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import type { SessionRef } from '../sessions/timelines.ts'

/**
 * Copies of the expired messages that remove other messages from the archive. The home keeps them,
 * because a rewound archive or an old backup would otherwise show what they have removed.
 */
export const tombstoneRows: SlotRowKind = {
  name: 'tombstone',
  version: 1,
  move: 'copied',
  of: rowOwners.session
}

/** Whether the erasure of a user has made this message to remove reactions. */
export function erasesReactions({ header, deviceId, clientMsgId }: Message): boolean {
  return header?.kind === messageKinds.unreaction && deviceId === '' && clientMsgId === 0
}

/**
 * The key of the tombstone of a message; undefined if it needs none. A tombstone that supersedes
 * another has the same key.
 */
export function tombstoneKey({ slot, session }: SessionRef, message: Message): string | undefined {
  const key = (id: string): string => slotRowKey(slot, tombstoneRows.name, `${session}/${id}`)
  const timer = disappearanceIn(message)
  if (timer !== undefined) return key(`timer-${timer.first}`)
  if (isSenderTombstone(message)) return key(`sender-${Buffer.from(message.from).toString('hex')}`)
  if (expiryIn(message)?.outcome === 'disappeared') return key('start')
  const isRecall = message.header?.kind === messageKinds.recall
  return isRecall || erasesReactions(message) || isBreak(message)
    ? key(sortable(message.msgid))
    : undefined
}

/**
 * A tombstone that erases all that a user has sent up to a time. It is in no timeline. An erasure
 * leaves it if the archive has gaps, whose messages may return with a copy of the database.
 */
export function senderTombstone(from: string, atMs: number): Message {
  return { msgid: 0, from, deviceId: '', clientMsgId: 0, type: 0, atMs, body: Buffer.alloc(0) }
}

export const isSenderTombstone = ({ msgid }: { readonly msgid: number }): boolean => msgid === 0
