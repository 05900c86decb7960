import { list, struct, uint } from '#base/fields.ts'
import { routingKeyOf } from '#protocol/session.ts'
import {
  countedDays,
  type DayCounts,
  dayOf,
  partitionOf
} from '#protocol/statistics/set-figures.ts'
import type { SlotSpace } from '#protocol/table/slot-of.ts'
import type { SetHistory } from '../fence/set-history.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { GroupTable, type RowReader } from '../rows/row-table.ts'

interface CountsRow extends Row {
  days: { day: number; messages: number; newUsers: number }[]
}

/** The part of an applied entry that decides where a count belongs. */
export interface CountedEntry {
  readonly rows: RowReader
  readonly wallMs: number
  readonly space: SlotSpace
}

const dayCounts = struct({ day: uint(), messages: uint(), newUsers: uint() })

/**
 * The messages and the new users of the last days, with one row for each partition. The commands
 * that store a message count it, so a failover can neither lose nor repeat a count.
 */
export class DailyCounts {
  readonly #table: GroupTable<CountsRow>
  readonly #history: SetHistory

  constructor(catalog: RowCatalog, history: SetHistory) {
    this.#history = history
    this.#table = new GroupTable<CountsRow>(catalog, {
      name: 'daily-counts',
      version: 1,
      extraBytes: row => 48 * row.days.length,
      blank: key => ({ key, dirty: false, days: [] }),
      ...storedAs(struct({ days: list(dayCounts, countedDays) }))
    })
  }

  /**
   * Whether the log has reached version 2.2.0, before which no replica counted. The first
   * witnessed branch shows that.
   */
  isCounting(rows: RowReader): boolean {
    return this.#history.branch(rows) !== undefined
  }

  of(rows: RowReader, partition: string): readonly DayCounts[] {
    return this.#table.peek(rows, partition).days
  }

  /**
   * Counts a content message at the home of its session, for the partition of its sender.
   * @param senderOf returns the uid, or an empty text for a message without a sender.
   */
  addMessage(entry: CountedEntry, session: string, senderOf: () => string): void {
    const { splits, tenants } = entry.space
    const hasPartitions = splits !== undefined || tenants.length > 0
    this.#add(entry, hasPartitions ? senderOf() || routingKeyOf(session)! : '', 'messages')
  }

  /** Counts a user who has got a first conversation. */
  addUser(entry: CountedEntry, uid: string): void {
    this.#add(entry, uid, 'newUsers')
  }

  #add({ rows, wallMs, space }: CountedEntry, name: string, count: 'messages' | 'newUsers'): void {
    if (!this.isCounting(rows)) return
    const row = this.#table.ofGroup(rows, partitionOf(name, space))
    const day = dayOf(wallMs)
    // The clock of a new leader may still be in the previous day.
    let at = row.days.length - 1
    while (at >= 0 && row.days[at]!.day !== day) at--
    if (at < 0) {
      row.days = [...row.days, { day, messages: 0, newUsers: 0 }].slice(-countedDays)
      at = row.days.length - 1
    }
    row.days[at]![count]++
    this.#table.touch(row)
  }
}
