/* Upgrades a cluster that is too old for a rolling upgrade, by restarting all nodes at once. */

import { RingsetError, version } from '@ringset/base'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { raftGroupFault } from './fitness.ts'
import { type RestartOptions, Restarts } from './restarts.ts'

/**
 * Checks the cluster, and returns the function that restarts it. That function resolves when all
 * nodes serve again, and throws the errors of `Restarts.restart`.
 *
 * Unless forced, throws if a node is down, because the cluster would wait for it, or if a group is
 * damaged, because only its present version can repair it.
 */
export function planOfflineUpgrade(
  control: ClusterControl,
  sample: ClusterSample,
  options: RestartOptions
): () => Promise<void> {
  const restarts = new Restarts(control, { ...options, force: true })
  const running = sample.nodes.flatMap(({ status }) => status ?? [])
  const fault =
    (options.force ? undefined : (silenceFault(sample) ?? raftGroupFault(sample))) ??
    running.map(node => restarts.fault(node)).find(Boolean)
  if (fault !== undefined) throw fault
  return async () => {
    // A restart completes only after all the others have begun.
    const results = await Promise.allSettled(
      running.map(node => restarts.restart(node, () => {}, false))
    )
    for (const result of results) {
      if (result.status === 'rejected') throw result.reason
      if (result.value.version === version) continue
      const text = `node ${result.value.nodeId} has started with version ${result.value.version}: install ${version} first, or use --exec`
      throw new RingsetError('USAGE', text)
    }
  }
}

function silenceFault({ nodes }: ClusterSample): RingsetError | undefined {
  const silent = nodes.flatMap(({ id, status }) => (status === undefined ? id : []))
  if (silent.length === 0) return undefined
  return new RingsetError('UNREACHABLE', `no response from ${silent.join(', ')}`, {
    remedy: 'Start these nodes. If they already run this version and are waiting, add --force.'
  })
}
