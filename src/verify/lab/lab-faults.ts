import { reasonOf } from '@ringset/base'
import { within } from '@ringset/base/async'
import type { NodeObservation } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import type { Fault, Incident } from '@ringset/operations/console-api'
import type { RunningCluster } from '@ringset/operations/launch'
import { type Disturbances, linkDisturbances } from '../chaos/faults/disturbances.ts'
import { LeasedFaults } from '../chaos/faults/leased-faults.ts'
import { plainFault } from '../chaos/scenario.ts'

type Election = {
  -readonly [Field in keyof Incident['elections'][number]]: Incident['elections'][number][Field]
}

/** A command that the lab has carried out. `startMs` is on the `performance.now` clock. */
export interface Injected {
  readonly fault: Fault
  readonly node: string
  startMs: number
  error: string
  elections: Election[]
}

/** The polling interval, which determines the resolution of election times. */
const watchEveryMs = 10
/** How long to watch for an election. Replicas on a starved machine lengthen their timeouts. */
const watchMs = 60_000
/** The maximum time that a fault waits for the nodes that will report its effect. */
const watchersReadyMs = 500

/** Injects faults into the nodes of a local cluster, and measures the elections that follow. */
export class LabFaults {
  /** Node → its fault. */
  readonly active = new Map<string, Fault>()
  readonly #cluster: RunningCluster
  readonly #leased: LeasedFaults
  readonly #cuts = new Map<string, readonly Disturbances[]>()

  constructor(cluster: RunningCluster) {
    this.#cluster = cluster
    this.#leased = new LeasedFaults(cluster)
  }

  /**
   * Injects a fault, and never rejects. `onStart` receives the result, whose fields are filled in
   * later.
   */
  async inject(
    fault: Fault,
    node: string,
    status: ClusterStatus,
    onStart: (injected: Injected) => void
  ): Promise<void> {
    const injected: Injected = { fault, node, startMs: 0, error: '', elections: [] }
    if (fault !== 'restore') await this.#watchElections(injected, status)
    injected.startMs = performance.now()
    onStart(injected)
    try {
      if (fault === 'restore') return await this.#restore(node)
      if (fault === 'kill') await this.#cluster.killNode(node)
      else if (fault === 'pause') this.#cluster.pauseNode(node)
      else this.#cut(node)
      this.active.set(node, fault)
    } catch (error) {
      injected.error = reasonOf(error)
      injected.elections.length = 0
    }
  }

  /** Whether there is an active fault that only this process knows about. */
  get isHolding(): boolean {
    return [...this.active.values()].some(fault => fault !== 'kill')
  }

  /** Forgets the nodes that another program has started or removed. */
  refresh(): void {
    for (const [node, fault] of this.active) {
      const isKnown = this.#cluster.config.nodes.some(({ id }) => id === node)
      if (!isKnown || (fault === 'kill' && this.#cluster.isRunning(node))) this.active.delete(node)
    }
  }

  /** Ends pauses and cuts. Killed nodes stay down. */
  async end(): Promise<void> {
    for (const [node, fault] of this.active) {
      if (fault !== 'kill' && this.#cluster.isRunning(node)) this.#cluster.resumeNode(node)
    }
    this.active.clear()
    await this.#leased.end()
  }

  #cut(node: string): void {
    if (this.#cuts.has(node)) return
    const { config } = this.#cluster
    const others = config.nodes.map(({ id }) => id).filter(id => id !== node)
    const cuts = [others, undefined].map(to =>
      linkDisturbances(plainFault('cut'), config, [node], to)
    )
    this.#cuts.set(node, cuts)
    // Do not wait, because a paused node would delay the result until its request timed out.
    for (const cut of cuts) void this.#leased.do(cut)
  }

  async #restore(node: string): Promise<void> {
    for (const cut of this.#cuts.get(node) ?? []) void this.#leased.undo(cut)
    this.#cuts.delete(node)
    this.active.delete(node)
    if (this.#cluster.isRunning(node)) this.#cluster.resumeNode(node)
    else await this.#cluster.startNode(node)
  }

  /** Resolves when the other replicas of the node's groups report their state. */
  async #watchElections(injected: Injected, { arbiter, sets }: ClusterStatus): Promise<void> {
    const firstSights = [
      ...this.#watchGroup(injected, '', arbiter),
      ...sets.flatMap(({ id, router }) => this.#watchGroup(injected, id, router))
    ]
    await within(watchersReadyMs, Promise.all(firstSights))
  }

  /**
   * Watches one group's election. The status of a slow node is old or missing, so the reports of
   * the replicas decide whether the node leads. Returns a promise for the first report of each.
   */
  #watchGroup(injected: Injected, set: string, group: ClusterStatus['arbiter']): Promise<void>[] {
    const target = group.replicas.find(({ node }) => node === injected.node)
    if (target === undefined) return []
    const election: Election = { set, leader: null, afterMs: null }
    if (group.leader === target.node) injected.elections.push(election)
    let term = group.leader === null ? 0 : group.term
    const ended = new AbortController()
    setTimeout(() => ended.abort(), watchMs).unref()
    const onObservation = (node: string, sight: NodeObservation): void => {
      const own = sight.replicas.find(replica => replica.set === set)
      if (injected.error !== '') ended.abort()
      if (ended.signal.aborted || !own?.leader || own.term < term) return
      if (own.leader === target.id || injected.startMs === 0) {
        term = own.term
        injected.elections = injected.elections.filter(other => other !== election)
        if (own.leader === target.id) injected.elections.push(election)
      } else if (own.leader === own.replica) {
        election.leader = node
        election.afterMs = Math.round(performance.now() - injected.startMs)
        ended.abort()
      }
    }
    const watch = async (node: string, onFirst: () => void): Promise<void> =>
      this.#cluster.node(node).watch(watchEveryMs, ended.signal, sight => {
        onFirst()
        onObservation(node, sight)
      })
    return group.replicas
      .filter(replica => replica !== target)
      .map(({ node }) => new Promise(resolve => void watch(node, resolve).catch(() => resolve())))
  }
}
