import { clusterStatus } from '@ringset/control/status'
import type { Arena } from './cluster/arena.ts'
import { drainedIn, undrain, undrainZones } from './faults/put-back.ts'
import { commitsOf, incompleteReplicas } from './observe/incomplete-replicas.ts'
import { remaining } from './observe/remaining.ts'

/**
 * Waits for slot moves to finish, for quarantined or lagging replicas to catch up, and for drained
 * gateways to return. A wait ends after `patienceMs` without progress, and the later ones are then
 * skipped. Returns descriptions of whatever did not finish.
 */
export async function unfinished(
  { cluster, changes }: Arena,
  patienceMs: number,
  signal: AbortSignal
): Promise<string[]> {
  const { control } = cluster
  const moving = await remaining(patienceMs, signal, async () => {
    const { moves } = await control.any(node => node.table())
    return moves.map(({ slot, to }) => `slot ${slot} is still moving to ${to}`)
  })
  const wanted = commitsOf(clusterStatus(await control.sample()))
  const incomplete = await remaining(moving.length > 0 ? 0 : patienceMs, signal, async () =>
    incompleteReplicas(clusterStatus(await control.sample()), wanted)
  )
  const isStuck = moving.length + incomplete.length > 0
  const draining = await remaining(isStuck ? 0 : patienceMs, signal, async () => {
    await undrain(control, changes, drainedIn(changes))
    await undrainZones(control, changes)
    const zones = changes.of('zone').map(({ id }) => `zone ${id} is still drained`)
    return [...drainedIn(changes).map(id => `gateway ${id} is still draining`), ...zones]
  })
  return [...moving, ...incomplete, ...draining]
}
