import { reasonOf } from '@ringset/base'
import { FailureLog } from '@ringset/net'
import type { LocalRouter, NodeContext } from '@ringset/node/host'
import { escapeUid } from '@ringset/protocol'
import { slotRowKey, timelineRows } from '@ringset/router/rows'
import { type RoutingTable, slotsOfRange, type Tenant } from '@ringset/routing-table'
import { asHousekeeping } from '@ringset/services/records'
import { StatisticsRecorder } from './recorder.ts'

/** The highest code point, used as an upper bound for names. */
const lastCharacter = '\u{10ffff}'

/** Gives each router of a node a recorder. Call the returned function every second. */
export function recordStatistics(routers: readonly LocalRouter[], node: NodeContext): () => void {
  const failures = new FailureLog(node.log, 'statistics_not_saved')
  const checks = routers.map(router => {
    const { setId, figures, ledTerm } = router
    const recorder = new StatisticsRecorder({
      setId,
      figures,
      ledTerm,
      records: node.records,
      background: node.background,
      scan: (id, request) => node.callSet(id, 'RECORDS_SCAN', request),
      table: node.table,
      databaseBytes: (table, tenant) =>
        tenant ? messageBytes(router, table, tenant) : router.estimateBytes('', lastCharacter)
    })
    return () =>
      asHousekeeping(() => recorder.check()).catch(error =>
        failures.warn(setId, { setId, reason: reasonOf(error) })
      )
  })
  return () => {
    for (const check of checks) void check()
  }
}

/**
 * The size of a tenant's messages, from the database's index. The rows of an added tenant stay
 * among those of the original slots (ADR 292), so only the session names identify them.
 */
export async function messageBytes(
  store: Pick<LocalRouter, 'estimateBytes'>,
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
