import { rmSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import {
  type DrillRecord,
  drillLives,
  OpenChanges,
  type RunningCluster,
  readDrill
} from '@ringset/operations/launch'
import { copiesFolder } from '../faults/fault-injector.ts'
import { putBack } from '../faults/put-back.ts'
import { alone } from './attach.ts'
import { reach } from './reach.ts'
import { removeTestData } from './test-data.ts'

/**
 * Undoes the changes of a killed drill: starts its nodes, lets its gateways accept clients, moves
 * its slots back, and removes its users. Safe to retry after an error.
 * @returns the changes; undefined if there were none. Throws ALREADY_RUNNING while the drill runs,
 * and cluster errors.
 */
export async function undoDrill(data: string): Promise<DrillRecord | undefined> {
  const folder = dataFolder(data)
  const left = readDrill(folder)
  if (left === undefined) return undefined
  if (drillLives(left)) {
    const text = `${left.scenario} is still running; it undoes its changes when it ends or is interrupted`
    throw new RingsetError('ALREADY_RUNNING', text)
  }
  const { connect, credential } = left
  const reached = await reach({ data, connect, credential })
  const { cluster, processes } = reached
  try {
    await alone(processes, async () => {
      const changes = new OpenChanges(folder, left)
      changes.begin(left.changes)
      if (processes !== undefined) await runAgain(processes, changes)
      await cluster.waitReady()
      changes.end(changes.of('node'))
      await putBack(cluster.control, changes)
      const [failure] = await removeTestData({ ...reached, changes })
      if (failure !== undefined) throw new RingsetError('TIMEOUT', failure)
    })
  } finally {
    cluster.control.close()
  }
  return left
}

async function runAgain(cluster: RunningCluster, changes: OpenChanges): Promise<void> {
  const nodes = changes.of('node')
  const started = await Promise.allSettled(
    nodes.map(async ({ id }) => {
      if (cluster.isRunning(id)) cluster.resumeNode(id)
      else await cluster.startNode(id)
    })
  )
  for (const result of started) if (result.status === 'rejected') throw result.reason
  changes.end(nodes)
  rmSync(copiesFolder(cluster), { recursive: true, force: true })
}
