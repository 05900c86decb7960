/*
 * Asks other nodes for a second opinion before the arbiters' leader marks a process down.
 *
 * If the leader hears nothing from a node (liveness.ts), the fault may be in the link between the
 * two, and marking the node down would take a working process out of service. So, as in SWIM (Das,
 * Gupta and Motivala, 2002), the leader asks a few *observers* whether they can reach the
 * *suspect*, and asks again in each round while the suspicion lasts.
 *
 * The suspect may be marked down if at least one observer cannot reach it, and such observers
 * together with the leader outnumber those that can or that may still answer. If there are no
 * observers, or none answers for a long time, the leader decides alone. A response expires after a
 * few rounds, and applies to only one boot id, so it never counts against a restarted node.
 *
 * A leader that hears from no other machine may itself be cut off, because a lone arbiter keeps its
 * leadership without any peer. So silence counts against another machine's process only if some
 * other machine has been heard during the suspicion. A refused connection always counts.
 */

import { getOrInsert } from '@ringset/base/collections'
import {
  type EndpointId,
  observerEndpoint,
  onOtherMachines,
  peerAddresses,
  type RoleEnv
} from '@ringset/protocol'
import { hardLimits, type Packet, type PayloadOf, packet } from '@ringset/protocol/packets'
import type { RoutingTable } from '@ringset/routing-table'
import { type KnownProcess, knownProcesses } from './processes.ts'

/** Number of other nodes that are asked about one suspected node. */
const observersAsked = 3
/** Number of probe rounds per `downAfterMs`. */
const roundsPerDownAfter = 6
const shortestRoundMs = 50
/** Number of rounds for which a response is valid, unless the observer gives a newer one. */
const roundsAnswerCounts = 3
/**
 * The leader decides alone if it has no valid response and the suspicion has lasted this many times
 * `downAfterMs`.
 */
const noAnswerFactor = 2

/**
 * The observers' verdict on a suspect.
 * - `alone`: there are no observers, or none has answered for a long time.
 * - `open`: responses are pending.
 * - `heard`: another node can reach it.
 * - `silent`: other nodes cannot reach it either.
 */
type Opinion = 'alone' | 'open' | 'heard' | 'silent'

/** An observer's last response about a suspect, and how long to wait for the next one. */
interface ObserverAnswer {
  heard: boolean
  atMs: number
  waitUntilMs: number
}

/** A node incarnation that the leader has stopped hearing from. */
interface Suspect {
  readonly nodeId: string
  readonly bootId: number
  readonly setIds: Set<string>
  readonly sinceMs: number
  askedMs: number
  /** Number of other nodes that can be asked. */
  observers: number
  readonly answers: Map<string, ObserverAnswer>
  /** Whether the leader has already logged that another node can reach the suspect. */
  logged: boolean
}

interface Question {
  readonly observer: string
  readonly about: readonly Suspect[]
  readonly askedMs: number
}

/** Tracks the nodes that the leader suspects, and asks other nodes to probe them. */
export class IndirectProbes {
  readonly #env: RoleEnv
  readonly #ownNode: string
  readonly #downAfterMs: number
  readonly #roundMs: number
  readonly #suspects = new Map<string, Suspect>()
  /** Outstanding probe requests by sequence number. They expire after one round. */
  readonly #questions = new Map<number, Question>()
  /** Observers that left a request unanswered. They are used only as a last resort. */
  readonly #unresponsive = new Set<string>()
  #sequence = 0
  /** The nodes of the leader's own machine, according to `table`. */
  #near: { readonly table?: RoutingTable; readonly nodeIds: ReadonlySet<string> }
  /** When a packet last arrived from another machine. */
  #contactMs = Number.NEGATIVE_INFINITY

  constructor(env: RoleEnv, ownNode: string, downAfterMs: number) {
    this.#env = env
    this.#ownNode = ownNode
    this.#near = { nodeIds: new Set([ownNode]) }
    this.#downAfterMs = downAfterMs
    this.#roundMs = Math.max(shortestRoundMs, downAfterMs / roundsPerDownAfter)
  }

  reset(): void {
    this.#suspects.clear()
    this.#questions.clear()
    this.#unresponsive.clear()
  }

