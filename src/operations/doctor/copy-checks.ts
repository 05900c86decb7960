import type { DataFolder } from '@ringset/server/config/data-folder.ts'
import { readPlacement } from '@ringset/server/config/placement-file.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import type { Finding } from '@ringset/server/services/health/finding.ts'
import { fail, ok, warn } from './finding.ts'

/** Reports node directories on this machine that were copied or moved. */
export function copiedFolders(folder: DataFolder, { nodes }: ClusterConfig): Finding[] {
  return nodes.flatMap(({ id }) => {
    const path = folder.placementFile(id)
    const record = readPlacement(path)
    if (record?.copyReason !== undefined) {
      const text = `node ${id} does not start, because its data is a copy: ${record.copyReason}`
      const remedy = `for a second cluster use ringset backup create and ringset restore --trial; if the original is gone permanently, remove \`copyReason\` from ${path}`
      return [fail('copies', text, remedy)]
    }
    if (record?.movedFrom === undefined) return []
    return [ok('copies', `node ${id} has moved from ${record.movedFrom} to ${record.address}`)]
  })
}

/** Reports that the cluster was restored, if it was. */
export function restoredCluster({ table }: ClusterSample): Finding[] {
  if (table?.origin === undefined) return []
  const { clusterId, backupAtMs } = table.origin
  const time = new Date(backupAtMs).toISOString()
  return [ok('origin', `restored from the backup of cluster ${clusterId} at ${time}`)]
}

/** Reports cloned nodes that tried to join the cluster. */
export function refusedCopies({ nodes }: ClusterSample): Finding[] {
  const ids = nodes
    .filter(({ status }) => (status?.metrics.link_duplicate_nodes_total ?? 0) > 0)
    .map(({ id }) => id)
  if (ids.length === 0) return []
  const text = `${ids.join(', ')} refused a second process with the id of a running node`
  const remedy =
    'a data directory was copied and started: `duplicate_node` in the log gives its address'
  return [warn('copies', text, remedy)]
}
