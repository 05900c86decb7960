import type { RoutingTable, StableVersion } from '../table.ts'
import { poolIdOf, tableLimits, validStableVersion } from '../table-rules.ts'
import { isRejected, withoutRejections } from './rejected-versions.ts'
import { noStableVersion, type StableChange } from './stable-changes.ts'

/** Applies these changes to the table. Returns the same object if nothing changes. */
export function withStableChanges(
  table: RoutingTable,
  changes: readonly StableChange[]
): RoutingTable | 'malformed' | 'full' {
  const entries = new Map(table.stableVersions?.map(entry => [poolIdOf(entry), entry]))
  const changed: StableVersion[] = []
  for (const { tenant, name, from, to } of changes) {
    const entry = { tenant, name, version: to }
    const present = entries.get(poolIdOf(entry))?.version ?? noStableVersion
    const isOutdated = from !== undefined && from !== present
    if (present === to || isOutdated) continue
    // Only an operator, whose changes have no `from`, can promote a rejected version.
    if (from !== undefined && isRejected(table, entry)) continue
    if (to === noStableVersion) entries.delete(poolIdOf(entry))
    else if (validStableVersion(entry)) entries.set(poolIdOf(entry), entry)
    else return 'malformed'
    changed.push(entry)
  }
  if (changed.length === 0) return table
  if (entries.size > tableLimits.stableVersions) return 'full'
  const sorted = [...entries].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, entry]) => entry)
  return {
    ...withoutRejections(table, changed),
    stableVersions: sorted.length === 0 ? undefined : sorted
  }
}
