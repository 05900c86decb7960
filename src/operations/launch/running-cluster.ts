import { randomUUID } from 'node:crypto'
import { hostPort, RingsetError } from '@ringset/base'
import { waitUntil, within } from '@ringset/base/async'
import {
  type ClusterConfig,
  checkConfigText,
  type DataFolder,
  dataFolder,
  loadConfig,
  type NodeConfig,
  readCredential,
  readSecrets,
  readYaml,
  withoutRolesOf
} from '@ringset/control/config'
import {
  ClusterControl,
  type ClusterSample,
  type ControlClient,
  foreignTables,
  issuedTable,
  type NodePlace
} from '@ringset/control/interface'
import { diskFaultAt, diskFaultText, diskRemedy } from '@ringset/control/machine'
import { type ClusterStatus, clusterStatus } from '@ringset/control/status'
import { type ClusterRecord, readRecord, removeRecord, writeRecord } from './cluster-record.ts'
import { programArguments } from './entry.ts'
import { withLaunchLock } from './launch-lock.ts'
import { lowerPriority } from './lower-priority.ts'
import {
  type ExitStatus,
  isRunning,
  logTail,
  type NodeProcess,
  signalNode,
  spawnNode,
  waitGone
} from './node-process.ts'
import { needsOperator, nodeRuns, type Readiness, readiness, unlistedSets } from './readiness.ts'
import { reapWithThisProcess } from './reaper.ts'

/** How a node exited. */
export interface StopReport {
  readonly id: string
  readonly pid: number
  /**
   * `stopped` means that the node exited after SIGTERM, `killed` that it needed SIGKILL, `gone`
   * that it was not running, and `stuck` that it survived SIGKILL.
   */
  readonly how: 'stopped' | 'killed' | 'gone' | 'stuck'
  readonly ms: number
}

export interface WaitOptions {
  /** The overall timeout. */
  readonly timeoutMs?: number
  readonly onProgress?: (progress: Readiness) => void
  readonly signal?: AbortSignal
}

export interface StopOptions {
  /** Timeout for each phase, after which its processes are killed. */
  readonly timeoutMs?: number
  readonly onStopped?: (report: StopReport) => void
  /** Abort to kill the remaining processes immediately. */
  readonly hurry?: AbortSignal
  /** If true, stops nothing if the cluster was started by another instance. */
  readonly onlyOwn?: boolean
}

/** How the processes of nodes are started. */
export interface SpawnOptions {
  /**
   * Arguments of `process.execPath` before `node run ID …`. Default: those of the current program.
   */
  readonly program?: readonly string[]
  /** A `ringset` command that runs the nodes instead of `process.execPath` with `program`. */
  readonly executable?: string
  /**
   * Command prefix of a node, such as `ip netns exec NAME`. It must replace itself with the node
   * (exec).
   */
  readonly enter?: (id: string) => readonly string[]
  /** Lowers the priority of the nodes, see `lowerPriority`. Default: unchanged. */
  readonly niceness?: number
  /** Additional environment variables for the nodes. */
  readonly variables?: Readonly<Record<string, string>>
  /** The credential for the control ports. Default: the credential of the data directory. */
  readonly credentialFile?: string
  /** Kill any nodes that are still running when this process exits or is killed. */
  readonly isTemporary?: boolean
}

const readyTimeoutMs = 60_000
const stopTimeoutMs = 15_000
const killTimeoutMs = 5_000
const exitWaitMs = 1_000
const pollMs = 100

/**
 * A cluster that was started from a data directory: its processes and their control connections.
 * All state is on disk, so several instances may use one cluster.
 */
export class RunningCluster {
  #config: ClusterConfig
  #configText: string
  readonly control: ClusterControl
  readonly #folder: DataFolder
  readonly #spawning: SpawnOptions
  /** The exit statuses of child processes, keyed by pid. */
  readonly #exitStatuses = new Map<number, Promise<ExitStatus>>()
  /** Process ids that this instance has stopped or tried to stop. */
  readonly #stoppedHere = new Set<number>()
  /** Written to the cluster record if this instance starts the cluster. */
  readonly #startId = randomUUID()

