import { ordinalOf } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import { isContent } from '@ringset/protocol/packets'
import type { RowReader } from '../rows/row-table.ts'
import type { SessionRow } from './sessions.ts'
import { firstMessage } from './timelines.ts'

/** The number of content messages up to `msgid`. */
export function ordinalAt(rows: RowReader, row: SessionRow, msgid: number): number {
  const { slot, session, latest } = row
  if (msgid >= latest) return row.state.ordinal
  for (let at = Math.max(msgid, row.first); ;) {
    const found = firstMessage(rows, slot, session, at, latest)
    if (found === undefined) return row.state.ordinal
    const message = decodeMessage(found.row)
    const ordinal = ordinalOf(message)
    if (ordinal !== undefined) return ordinal - Number(found.msgid > msgid && isContent(message))
    at = found.msgid + 1
  }
}
