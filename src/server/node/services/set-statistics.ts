import { reasonOf } from '@ringset/core/base/errors.ts'
import { escapeUid } from '@ringset/core/protocol/session.ts'
import { partitionsOf } from '@ringset/core/protocol/statistics/set-figures.ts'
import { slotsOfRange } from '@ringset/core/protocol/table/slot-of.ts'
import type { RoutingTable, SetEntry, Tenant } from '@ringset/core/protocol/table/table.ts'
import { slotRowKey } from '@ringset/core/roles/router/state/rows/row-keys.ts'
import { timelineRows } from '@ringset/core/roles/router/state/sessions/timelines.ts'
import { FailureLog } from '@ringset/net/failure-log.ts'
import { archiveOf } from '#config/schema/events-schema.ts'
import { StatisticsRecorder } from '#services/features/statistics/recorder.ts'
import type { MeasuredStore } from '#storage/group-store.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

/** No name has a character above this one. */
const lastCharacter = '\u{10ffff}'

/** Gives each router of a node a recorder. Call the returned function every second. */
export function recordStatistics(
  { keeper, log }: NodeParts,
  { routers }: NodeRoles,
  routes: RouteHandler
): () => void {
  const failures = new FailureLog(log, 'statistics_not_saved')
  const checks = routers.map(({ setId, role, replica, store }) => {
    const recorder = new StatisticsRecorder({
      setId,
      records: routes.records,
      figures: role.figures(),
      scan: (id, request) => routes.callSet(id, 'RECORDS_SCAN', request),
      table: () => keeper.view(),
      ledTerm: () => (replica.leading() ? replica.term() : 0),
      databaseBytes: (table, tenant) =>
        tenant ? messageBytes(store, table, tenant) : store.estimateBytes('', lastCharacter)
    })
    return () =>
      recorder.check().catch(error => failures.warn(setId, { setId, reason: reasonOf(error) }))
  })
  return () => {
    for (const check of checks) void check()
  }
}

/** The size of the data of this node that leaves its disk when messages expire. */
export function retainedBytes({ config, keeper, metrics }: NodeParts, roles: NodeRoles): number {
  if (roles.routers.length === 0) return 0
  const tableBytes = metrics.values().gauges.get('storage_table_bytes') ?? 0
  const { table } = keeper.view()
  // The files of archived messages stay, and those in an S3 store may be on other disks.
  if (table === undefined || archiveOf(config) || config.files.s3.url) return tableBytes
  // Several replicas of a set may share the disk with its one folder of files.
  return roles.routers
    .filter(({ setId, replica }) => table.sets.some(isFirstReplica(setId, replica.status().id)))
    .flatMap(({ role }) => partitionsOf(table).map(role.figures().fileBytes))
    .reduce((sum, sizeBytes) => sum + sizeBytes, tableBytes)
}

const isFirstReplica =
  (setId: string, replicaId: number) =>
  ({ id, routers }: SetEntry): boolean =>
    id === setId && routers[0]?.replicaId === replicaId

/**
 * The size of the messages of a tenant, from the index of the database. The rows of an added tenant
 * stay among those of the original slots (ADR 292), so only the names of the sessions identify
 * them.
 */
export async function messageBytes(
  store: Pick<MeasuredStore, 'estimateBytes'>,
  { slotCount }: Pick<RoutingTable, 'slotCount'>,
  tenant: Tenant
): Promise<number> {
  let sizeBytes = 0
  for (const slot of slotsOfRange(tenant)) {
    for (const type of ['group', 'p2p']) {
      const sessions = `${type}/${escapeUid(tenant.prefix)}`
      const first = slotRowKey(slot % slotCount, timelineRows.name, sessions)
      sizeBytes += await store.estimateBytes(first, first + lastCharacter)
    }
  }
  return sizeBytes
}
