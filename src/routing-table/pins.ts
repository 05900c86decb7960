import { slotOfKey, slotsOfRange } from './slot-of.ts'
import type { Pin, RoutingTable } from './table.ts'

type Pinned = Pick<RoutingTable, 'pins' | 'slotCount' | 'tenants' | 'splits'>

/**
 * The cache of `pinnedSlots`. A new split changes the slots of uids, so it invalidates the cached
 * entry.
 */
const slotsOfPins = new WeakMap<
  readonly Pin[],
  { readonly splitCount: number; readonly slots: ReadonlyMap<number, string> }
>()

/**
 * Maps each pinned slot to its set. A uid pin applies to the uid's whole slot, and a tenant pin to
 * all of the tenant's slots. If pins conflict, the first in the table wins.
 */
export function pinnedSlots(table: Pinned): ReadonlyMap<number, string> {
  const known = slotsOfPins.get(table.pins)
  const splitCount = table.splits?.length ?? 0
  if (known?.splitCount === splitCount) return known.slots
  const slots = new Map<number, string>()
  for (const pin of table.pins) {
    for (const slot of slotsOfPin(table, pin)) if (!slots.has(slot)) slots.set(slot, pin.setId)
  }
  slotsOfPins.set(table.pins, { splitCount, slots })
  return slots
}

/** The pins that hold a slot, in the table's order. */
export function pinsOf(table: Pinned, slot: number): Pin[] {
  return table.pins.filter(pin => slotsOfPin(table, pin).includes(slot))
}

/** The uids whose pins hold a slot, in the table's order. */
export function pinnersOf(table: Pinned, slot: number): string[] {
  return pinsOf(table, slot).flatMap(({ match, value }) => (match === 'uid' ? [value] : []))
}

/** Formats a pin for messages: `"ann"`, `tenant acme`. */
export function pinName({ match, value }: Pin): string {
  return match === 'tenant' ? `tenant ${value}` : `"${value}"`
}

/** Formats up to three of the pins that hold a slot, for messages. */
export function pinNames(table: Pinned, slot: number): string {
  const names = pinsOf(table, slot).map(pinName)
  const others = names.length > 3 ? ` and ${names.length - 3} more` : ''
  return `${names.slice(0, 3).join(', ')}${others}`
}

/** The slots that a pin holds; none if it names a tenant that does not exist. */
export function slotsOfPin(
  table: Pinned,
  { match, value }: Pick<Pin, 'match' | 'value'>
): number[] {
  if (match === 'uid') return [slotOfKey(value, table)]
  const tenant = match === 'tenant' ? table.tenants.find(({ id }) => id === value) : undefined
  return tenant === undefined ? [] : slotsOfRange(tenant)
}
