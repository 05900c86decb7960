import type { RoutingTable, SetEntry, SlotMove } from './table.ts'

/** Owner of a slot, and the epoch of the last change of the owner. */
export interface SlotOwner {
  readonly setId: string
  readonly slotEpoch: number
}

/** A table prepared for look-ups on the hot path. */
export interface TableView {
  /** Undefined without a table. */
  readonly table: RoutingTable | undefined
  /** 0 without a table. */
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
  /** The encoded table, encoded once. */
  readonly encoded: Buffer
}
