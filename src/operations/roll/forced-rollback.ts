/*
 * Rolls back a cluster that has lost a machine or a quorum during an upgrade.
 *
 * A rolling restart waits for a healthy cluster before each node. But only the previous version can
 * repair a cluster whose upgrade is not finalized. So this restarts the responsive nodes without
 * that wait. The cluster still refuses a stop that costs a majority, unless the operator forces it.
 */

import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { ClusterControl, ClusterSample, NodeStatus } from '@ringset/control/interface'
import { clusterStatus, stoppedRaftGroups, stoppedText } from '@ringset/control/status'
import { raftGroupFault } from './fitness.ts'
import { type RestartOptions, Restarts } from './restarts.ts'
import { mustAllowRollback, runsRelease } from './upgrade.ts'

const pollMs = 200

/**
 * Why the cluster is too damaged for a rolling restart; undefined if it becomes healthy before the
 * timeout.
 */
export async function permanentDamage(
  control: ClusterControl,
  timeoutMs: number
): Promise<string | undefined> {
  let damage: string | undefined
  const isIntact = async () => {
    damage = damageOf(await control.sample())
    return damage === undefined || undefined
  }
  await waitUntil(isIntact, { timeoutMs, intervalMs: pollMs })
  return damage
}

function damageOf(sample: ClusterSample): string | undefined {
  const silent = sample.nodes.flatMap(({ id, status }) => (status === undefined ? id : []))
  if (silent.length > 0) return `no response from ${silent.join(', ')}`
  const [stopped] = stoppedRaftGroups(
    sample.nodes.flatMap(({ status }) => status ?? []),
    sample.table
  )
  return stopped === undefined ? raftGroupFault(sample)?.message : stoppedText(stopped)
}

/**
 * Like `mustAllowRollback`, for the table of every node that responds. After a fork, the table with
 * the highest epoch need not be the one that was finalized.
 */
export async function mustBeUnfinalized(control: ClusterControl, previous: string): Promise<void> {
  const sample = await control.sample()
  const informed = sample.nodes.filter(({ status }) => status !== undefined && status.epoch > 0)
  const tables = await Promise.all(informed.map(({ id }) => control.node(id).table()))
  const level = Math.max(clusterStatus(sample).level, ...tables.map(table => table.level))
  mustAllowRollback({ level }, previous)
}

/**
 * Restarts these nodes with the version `previous`, one at a time. Throws NOT_SUPERVISED, USAGE if
 * a node starts with another version, and the errors of `mustBeUnfinalized` and `Restarts.restart`.
 */
export async function forceRollback(
  control: ClusterControl,
  nodes: readonly NodeStatus[],
  options: RestartOptions & { readonly previous: string; onRestarted(nodeId: string): void }
): Promise<void> {
  const { previous } = options
  const restarts = new Restarts(control, options)
  const fault = nodes.map(node => restarts.fault(node)).find(Boolean)
  if (fault !== undefined) throw fault
  for (const node of nodes) {
    // Check again, because a node that has come back in the meantime may know that the upgrade was
    // finalized.
    await mustBeUnfinalized(control, previous)
    if (!runsRelease(await restarts.restart(node, () => {}, false), previous)) {
      const text = `node ${node.nodeId} has not started with ${previous}: install that version first, or use --exec`
      throw new RingsetError('USAGE', text)
    }
    options.onRestarted(node.nodeId)
  }
}