  /**
   * Records that a packet has arrived from a node. Returns true if this ends a time without contact
   * to any other machine, during which the silence of processes proved nothing.
   */
  heard(nodeId: string, nowMs: number): boolean {
    if (this.#near.nodeIds.has(nodeId)) return false
    const wasIsolated = nowMs - this.#contactMs >= this.#downAfterMs
    this.#contactMs = nowMs
    return wasIsolated
  }

  /**
   * Updates the suspects, and sends the probe requests that are due.
   * @param suspected the complete list of currently suspected processes.
   */
  attend(table: RoutingTable, suspected: readonly KnownProcess[], nowMs: number): void {
    if (table !== this.#near.table) this.#near = { table, nodeIds: nearNodes(table, this.#ownNode) }
    this.#updateSuspects(suspected, nowMs)
    const due = [...this.#suspects.values()].filter(({ askedMs }) => {
      return nowMs - askedMs >= this.#roundMs
    })
    if (due.length === 0) return
    this.#forgetQuestions(nowMs)
    const observers = this.#observersIn(table)
    const questions = new Map<string, Suspect[]>()
    for (const suspect of due) {
      const asked = this.#chooseObservers(suspect, observers)
      suspect.observers = asked.length
      suspect.askedMs = nowMs
      for (const observer of asked) {
        const about = questions.get(observer)
        if (about === undefined) questions.set(observer, [suspect])
        else if (about.length < hardLimits.suspects) about.push(suspect)
      }
    }
    for (const [observer, about] of questions) this.#ask(observer, about, nowMs)
  }

  /**
   * Whether an overdue process may be marked down: other nodes cannot reach it either, or there is
   * no node to ask. The process must have been passed to the last call of `attend`.
   * @param hasRefused whether the process's node has refused a connection.
   */
  agree(process: KnownProcess, nowMs: number, hasRefused = false): boolean {
    const opinion = this.#opinionOf(process, nowMs)
    const suspect = this.#suspects.get(runOf(process.nodeId, process.bootId))
    if (opinion === 'heard' && suspect?.logged === false) {
      suspect.logged = true
      const { nodeId, bootId } = process
      const observers = [...suspect.answers].flatMap(([id, { heard }]) => (heard ? [id] : []))
      this.#env.log.warn('arbiter.node_heard_by_others', { nodeId, bootId, observers })
      this.#env.metrics.count('arbiter_nodes_spared_total')
    }
    if (opinion !== 'alone' && opinion !== 'silent') return false
    return (
      hasRefused || this.#near.nodeIds.has(process.nodeId) || this.#contactMs >= suspect!.sinceMs
    )
  }

  #opinionOf({ nodeId, bootId }: KnownProcess, nowMs: number): Opinion {
    const suspect = this.#suspects.get(runOf(nodeId, bootId))
    if (suspect === undefined) return 'open'
    if (suspect.observers === 0) return 'alone'
    let heard = 0
    let silent = 0
    let awaited = 0
    for (const given of suspect.answers.values()) {
      if (nowMs - given.atMs < roundsAnswerCounts * this.#roundMs) {
        if (given.heard) heard++
        else silent++
      } else if (nowMs < given.waitUntilMs) {
        awaited++
      }
    }
    // The leader itself counts as one node that cannot reach the suspect.
    if (silent > 0 && silent + 1 > heard + awaited) return 'silent'
    if (heard > 0) return 'heard'
    const noAnswerMs = noAnswerFactor * this.#downAfterMs
    return silent === 0 && nowMs - suspect.sinceMs >= noAnswerMs ? 'alone' : 'open'
  }

  onAnswer(from: EndpointId, { bootId, sequence, payload }: Packet<'OBSERVE_OK'>): void {
    const question = this.#questions.get(sequence)
    const expected = bootId === this.#env.bootId && question !== undefined
    if (!expected || from !== observerEndpoint(question.observer)) return
    this.#questions.delete(sequence)
    this.#unresponsive.delete(question.observer)
    const { about, observer } = question
    if (payload.heard.length !== about.length) {
      this.#env.metrics.count('arbiter_bad_observations_total')
      return
    }
    const atMs = this.#env.nowMs()
    this.heard(observer, atMs)
    for (const [i, suspect] of about.entries()) {
      suspect.answers.set(observer, { heard: payload.heard[i]!, atMs, waitUntilMs: 0 })
    }
  }

