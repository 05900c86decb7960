import type { ClusterControl, ClusterSample } from './cluster-control.ts'
import type { NodeStatus } from './control-source.ts'

/** The newest table that the arbiters have committed; epoch 0 when there is none. */
export interface IssuedTable {
  readonly epoch: number
  readonly tableHash: number
}

const leads = ({ raft }: NodeStatus['arbiters'][number]): boolean => raft?.role === 'leader'

/**
 * Asks the arbiter leader after `sample` was taken, so that the result includes tables that were
 * issued meanwhile. Undefined when there is no leader or it does not respond.
 */
export async function issuedTable(
  control: ClusterControl,
  { nodes }: ClusterSample
): Promise<IssuedTable | undefined> {
  const leader = nodes.find(({ status }) => status?.arbiters.some(leads))
  if (leader === undefined) return undefined
  const status = await control
    .node(leader.id)
    .status()
    .catch(() => undefined)
  return status?.arbiters.find(leads)
}

/**
 * Lists the nodes with a table that the arbiters have not committed: newer than their newest table,
 * or a different table with the same epoch.
 */
export function foreignTables(
  { nodes }: ClusterSample,
  { epoch, tableHash }: IssuedTable
): string | undefined {
  const foreign = nodes.flatMap(({ id, status }) => {
    if (status === undefined || status.epoch < epoch) return []
    if (status.epoch === epoch && status.tableHash === tableHash) return []
    return [`${id} (epoch ${status.epoch})`]
  })
  if (foreign.length === 0) return undefined
  const newest = epoch === 0 ? 'they have none' : `their newest has epoch ${epoch}`
  return `the arbiters did not issue the routing table of ${foreign.join(', ')}; ${newest}`
}
