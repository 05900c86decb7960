import { modeOf, modeTexts } from '@ringset/core/protocol/table/lineage.ts'
import type { DataFolder } from '@ringset/server/config/data-folder.ts'
import { readPlacement } from '@ringset/server/config/placement-file.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { closedTexts } from '@ringset/server/services/control/problems.ts'
import { type Finding, fail, ok, warn } from './finding.ts'

/** Empty unless folders of nodes on this machine were copied or moved. */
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

/** Empty unless the cluster was restored. */
export function restoredCluster({ table }: ClusterSample): Finding[] {
  if (table?.origin === undefined) return []
  const { clusterId, backupAtMs } = table.origin
  const time = new Date(backupAtMs).toISOString()
  return [ok('origin', `restored from the backup of cluster ${clusterId} at ${time}`)]
}

/** Empty unless a copy of a node has tried to join the cluster. */
export function refusedCopies({ nodes }: ClusterSample): Finding[] {
  const ids = nodes
    .filter(({ status }) => (status?.metrics.link_duplicate_nodes_total ?? 0) > 0)
    .map(({ id }) => id)
  if (ids.length === 0) return []
  const text = `${ids.join(', ')} refused a second process with the id of a running node`
  const remedy = 'a data folder was copied and started: `duplicate_node` in the log has its address'
  return [warn('copies', text, remedy)]
}

/** Empty for a cluster in production. */
export function modeChecks({ table }: ClusterSample): Finding[] {
  const mode = modeOf(table ?? {})
  if (mode === 'production') return []
  const text = `${modeTexts[mode]}: it calls no sink or push service, and changes neither the archive nor a shared file store`
  if (mode === 'trial')
    return [warn('mode', text, 'for production, run `ringset restore` without --trial')]
  const remedy =
    'send its users to the other cluster and stop it, or run `ringset restore --stores-only` here'
  return [fail('mode', text, remedy)]
}

/** Empty while all users are admitted. */
export function closureChecks({ table }: ClusterSample): Finding[] {
  if (table?.closure === undefined) return []
  const text = `${closedTexts[table.closure.slots ? 'slots' : 'cluster']}, because revocations may be undone`
  return [fail('access', text, 'rerun the interrupted `ringset restore` or `ringset recover`')]
}
