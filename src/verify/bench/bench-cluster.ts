import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RingsetError } from '../../base/errors.ts'
import type { ClusterConfigInput } from '../../config/schema/schema.ts'
import { readSecrets } from '../../config/secrets.ts'
import { freePorts } from '../../operations/launch/free-ports.ts'
import { startCluster } from '../../operations/launch/launch.ts'
import type { RunningCluster } from '../../operations/launch/running-cluster.ts'
import { wholeClusterConfig } from '../../operations/launch/whole-cluster.ts'

type NodeInput = ClusterConfigInput['nodes'][number]
type RoleInput = NodeInput['roles'][number]

/**
 * A temporary cluster on free loopback ports. `close` stops its processes and deletes its folder.
 */
export interface BenchCluster {
  readonly cluster: RunningCluster
  readonly secret: Buffer
  readonly config: ClusterConfigInput
  close(): Promise<void>
}

/**
 * One set with three router replicas, each in one process with an arbiter replica. Used by `bench
 * router`.
 */
export async function routersOnly(): Promise<BenchCluster> {
  const ports = await freePorts(7)
  const nodes = [1, 2, 3].map(replica => ({
    id: `r${replica}`,
    peerPort: ports[replica * 2 - 2]!,
    controlPort: ports[replica * 2 - 1]!,
    roles: [
      { role: 'router' as const, set: 's1', replica },
      { role: 'arbiter' as const, replica }
    ] as RoleInput[]
  }))
  // A set must also have a gateway and a logic. They are idle here.
  nodes[2]!.roles.push({ role: 'transfer', id: 't1', set: 's1', tcpPort: ports[6]! })
  nodes[2]!.roles.push({ role: 'logic', id: 'l1', set: 's1' })
  return startBenchCluster({ cluster: { name: 'bench' }, sets: [{ id: 's1' }], nodes })
}

/** All roles in one process without replication, as in cluster-configs/single.yaml. */
export async function singleProcess(): Promise<BenchCluster> {
  const [peerPort, controlPort, tcpPort] = (await freePorts(3)) as [number, number, number]
  const roles: RoleInput[] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 's1-t1', set: 's1', tcpPort },
    { role: 'logic', id: 's1-l1', set: 's1' }
  ]
  const nodes = [{ id: 'n1', peerPort, controlPort, roles }]
  return startBenchCluster({ cluster: { name: 'bench' }, sets: [{ id: 's1' }], nodes })
}

/**
 * As in cluster-configs/local.yaml: three routers, two gateways and two logics per set, and three
 * arbiters.
 */
export async function wholeCluster(setIds: readonly string[]): Promise<BenchCluster> {
  return startBenchCluster(await wholeClusterConfig(setIds))
}

const interrupted = new AbortController()
const started: Promise<BenchCluster>[] = []

/** For interruptions: stops running clusters and those that are starting. */
export async function closeBenchClusters(): Promise<void> {
  interrupted.abort()
  await Promise.all(started.map(one => one.then(({ close }) => close()).catch(() => {})))
}

function startBenchCluster(config: ClusterConfigInput): Promise<BenchCluster> {
  const starting = start(config)
  started.push(starting)
  return starting
}

async function start(config: ClusterConfigInput): Promise<BenchCluster> {
  const { signal } = interrupted
  const directory = await mkdtemp(join(tmpdir(), 'ringset-bench-'))
  try {
    if (signal.aborted) throw new RingsetError('CANCELLED', 'stopped')
    const cluster = await startCluster({ config, dataDirectory: directory, signal })
    const close = async (): Promise<void> => {
      await cluster.stopAll({ timeoutMs: 5_000 })
      cluster.close()
      await rm(directory, { recursive: true, force: true })
    }
    return { cluster, config, secret: readSecrets(directory).secret, close }
  } catch (error) {
    await rm(directory, { recursive: true, force: true })
    throw error
  }
}