  constructor(dataDirectory: string, spawning: SpawnOptions = {}) {
    this.#spawning = spawning
    this.#folder = dataFolder(dataDirectory)
    this.#configText = readYaml(this.#folder.configFile)
    this.#config = loadConfig(this.#folder.configFile)
    const { credentialFile } = spawning
    const credential = credentialFile
      ? readCredential(credentialFile)
      : readSecrets(dataDirectory).credential
    const nodes = placesOf(this.#config)
    this.control = new ClusterControl({ nodes, credential, timeoutMs: 2000 })
  }

  /** The configuration as of the last `refresh`. */
  get config(): ClusterConfig {
    return this.#config
  }

  /**
   * Reads the configuration again: sets may have been added or removed. An invalid file, for
   * example during an edit, is ignored.
   */
  refresh(): void {
    const text = readYaml(this.#folder.configFile)
    if (text === this.#configText) return
    const { config } = checkConfigText(text)
    if (config === undefined) return
    this.#config = config
    this.#configText = text
    this.control.setNodes(placesOf(this.#config))
  }

  get dataDirectory(): string {
    return this.#folder.root
  }

  /** One node's control client. Throws NODE_UNKNOWN. */
  node(id: string): ControlClient {
    return this.control.node(id)
  }

  /** All recorded processes, running or not. */
  processes(): readonly NodeProcess[] {
    return this.#record().nodes
  }

  /** Processes that have exited, but were not stopped by this instance. */
  exitedUnexpectedly(): NodeProcess[] {
    return this.processes().filter(node => {
      return !this.#stoppedHere.has(node.pid) && !isRunning(node, this.#folder)
    })
  }

  /** How a process exited: `SIGKILL`, `exit code 1`. Undefined unless this instance started it. */
  async exitStatusOf({ pid }: NodeProcess): Promise<string | undefined> {
    // The process can disappear shortly before its exit event arrives.
    const exit = await within(exitWaitMs, this.#exitStatuses.get(pid))
    return exit === undefined ? undefined : (exit.signal ?? `exit code ${exit.code}`)
  }

  isRunning(id: string): boolean {
    const known = this.#process(id)
    return known !== undefined && isRunning(known, this.#folder)
  }

  /** Whether the folder's current cluster was started by another instance. */
  isStartedElsewhere(): boolean {
    return this.#record().startId !== this.#startId
  }

  async status(): Promise<ClusterStatus> {
    return clusterStatus(await this.control.sample())
  }

  /**
   * Waits until every node is running, every group has a leader and every process is in the table,
   * except for sets that the table does not list. It also returns if only `ringset recover` can
   * help. Throws TIMEOUT, NODE_FAILED or EPOCH_CONFLICT.
   */
  async waitReady(options: WaitOptions = {}): Promise<Readiness> {
    const { timeoutMs = this.#readyTimeoutMs, onProgress, signal } = options
    let stoppedPolls = 0
    const look = async (isLast: boolean) => {
      const sample = await this.control.sample({ isBrief: true })
      const unlisted = unlistedSets(this.config, sample)
      const progress = readiness(withoutRolesOf(this.config, unlisted), sample)
      onProgress?.(progress)
      // Require several consecutive samples. Nodes respond at different moments, so one sample of a
      // starting group may mislead.
      const isStopped = needsOperator(progress.status) || hasDamagedTable(sample)
      stoppedPolls = isStopped ? stoppedPolls + 1 : 0
      if (progress.ready || stoppedPolls > 1) return progress
      for (const { id } of this.config.nodes) await this.#mustLive(id)
      if (signal?.aborted) throw new RingsetError('CANCELLED', 'stopped while starting')
      await this.#mustAgree(sample)
      if (isLast) {
        const missing = progress.waitingFor.slice(0, 3).join('; ')
        const text = `not ready after ${timeoutMs} ms, missing ${progress.waitingFor.length}: ${missing}`
        throw new RingsetError('TIMEOUT', text)
      }
      await this.#waitForSilentNode(sample, signal)
      return undefined
    }
    return (await waitUntil(look, { timeoutMs, intervalMs: pollMs }))!
  }

  /**
   * Waits briefly for one node that has not answered. Until it does, polling the others would only
   * take CPU time from its startup.
   */
  async #waitForSilentNode({ nodes }: ClusterSample, signal?: AbortSignal): Promise<void> {
    const silent = nodes.findLast(({ status }) => status === undefined)
    if (silent === undefined) return
    const client = this.node(silent.id)
    const answers = () => client.status(true).catch(() => undefined)
    await waitUntil(answers, { timeoutMs: 10 * pollMs, intervalMs: pollMs, signal })
  }

  /**
   * Throws EPOCH_CONFLICT when nodes have a newer table than the leader of the arbiters. The
   * arbiters change nothing in that state.
   */
  async #mustAgree(sample: ClusterSample): Promise<void> {
    if (hasDamagedTable(sample)) return
    const givenUp = sample.nodes.some(({ status }) => status?.metrics.arbiter_state_lost)
    const issued = givenUp ? await issuedTable(this.control, sample) : undefined
    const foreign = issued && foreignTables(sample, issued)
    if (foreign !== undefined) throw new RingsetError('EPOCH_CONFLICT', foreign)
  }

  /** Starts all stopped nodes. The caller holds the launch lock and waits with `waitReady`. */
  spawnAll(): void {
    for (const { id } of this.config.nodes) if (!this.isRunning(id)) this.#spawn(id)
  }

  get #readyTimeoutMs(): number {
    return Math.round(readyTimeoutMs * this.control.slowdown())
  }

  /**
   * Starts one node and waits until it reports that it is running. Throws ALREADY_RUNNING, TIMEOUT,
   * NODE_FAILED.
   */
  async startNode(
    id: string,
    { timeoutMs = this.#readyTimeoutMs }: WaitOptions = {}
  ): Promise<void> {
    this.#nodeConfig(id)
    const started = await withLaunchLock(this.#folder, async () => {
      // If another process has stopped the cluster, its result would not include this node.
      if (readRecord(this.#folder) === undefined) {
        throw new RingsetError('NOT_RUNNING', `the cluster in ${this.#folder.root} was stopped`)
      }
      if (this.isRunning(id))
        throw new RingsetError('ALREADY_RUNNING', `node ${id} is already running`, {
          remedy: `If it is paused, run \`ringset node resume ${id}\`.`
        })
      return this.#spawn(id)
    })
    const look = async (isLast: boolean) => {
      const status = await this.node(id)
        .status(true)
        .catch(() => undefined)
      if (nodeRuns(status, started.pid)) return true
      await this.#mustLive(id)
      if (isLast) {
        throw new RingsetError('TIMEOUT', `node ${id} is not running after ${timeoutMs} ms`)
      }
      return false
    }
    await waitUntil(look, { timeoutMs, intervalMs: pollMs })
  }

  /** Stops nodes permanently and removes them from the record. */
  async retireNodes(ids: readonly string[]): Promise<StopReport[]> {
    return withLaunchLock(this.#folder, async () => {
      const due = this.#record().nodes.filter(({ id }) => ids.includes(id))
      const reports = await Promise.all(due.map(node => this.#end(node, stopTimeoutMs)))
      const record = this.#record()
      writeRecord(this.#folder, {
        ...record,
        nodes: record.nodes.filter(({ id }) => {
          return (
            !ids.includes(id) || reports.some(report => report.id === id && report.how === 'stuck')
          )
        })
      })
      return reports
    })
  }

  /** Sends SIGTERM, then SIGKILL after the timeout. */
  async stopNode(id: string, timeoutMs = stopTimeoutMs): Promise<StopReport> {
    return this.#end(this.#alive(id), timeoutMs)
  }

  /** Like `stopNode`, once `request` has made the node begin to stop. Throws its errors. */
  async stopNodeWith(id: string, request: () => Promise<void>): Promise<StopReport> {
    const node = this.#alive(id)
    this.#stoppedHere.add(node.pid)
    await request().catch(error => {
      this.#stoppedHere.delete(node.pid)
      throw error
    })
    return this.#end(node, stopTimeoutMs)
  }

  /** Sends SIGKILL and waits until the process has exited. */
  async killNode(id: string): Promise<StopReport> {
    return this.#end(this.#alive(id), 0)
  }

  /** Sends SIGSTOP: the process exists but does nothing, as on a stalled machine. */
  pauseNode(id: string): void {
    signalNode(this.#alive(id), this.#folder, 'SIGSTOP')
  }

  resumeNode(id: string): void {
    signalNode(this.#alive(id), this.#folder, 'SIGCONT')
  }

  /**
   * Stops all nodes: gateways and logic services first, then routers, then arbiters, because
   * earlier phases depend on later ones. Kills processes after the timeout.
   */
  async stopAll(options: StopOptions = {}): Promise<StopReport[]> {
    const { timeoutMs = stopTimeoutMs, onStopped, hurry, onlyOwn } = options
    const reports: StopReport[] = []
    await withLaunchLock(this.#folder, async () => {
      if (onlyOwn && this.isStartedElsewhere()) return
      this.refresh()
      const running = this.#record().nodes
      for (const phase of [0, 1, 2]) {
        const due = running.filter(({ id }) => this.#phase(id) === phase)
        const ended = due.map(async node => {
          const report = await this.#end(node, timeoutMs, hurry)
          onStopped?.(report)
          return report
        })
        reports.push(...(await Promise.all(ended)))
      }
      if (!reports.some(({ how }) => how === 'stuck')) removeRecord(this.#folder)
    })
    return reports
  }

  /** Closes the control connections. The processes keep running. */
  close(): void {
    this.control.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #phase(id: string): number {
    const roles =
      this.config.nodes.find(node => node.id === id)?.roles.map(({ role }) => role) ?? []
    if (roles.includes('arbiter')) return 2
    return roles.includes('router') ? 1 : 0
  }

  async #end(node: NodeProcess, gracefulMs: number, hurry?: AbortSignal): Promise<StopReport> {
    const startMs = performance.now()
    const report = (how: StopReport['how']): StopReport => {
      return { id: node.id, pid: node.pid, how, ms: Math.round(performance.now() - startMs) }
    }
    if (!isRunning(node, this.#folder)) return report('gone')
    this.#stoppedHere.add(node.pid)
    if (gracefulMs > 0) {
      signalNode(node, this.#folder, 'SIGTERM')
      // Send SIGCONT, because a paused process cannot handle SIGTERM until it resumes.
      signalNode(node, this.#folder, 'SIGCONT')
      if (await waitGone(node, this.#folder, gracefulMs, hurry)) return report('stopped')
    }
    signalNode(node, this.#folder, 'SIGKILL')
    return report((await waitGone(node, this.#folder, killTimeoutMs)) ? 'killed' : 'stuck')
  }

  #spawn(id: string): NodeProcess {
    let ended!: (exit: ExitStatus) => void
    const exit = new Promise<ExitStatus>(resolve => {
      ended = resolve
    })
    const { program = programArguments(), executable, enter, niceness, variables } = this.#spawning
    const command = executable === undefined ? [process.execPath, ...program] : [executable]
    const spawned = spawnNode(id, this.#folder, command, ended, enter?.(id), variables)
    if (niceness !== undefined) void lowerPriority(spawned.pid, niceness)
    if (this.#spawning.isTemporary) reapWithThisProcess(spawned.pid, exit)
    this.#exitStatuses.set(spawned.pid, exit)
    const record = this.#record()
    const others = record.nodes.filter(node => node.id !== id)
    try {
      writeRecord(this.#folder, { ...record, nodes: [...others, spawned] })
    } catch (error) {
      // Kill the process, because later commands could not find it without a record.
      signalNode(spawned, this.#folder, 'SIGKILL')
      throw error
    }
    return spawned
  }

  #record(): ClusterRecord {
    const { name: cluster } = this.config.cluster
    return readRecord(this.#folder) ?? { version: 1, cluster, startId: this.#startId, nodes: [] }
  }

  #process(id: string): NodeProcess | undefined {
    return this.#record().nodes.find(node => node.id === id)
  }

  #nodeConfig(id: string): NodeConfig {
    const found = this.config.nodes.find(node => node.id === id)
    if (found !== undefined) return found
    const known = this.config.nodes.map(node => node.id).join(', ')
    throw new RingsetError('NODE_UNKNOWN', `there is no node ${id}; the nodes are ${known}`, { id })
  }

  #alive(id: string): NodeProcess {
    this.#nodeConfig(id)
    const known = this.#process(id)
    if (known !== undefined && isRunning(known, this.#folder)) return known
    throw new RingsetError('NOT_RUNNING', `node ${id} is not running`, { id })
  }

  async #mustLive(id: string): Promise<void> {
    const known = this.#process(id)
    if (known !== undefined && isRunning(known, this.#folder)) return
    const exit = known && (await this.exitStatusOf(known))
    const how = exit === undefined ? '' : ` (${exit})`
    // On such a disk, the log cannot have the reason either.
    const fault = diskFaultAt(this.#folder.nodeFolder(id))
    if (fault !== undefined) {
      const text = `node ${id} exited${how}: ${diskFaultText(fault, this.#folder.nodeFolder(id))}`
      throw new RingsetError('NODE_FAILED', text, {
        id,
        remedy: diskRemedy(fault)
      })
    }
    const line = logTail(id, this.#folder).at(-1) ?? 'its log is empty'
    // An error is never shortened, because its remedy may name a path to delete.
    const last = line.startsWith('error ') ? line : line.slice(0, 300)
    // SIGKILL comes from outside the process, so its log does not record the cause.
    const cause = exit === 'SIGKILL' ? '' : `: ${last}`
    throw new RingsetError('NODE_FAILED', `node ${id} exited${how}${cause}`, { id })
  }
}

export function placesOf({ nodes }: ClusterConfig): NodePlace[] {
  return nodes.map(({ id, host, controlPort }) => ({
    id,
    controlAddress: hostPort(host, controlPort)
  }))
}

/** Whether the arbiters cannot read their table. The nodes must keep running for a recovery. */
function hasDamagedTable({ nodes }: ClusterSample): boolean {
  const arbiters = nodes.flatMap(({ status }) => status?.arbiters ?? [])
  return arbiters.some(
    ({ stateLost, epoch, raft }) => stateLost && epoch === 0 && raft?.damagedRows
  )
}
