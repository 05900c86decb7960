import { existsSync, mkdirSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  type ClusterConfigInput,
  checkConfigText,
  type DataFolder,
  dataFolder,
  defaultDataDirectory,
  installed,
  loadConfig,
  parseConfig,
  readYaml,
  replaceConfigFile
} from '@ringset/control/config'
import type { NodePlace } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'
import { prepareSecrets } from '@ringset/control/pki'
import { atExit } from './at-exit.ts'
import { readRecord, removeRecord } from './cluster-record.ts'
import { withLaunchLock } from './launch-lock.ts'
import { isRunning, refuseOtherOwner, signalNode } from './node-process.ts'
import { placesOf, RunningCluster, type SpawnOptions, type WaitOptions } from './running-cluster.ts'
import { nodesOf } from './set-change.ts'
import { supervisedNodes } from './supervised.ts'
import { refuseDeployedPorts, refuseUsedPorts } from './used-ports.ts'

export interface StartOptions extends WaitOptions, SpawnOptions {
  /** A file, or the configuration itself. It is copied into the data directory. */
  readonly config: string | ClusterConfigInput
  readonly dataDirectory?: string
  /** Called when the processes are started, before the wait for readiness. */
  readonly onStarted?: (cluster: RunningCluster) => void
  /**
   * Abort this signal during the cleanup of a failed start to kill the remaining processes at once.
   */
  readonly hurry?: AbortSignal
}

/**
 * Starts each node of a configuration in a separate process and waits until the cluster is ready.
 * If that fails, all started processes are stopped. Throws CONFIG_INVALID, ALREADY_RUNNING (nodes
 * of this data directory are running, or ports are in use), NODE_FAILED, TIMEOUT.
 */
export async function startCluster(options: StartOptions): Promise<RunningCluster> {
  const folder = dataFolder(options.dataDirectory ?? defaultDataDirectory)
  refuseDeployment(folder)
  refuseOtherOwner(folder)
  const text = configText(options.config)
  refuseDeployedPorts(checkConfigText(text).config!)
  mkdirSync(folder.root, { recursive: true, mode: 0o700 })
  const { cluster, failure } = await withLaunchLock(folder, async () => {
    refuseIfRunning(folder)
    refuseToForget(folder, text)
    await prepareSecrets(folder.root, checkConfigText(text).config!)
    if (textOf(folder.configFile) !== text) replaceConfigFile(folder.configFile, text)
    await refuseUsedPorts(checkConfigText(text).config!, folder.configFile)
    removeRecord(folder)
    const cluster = new RunningCluster(folder.root, options)
    if (options.isTemporary) atExit(() => killNodes(folder))
    try {
      cluster.spawnAll()
      return { cluster }
    } catch (failure) {
      // Return the failure so that it is thrown after the lock is released, because stopping the
      // nodes needs the lock.
      return { cluster, failure }
    }
  })
  try {
    if (failure !== undefined) throw failure
    options.onStarted?.(cluster)
    await cluster.waitReady(options)
    return cluster
  } catch (error) {
    await cluster.stopAll({ onlyOwn: true, ...(options.hurry && { hurry: options.hurry }) })
    cluster.close()
    throw error
  }
}

/**
 * The cluster that was started from a data directory. Throws NOT_RUNNING when there is none or all
 * its processes have exited, SUPERVISED when a supervisor runs the nodes.
 */
export function openCluster(dataDirectory = defaultDataDirectory): RunningCluster {
  const folder = dataFolder(dataDirectory)
  if (isLaunched(folder.root)) return new RunningCluster(folder.root)
  refuseDeployment(folder)
  if (supervisedNodes(folder).length === 0) throw notRunning(folder)
  const text = `a supervisor runs the nodes of ${folder.root}`
  throw new RingsetError('SUPERVISED', text, { folder: folder.root })
}

/** Whether any processes started by `up` are running from a data directory. */
export function isLaunched(dataDirectory: string): boolean {
  return livingNodes(dataFolder(dataDirectory)).length > 0
}

/** The nodes recorded in a data directory, from `up` or from a supervisor. Throws NOT_RUNNING. */
export function localNodes(dataDirectory: string): NodePlace[] {
  const folder = dataFolder(dataDirectory)
  if (isLaunched(folder.root)) return placesOf(loadConfig(folder.configFile))
  const supervised = supervisedNodes(folder)
  if (supervised.length === 0) throw notRunning(folder)
  // Include the other configured nodes, in case those on this machine are down.
  const configured = supervised.flatMap(({ configFile }) => {
    const config = readableConfig(configFile)
    return config === undefined ? [] : placesOf(config)
  })
  return [...new Map([...configured, ...supervised].map(node => [node.id, node])).values()]
}

