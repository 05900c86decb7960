import { setMaxListeners } from 'node:events'
import { pause } from '@ringset/base/async'
import type { NodeConfig } from '@ringset/control/config'
import type { NodeObservation } from '@ringset/control/interface'
import type { HistoryRecorder } from '../../traffic/history-recorder.ts'
import type { DrillCluster } from '../cluster/arena.ts'
import { CommitWaits } from './commit-waits.ts'
import type { FollowingChange } from './followings.ts'

/** Interval for polling a node. */
const sightMs = 100
/** Interval for reading the list of nodes from the configuration. */
const nodesMs = 500
/** A node that is silent for longer than this is considered unresponsive. */
const silentMs = 1_000
/** Interval for recording the memory of a process. */
const memoryMs = 1_000

/** Records that a node was seen as leader in a new term, or again after an interruption. */
export interface LeaderChange {
  readonly atMs: number
  /** Set id or `arbiter`. */
  readonly group: string
  readonly node: string
  readonly term: number
  /** When the node was last seen as leader. */
  untilMs: number
}

/** An increase in the highest table epoch across all nodes. */
export interface EpochChange {
  readonly atMs: number
  readonly epoch: number
}

/** An observation that a process has a newer table. */
export interface EpochObservation extends EpochChange {
  /** The time of the process's previous response; `atMs` if there was none. */
  readonly beforeMs: number
}

/** Observations of one process during a drill. */
export interface NodeSights {
  readonly node: string
  /** The process's boot id. */
  readonly pid: number
  /** Epochs in ascending order, each with the time when it was first seen. */
  readonly epochs: EpochObservation[]
  /** Resident memory, about once per second. */
  readonly memory: { readonly atMs: number; readonly rssBytes: number }[]
  /** Periods in which the process responded. */
  readonly answered: { readonly fromMs: number; untilMs: number }[]
  /** Time of its last response. */
  lastMs: number
}

/**
 * Polls the table epoch, term and leader of each node, and records them in a history for the
 * `Authority` checks.
 */
export class ClusterWatch {
  readonly leaderChanges: LeaderChange[] = []
  readonly epochChanges: EpochChange[] = []
  readonly followings: FollowingChange[] = []
  readonly commitWaits = new CommitWaits()
  /** All processes that ran at any time. */
  readonly sights: NodeSights[] = []
  /** All nodes that existed at any time. */
  readonly nodes: NodeConfig[] = []
  /** Set id or `arbiter` → the node that was last seen as leader in the newest term. */
  readonly leaders: Map<string, string>
  /** The most recent leader change, by group. */
  readonly #leading = new Map<string, LeaderChange>()
  /** Each replica's last state, keyed by group, node and process. */
  readonly #following = new Map<string, FollowingChange>()
  readonly #cluster: DrillCluster
  readonly #history: HistoryRecorder
  readonly #stop = new AbortController()
  readonly #done: Promise<void>
  /** Highest epoch seen on any node. */
  epoch = 0

  /**
   * Starts watching immediately.
   * @param leaders a map from each group to its leader's node, which the watch keeps up to date.
   */
  constructor(
    cluster: DrillCluster,
    history: HistoryRecorder,
    leaders: Map<string, string> = new Map()
  ) {
    this.leaders = leaders
    this.#cluster = cluster
    this.#history = history
    // Lift the listener limit, because each node adds a listener.
    setMaxListeners(0, this.#stop.signal)
    this.#done = this.#watchAll()
  }

  async end(): Promise<void> {
    this.#stop.abort()
    await this.#done
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end()
  }

  /** Watches all nodes, including those that come and go as sets are added and removed. */
  async #watchAll(): Promise<void> {
    const watched = new Map<string, Promise<void>>()
    const { signal } = this.#stop
    do {
      for (const node of this.#cluster.config.nodes) {
        if (this.nodes.every(({ id }) => id !== node.id)) this.nodes.push(node)
        if (watched.has(node.id)) continue
        const watch = this.#watch(node.id).finally(() => watched.delete(node.id))
        watched.set(node.id, watch)
      }
      await pause(nodesMs, signal)
    } while (!signal.aborted)
    await Promise.all(watched.values())
  }

