import { isDeepStrictEqual } from 'node:util'
import { grouped } from '@ringset/base'
import type { TableArrival } from '@ringset/net'
import { clusterVersionOf, type RoutingTable } from '@ringset/routing-table'

/** The differences between two routing tables, one sentence each. */
export function tableChanges(former: RoutingTable, latter: RoutingTable): string[] {
  const changes: string[] = []
  if (former.clusterId !== latter.clusterId) {
    changes.push(`cluster id ${former.clusterId} → ${latter.clusterId}`)
  }
  changes.push(...slotChanges(former, latter))
  const before = parts(former)
  const after = parts(latter)
  for (const [name, entry] of before) {
    const now = after.get(name)
    if (now === undefined) changes.push(`${name} was removed`)
    else changes.push(...fieldChanges(name, entry, now))
  }
  for (const name of after.keys()) if (!before.has(name)) changes.push(`${name} was added`)
  return changes
}

export function arrivalText({ isDelta, sizeBytes }: TableArrival): string {
  return `${isDelta ? 'as a delta' : 'whole'} (${grouped(sizeBytes)} bytes)`
}

type Fields = Readonly<Record<string, unknown>>

/** All entries of a table except the slots, by a stable name. */
function parts(table: RoutingTable): Map<string, Fields> {
  const found = new Map<string, Fields>()
  for (const { id, zone, state, weight, transfers, logics, routers } of table.sets) {
    found.set(`set ${id}`, { zone, state, weight })
    for (const entry of transfers) found.set(`transfer ${entry.id}`, { ...entry })
    for (const entry of logics) found.set(`logic ${entry.id}`, { ...entry })
    for (const entry of routers) found.set(`router ${id}/${entry.replicaId}`, { ...entry })
  }
  for (const entry of table.arbiters) found.set(`arbiter ${entry.replicaId}`, { ...entry })
  for (const { slot, to, epoch } of table.moves) found.set(`move of slot ${slot}`, { to, epoch })
  for (const { tenant, name, version } of table.stableVersions ?? []) {
    found.set(`handler ${name}${tenant && ` of ${tenant}`}`, { stable: version })
  }
  for (const { service, version } of table.rejectedVersions ?? []) {
    found.set(`version ${version} of ${service || 'all services'}`, { state: 'rejected' })
  }
  for (const { version, ...rule } of table.grey) found.set(`rule for ${version}`, rule)
  for (const { match, value, setId } of table.pins) found.set(`pin ${match} ${value}`, { setId })
  for (const { id, prefix } of table.tenants) found.set(`tenant ${id}`, { prefix })
  for (const { id, prefix } of table.suspended ?? []) found.set(`suspension of ${id}`, { prefix })
  for (const { tenant, ...rest } of table.placements ?? [])
    found.set(`placement of ${tenant}`, rest)
  for (const { name, json } of table.settings?.values ?? []) {
    found.set(`setting ${name}`, { value: json })
  }
  for (const { name, scopes } of table.apiKeys ?? []) found.set(`API key ${name}`, { scopes })
  for (const { id, sinceMs } of table.leakedKeys ?? []) found.set(`leaked key ${id}`, { sinceMs })
  found.set('cluster', { version: clusterVersionOf(table.level) })
  return found
}

function fieldChanges(name: string, before: Fields, after: Fields): string[] {
  return Object.keys(after)
    .filter(field => !isDeepStrictEqual(before[field], after[field]))
    .map(field => `${name}: ${field} ${text(before[field])} → ${text(after[field])}`)
}

function text(value: unknown): string {
  return typeof value === 'string' && value !== '' ? value : JSON.stringify(value)
}

/** Slots with a new owner, as ranges; one sentence for each pair of sets. */
function slotChanges(former: RoutingTable, latter: RoutingTable): string[] {
  const before = owners(former)
  const after = owners(latter)
  const moved = new Map<string, { count: number; ranges: string[] }>()
  let start = 0
  for (let slot = 1; slot <= after.length; slot++) {
    const same = before[slot] === before[start] && after[slot] === after[start]
    if (slot < after.length && same) continue
    if (before[start] !== after[start]) {
      const way = `set ${before[start]} → ${after[start]}`
      const { count = 0, ranges = [] } = moved.get(way) ?? {}
      ranges.push(slot - start === 1 ? `${start}` : `${start}–${slot - 1}`)
      moved.set(way, { count: count + slot - start, ranges })
    }
    start = slot
  }
  return [...moved].map(([way, { count, ranges }]) => {
    const which = `${count === 1 ? 'slot' : 'slots'} ${ranges.join(', ')}`
    return ranges.length === 1
      ? `${which}: ${way}`
      : `${count} slots: ${way} (${ranges.join(', ')})`
  })
}

function owners({ runs }: RoutingTable): string[] {
  return runs.flatMap(({ count, setId }) => Array<string>(count).fill(setId))
}