function readableConfig(file: string): ClusterConfig | undefined {
  try {
    return loadConfig(file)
  } catch (error) {
    if (error instanceof RingsetError) return undefined
    throw error
  }
}

function refuseDeployment({ root, connectFile }: DataFolder): void {
  if (
    existsSync(connectFile) ||
    (root === dataFolder(installed.data).root && existsSync(installed.revisions))
  ) {
    throw new RingsetError('DEPLOYED', `${root} belongs to a deployment`, { folder: root })
  }
}

function killNodes(folder: DataFolder): void {
  for (const node of readRecord(folder)?.nodes ?? []) signalNode(node, folder, 'SIGKILL')
}

function notRunning({ root }: DataFolder): RingsetError {
  return new RingsetError('NOT_RUNNING', `no cluster is running from ${root}`, { folder: root })
}

/** Checks each recorded process, because the record may be outdated, for example after a reboot. */
function livingNodes(folder: DataFolder): string[] {
  const nodes = readRecord(folder)?.nodes ?? []
  return nodes.filter(node => isRunning(node, folder)).map(({ id }) => id)
}

function refuseIfRunning(folder: DataFolder): void {
  const living = livingNodes(folder)
  if (living.length === 0) return
  const text = `${living.length} nodes are running from ${folder.root}: ${living.join(', ')}`
  throw new RingsetError('ALREADY_RUNNING', text, { folder: folder.root })
}

/**
 * Rejects a configuration that omits a set that has data. Sets added later are recorded only in the
 * data directory's copy of the configuration.
 */
function refuseToForget(folder: DataFolder, text: string): void {
  if (!existsSync(folder.configFile)) return
  const before = checkConfigText(readYaml(folder.configFile)).config
  const after = checkConfigText(text).config
  if (before === undefined || before.cluster.name !== after?.cluster.name) {
    if (!existsSync(folder.nodesFolder)) return
    if (before === undefined) {
      const text = `${folder.configFile} is invalid, and it may contain sets that were added later: repair or remove it`
      throw new RingsetError('CONFIG_INVALID', text)
    }
    const text = `${folder.root} contains the data of cluster ${before.cluster.name}`
    const remedy =
      'Choose another folder with `--data`, or delete this one if you no longer need its messages.'
    throw new RingsetError('WRONG_CLUSTER', text, { remedy })
  }
  refuseToRedivide(folder, before, after)
  const lost = before.sets.find(({ id }) => {
    const kept = after.sets.some(set => set.id === id)
    return !kept && nodesOf(before, id).some(node => existsSync(folder.nodeFolder(node.id)))
  })
  if (lost === undefined) return
  const own = folder.configFile
  const known = `which has data and is in ${own}: omit -c, or add the set to your file`
  throw new RingsetError('CONFIG_INVALID', `the configuration is missing set ${lost.id}, ${known}`)
}

/** Rejects a change to the slot layout, because all data on disk is sorted by slot. */
function refuseToRedivide(folder: DataFolder, before: ClusterConfig, after: ClusterConfig): void {
  if (before.nodes.every(({ id }) => !existsSync(folder.nodeFolder(id)))) return
  for (const field of ['slotCount', 'tenants'] as const) {
    if (isDeepStrictEqual(sorted(before.cluster[field]), sorted(after.cluster[field]))) continue
    const hint =
      field === 'tenants' ? '. `ringset tenant add` adds a tenant to the running cluster' : ''
    const text = `cluster.${field} cannot change after the first start; ${folder.configFile} contains the original value${hint}`
    throw new RingsetError('CONFIG_INVALID', text)
  }
}

function sorted(value: number | ClusterConfig['cluster']['tenants']): unknown {
  return typeof value === 'number' ? value : [...value].sort((a, b) => (a.id < b.id ? -1 : 1))
}

/**
 * The configuration text to copy into the data directory, where all nodes and the commands that
 * stop them read it.
 */
function configText(config: string | ClusterConfigInput): string {
  if (typeof config === 'string') {
    loadConfig(config)
    return readYaml(config)
  }
  parseConfig(config)
  return `${JSON.stringify(config, null, 2)}\n`
}
