import type { TableView } from './table-view.ts'

/**
 * The result of offering a table to a keeper. Only `adopted` changes the current table.
 * - `adopted`: it is newer, and now in use.
 * - `same`, `older`: it is not newer.
 * - `conflict`: it has the current epoch but different content, which must never happen.
 * - `foreign`: it belongs to another cluster.
 * - `malformed`: its bytes are invalid.
 * - `gap`: it is a delta with an unknown base, so the whole table must be requested.
 */
export type Adoption = 'adopted' | 'same' | 'older' | 'conflict' | 'foreign' | 'malformed' | 'gap'

/**
 * The routing table of a process, shared by its roles and links. Listeners run inside `adopt`, so
 * no packet is processed between the change and their reaction (E-8).
 */
export interface TableKeeper {
  view(): TableView
  /**
   * Adopts a received table if it is newer. Malformed input is reported, never thrown.
   * @param encoded a whole table (`TableView.encoded`) or the result of `updateFrom`.
   */
  adopt(encoded: Buffer): Adoption
  /**
   * Returns the update for a process at an older epoch. This is a delta if that epoch's table is
   * known and the delta is shorter, and otherwise the full table.
   */
  updateFrom(epoch: number): Buffer
  /** Registers a listener that is called inside `adopt`, once the new table is current. */
  onAdopted(listener: (view: TableView) => void): void
}
