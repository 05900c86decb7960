import { existsSync, readFileSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { RingsetError } from '@ringset/base'
import {
  type ClusterConfigInput,
  checkConfigText,
  loadConfig,
  type NodeInput,
  portsOf,
  type RoleInput,
  readSecrets
} from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import {
  freePorts,
  programArguments,
  type RunningCluster,
  removeAtExit,
  startCluster
} from '@ringset/operations/launch'
import { LogicClient } from '@ringset/sdk/internal/backend'
import { parse } from 'yaml'
import { type DeployedOptions, deployedLayout } from './deployed-layout.ts'

/** A cluster on free loopback ports. */
export interface BenchCluster extends AsyncDisposable {
  readonly cluster: RunningCluster
  /** The cluster secret. */
  readonly secret: Buffer
  readonly credential: string
  readonly config: ClusterConfigInput
  isClosing(): boolean
  /** Stops the processes, and deletes the data directory if it is a temporary one. */
  close(): Promise<void>
}

export interface LayoutOptions extends DeployedOptions {
  /** The name of a file in cluster-configs, or the path of a configuration file. */
  readonly layout: string
  /** A data directory to keep after the run. By default, a temporary directory is used. */
  readonly data?: string | undefined
  /** Fixed client heartbeat interval, in seconds. Defaults to the layout's interval. */
  readonly heartbeat?: number | undefined
  /**
   * The path of another build's `ringset.js`, which the nodes run instead. The load generator stays
   * the same.
   */
  readonly program?: string | undefined
  /** Node.js options for the node processes. */
  readonly nodeArguments?: readonly string[]
  /** How clients connect. Default: `tcp`. */
  readonly transport?: 'tcp' | 'ws'
}

/** Relaxed limits: all clients share one address, and a few users generate the load of many. */
const generatorLimits = {
  sendBytesPerSecondPerUser: 0,
  readBytesPerSecondPerUser: 0,
  newConversationsPerHour: 0,
  newGroupsPerHour: 0,
  connectionsPerAddress: 1_000_000,
  connectionsPerSecondPerAddress: 100_000
}

/** Starts one set of three router replicas, each sharing a process with an arbiter replica. */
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

let defaultProgram = programArguments()

/** Makes a benchmark that runs from source start its nodes from this build. */
export function useProgram(path: string): void {
  defaultProgram = [path]
}

/**
 * Starts the configured cluster on this machine, without entry points and without TLS. Throws
 * CONFIG_INVALID, and WRONG_CLUSTER if the data directory belongs to a real cluster.
 */
export async function startLayout(options: LayoutOptions): Promise<BenchCluster> {
  const { program, nodeArguments = [] } = options
  const words = program === undefined ? defaultProgram : [resolve(program)]
  return startBenchCluster(await layoutConfig(options), options.data, [...nodeArguments, ...words])
}

/** Builds the configuration that `startLayout` uses, on free ports. */
export async function layoutConfig(options: LayoutOptions): Promise<ClusterConfigInput> {
  const { layout, heartbeat } = options
  const included = packagePath('cluster-configs', `${layout}.yaml`)
  const file = existsSync(included) ? included : layout
  const deployed = deployedLayout(options)?.text
  const checked = deployed ? checkConfigText(deployed).config! : loadConfig(file)
  // Omit this version's defaults, which another version may not recognize.
  const {
    entry: _entry,
    tls: _tls,
    ...given
  } = parse(deployed ?? readFileSync(file, 'utf8')) as ClusterConfigInput
  // Each gateway and node may need one more port than it has in the layout.
  const ports = await freePorts(
    checked.nodes.flatMap(node => [...portsOf(node), ...node.roles, node]).length
  )
  const nodes = given.nodes.map(({ host: _, ...node }): NodeInput => {
    const roles = node.roles.flatMap((role): RoleInput[] => {
      if (role.role !== 'transfer') return 'httpPort' in role ? [] : [role]
      const { id, set, weight } = role
      const wsPort = options.transport === 'ws' ? ports.pop() : undefined
      return [{ role: 'transfer', id, set, weight, tcpPort: ports.pop()!, wsPort }]
    })
    return {
      ...node,
      peerPort: ports.pop()!,
      controlPort: ports.pop()!,
      monitorPort: ports.pop()!,
      roles
    }
  })
  const presence = { ...given.presence }
  if (heartbeat !== undefined) {
    presence.heartbeatMinMs = Math.round(heartbeat * 1_000)
    presence.heartbeatMaxMs = presence.heartbeatMinMs
  }
  const cluster = { ...given.cluster, name: 'bench' }
  return { ...given, cluster, presence, nodes: nodes.filter(node => node.roles.length > 0) }
}

/** @param deadlineMs the deadline for each call. */
export function logicClientOf(
  { config, credential }: BenchCluster,
  deadlineMs = 10_000
): LogicClient {
  const addresses = config.nodes.map(({ peerPort }) => `127.0.0.1:${peerPort}`)
  return new LogicClient({ addresses, credential, deadlineMs })
}

const interrupted = new AbortController()

const started: Promise<BenchCluster>[] = []

/** Stops all running and starting clusters, for use on interrupt. */
export async function closeBenchClusters(): Promise<void> {
  interrupted.abort()
  await Promise.all(started.map(one => one.then(cluster => cluster.close()).catch(() => {})))
}

/**
 * @param kept a data directory to use and to keep afterwards.
 * @param program the Node.js arguments that start a node.
 */
export function startBenchCluster(
  config: ClusterConfigInput,
  kept?: string,
  program: readonly string[] = defaultProgram
): Promise<BenchCluster> {
  const limits = { ...config.limits, ...generatorLimits }
  const starting = start({ ...config, limits }, kept, program)
  started.push(starting)
  return starting
}

async function start(
  config: ClusterConfigInput,
  kept?: string,
  program?: readonly string[]
): Promise<BenchCluster> {
  const { signal } = interrupted
  const directory = kept ?? (await mkdtemp(join(tmpdir(), 'ringset-bench-')))
  const removal = kept === undefined ? removeAtExit(directory) : undefined
  try {
    if (signal.aborted) throw new RingsetError('CANCELLED', 'stopped')
    const cluster = await startCluster({
      config,
      dataDirectory: directory,
      isTemporary: true,
      signal,
      ...(program && { program })
    })
    const stop = async (): Promise<void> => {
      await cluster.stopAll({ timeoutMs: 5_000 })
      cluster.close()
      removal?.[Symbol.dispose]()
    }
    let closing: Promise<void> | undefined
    const close = (): Promise<void> => {
      closing ??= stop()
      return closing
    }
    return {
      cluster,
      config,
      ...readSecrets(directory),
      close,
      [Symbol.asyncDispose]: close,
      isClosing: () => closing !== undefined
    }
  } catch (error) {
    removal?.[Symbol.dispose]()
    throw error
  }
}
