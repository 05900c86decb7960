import { existsSync, readFileSync, rmSync } from 'node:fs'
import { hostPort, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import {
  type ClusterConfig,
  type DataFolder,
  dataFolder,
  type NodeConfig,
  readYaml,
  replaceConfigFile,
  setOfRole,
  withNode,
  withoutNode,
  withoutSet,
  withSet
} from '@ringset/control/config'
import { type ClusterControl, ownSlowdown } from '@ringset/control/interface'
import { replaceFile } from '@ringset/control/machine'
import pMap from 'p-map'
import type { CarriedSlots, NewSet, SetOperator, SetWork } from '../operators/set-operator.ts'
import { withLaunchLock } from './launch-lock.ts'
import { readiness } from './readiness.ts'
import type { RunningCluster, StopReport } from './running-cluster.ts'
import { freeSetId, newSetLayout, type SetLayout } from './set-layout.ts'

export interface ServeOptions {
  readonly timeoutMs?: number
  readonly signal?: AbortSignal | undefined
  /** Called with a description of the condition being awaited. */
  readonly onWait?: ((text: string) => void) | undefined
}

/** A cluster whose sets are changed. */
export interface SetTarget {
  readonly control: ClusterControl
  /** The configuration in its file, or in the data directory; read at each call. */
  config(): ClusterConfig
  /** Defined if `up` started the nodes. */
  readonly local: RunningCluster | undefined
}

export interface SetPlan {
  readonly id: string
  /** Whether the id was chosen automatically rather than by the caller. */
  readonly isChosen: boolean
  /** The set's nodes, if the configuration does not have them yet. */
  readonly layout: SetLayout | undefined
}

const serveTimeoutMs = 60_000
/**
 * The poll interval. Each poll queries all nodes, which takes CPU time from those still starting.
 */
const pollMs = 500

/**
 * Converts a configured set to its routing table form. Replicas with `join` are added later by an
 * operator. Throws SET_UNKNOWN.
 */
export function newSetOf(config: ClusterConfig, setId: string): NewSet {
  const set = config.sets.find(({ id }) => id === setId)
  if (set === undefined) {
    throw new RingsetError('SET_UNKNOWN', `the configuration has no set ${setId}`, { set: setId })
  }
  const routers = config.nodes.flatMap(({ id: node, host, peerPort, roles }) =>
    roles.flatMap(role =>
      role.role === 'router' && role.set === setId && !role.join
        ? [{ replica: role.replica, node, address: hostPort(host, peerPort) }]
        : []
    )
  )
  return { id: setId, zone: set.zone, weight: set.weight, routers }
}

/** The nodes that have a role in a set. */
export function nodesOf({ nodes }: ClusterConfig, setId: string): NodeConfig[] {
  return nodes.filter(({ roles }) => roles.some(role => setOfRole(role) === setId))
}

/** Plans the addition of a set without making changes. Throws SET_UNKNOWN, SET_USED, USAGE. */
export async function planSet(
  target: SetTarget,
  operator: SetOperator,
  named: string | undefined,
  weight = 1
): Promise<SetPlan> {
  const config = target.config()
  const folder = target.local && dataFolder(target.local.dataDirectory)
  const asked = named ?? (folder && chosenSetId(folder))
  const plan = (id: string, layout?: SetLayout) => ({ id, layout, isChosen: named === undefined })
  const listed = (await operator.table()).sets.map(({ id }) => id)
  if (asked !== undefined && listed.includes(asked)) return plan(asked)
  // Sets that are in the configuration but not in the table: an interrupted or prepared addition.
  const prepared = config.sets.map(({ id }) => id).filter(id => !listed.includes(id))
  const id = asked ?? prepared[0] ?? freeSetId(config, listed, folder)
  await operator.mustBeFree(id)
  if (prepared.includes(id)) return plan(id)
  if (folder !== undefined) return plan(id, await newSetLayout(id, weight, config, folder))
  const text = `the configuration has no set ${id}: first add the set and its nodes to the file`
  throw new RingsetError('SET_UNKNOWN', text, { set: id })
}

/**
 * Starts the nodes of a planned set if they are local, puts it into service, and moves its share of
 * the slots to it. Safe to retry after an interruption.
 */
export async function bringSet(
  target: SetTarget,
  operator: SetOperator,
  { id, isChosen, layout }: SetPlan,
  work: SetWork,
  movesSlots = true
): Promise<CarriedSlots> {
  const { local, control } = target
  const { signal, onWait } = work
  const isStarted = local !== undefined
  if (isStarted) {
    if (isChosen) chooseSetId(dataFolder(local.dataDirectory), id)
    if (layout !== undefined) await placeSet(local, layout)
    onWait?.(`starting the nodes of ${id}`)
    await startSet(local, id)
  }
  await enlistSet(control, target.config(), id, { signal, onWait, operator, isStarted })
  const carried = movesSlots ? await operator.fill(id, work) : { moved: 0, total: 0, aborted: [] }
  const isComplete = carried.moved === carried.total && !signal?.aborted
  if (isComplete && local !== undefined) forgetSetId(dataFolder(local.dataDirectory), id)
  return carried
}

interface EnlistOptions extends ServeOptions {
  readonly operator: Pick<SetOperator, 'table' | 'add'>
  /** Whether the caller has already confirmed that all the set's nodes are running. */
  readonly isStarted?: boolean
}

/**
 * Adds a set whose nodes are starting to the table, and waits until it is in service. Throws the
 * errors of `SetOperator.add`, TIMEOUT, CANCELLED.
 */
export async function enlistSet(
  control: ClusterControl,
  config: ClusterConfig,
  setId: string,
  { operator, isStarted, ...serve }: EnlistOptions
): Promise<void> {
  if (!isStarted) await waitServing(control, config, setId, { ...serve, listed: false })
  const listed = (await operator.table()).sets.find(({ id }) => id === setId)
  if (listed?.state !== 'active') await operator.add(newSetOf(config, setId))
  await waitServing(control, config, setId, { ...serve, listed: true })
}

/**
 * Waits until a set's nodes are running and, if the table lists the set, until it is in service.
 * Throws TIMEOUT, CANCELLED.
 */
async function waitServing(
  control: ClusterControl,
  config: ClusterConfig,
  setId: string,
  options: ServeOptions & { readonly listed: boolean }
): Promise<void> {
  const { timeoutMs = serveTimeoutMs * Math.round(ownSlowdown()), signal, onWait, listed } = options
  const part = {
    ...config,
    sets: config.sets.filter(({ id }) => id === setId),
    nodes: nodesOf(config, setId)
  }
  const look = async (isLast: boolean) => {
    const missing = readiness(part, await control.sample({ isBrief: true })).waitingFor.filter(
      text => listed || / is running$/.test(text)
    )
    if (missing.length === 0) return true
    if (signal?.aborted)
      throw new RingsetError('CANCELLED', `stopped; set ${setId} is not ready yet`)
    if (isLast) {
      const text = `set ${setId} is not ready after ${timeoutMs / 1_000} s, missing: ${missing.slice(0, 3).join('; ')}`
      throw new RingsetError('TIMEOUT', text)
    }
    onWait?.(`waiting until ${missing[0]}`)
    return false
  }
  await waitUntil(look, { timeoutMs, intervalMs: pollMs, signal })
}

/**
 * Adds a set to the configuration in the data directory, so that this and later commands can start
 * its nodes.
 */
export function placeSet(cluster: RunningCluster, layout: SetLayout): Promise<void> {
  return editConfig(cluster, text => withSet(text, layout.set, layout.nodes))
}

async function editConfig(cluster: RunningCluster, edit: (text: string) => string): Promise<void> {
  const folder = dataFolder(cluster.dataDirectory)
  await withLaunchLock(folder, async () => {
    replaceConfigFile(folder.configFile, edit(readYaml(folder.configFile)))
  })
  cluster.refresh()
}

/** Starts a node that runs an additional gateway for a set. Throws USAGE, NODE_FAILED, TIMEOUT. */
export async function addGateway(cluster: RunningCluster, setId: string): Promise<void> {
  const layout = await newSetLayout(setId, 1, cluster.config, dataFolder(cluster.dataDirectory))
  const first = layout.nodes[0]!
  const gateway = first.roles.find(role => role.role === 'transfer')!
  await editConfig(cluster, text => withNode(text, { ...first, id: gateway.id, roles: [gateway] }))
  await cluster.startNode(gateway.id)
}

/** Stops a node without replicas, and removes it from the configuration in the data directory. */
export async function retireNode(cluster: RunningCluster, id: string): Promise<void> {
  await cluster.retireNodes([id])
  await editConfig(cluster, text => withoutNode(text, id))
}

/**
 * Starts the stopped nodes of a set. While users are connected, it starts one at a time, because
 * each start occupies a CPU for a second. Throws NODE_FAILED, TIMEOUT.
 */
export async function startSet(cluster: RunningCluster, setId: string): Promise<void> {
  const stopped = nodesOf(cluster.config, setId).filter(({ id }) => !cluster.isRunning(id))
  if (stopped.length === 0) return
  const { nodes } = await cluster.control.sample({ isBrief: true })
  const gateways = nodes.flatMap(({ status }) => status?.transfers ?? [])
  const concurrency = gateways.some(({ connections }) => connections > 0) ? 1 : stopped.length
  await pMap(stopped, ({ id }) => cluster.startNode(id), { concurrency })
}

export interface RetiredSet {
  readonly stopped: readonly StopReport[]
  /**
   * Nodes that also have roles of other sets. They drop the roles of this set at their next
   * restart.
   */
  readonly shared: readonly string[]
}

/**
 * Stops the nodes that have only roles of this set, and removes the set from the configuration in
 * the data directory. Their directories are kept.
 */
export async function retireSet(cluster: RunningCluster, setId: string): Promise<RetiredSet> {
  const folder = dataFolder(cluster.dataDirectory)
  const alone = ({ roles }: NodeConfig): boolean => roles.every(role => setOfRole(role) === setId)
  const nodes = nodesOf(cluster.config, setId)
  const stopped = await cluster.retireNodes(nodes.filter(alone).map(({ id }) => id))
  await editConfig(cluster, text => withoutSet(text, setId))
  forgetSetId(folder, setId)
  return { stopped, shared: nodes.filter(node => !alone(node)).map(({ id }) => id) }
}

/** The name that an interrupted `set add` has chosen. */
export function chosenSetId({ setAddFile }: DataFolder): string | undefined {
  return existsSync(setAddFile) ? readFileSync(setAddFile, 'utf8').trim() : undefined
}

/** Stores the chosen name until `forgetSetId`. */
export function chooseSetId(folder: DataFolder, setId: string): void {
  replaceFile(folder.setAddFile, `${setId}\n`)
}

/** Deletes the stored name once the set is complete. A stored name for a different set is kept. */
export function forgetSetId(folder: DataFolder, setId: string): void {
  if (chosenSetId(folder) === setId) rmSync(folder.setAddFile, { force: true })
}