  /**
   * A suspicion ends when a message arrives from the process, when it is marked down, or when it
   * restarts.
   */
  #updateSuspects(suspected: readonly KnownProcess[], nowMs: number): void {
    const runs = new Set<string>()
    for (const { nodeId, bootId, setId } of suspected) {
      const run = runOf(nodeId, bootId)
      runs.add(run)
      const known = this.#suspects.get(run)
      if (known !== undefined) {
        known.setIds.add(setId)
        continue
      }
      this.#suspects.set(run, {
        nodeId,
        bootId,
        setIds: new Set([setId]),
        sinceMs: nowMs,
        askedMs: Number.NEGATIVE_INFINITY,
        observers: 0,
        answers: new Map(),
        logged: false
      })
    }
    for (const run of this.#suspects.keys()) if (!runs.has(run)) this.#suspects.delete(run)
  }

  /** Nodes that can be asked, with their sets. Suspected nodes are excluded. */
  #observersIn(table: RoutingTable): Map<string, Set<string>> {
    const observers = new Map<string, Set<string>>()
    for (const { nodeId, setId, state } of knownProcesses(table)) {
      if (state === 'down') continue
      getOrInsert(observers, nodeId, () => new Set()).add(setId)
    }
    for (const { nodeId } of table.arbiters) {
      if (!observers.has(nodeId)) observers.set(nodeId, new Set())
    }
    observers.delete(this.#ownNode)
    for (const { nodeId } of this.#suspects.values()) observers.delete(nodeId)
    return observers
  }

  /** Chooses the observers of a suspect. Nodes of its sets are preferred: they have links to it. */
  #chooseObservers(
    suspect: Suspect,
    observers: ReadonlyMap<string, ReadonlySet<string>>
  ): string[] {
    const rank = ([nodeId, sets]: readonly [string, ReadonlySet<string>]): number => {
      if (this.#unresponsive.has(nodeId)) return 2
      return [...suspect.setIds].some(setId => sets.has(setId)) ? 0 : 1
    }
    return [...observers]
      .sort((a, b) => rank(a) - rank(b))
      .slice(0, observersAsked)
      .map(([nodeId]) => nodeId)
  }

  #forgetQuestions(nowMs: number): void {
    for (const [sequence, { observer, askedMs }] of this.#questions) {
      if (nowMs - askedMs < this.#roundMs) continue
      this.#questions.delete(sequence)
      this.#unresponsive.add(observer)
    }
  }

  #ask(observer: string, about: readonly Suspect[], nowMs: number): void {
    const suspects = about.map(({ nodeId, bootId }) => ({ nodeId, bootId }))
    const payload: PayloadOf<'OBSERVE'> = { suspects }
    const sequence = ++this.#sequence
    const header = { bootId: this.#env.bootId, sequence, deadlineMs: Math.ceil(this.#roundMs) }
    this.#questions.set(sequence, { observer, about, askedMs: nowMs })
    if (!this.#env.send(observerEndpoint(observer), packet('OBSERVE', payload, header))) return
    for (const { answers } of about) {
      const given = answers.get(observer)
      const waitUntilMs = nowMs + this.#roundMs
      if (given !== undefined) given.waitUntilMs = waitUntilMs
      else answers.set(observer, { heard: false, atMs: Number.NEGATIVE_INFINITY, waitUntilMs })
    }
  }
}

/** The given node, and the other nodes of its machine. */
function nearNodes(table: RoutingTable, own: string): Set<string> {
  const addresses = peerAddresses(table)
  const places = [...addresses].map(([nodeId, address]) => ({ nodeId, address }))
  const near = new Set([own, ...addresses.keys()])
  const far = onOtherMachines({ nodeId: own, address: addresses.get(own) ?? '' }, places)
  for (const { nodeId } of far) near.delete(nodeId)
  return near
}

function runOf(nodeId: string, bootId: number): string {
  return `${nodeId} ${bootId}`
}
