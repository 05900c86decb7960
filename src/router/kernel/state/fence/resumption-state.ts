import { bool, optional, struct, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { type Message, message, session } from '@ringset/protocol/packets'
import { groupPrefix, sortable } from '../rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { SetWideTable } from '../rows/row-table.ts'

/**
 * The last resumption of this set, according to its log. All numbers are 0 if it has had none.
 * - `index`, `epoch`: see `Resumption`.
 * - `isRunning`: the set is still comparing its sessions with those of the other sets.
 * - `dropping`: the copy whose messages from `next` to `last` are being deleted, because it
 *   conflicts with its home from `forkMsgid` on. A set that was never resumed can also be dropping
 *   a copy.
 */
const fields = struct({
  index: uint(),
  epoch: uint(),
  isRunning: bool(),
  dropping: optional(
    struct({ slot: u16(), session, forkMsgid: uint(), next: uint(), last: uint() })
  )
})

/** Stores messages whose msgids were also used by another history. Only legacy-merge.ts uses it. */
export const divergedRows = {
  name: 'diverged',
  version: 1,
  holds: 'copies',
  grantsAccess: false,
  codec: struct({ slot: u16(), session, forkMsgid: uint(), message })
} as const

const divergedPrefix = `${groupPrefix}/${divergedRows.name}`

/**
 * Returns the key for a diverged message. Keys within a session sort by msgid, and the timestamp
 * distinguishes messages from different histories.
 */
export function divergedKey(session: string, { msgid, atMs }: Message): string {
  return `${divergedPrefix}/${session}/${sortable(msgid)}/${atMs}`
}

export class ResumptionState extends SetWideTable<Row & ValueOf<typeof fields>> {
  constructor(catalog: RowCatalog) {
    super(catalog, {
      name: 'resumption',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      blank: key => ({
        key,
        dirty: false,
        index: 0,
        epoch: 0,
        isRunning: false,
        dropping: undefined
      }),
      ...storedAs(fields)
    })
    catalog.addGroupRows(divergedRows)
  }
}
