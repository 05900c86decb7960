import type { Log } from '../base/ports.ts'
import type { ClusterConfig } from '../config/schema/schema.ts'
import { reserveSlots } from '../protocol/table/slot-of.ts'
import type { RoutingTable } from '../protocol/table/table.ts'
import type { TableKeeper } from '../protocol/table/table-keeper.ts'

/**
 * Logs once which settings of the configuration have no effect, because they were fixed at the
 * first start of the cluster.
 */
export function watchConfig(
  cluster: ClusterConfig['cluster'],
  keeper: TableKeeper,
  log: Log
): void {
  let told = false
  const look = ({ table }: { readonly table: RoutingTable | undefined }): void => {
    if (told || table === undefined) return
    told = true
    for (const difference of differencesOf(cluster, table)) {
      log.error('config_not_in_force', difference)
    }
  }
  look(keeper.view())
  keeper.onAdopted(look)
}

interface Difference extends Record<string, unknown> {
  readonly field: string
  readonly configured: string
  readonly inForce: string
}

/** The settings that were fixed at the first start and differ in this configuration. */
export function differencesOf(
  { slotCount, tenants }: Pick<ClusterConfig['cluster'], 'slotCount' | 'tenants'>,
  table: Pick<RoutingTable, 'slotCount' | 'tenants'>
): Difference[] {
  const differences: Difference[] = []
  const compare = (field: string, configured: string, inForce: string): void => {
    if (configured !== inForce) differences.push({ field, configured, inForce })
  }
  compare('cluster.slotCount', String(slotCount), String(table.slotCount))
  compare(
    'cluster.tenants',
    tenantsText(reserveSlots(slotCount, tenants)),
    tenantsText(table.tenants)
  )
  return differences
}

function tenantsText(tenants: RoutingTable['tenants']): string {
  const each = tenants.map(({ id, prefix, count }) => `${id} "${prefix}" ${count}`)
  return each.join(', ') || 'none'
}
