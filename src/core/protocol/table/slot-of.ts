import { firstWhere } from '#base/collections/lookup.ts'
import { crc32OfString } from '#base/crc32.ts'
import type { RoutingTable, SlotRange } from './table.ts'

/** The parameters that determine the slot of a key. They never change in a cluster. */
export interface SlotSpace extends Pick<RoutingTable, 'slotCount'> {
  /** Sorted by prefix, as in the table. */
  readonly tenants: readonly SlotRange[]
}

/** Slot of a uid, or of a group or room id. */
export function slotOfKey(key: string, { slotCount, tenants }: SlotSpace): number {
  const hash = crc32OfString(key)
  const common = tenants[0]?.first
  if (common === undefined) return hash & (slotCount - 1)
  const tenant = tenantOf(key, tenants)
  return tenant === undefined ? hash % common : tenant.first + (hash % tenant.count)
}

/**
 * The tenant whose prefix a key has.
 * @param tenants sorted by prefix; no prefix begins with another one.
 */
export function tenantOf<T extends SlotRange>(key: string, tenants: readonly T[]): T | undefined {
  // Binary search for the last prefix that is not greater than the key. Only that one can match:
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
 * @param slotCount number of all slots, more than twice the assigned ones.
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
