import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import { firstTable } from '@ringset/arbiter'
import { RingsetError } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import { arbiterFounders, bootstrapPlan } from '@ringset/node'
import {
  declaredTenants,
  familyOf,
  type RoutingTable,
  servingLevel,
  withAncestorsReplaced
} from '@ringset/routing-table'
import { clusterTagOf } from '@ringset/routing-table/codec'
import type { VerifiedBackup } from './verify-backup.ts'

/**
 * Generates a cluster id whose tag differs from the original's, because handshakes compare only the
 * tags.
 */
export function newClusterId(original: string): string {
  for (;;) {
    const id = randomBytes(6).toString('hex')
    if (clusterTagOf(id) !== clusterTagOf(original)) return id
  }
}

/**
 * The first table of a restored cluster: slots, rules and settings of the backup, with the nodes of
 * the configuration. It is closed, and contains none of the original's addresses. The result is
 * deterministic. Throws CONFIG_INVALID, USAGE.
 */
export function restoredTable(
  { table, reader, era }: VerifiedBackup,
  config: ClusterConfig,
  clusterId: string
): RoutingTable {
  if (clusterTagOf(clusterId) === clusterTagOf(table.clusterId)) {
    const text = `the last four digits of the new cluster id must differ from ${table.clusterId}`
    throw new RingsetError('USAGE', text)
  }
  if (familyOf(table).includes(clusterId)) {
    throw new RingsetError('USAGE', `an earlier cluster had the id ${clusterId}: choose a new one`)
  }
  const setIds = (sets: readonly { id: string }[]): string =>
    sets
      .map(({ id }) => id)
      .sort()
      .join(', ')
  mustMatch('sets', setIds(config.sets), setIds(table.sets))
  const founding = withAllFounders(config)
  const fresh = firstTable({ ...bootstrapPlan(founding), clusterId }, arbiterFounders(founding))
  const tenantsOf = (of: RoutingTable) =>
    declaredTenants(of).map(({ id, prefix, count }) => ({ id, prefix, slots: count }))
  mustMatch('cluster.slotCount', fresh.slotCount, table.slotCount)
  mustMatch('cluster.tenants', tenantsOf(fresh), tenantsOf(table))
  const backupAtMs = reader.manifest.atMs
  const restored = withAncestorsReplaced(withNodesOf(fresh, table, { era, backupAtMs }), backupAtMs)
  // A backup of a closed cluster is missing the same revocations as that cluster.
  const sinceMs = table.closure === undefined ? backupAtMs : table.closure.sinceMs
  // Raising the level is safe, because only this version runs the new cluster.
  const level = Math.max(table.level, servingLevel)
  return { ...restored, level, closure: { sinceMs, epoch: restored.epoch } }
}

/**
 * Derives the next table in the lineage from a backup's table, using the new cluster's id and
 * nodes.
 * @param backup the backup's time, and the highest era of any of its slots.
 */
export function withNodesOf(
  fresh: RoutingTable,
  table: RoutingTable,
  backup: { readonly era: number; readonly backupAtMs: number }
): RoutingTable {
  const { era, backupAtMs } = backup
  const lastEra = Math.max(era, table.recovery?.era ?? 0)
  return {
    ...table,
    clusterId: fresh.clusterId,
    epoch: table.epoch + 1,
    origin: { clusterId: table.clusterId, backupAtMs, era: lastEra + 1 },
    lineage: { mode: 'trial', ancestors: familyOf(table) },
    drainedZones: undefined,
    arbiters: fresh.arbiters,
    sets: fresh.sets.map((set, i) => {
      const { state, weight } = table.sets[i]!
      return { ...set, state, weight }
    })
  }
}

/**
 * Makes every replica a founding member, so that replicas that joined the original cluster later
 * also get the data.
 */
function withAllFounders(config: ClusterConfig): ClusterConfig {
  const nodes = config.nodes.map(node => {
    const roles = node.roles.map(role => ('join' in role ? { ...role, join: false } : role))
    return { ...node, roles }
  })
  return { ...config, nodes }
}

function mustMatch(field: string, configured: unknown, stored: unknown): void {
  if (isDeepStrictEqual(configured, stored)) return
  const shown = typeof stored === 'object' ? JSON.stringify(stored) : stored
  const text = `\`${field}\` in the configuration must match the backup: ${shown}`
  throw new RingsetError('CONFIG_INVALID', text, { field })
}
