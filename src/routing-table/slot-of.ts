/*
 * Maps a key (a uid, or the id of a group or room) to its *slot*, the unit of data that the routing
 * table assigns to a set.
 *
 * A cluster starts with `slotCount` *original* slots, and the CRC-32 of a key selects one. A
 * tenant (tenants.ts) shares them with all other keys, unless it must be moved separately:
 * - A tenant that is declared before the first start gets a range at the end of the original slots.
 *   Other keys hash to the slots before these ranges.
 * - A tenant that gets slots later gets a *split*: `slotCount` more slots. With 1,024 original
 *   slots, a tenant's key in slot 7 moves to slot 1,031 in the first split, or to slot 2,055 in the
 *   second.
 *
 * The original slot of a key never changes. Routers store rows under it, so a split does not have
 * to rewrite the rows of its users.
 */

import { firstWhere } from '@ringset/base/collections'
import { crc32OfString } from '@ringset/base/encoding'
import type { RoutingTable, SlotRange, Split } from './table.ts'

/** The parameters that determine the slot of a key. Only a new split changes the result. */
export interface SlotSpace extends Pick<RoutingTable, 'slotCount'> {
  /** Sorted by prefix, as in the table. */
  readonly tenants: readonly SlotRange[]
  readonly splits?: readonly Split[] | undefined
}

/** Slot of a uid, or of a group or room id. */
export function slotOfKey(key: string, space: SlotSpace): number {
  const { slotCount, splits } = space
  const original = originalSlotOf(key, space)
  return splits === undefined ? original : original + slotCount * layerOf(key, splits)
}

/** The slot of a key, ignoring splits. It never changes. */
function originalSlotOf(key: string, { slotCount, tenants }: SlotSpace): number {
  const hash = crc32OfString(key)
  if (tenants.length === 0) return hash & (slotCount - 1)
  const tenant = rangeOf(key, tenants)
  if (tenant !== undefined && tenant.first < slotCount) return tenant.first + (hash % tenant.count)
  return hash % (tenants.find(({ first }) => first < slotCount)?.first ?? slotCount)
}

/** Returns the 1-based number of the last split whose prefix matches the key, or 0 if none does. */
const layerOf = (key: string, splits: readonly Split[]): number =>
  splits.findLastIndex(({ prefix }) => key.startsWith(prefix)) + 1

/** The total number of slots, including those created by splits. */
export function slotTotal({ slotCount, splits }: Omit<SlotSpace, 'tenants'>): number {
  return slotCount * (1 + (splits?.length ?? 0))
}

/**
 * Returns the slot that `slot` was split from.
 * @param slot a slot created by a split, not an original slot.
 */
export function parentSlot(slot: number, { slotCount, splits = [] }: SlotSpace): number {
  const index = Math.floor(slot / slotCount) - 1
  return (slot % slotCount) + slotCount * layerOf(splits[index]!.prefix, splits.slice(0, index))
}

/**
 * Returns an original slot and all slots split from it, in ascending order.
 * @param slot any slot in the family.
 */
export function slotFamily(slot: number, { slotCount, splits = [] }: SlotSpace): number[] {
  return Array.from({ length: 1 + splits.length }, (_, i) => (slot % slotCount) + i * slotCount)
}

/** The tenants that were declared before the first start. */
export function declaredTenants<T extends SlotRange>(space: {
  readonly slotCount: number
  readonly tenants: readonly T[]
}): T[] {
  return space.tenants.filter(({ first }) => first < space.slotCount)
}

/**
 * Returns the slot range whose prefix matches the key.
 * @param tenants must be sorted by prefix, and no prefix may start with another.
 */
export function rangeOf<T extends SlotRange>(key: string, tenants: readonly T[]): T | undefined {
  if (tenants.length === 0) return undefined
  // Binary search for the last prefix that is not greater than the key. Only that prefix can match:
  // every string between a prefix and a key with this prefix also has the prefix.
  const tenant = tenants[firstWhere(tenants, ({ prefix }) => prefix > key) - 1]
  return tenant !== undefined && key.startsWith(tenant.prefix) ? tenant : undefined
}

/** The slots of a tenant, ascending. */
export function slotsOfRange({ first, count }: SlotRange): number[] {
  return Array.from({ length: count }, (_, i) => first + i)
}

/**
 * Assigns slots to each prefix from the end of the slot space, in the order of the table.
 * @param slotCount the number of original slots. It must exceed the number reserved.
 */
export function reserveSlots<T extends { readonly prefix: string; readonly slots: number }>(
  slotCount: number,
  wanted: readonly T[]
): (T & SlotRange)[] {
  let first = slotCount - wanted.reduce((sum, { slots }) => sum + slots, 0)
  return [...wanted]
    .sort((a, b) => (a.prefix < b.prefix ? -1 : 1))
    .map(one => {
      const range = { ...one, first, count: one.slots }
      first += one.slots
      return range
    })
}
