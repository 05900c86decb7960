import {
  type Pin,
  type RoutingTable,
  slotsOfPin,
  tableLimits,
  validName
} from '@ringset/routing-table'
import { type MoveRefusal, withMoves } from './moves.ts'

/** Why a uid or a tenant cannot be pinned. `pinned`: one of its slots is pinned to another set. */
export type PinRefusal = MoveRefusal | 'malformed' | 'unknownTenant'

/** The user or tenant that a pin applies to. */
export type Pinned = Pick<Pin, 'value'> & { readonly match: 'uid' | 'tenant' }

/**
 * Pins the slot of a uid, or all slots of a tenant, to a set. Slots of other sets start to move
 * there. Returns the same object if nothing changes.
 * @param epoch the epoch of the new table.
 */
export function withPin(
  table: RoutingTable,
  { match, value }: Pinned,
  setId: string,
  epoch: number
): RoutingTable | PinRefusal {
  if (match === 'uid' && !validName(value)) return 'malformed'
  const slots = slotsOfPin(table, { match, value })
  if (slots.length === 0) return 'unknownTenant'
  // A slot may not be pinned to a set that is being emptied.
  const target = table.sets.find(({ id }) => id === setId)
  if (target?.state === 'draining') return 'drainingSet'
  if (target?.state === 'lost') return 'lostSet'
  const moved = withMoves(table, slots, setId, epoch)
  if (typeof moved === 'string' || pinOf(table, { match, value }) !== undefined) return moved
  if (table.pins.length >= tableLimits.pins) return 'full'
  const pin: Pin = { match, value, setId }
  return { ...moved, pins: [...table.pins, pin].sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)) }
}

/** Removes a pin without affecting slots or moves. Returns the same table if there is no pin. */
export function withoutPin(table: RoutingTable, pinned: Pinned): RoutingTable {
  const pin = pinOf(table, pinned)
  return pin === undefined ? table : { ...table, pins: table.pins.filter(other => other !== pin) }
}

function pinOf(table: RoutingTable, { match, value }: Pinned): Pin | undefined {
  return table.pins.find(pin => pin.match === match && pin.value === value)
}

const keyOf = ({ match, value }: Pin): string => `${match}\u0000${value}`
