import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base/errors.ts'
import { pause, waitUntil } from '@ringset/base/wait.ts'
import { dataFolder } from '@ringset/control/config/data-folder.ts'
import type {
  ClusterConfigInput,
  NodeInput,
  RoleInput
} from '@ringset/control/config/schema/schema.ts'
import { freePorts } from '@ringset/operations/launch/free-ports.ts'
import { startCluster } from '@ringset/operations/launch/launch.ts'
import type { RunningCluster } from '@ringset/operations/launch/running-cluster.ts'
import { cacheBytes, type NodeSize } from './growth.ts'
import { takeCensus } from './heap-census.ts'

const nodeIds = ['m1', 'm2', 'm3']
/** The nodes that are measured. Faults never restart them, because that would hide a leak. */
export const measuredNodes = ['m1', 'm2']
const snapshotTimeoutMs = 300_000
/** Messages, events and ids for deduplication all expire after this time. */
const retentionMs = 60_000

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

/** Three nodes with all roles. Each measured node leads one of the two sets. */
async function soakConfig(sink: SinkFields): Promise<ClusterConfigInput> {
  const ports = await freePorts(10 * nodeIds.length)
  const port = (): number => ports.pop()!
  const sets = measuredNodes.map((zone, i) => ({ id: `s${i + 1}`, zone }))
  const nodes = nodeIds.map(
    (id, i): NodeInput => ({
      id,
      zone: id,
      peerPort: port(),
      controlPort: port(),
      roles: [
        { role: 'arbiter', replica: i + 1 },
        { role: 'entry', id: `${id}-e`, httpPort: port() },
        { role: 'api', id: `${id}-a`, httpPort: port() },
        ...sets.flatMap(({ id: set }): RoleInput[] => [
          { role: 'router', set, replica: i + 1 },
          { role: 'logic', id: `${id}-${set}-l`, set },
          {
            role: 'transfer',
            id: `${id}-${set}-t`,
            set,
            tcpPort: port(),
            wsPort: port(),
            mqttPort: port()
          }
        ])
      ]
    })
  )
  return {
    cluster: { name: 'soak', slotCount: 16, faultControl: true },
    sets,
    nodes,
    entry: { signIn: 'demo' },
    events: { sinks: [sink], keepMs: retentionMs },
    files: { reserveBytes: 0 },
    retention: { maxAgeMs: retentionMs, deduplicationMs: retentionMs, graceMs: 0 },
    limits: { idempotencyWindowMs: retentionMs },
    storage: { cacheBytes }
  }
}

interface SinkFields {
  readonly id: string
  readonly url: string
  readonly secretFile: string
}

/** Starts the nodes. `onStarted` gets the cluster even if it never becomes ready. */
export async function startSoakCluster(
  dataDirectory: string,
  sink: SinkFields,
  options: { signal: AbortSignal; onStarted(cluster: RunningCluster): void }
): Promise<RunningCluster> {
  const probe = join(dataDirectory, 'probe.cjs')
  writeFileSync(probe, probeScript(dataDirectory))
  const NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(probe)}`
  return await startCluster({
    isTemporary: true,
    ...options,
    config: await soakConfig(sink),
    dataDirectory,
    variables: { NODE_OPTIONS }
  })
}

/** The file of a node's latest heap snapshot. */
export const snapshotFile = (cluster: RunningCluster, id: string): string =>
  join(cluster.dataDirectory, `${id}.heapsnapshot`)

/**
 * Measures each of `measuredNodes`, after a full garbage collection. The whole cluster is paused
 * during the measurement. Rejects with NODE_FAILED, even if the signal aborts.
 */
export async function measureNodes(
  cluster: RunningCluster,
  signal: AbortSignal
): Promise<NodeSize[]> {
  const stopped = nodeIds.find(id => !cluster.isRunning(id))
  if (stopped) throw new RingsetError('NODE_FAILED', `node ${stopped} exited unexpectedly`)
  const pids = measuredNodes.map(id => cluster.processes().find(node => node.id === id)!.pid)
  const stems = pids.map(pid => join(cluster.dataDirectory, `${pid}`))
  for (const id of nodeIds) if (!measuredNodes.includes(id)) cluster.pauseNode(id)
  for (const pid of pids) process.kill(pid, 'SIGUSR2')
  const areWritten = () => stems.every(stem => existsSync(`${stem}.descriptors`))
  if (!(await waitUntil(areWritten, { timeoutMs: snapshotTimeoutMs, intervalMs: 100, signal })))
    throw new RingsetError('NODE_FAILED', 'a node did not write a heap snapshot')
  // This takes seconds, so each node has suspended itself before it is resumed.
  const censuses = stems.map((stem, i) => {
    const file = snapshotFile(cluster, measuredNodes[i]!)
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

/** The size of the logs of all nodes, excluding the security log line for each sign-in. */
export function logBytes({ dataDirectory }: RunningCluster): number {
  const folder = dataFolder(dataDirectory)
  const logs = nodeIds.map(id => readFileSync(folder.nodeLogFile(id), 'latin1'))
  return logs.join('').replaceAll(/^.*"event":"signed_in".*\n/gm, '').length
}

const faultMs = 5_000

/** The faults, which are injected in rotation. Each resolves when it has ended. */
export const soakFaults: Readonly<Record<string, (cluster: RunningCluster) => Promise<unknown>>> = {
  async 'kill m3'(cluster) {
    await cluster.killNode('m3')
    await pause(faultMs)
    await cluster.startNode('m3')
  },
  async 'pause m2'(cluster) {
    cluster.pauseNode('m2')
    await pause(faultMs)
    cluster.resumeNode('m2')
  },
  async 'cut off m2'(cluster) {
    const unused = {
      address: '',
      flapMs: 0,
      delayMs: 0,
      jitterMs: 0,
      lossShare: 0,
      bytesPerSecond: 0
    }
    const links = ['m1', 'm3'].map(peer => ({ ...unused, peer, direction: 'both', cut: true }))
    await cluster
      .node('m2')
      .calls.setFaults({ links, leaseMs: faultMs, clockOffsetMs: 0, isolatedGroups: [] })
    await pause(faultMs)
  }
}
