/*
 * A recovered slot gets its records from one replica, but its newest messages from the copies
 * in other sets. If only a copy has a message's recall or expiry, the records still bind the
 * attachments to that message. They would never be deleted, and back ends could download them.
 */

import { parseSession } from '@ringset/protocol'
import { isRecalled } from '@ringset/protocol/content'
import { fileRecords, keyIn, readAttachmentsKey } from '@ringset/protocol/records'
import { encodeRow } from '@ringset/raft'
import type { Host } from '#conversation/host.ts'
import { slotRowName } from '#kernel/state/rows/row-keys.ts'
import { readMessage, type SessionRef } from '#kernel/state/sessions/timelines.ts'
import { decodeRecord, recordRowPrefix, recordRows, recordSeparator } from '../state/records.ts'

const collectionKey = keyIn(fileRecords.message)

/** Whether a row is the record that lists the attachments of a message. */
export const listsAttachments = (rowKey: string): boolean =>
  rowKey.includes(recordSeparator + collectionKey)

/** The row key prefix of a session's attachment lists, or undefined if it has no attachments. */
export function attachmentsPrefix(
  { machine, rows }: Host,
  { slot, session }: SessionRef
): string | undefined {
  const at = { slot, owner: parseSession(session).routingKey }
  const newest = machine.records.get(rows, at, keyIn(fileRecords.session, session))
  return newest && recordRowPrefix(at, `${collectionKey}${session}/`)
}

/**
 * Finds the records that list the attachments of a deleted message, and returns their rows with a
 * due time. Importing those rows makes the entry points delete the files.
 * @param rowKeys the keys of records in a slot whose messages have all arrived.
 */
export function orphanedAttachments(
  { env, machine, rows }: Host,
  rowKeys: readonly string[]
): { key: string; value: Buffer }[] {
  return rowKeys.filter(listsAttachments).flatMap(rowKey => {
    const row = rows.get(rowKey)
    if (row === undefined) return []
    const { key, version, value, dueAtMs } = decodeRecord(rowKey, row)
    const { session, msgid } = readAttachmentsKey(key.slice(collectionKey.length))
    const at = { slot: slotRowName(rowKey).slot, session }
    const message = readMessage(rows, at, msgid)
    // A message that has only moved to the archive keeps its attachments.
    const isDeleted = message
      ? isRecalled(message)
      : msgid < machine.retention.base(rows, at).readableFrom
    if (!isDeleted || dueAtMs !== 0) return []
    const content = { value, dueAtMs: Math.floor(env.wallMs()), isTask: true }
    return [{ key: rowKey, value: encodeRow(recordRows, { version, content }) }]
  })
}
