import type { RoutingTable, SetEntry, SlotMove } from './table.ts'

/** A slot's owner, and the epoch at which its ownership last changed. */
export interface SlotOwner {
  readonly setId: string
  readonly slotEpoch: number
}

/** A table prepared for look-ups on the hot path. */
export interface TableView {
  /** The table, or undefined if none is known yet. */
  readonly table: RoutingTable | undefined
  /** The table's epoch, or 0 if there is no table. */
  readonly epoch: number
  readonly clusterTag: number
  readonly contentHash: number
  /**
   * Slot of a uid, or of a group or room id. Takes tenants into account, but not pins. Throws
   * NO_TABLE without a table.
   */
  slotOf(key: string): number
  /** Undefined without a table, or when the slot is out of range. */
  owner(slot: number): SlotOwner | undefined
  set(setId: string): SetEntry | undefined
  /** Undefined when the slot is not moving. */
  move(slot: number): SlotMove | undefined
  /** The table's cached encoding. */
  readonly encoded: Buffer
}