  #sightsOf(node: string, pid: number): NodeSights {
    const known = this.sights.find(sight => sight.node === node && sight.pid === pid)
    if (known !== undefined) return known
    const nothing = { epochs: [], memory: [], answered: [] }
    const sights: NodeSights = { node, pid, ...nothing, lastMs: performance.now() }
    this.sights.push(sights)
    return sights
  }

  /**
   * Polls each node independently, so that a paused one does not delay the others. Ends when the
   * node is removed from the configuration.
   */
  async #watch(id: string): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted && this.#cluster.config.nodes.some(node => node.id === id)) {
      const client = this.#cluster.node(id)
      await client
        .watch(sightMs, signal, sight => this.#saw(id, sight))
        .catch(() => {
          if (!signal.aborted) this.#history.ledger.add('poll a node', 'unknown')
        })
      await pause(sightMs, signal)
    }
  }

  #saw(id: string, sight: NodeObservation): void {
    const { epoch, rssBytes, replicas } = sight
    const pid = sight.bootId ?? sight.pid
    const atMs = performance.now()
    const sights = this.#sightsOf(id, pid)
    this.#history.ledger.add('poll a node', 'ok')
    this.#history.add(`${id}@${pid}`, 'ok', 'epoch', null, { epoch })
    for (const replica of replicas) {
      this.#sawLeader(id, replica)
      this.#sawFollowing(id, pid, replica)
    }
    if (epoch > (sights.epochs.at(-1)?.epoch ?? 0)) {
      sights.epochs.push({ atMs, epoch, beforeMs: sights.lastMs })
    }
    sights.lastMs = atMs
    const answer = sights.answered.at(-1)
    if (answer !== undefined && atMs - answer.untilMs <= silentMs) answer.untilMs = atMs
    else sights.answered.push({ fromMs: atMs, untilMs: atMs })
    if (atMs - (sights.memory.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY) >= memoryMs) {
      sights.memory.push({ atMs, rssBytes })
    }
    if (epoch <= this.epoch) return
    this.epoch = epoch
    this.epochChanges.push({ atMs, epoch })
  }

  #sawFollowing(
    node: string,
    pid: number,
    { set, term, leader }: NodeObservation['replicas'][number]
  ): void {
    const group = groupOf(set)
    const key = `${group} ${node} ${pid}`
    const before = this.#following.get(key)
    const led = leader !== 0
    if (before?.term === term && before.led === led) return
    const wasLed = before?.led ?? false
    const change = { atMs: performance.now(), group, node, term, led, wasLed }
    this.#following.set(key, change)
    this.followings.push(change)
  }

  #sawLeader(id: string, sight: NodeObservation['replicas'][number]): void {
    const { set, replica, term, leader } = sight
    if (leader === 0) return
    const group = groupOf(set)
    const endpoint = set === '' ? 'arbiter' : `router/${set}`
    this.#history.add(id, 'ok', 'leader', null, { group: endpoint, term, leader: String(leader) })
    const last = this.#leading.get(group)
    if (leader !== replica || term < (last?.term ?? 0)) return
    const atMs = performance.now()
    this.commitWaits.saw(group, id, sight, atMs)
    if (last?.term === term && atMs - last.untilMs <= silentMs) {
      last.untilMs = atMs
      return
    }
    const change = { atMs, group, node: id, term, untilMs: atMs }
    this.#leading.set(group, change)
    this.leaders.set(group, id)
    this.leaderChanges.push(change)
  }
}

/** @param set the set id, or an empty string for the arbiter group. */
function groupOf(set: string): string {
  return set === '' ? 'arbiter' : set
}
