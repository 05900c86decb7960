import { reasonOf } from '@ringset/base'
import { pause, within } from '@ringset/base/async'
import type { NodeObservation } from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import type { Fault, Incident } from '@ringset/operations/console-api'
import type { RunningCluster } from '@ringset/operations/launch'
import { type Disturbances, linkDisturbances } from '../chaos/faults/disturbances.ts'
import { LeasedFaults } from '../chaos/faults/leased-faults.ts'
import { plainFault } from '../chaos/scenario.ts'

type Group = ClusterStatus['arbiter']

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
/**
 * How long to watch for an election while the group has a majority. Replicas on a starved machine
 * lengthen their timeouts.
 */
const watchMs = 60_000
/** The pause before a replica that has stopped reporting is asked again. */
const rewatchMs = 100
/** The maximum time that a fault waits for the nodes that will report its effect. */
const watchersReadyMs = 500

/** Injects faults into the nodes of a local cluster, and measures the elections that follow. */
export class LabFaults {
  /** Node → its fault. */
  readonly active = new Map<string, Fault>()
  readonly #cluster: RunningCluster
  readonly #leased: LeasedFaults
  readonly #cuts = new Map<string, readonly Disturbances[]>()
  /** The elections that are being watched, each with the means to stop that. */
  readonly #watches = new Map<AbortController, { isAwaited(): boolean }>()
  /** Node → when it was last restored, on the `performance.now` clock. */
  readonly #restoredAtMs = new Map<string, number>()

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

  /** Whether there is an active fault or an awaited election that only this process knows about. */
  get isHolding(): boolean {
    if (this.#watches.values().some(watch => watch.isAwaited())) return true
    return [...this.active.values()].some(fault => fault !== 'kill')
  }

  /** Forgets the nodes that another program has started or removed. */
  refresh(): void {
    for (const [node, fault] of this.active) {
      const isKnown = this.#cluster.config.nodes.some(({ id }) => id === node)
      if (!isKnown || (fault === 'kill' && this.#cluster.isRunning(node))) this.#forget(node)
    }
  }

  /** Ends pauses and cuts. Killed nodes stay down. */
  async end(): Promise<void> {
    for (const [node, fault] of this.active) {
      if (fault !== 'kill' && this.#cluster.isRunning(node)) this.#cluster.resumeNode(node)
    }
    this.active.clear()
    this.stopWatching()
    await this.#leased.end()
  }

  /** Gives up on the elections that have not ended. */
  stopWatching(): void {
    for (const ended of this.#watches.keys()) ended.abort()
  }

  #forget(node: string): void {
    this.active.delete(node)
    this.#restoredAtMs.set(node, performance.now())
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
    this.#forget(node)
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
   * Watches for the election that follows if the node leads the group, or completes its majority.
   * The status of a slow node is old or missing, so the reports of the replicas decide whether the
   * node leads. Returns a promise for the first report of each.
   */
  #watchGroup(injected: Injected, set: string, group: Group): Promise<void>[] {
    const target = group.replicas.find(({ node }) => node === injected.node)
    if (target === undefined) return []
    const election: Election = { set, leader: null, afterMs: null }
    const isAwaited = (): boolean => injected.elections.includes(election)
    const setAwaited = (isExpected: boolean): void => {
      const others = injected.elections.filter(other => other !== election)
      injected.elections = isExpected ? [...others, election] : others
    }
    const endsMajority = !this.#hasMajority(group, target.node)
    setAwaited(group.leader === target.node || endsMajority)
    const ended = this.#startWatch(group, isAwaited)
    ended.signal.addEventListener('abort', () =>
      setAwaited(isAwaited() && election.leader !== null)
    )
    let term = group.leader === null ? 0 : group.term
    const onObservation = (node: string, sight: NodeObservation): void => {
      const own = sight.replicas.find(replica => replica.set === set)
      if (injected.error !== '') ended.abort()
      if (ended.signal.aborted || !own?.leader || own.term < term) return
      const isTarget = own.leader === target.id
      const isRestored = (this.#restoredAtMs.get(target.node) ?? 0) > injected.startMs
      const isNew = isTarget ? isRestored && own.term > term : !endsMajority || own.term > term
      if (injected.startMs === 0 || !isNew) {
        term = own.term
        setAwaited(isTarget || endsMajority)
      } else if (isTarget || own.leader === own.replica) {
        election.leader = isTarget ? target.node : node
        election.afterMs = Math.round(performance.now() - injected.startMs)
        ended.abort()
      }
    }
    return group.replicas
      .filter(replica => replica !== target)
      .map(({ node }) => this.#observe(node, ended.signal, sight => onObservation(node, sight)))
  }

  /** Whether most of a group's voters have no fault, if the node `without` has one too. */
  #hasMajority({ replicas }: Group, without?: string): boolean {
    const voters = replicas.filter(({ voter }) => voter)
    const faulty = voters.filter(({ node }) => node === without || this.active.has(node))
    return 2 * faulty.length < voters.length
  }

  /** Returns the controller of a watch. The time without a majority does not count as its age. */
  #startWatch(group: Group, isAwaited: () => boolean): AbortController {
    const ended = new AbortController()
    let leftMs = watchMs
    const timer = setInterval(() => {
      if (!isAwaited() || this.#hasMajority(group)) leftMs -= 1_000
      if (leftMs <= 0) ended.abort()
    }, 1_000).unref()
    this.#watches.set(ended, { isAwaited })
    ended.signal.addEventListener('abort', () => {
      clearInterval(timer)
      this.#watches.delete(ended)
    })
    return ended
  }

  /** Passes on a node's reports, even after a restart. Resolves at the first report or failure. */
  #observe(node: string, signal: AbortSignal, onSight: (sight: NodeObservation) => void) {
    const first = Promise.withResolvers<void>()
    const watch = async (): Promise<void> =>
      this.#cluster.node(node).watch(watchEveryMs, signal, sight => {
        first.resolve()
        onSight(sight)
      })
    const keepWatching = async (): Promise<void> => {
      while (!signal.aborted) {
        await watch().catch(() => first.resolve())
        await pause(rewatchMs)
      }
    }
    void keepWatching()
    return first.promise
  }
}
