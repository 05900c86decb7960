import type { RoutingTable } from '../table.ts'
import { poolIdOf, tableLimits, validStableVersion } from '../table-rules.ts'
import type { StableChange } from './stable-changes.ts'

/** The table after these changes; the same object if none has an effect. */
export function withStableChanges(
  table: RoutingTable,
  changes: readonly StableChange[]
): RoutingTable | 'malformed' | 'full' {
  const entries = new Map(table.stableVersions?.map(entry => [poolIdOf(entry), entry]))
  let isChanged = false
  for (const { tenant, name, from, to } of changes) {
    const entry = { tenant, name, version: to }
    const present = entries.get(poolIdOf(entry))?.version ?? ''
    if (present === to || (from ?? present) !== present) continue
    if (to === '') entries.delete(poolIdOf(entry))
    else if (validStableVersion(entry)) entries.set(poolIdOf(entry), entry)
    else return 'malformed'
    isChanged = true
  }
  if (!isChanged) return table
  if (entries.size > tableLimits.stableVersions) return 'full'
  const sorted = [...entries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry)
  return { ...table, stableVersions: sorted.length === 0 ? undefined : sorted }
}
