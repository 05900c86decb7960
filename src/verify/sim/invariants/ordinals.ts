import { ordinalOf } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { isContent } from '@ringset/protocol/packets'
import type { RowReader } from '@ringset/router/rows'
import { getMessage } from '@ringset/router/rows'
import { SimFailure } from './invariants.ts'

/** Checks that a stored message's ordinal is consistent with the previous message's. */
export function checkOrdinal(rows: RowReader, slot: number, session: string, msgid: number): void {
  const messageAt = (at: number) => {
    const row = getMessage(rows, slot, session, at)
    return row && decodeMessage(row)
  }
  const message = messageAt(msgid)
  const before = messageAt(msgid - 1)
  const previous = msgid === 1 ? 0 : before && ordinalOf(before)
  // The caller reports missing messages. After a break, ordinals may repeat or jump.
  if (message === undefined || previous === undefined) return
  const expected = previous + (isContent(message) ? 1 : 0)
  const ordinal = ordinalOf(message)
  if (ordinal === expected) return
  throw new SimFailure('ordinals', `${session} ${msgid} has ordinal ${ordinal}, not ${expected}`)
}
