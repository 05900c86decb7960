import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { dataFolder } from '@ringset/control/config'
import type { RunningCluster } from '@ringset/operations/launch'
import type { NodeSize } from './growth.ts'
import { takeCensus } from './heap-census.ts'
import { measuredNodes, nodeIds } from './soak-scenario.ts'

const snapshotTimeoutMs = 300_000

/**
 * Each node of a soak preloads this script, so that the program itself has no way to dump its
 * secrets. The node then suspends itself, and is resumed together with the others.
 */
const probeScript = (folder: string): string => `const fs = require('node:fs')
process.on('SIGUSR2', () => {
  const stem = ${JSON.stringify(folder)} + '/' + process.pid
  require('node:v8').writeHeapSnapshot(stem + '.heapsnapshot')
  fs.writeFileSync(stem + '.descriptors', String(fs.readdirSync('/dev/fd').length))
  process.kill(process.pid, 'SIGSTOP')
})
`

/** Writes the probe into a folder, and returns the variables with which a node loads it. */
export function installProbe(folder: string): Record<string, string> {
  const probe = join(folder, 'probe.cjs')
  writeFileSync(probe, probeScript(folder))
  return { NODE_OPTIONS: `${process.env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(probe)}` }
}

/** The file of a node's latest heap snapshot, in the probe's folder. */
export const snapshotFile = (folder: string, id: string): string =>
  join(folder, `${id}.heapsnapshot`)

/**
 * Measures each of `measuredNodes`, after a full garbage collection. The whole cluster is paused
 * during the measurement. Rejects with NODE_FAILED, even if the signal aborts.
 */
export async function measureNodes(
  cluster: RunningCluster,
  folder: string,
  signal: AbortSignal
): Promise<NodeSize[]> {
  const stopped = nodeIds.find(id => !cluster.isRunning(id))
  if (stopped) throw new RingsetError('NODE_FAILED', `node ${stopped} exited unexpectedly`)
  const pids = measuredNodes.map(id => cluster.processes().find(node => node.id === id)!.pid)
  const stems = pids.map(pid => join(folder, `${pid}`))
  for (const id of nodeIds) if (!measuredNodes.includes(id)) cluster.pauseNode(id)
  for (const pid of pids) process.kill(pid, 'SIGUSR2')
  const areWritten = () => stems.every(stem => existsSync(`${stem}.descriptors`))
  if (!(await waitUntil(areWritten, { timeoutMs: snapshotTimeoutMs, intervalMs: 100, signal })))
    throw new RingsetError('NODE_FAILED', 'a node did not write a heap snapshot')
  // This takes seconds, so each node has suspended itself before it is resumed.
  const censuses = stems.map((stem, i) => {
    const file = snapshotFile(folder, measuredNodes[i]!)
    renameSync(`${stem}.heapsnapshot`, file)
    return takeCensus(JSON.parse(readFileSync(file, 'utf8')))
  })
  for (const id of nodeIds) cluster.resumeNode(id)
  return stems.map((stem, i) => {
    const descriptors = Number(readFileSync(`${stem}.descriptors`, 'utf8'))
    rmSync(`${stem}.descriptors`)
    return { ...censuses[i]!, descriptors }
  })
}

/**
 * The size of the logs of all nodes, without the lines that belong in a period without faults: the
 * security log of sign-ins, and the rebalancing of clients, which lasts for minutes after a fault.
 */
export function logBytes({ dataDirectory }: Pick<RunningCluster, 'dataDirectory'>): number {
  const folder = dataFolder(dataDirectory)
  const logs = nodeIds.map(id => readFileSync(folder.nodeLogFile(id), 'latin1'))
  return logs.join('').replaceAll(/^.*"event":"(signed_in|transfer_rebalancing)".*\n/gm, '').length
}
