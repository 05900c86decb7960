import { archiveOf } from '@ringset/control/config'
import { partitionsOf } from '@ringset/protocol/features'
import type { SetEntry } from '@ringset/routing-table'
import type { NodeParts } from '../node-parts.ts'
import type { NodeRoles } from '../roles.ts'

/** The size of this node's data that is subject to message retention. */
export function retainedBytes({ config, keeper, metrics }: NodeParts, roles: NodeRoles): number {
  if (roles.routers.length === 0) return 0
  const tableBytes = metrics.values().gauges.get('storage_table_bytes') ?? 0
  const { table } = keeper.view()
  // Leave out attachments if there is an archive, because they do not expire then, or an S3 store,
  // which may use other disks.
  if (table === undefined || archiveOf(config) || config.files.s3.url) return tableBytes
  // Count attachments only for a set's first replica, because several replicas may share a disk and
  // a single attachment directory.
  return roles.routers
    .filter(({ setId, replica }) => table.sets.some(isFirstReplica(setId, replica.status().id)))
    .flatMap(({ role }) => partitionsOf(table).map(role.figures().fileBytes))
    .reduce((sum, sizeBytes) => sum + sizeBytes, tableBytes)
}

const isFirstReplica =
  (setId: string, replicaId: number) =>
  ({ id, routers }: SetEntry): boolean =>
    id === setId && routers[0]?.replicaId === replicaId
