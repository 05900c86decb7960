import {
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { basename, join } from 'node:path'
import { type Prng, RingsetError } from '@ringset/base'
import { pause, waitUntil } from '@ringset/base/async'
import { dataFolder } from '@ringset/control/config'
import { clusterStatus } from '@ringset/control/status'
import type { OpenChanges, RunningCluster } from '@ringset/operations/launch'
import type { Arena } from '../cluster/arena.ts'
import type { NodeDisks } from '../cluster/node-disks.ts'
import type { ProcessAction, ScenarioFault } from '../scenario.ts'
import { type Disturbances, nodeDisturbances } from './disturbances.ts'
import type { LeasedFaults } from './leased-faults.ts'
import { awaitRepair, damageRows, type RowDamage } from './row-damage.ts'

/** The largest configurable disk reserve, which makes any disk count as nearly full. */
const reserveBytes = 2 ** 40
/**
 * Timeout for a process to stop after a disk error. Under load it writes many times in this period.
 */
const failStopMs = 5_000
/** How long a process that has not stopped is then watched for writes. */
const writesOnMs = 2_000
/** Timeout for a resumed process to respond. */
const resumeMs = 10_000
const pollMs = 20
/** How long a set keeps serving between the copying of its data directories and its rollback. */
const rolledBackMs = 3_000
/** Timeout for an outdated set to be fenced. */
const fenceMs = 30_000

/** Whether a process with a failed disk has stopped. */
export interface FailStop {
  readonly action: ProcessAction
  readonly node: string
  readonly stopped: boolean
  /** Whether it has since completed writes, which a slow process would not do. */
  readonly wroteOn?: boolean
}

/** Injects faults into the processes of a cluster and repairs them. */
export class FaultInjector {
  readonly #cluster: RunningCluster
  readonly #random: Prng
  readonly #paused = new Set<string>()
  readonly #down = new Set<string>()
  /** Nodes with a copy of their old data directory. */
  readonly #copied = new Set<string>()
  /** Nodes with a damaged row. */
  readonly #damaged = new Set<string>()
  readonly #nearlyFull = new Set<string>()
  readonly #failing = new Map<string, Disturbances>()
  readonly #leased: Pick<LeasedFaults, 'do' | 'undo'>
  readonly #disks: NodeDisks | undefined
  readonly #changes: OpenChanges
  readonly #signal: AbortSignal | undefined
  readonly failStops: FailStop[] = []
  readonly rowDamages: RowDamage[] = []
  /**
   * Serialises starts, because a node reads the configuration when it starts, and a fault may
   * change it temporarily.
   */
  #starts: Promise<unknown> = Promise.resolve()

  /**
   * @param leased injects the faults that nodes apply to themselves.
   * @param signal interrupts the drill.
   */
  constructor(
    cluster: RunningCluster,
    random: Prng,
    leased: Pick<LeasedFaults, 'do' | 'undo'>,
    { changes, disks }: Pick<Arena, 'changes' | 'disks'>,
    signal?: AbortSignal
  ) {
    this.#signal = signal
    this.#disks = disks
    this.#cluster = cluster
    this.#changes = changes
    this.#leased = leased
    this.#random = random
  }

  /** Nodes with an active fault. */
  get disturbed(): string[] {
    return [...this.#paused, ...this.#down]
  }

  /**
   * Whether the node has no fault. Data is destroyed on only one node at a time, because the node
   * restores it from its peers.
   */
  free(action: ProcessAction, node: string): boolean {
    const destroys = ['wipe', 'bitRot', 'damageRow', 'oldDirectory', 'rollBack'].includes(action)
    if (destroys && this.#down.size > 0) return false
    return !this.#paused.has(node) && !this.#down.has(node)
  }

  /**
   * Injects a fault. Resolves with the time at which it was confirmed to be in force, or with
   * undefined if it took effect immediately. Throws if the fault could not be applied to all nodes
   * as planned.
   */
  async do(
    fault: ScenarioFault,
    action: ProcessAction,
    nodes: readonly string[]
  ): Promise<number | undefined> {
    this.#changes.begin(nodes.map(id => ({ kind: 'node', id })))
    if (action === 'pause') {
      for (const id of nodes) {
        this.#paused.add(id)
        this.#cluster.pauseNode(id)
      }
      return
    }
    for (const id of nodes) this.#down.add(id)
    if (action === 'diskFull' || action === 'syncError') {
      return Math.max(...(await all(nodes, id => this.#failDisk(fault, action, id))))
    }
    const isGraceful = action === 'terminate' || action === 'damageRow'
    const ended = await all(nodes, id =>
      isGraceful ? this.#cluster.stopNode(id) : this.#cluster.killNode(id)
    )
    for (const id of nodes) await this.#damage(action, id)
    if (action === 'rollBack') await this.#rollBack(nodes)
    const late = ended.filter(({ how }) => how !== (isGraceful ? 'stopped' : 'killed'))
    if (late.length === 0) return
    const texts = late.map(({ id, how, ms }) => `${id} was ${how} after ${ms} ms`)
    throw new RingsetError('NODE_FAILED', texts.join(', '))
  }

  /**
   * Fails a disk. A process that does not write keeps running, and is killed when the fault ends.
   */
  async #failDisk(
    fault: ScenarioFault,
    action: 'diskFull' | 'syncError',
    node: string
  ): Promise<number> {
    const disturbances = nodeDisturbances(action, fault, [node])
    this.#failing.set(node, disturbances)
    const inForceMs = await this.#leased.do(disturbances)
    const askedMs = performance.now()
    const hasStopped = (): boolean => !this.#cluster.isRunning(node)
    await waitUntil(hasStopped, { timeoutMs: failStopMs, intervalMs: pollMs })
    const stopped = hasStopped()
    // An interrupted drill stops its nodes itself.
    if (this.#signal?.aborted) return inForceMs
    const wroteOn = !stopped && inForceMs > 0 && (await this.#writesOn(node))
    this.failStops.push({ action, node, stopped, ...(wroteOn && { wroteOn }) })
    // The process may write and stop before it has confirmed the fault.
    return inForceMs === 0 && stopped ? askedMs : inForceMs
  }

  /** Whether a node counts further writes as successful. */
  async #writesOn(node: string): Promise<boolean> {
    const writes = async (): Promise<number> => {
      const { nodes } = await this.#cluster.control.sample({ isFresh: true })
      const { metrics } = nodes.find(({ id }) => id === node)?.status ?? {}
      return metrics?.storage_synced_batches_total ?? Number.NaN
    }
    const before = await writes()
    const hasWritten = async (): Promise<boolean> => (await writes()) > before
    const wait = { timeoutMs: writesOnMs, intervalMs: 10 * pollMs, signal: this.#signal }
    return (await waitUntil(hasWritten, wait)) === true
  }

  async #damage(action: ProcessAction, id: string): Promise<void> {
    if (action === 'wipe') this.#wipe(id)
    if (action === 'powerLoss' && !this.#disks?.unable) await this.#disks?.losePower(id)
    if (action === 'bitRot') this.#turnBit(id)
    if (action === 'damageRow') {
      await damageRows(this.#cluster, id)
      this.#damaged.add(id)
    }
    if (action === 'oldDirectory') {
      this.#copy(id)
      await this.#start(id)
    }
    if (action === 'nearlyFullDisk') {
      this.#nearlyFull.add(id)
      await this.#start(id)
    }
  }

  /**
   * Runs the stopped nodes for a while, then restarts them from the data that they have now. The
   * copy that `undo` restores then has the newest data. Throws NODE_FAILED unless their set is
   * fenced.
   */
  async #rollBack(nodes: readonly string[]): Promise<void> {
    for (const id of nodes) this.#copy(id)
    await all(nodes, id => this.#start(id))
    await this.#cluster.waitReady({})
    await pause(rolledBackMs)
    await all(nodes, id => this.#cluster.killNode(id))
    for (const id of nodes) {
      const older = `${this.#copyOf(id)}.older`
      renameSync(this.#copyOf(id), older)
      this.#copy(id)
      this.#restore(id, older)
    }
    await all(nodes, id => this.#start(id))
    const isFenced = async (): Promise<boolean> =>
      clusterStatus(await this.#cluster.control.sample()).sets.some(({ fence }) => fence)
    if (await waitUntil(isFenced, { timeoutMs: fenceMs, intervalMs: 10 * pollMs })) return
    throw new RingsetError('NODE_FAILED', `the outdated set on ${nodes.join(', ')} is not fenced`)
  }

  /** Replaces the data of a stopped node with a copy, and deletes the copy. */
  #restore(id: string, copy: string): void {
    for (const name of readdirSync(this.#folder(id))) {
      const path = join(this.#folder(id), name)
      if (isData(path)) rmSync(path, { recursive: true, force: true })
    }
    cpSync(copy, this.#folder(id), { recursive: true })
    rmSync(copy, { recursive: true, force: true })
  }

  /** Copies a node's data atomically, because the copy will become the node's only data. */
  #copy(id: string): void {
    const copy = this.#copyOf(id)
    // Remove any copy left by a killed drill.
    rmSync(copy, { recursive: true, force: true })
    try {
      cpSync(this.#folder(id), copy, { recursive: true, filter: isData })
    } catch (error) {
      rmSync(copy, { recursive: true, force: true })
      throw error
    }
    this.#copied.add(id)
  }

  async undo(nodes: readonly string[]): Promise<void> {
    const resumed = Promise.allSettled(
      nodes.filter(id => this.#paused.has(id)).map(id => this.#resume(id))
    )
    const down = nodes.filter(id => this.#down.has(id))
    // An up-to-date replica must not contact one that is still running on a stale copy.
    const onCopies = down.filter(id => this.#copied.has(id) && this.#cluster.isRunning(id))
    await Promise.allSettled(onCopies.map(id => this.#cluster.killNode(id)))
    const repaired = await Promise.allSettled(
      down.map(async id => {
        await this.#repair(id)
        if (!this.#cluster.isRunning(id)) await this.#start(id)
        if (this.#damaged.delete(id)) await this.#awaitRowRepair(id)
        this.#down.delete(id)
        this.#changes.end([{ kind: 'node', id }])
      })
    )
    // Repair all nodes before an error is thrown.
    for (const result of [...(await resumed), ...repaired]) {
      if (result.status === 'rejected') throw result.reason
    }
  }

  /** The fault lasts until then, so that no second replica loses or changes its data meanwhile. */
  async #awaitRowRepair(id: string): Promise<void> {
    const damage = await awaitRepair(this.#cluster, id, this.#signal)
    if (this.#signal?.aborted) return
    this.rowDamages.push(damage)
    if (!this.#cluster.isRunning(id)) await this.#start(id)
  }

  /** Throws NOT_RUNNING, and NODE_FAILED unless the node responds again. */
  async #resume(id: string): Promise<void> {
    this.#paused.delete(id)
    this.#cluster.resumeNode(id)
    this.#changes.end([{ kind: 'node', id }])
    // Another fault may take the node over at any moment.
    const hasResumed = async () =>
      this.disturbed.includes(id) ||
      (await this.#cluster
        .node(id)
        .status(true)
        .catch(() => undefined))
    if (await waitUntil(hasResumed, { timeoutMs: resumeMs, intervalMs: pollMs })) return
    throw new RingsetError('NODE_FAILED', `node ${id} does not respond after its pause`)
  }

  async #repair(id: string): Promise<void> {
    const failing = this.#failing.get(id)
    if (failing !== undefined) await this.#leased.undo(failing)
    const ends = this.#failing.delete(id) || this.#nearlyFull.delete(id) || this.#copied.has(id)
    if (ends && this.#cluster.isRunning(id)) await this.#cluster.killNode(id)
    if (!this.#copied.delete(id)) return
    this.#restore(id, this.#copyOf(id))
    if (this.#copied.size > 0) return
    rmSync(copiesFolder(this.#cluster), { recursive: true, force: true })
  }

  /** Repairs all faults, leaving every node running. */
  async undoAll(): Promise<void> {
    await this.undo(this.disturbed)
  }

  #start(id: string): Promise<void> {
    const start = async (): Promise<void> => {
      if (!this.#nearlyFull.has(id)) return this.#cluster.startNode(id)
      const { configFile } = dataFolder(this.#cluster.dataDirectory)
      const text = readFileSync(configFile, 'utf8')
      const config = JSON.parse(text) as { storage?: object }
      const storage = { ...config.storage, reserveBytes }
      writeFileSync(configFile, JSON.stringify({ ...config, storage }))
      try {
        await this.#cluster.startNode(id)
      } finally {
        writeFileSync(configFile, text)
      }
    }
    const started = this.#nearlyFull.size === 0 ? start() : this.#starts.then(start)
    this.#starts = Promise.allSettled([this.#starts, started])
    return started
  }

  /**
   * Deletes the database but keeps the marker file that reveals the loss, as if the disk had been
   * replaced.
   */
  #wipe(id: string): void {
    rmSync(this.#levelFolder(id), { recursive: true, force: true })
  }

  #turnBit(id: string): void {
    const folder = this.#levelFolder(id)
    const logs = readdirSync(folder)
      .filter(file => file.endsWith('.log') && statSync(join(folder, file)).size > 0)
      .sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))
    const newest = logs.at(-1)
    if (newest === undefined) throw new RingsetError('INTERNAL', `${id} has no log file to damage`)
    const path = join(folder, newest)
    const { size } = statSync(path)
    const bytes = readFileSync(path)
    const at = this.#random.below(size)
    bytes[at] = bytes[at]! ^ (1 << this.#random.below(8))
    writeFileSync(path, bytes)
  }

  #folder(id: string): string {
    return dataFolder(this.#cluster.dataDirectory).nodeFolder(id)
  }

  #copyOf(id: string): string {
    return join(copiesFolder(this.#cluster), id)
  }

  #levelFolder(id: string): string {
    return join(this.#folder(id), 'db', 'level')
  }
}

/** Folder for the data of nodes that run on an older copy. */
export function copiesFolder({ dataDirectory }: Pick<RunningCluster, 'dataDirectory'>): string {
  return join(dataDirectory, 'copies')
}

/** Whether a path is node data. That excludes only the log, which is needed for debugging. */
function isData(path: string): boolean {
  return basename(path) !== 'node.log'
}

/** Runs the action on every node before throwing any error. */
async function all<T>(nodes: readonly string[], work: (id: string) => Promise<T>): Promise<T[]> {
  const done = await Promise.allSettled(nodes.map(async id => work(id)))
  return done.map(result => {
    if (result.status === 'rejected') throw result.reason
    return result.value
  })
}
