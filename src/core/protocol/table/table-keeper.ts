import type { TableView } from './table-view.ts'

/**
 * `adopted`: strictly newer, now in use · `same` / `older`: nothing to do · `conflict`: same epoch
 * with different content; the old table stays, and an alarm is raised (E-3) · `foreign`: another
 * cluster id · `malformed`: invalid bytes · `gap`: a delta with an unknown base; the whole table
 * must be requested.
 */
export type Adoption = 'adopted' | 'same' | 'older' | 'conflict' | 'foreign' | 'malformed' | 'gap'

/**
 * The routing table of a process, shared by its roles and links. Listeners run inside `adopt`, so
 * no packet is processed between the change and their reaction (E-8).
 */
export interface TableKeeper {
  view(): TableView
  /**
   * @param encoded bytes of `TableView.encoded` or `updateFrom`. Malformed input is reported, never
   * thrown.
   */
  adopt(encoded: Buffer): Adoption
  /**
   * The bytes that update a process with an older epoch to the present table: a delta if its base
   * is known and it is shorter, otherwise the table.
   */
  updateFrom(epoch: number): Buffer
  /** Called inside `adopt`, when the new table is in use. */
  onAdopted(listener: (view: TableView) => void): void
}
