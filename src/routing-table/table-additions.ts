import { appendRuns, runsWithin } from './runs.ts'
import { declaredTenants } from './slot-of.ts'
import type { Pin, RoutingTable } from './table.ts'

/**
 * The splits and placements of a table. They are encoded after the rest, which is a valid table by
 * itself. So a logic client of an earlier version keeps routing by the original slots.
 */
export type Additions = {
  [K in 'splits' | 'runs' | 'moves' | 'tenants' | 'pins' | 'placements']-?: NonNullable<
    RoutingTable[K]
  >
}

/** Splits a table for encoding. `additions` is undefined without splits and placements. */
export function separateAdditions(table: RoutingTable): {
  original: RoutingTable
  additions?: Additions
} {
  const { slotCount, splits = [], placements = [], runs, moves, pins } = table
  if (splits.length + placements.length === 0) return { original: table }
  const tenants = table.tenants.filter(({ first }) => first >= slotCount)
  const isAdded = ({ match, value }: Pin): boolean =>
    match === 'tenant' && tenants.some(({ id }) => id === value)
  return {
    original: {
      ...table,
      runs: runsWithin(runs, 0, slotCount),
      moves: moves.filter(({ slot }) => slot < slotCount),
      tenants: declaredTenants(table),
      pins: pins.filter(pin => !isAdded(pin))
    },
    additions: {
      splits,
      runs: runsWithin(runs, slotCount, Number.POSITIVE_INFINITY),
      moves: moves.filter(({ slot }) => slot >= slotCount),
      tenants,
      pins: pins.filter(isAdded),
      placements
    }
  }
}

/** The inverse of `separateAdditions`. The caller checks the result. */
export function joinAdditions(original: RoutingTable, additions: Additions): RoutingTable {
  const { splits, placements } = additions
  const pinKey = ({ match, value }: Pin): string => `${match}\u0000${value}`
  return {
    ...original,
    runs: appendRuns(original.runs, additions.runs),
    moves: [...original.moves, ...additions.moves],
    tenants: [...original.tenants, ...additions.tenants].sort((a, b) =>
      a.prefix < b.prefix ? -1 : 1
    ),
    pins: [...original.pins, ...additions.pins].sort((a, b) => (pinKey(a) < pinKey(b) ? -1 : 1)),
    ...(splits.length > 0 && { splits }),
    ...(placements.length > 0 && { placements })
  }
}
