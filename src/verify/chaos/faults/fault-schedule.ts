import { setMaxListeners } from 'node:events'
import { type Prng, RingsetError } from '@ringset/base'
import { pause, waitUntil } from '@ringset/base/async'
import { waitForSpareCpu } from '../../traffic/calibration.ts'
import type { Ledger } from '../../traffic/ledger.ts'
import type { Arena, DrillCluster } from '../cluster/arena.ts'
import { failureText } from '../failure-text.ts'
import type { FaultRecord } from '../report/recovery.ts'
import {
  type FaultAction,
  isLinkAction,
  isNodeAction,
  isOperation,
  type Scenario,
  type ScenarioFault
} from '../scenario.ts'
import {
  clientPeer,
  type Disturbances,
  distances,
  isolation,
  linkDisturbances,
  nodeDisturbances
} from './disturbances.ts'
import { type FailStop, FaultInjector } from './fault-injector.ts'
import { type FaultTexts, textOfOperation, textsOfFault } from './fault-texts.ts'
import { LeasedFaults } from './leased-faults.ts'
import { OperatorActions, type RollWork, type SlotContents } from './operations.ts'
import { RemoteInjector } from './remote-injector.ts'
import type { RowDamage } from './row-damage.ts'
import {
  drawn,
  drawnInTime,
  type Leaders,
  namesOf,
  nodesOf,
  type Selection,
  selectionsOf,
  setsOn,
  type Target
} from './targets.ts'

/** The result of an operation. */
export interface OperationOutcome {
  readonly action: string
  /** A description of the result or of the refusal. */
  readonly text: string
  readonly ok: boolean
  /** True if the load ended before the operation had a result. This does not count as a refusal. */
  readonly isUnfinished?: boolean
}

export interface FaultScheduleOptions {
  readonly arena: Arena
  readonly scenario: Scenario
  readonly random: Prng
  readonly leaders: Leaders
  readonly roll: RollWork
  readonly records: { readonly ledger: Ledger; readonly contents?: SlotContents }
  /**
   * When aborted, the cluster is about to be deleted, so faults are not repaired unless the drill
   * is attached to an existing cluster.
   */
  readonly signal: AbortSignal
  /** Called with a description when a fault or operation starts or ends. */
  readonly onEvent: (event: string) => void
  /** Called when a fault takes effect. */
  readonly onHit?: (record: FaultRecord) => void
  /** Called before each fault, which waits for the returned promise, if any. */
  readonly beforeFault?: (signal: AbortSignal) => Promise<void> | undefined
}

const unfinished = { text: 'not finished when the load ended', ok: false, isUnfinished: true }

/** How long slot moves that faults have held up may continue after the repair. */
const moveGraceMs = 30_000

/** The faults that are not expected to cause a leader change. */
const keepLeaders: readonly FaultAction[] = [
  'slowDisk',
  'clockOffset',
  'cpuPressure',
  'memoryPressure',
  'delay',
  'loss',
  'bandwidth',
  'drain',
  'drainZone',
  'moveSlots',
  'addSet',
  'removeSet'
]

/** Runs the faults and operations of a scenario at their times. */
export class FaultSchedule {
  readonly faults: FaultRecord[] = []
  readonly outcomes: OperationOutcome[] = []
  /** Faults that could not be injected or undone as planned. */
  readonly failures: string[] = []
  /** How long `beforeFault` delayed the last fault. */
  delayMs = 0
  readonly #options: FaultScheduleOptions
  readonly #cluster: DrillCluster
  readonly #injector: FaultInjector | RemoteInjector
  readonly #leased: LeasedFaults
  readonly #operations: OperatorActions
  readonly #selections: readonly Selection[]
  readonly #ended = new AbortController()
  readonly #operationsEnded = new AbortController()
  readonly #underWay = new Set<Promise<void>>()
  readonly #disturbed = new Set<string>()
  #timers: Promise<void>[] = []
  #alone: Promise<void> = Promise.resolve()

  /** Throws CONFIG_INVALID for a target that does not exist. */
  constructor(options: FaultScheduleOptions) {
    const { arena, scenario, random, roll } = options
    const { cluster, processes } = arena
    this.#options = options
    this.#cluster = cluster
    // Lift the listener limit, because each fault in the scenario adds a listener.
    setMaxListeners(0, this.#ended.signal, this.#operationsEnded.signal)
    this.#selections = selectionsOf(scenario.faults, namesOf(cluster.config))
    this.#leased = new LeasedFaults(cluster)
    this.#injector = processes
      ? new FaultInjector(processes, random, this.#leased, arena, options.signal)
      : new RemoteInjector(cluster)
    const { signal } = this.#operationsEnded
    const over = options.signal
    this.#operations = new OperatorActions({
      ...arena,
      ...options.records,
      random,
      roll,
      signal,
      over
    })
  }

  /** Nodes and links with an active fault. */
  get disturbed(): string[] {
    return [...this.#injector.disturbed, ...this.#disturbed]
  }

  /** Whether a fault or an operation has begun and is not over yet. */
  get isUnderWay(): boolean {
    return this.#underWay.size > 0
  }

  get failStops(): readonly FailStop[] {
    return this.#injector.failStops
  }

  get rowDamages(): readonly RowDamage[] {
    return this.#injector.rowDamages
  }

  /**
   * Adds latency between zones until `end`. This is not a fault, so the checks allow no outage for
   * it.
   */
  async separateZones(roundTripMs: number): Promise<void> {
    const links = distances(roundTripMs, this.#cluster.config)
    await Promise.all(links.map(disturbances => this.#leased.do(disturbances)))
  }

  /** @param quietSeconds the delay before the first fault. */
  start(quietSeconds: number): void {
    const { faults } = this.#options.scenario
    this.#timers = faults.map((fault, i) =>
      this.#timeline(fault, this.#selections[i]!, quietSeconds)
    )
  }

  /** Resolves after the last fault. It never resolves if a fault repeats indefinitely. */
  async over(): Promise<void> {
    await Promise.all(this.#timers)
    await Promise.allSettled(this.#underWay)
  }

  /**
   * Starts no new faults, waits for those in progress, and repairs the cluster. Throws if the
   * cluster does not recover.
   * @param hopeless aborts if there is no point in waiting for the recovery.
   */
  async end(hopeless?: AbortSignal): Promise<void> {
    this.#ended.abort()
    await this.#letMovesFinish(hopeless)
    this.#operationsEnded.abort()
    await Promise.all(this.#timers)
    await Promise.allSettled(this.#underWay)
    try {
      await this.#leased.undoAll()
      await this.#injector.undoAll()
      const nodes = this.#cluster.config.nodes.map(({ id }) => id)
      await this.#leased.confirm(nodes, this.#isDown)
    } finally {
      await this.#leased.end()
    }
    const { arena, signal } = this.#options
    const ends = [...(arena.lasting ? [] : [signal]), ...(hopeless ? [hopeless] : [])]
    await this.#cluster.waitReady({ signal: AbortSignal.any(ends) })
    arena.changes.end(arena.changes.of('node'))
  }

  /**
   * Overlapping faults can block a move until the load ends, which would leave it without a result.
   * Moves that repeat or are paced may outlast the load by design, so they are not waited for.
   */
  async #letMovesFinish(hopeless?: AbortSignal): Promise<void> {
    const { scenario, signal: stopped } = this.#options
    const isOpen = ({ action, line, repairedMs }: FaultRecord): boolean => {
      const { every, atOnce, perSecond } = scenario.faults[line]!
      return action === 'moveSlots' && repairedMs === 0 && !(every ?? atOnce ?? perSecond)
    }
    if (this.faults.every(({ action }) => isOperation(action))) return
    const signal = AbortSignal.any([stopped, ...(hopeless ? [hopeless] : [])])
    await waitUntil(() => !this.faults.some(isOpen), {
      timeoutMs: moveGraceMs,
      intervalMs: 100,
      signal
    })
  }

  /** Starts no new faults and does not wait for those in progress. */
  async abandon(): Promise<void> {
    this.#ended.abort()
    this.#operationsEnded.abort()
    await this.#leased.end()
    await Promise.allSettled([...this.#underWay])
  }

  /** Injects one fault of the scenario, repeatedly if it has `every`, until the load ends. */
  async #timeline(fault: ScenarioFault, selection: Selection, quiet: number): Promise<void> {
    const { at, every, times = every === undefined ? 1 : Number.POSITIVE_INFINITY } = fault
    const { signal } = this.#ended
    const wait = (s: number) => pause(s * 1_000, signal)
    await wait(quiet + (at ?? every ?? 0))
    let delayMs = 0
    for (let repetition = 0; repetition < times && !signal.aborted; repetition++) {
      const dueMs = performance.now()
      await this.#options.beforeFault?.(signal)
      if (signal.aborted) return
      delayMs += performance.now() - dueMs
      this.delayMs = Math.max(this.delayMs, delayMs)
      const work = fault.alone
        ? this.#injectAlone(fault, selection)
        : this.#inject(fault, selection)
      this.#underWay.add(work)
      void work
        .catch((error: unknown) => {
          if (!this.#abandoned) this.failures.push(`${fault.do}: ${failureText(error)}`)
        })
        .finally(() => this.#underWay.delete(work))
      if (every === undefined) return
      await wait(every)
    }
  }

  /**
   * Injects a fault marked `alone`. Such faults run one at a time, each after the cluster has
   * recovered from the previous fault.
   */
  #injectAlone(fault: ScenarioFault, selection: Selection): Promise<void> {
    const mine = this.#alone.then(async () => {
      // The call at the fault's due time is outdated if the fault has had to wait.
      await this.#options.beforeFault?.(this.#ended.signal)
      if (this.#ended.signal.aborted) return
      await this.#inject(fault, selection)
      // Ignore a failure, because a fault from another scenario entry may still be active. The
      // final check finds nodes that did not recover.
      await this.#cluster.waitReady({ signal: this.#options.signal }).catch(() => {})
      // A restarted node is ready before it has opened its links and compiled its code. On a small
      // machine, that work would delay the next failover.
      const isTimed = fault.do === 'kill' && this.#options.scenario.expect.firstAckMs !== undefined
      if (isTimed) await waitForSpareCpu(this.#ended.signal)
    })
    this.#alone = mine.catch(() => {})
    return mine
  }

  #inject(fault: ScenarioFault, selection: Selection): Promise<void> {
    if (isLinkAction(fault.do)) return this.#disturbLinks(fault, selection)
    if (isNodeAction(fault.do)) return this.#disturbNodes(fault, selection)
    if (isOperation(fault.do)) return this.#operate(fault, selection)
    return this.#hit(fault, selection)
  }

  async #hit(fault: ScenarioFault, { target }: Selection): Promise<void> {
    const action = fault.do
    if (isLinkAction(action) || isNodeAction(action) || isOperation(action)) return
    const injector = this.#injector
    const nodes = await this.#chosen(fault, target!, node => injector.free(action, node))
    if (nodes.length === 0) return
    const record = this.#record(fault, nodes, nodes)
    const { began, ended } = textsOfFault(action, nodes, this.#ledBy(nodes))
    record.inForceMs = 0
    const done = await injector.do(fault, action, nodes).then(
      inForceMs => {
        record.inForceMs = inForceMs ?? record.atMs
        this.#options.onHit?.(record)
        this.#options.onEvent(began)
        return undefined
      },
      (error: unknown) => ({ error })
    )
    await this.#hold(fault, record)
    if (this.#abandoned) return
    const undone = injector.undo(nodes).then(() => {
      record.repairedMs = performance.now()
      if (done === undefined) this.#options.onEvent(ended)
    })
    if (done === undefined) return undone
    await undone.catch(() => {})
    throw done.error
  }

  async #disturbNodes(fault: ScenarioFault, { target }: Selection): Promise<void> {
    if (!isNodeAction(fault.do)) return
    if (fault.do === 'isolate') return this.#isolate(fault, target!)
    const nodes = await this.#chosen(fault, target!)
    if (nodes.length === 0) return
    const record = this.#record(fault, nodes, nodes)
    const what = `${fault.do} ${nodes.join(', ')}`
    const disturbances = nodeDisturbances(fault.do, fault, nodes)
    const texts = textsOfFault(fault.do, nodes, this.#ledBy(nodes))
    await this.#disturb(disturbances, { fault, record, what }, texts)
  }

  /** Isolates a Raft group. The nodes' other roles keep running, so only the group is affected. */
  async #isolate(fault: ScenarioFault, target: Target): Promise<void> {
    const { config } = this.#cluster
    const chosen = drawn(target, config, this.#options.random)
    if (!('group' in chosen)) return
    const { group } = chosen
    const record = this.#record(fault, this.#nodes(chosen), [], [group])
    if (group !== 'arbiter') record.sets = [group]
    const what = `isolate ${group}`
    const texts = textsOfFault('isolate', [group])
    await this.#disturb(isolation(group, config), { fault, record, what }, texts)
  }

  async #disturbLinks(fault: ScenarioFault, { target, from, to }: Selection): Promise<void> {
    if (!isLinkAction(fault.do)) return
    const { random } = this.#options
    const { config } = this.#cluster
    const here = drawn((target ?? from)!, config, random)
    const group = 'group' in here ? here.group : undefined
    const there = to === undefined ? undefined : drawn(to, config, random, group)
    const nodes = this.#nodes(here)
    const others =
      there === undefined
        ? config.nodes.map(({ id }) => id).filter(id => !nodes.includes(id))
        : this.#nodes(there)
    const clients = there?.kind === 'clients'
    if (nodes.length === 0 || (others.length === 0 && !clients)) return
    const disturbances = linkDisturbances(fault, config, nodes, clients ? undefined : others)
    const known = there === undefined ? nodes : [...nodes, ...others]
    // Disconnected clients do not affect leadership.
    const record = this.#record(fault, nodes, known, clients ? [] : this.#ledBy(nodes))
    record.peers = clients ? [clientPeer] : others
    const end = clients ? 'clients' : there === undefined ? 'all others' : others.join(', ')
    const what = `${fault.do} ${nodes.join(', ')} ${fault.do === 'cutOneWay' ? '→' : '–'} ${end}`
    const start = nodes.join(', ')
    const links =
      fault.do === 'cutOneWay' ? `from ${start} to ${end}` : `between ${start} and ${end}`
    await this.#disturb(disturbances, { fault, record, what }, textsOfFault(fault.do, [links]))
  }

  async #disturb(
    disturbances: Disturbances,
    { fault, record, what }: { fault: ScenarioFault; record: FaultRecord; what: string },
    { began, ended }: FaultTexts
  ): Promise<void> {
    this.#disturbed.add(what)
    record.inForceMs = 0
    const refusal = await this.#impose(disturbances).then(
      inForceMs => {
        record.inForceMs = inForceMs
      },
      (error: unknown) => ({ error })
    )
    if (record.inForceMs > 0) {
      this.#options.onHit?.(record)
      this.#options.onEvent(began)
    }
    await this.#hold(fault, record)
    this.#disturbed.delete(what)
    if (this.#abandoned) return
    await this.#leased.undo(disturbances)
    await this.#leased.confirm(disturbances.keys(), this.#isDown)
    record.repairedMs = performance.now()
    if (record.inForceMs > 0) this.#options.onEvent(ended)
    if (refusal) throw refusal.error
  }

  /**
   * Resolves with the time when all nodes that are up had confirmed the faults. If none is up, it
   * waits for them, and resolves with 0 if they do not return. Throws NODE_FAILED.
   */
  async #impose(disturbances: Disturbances): Promise<number> {
    const leased = this.#leased
    const nodes = [...disturbances.keys()]
    const promptMs = await leased.do(disturbances)
    const inForceMs = Math.max(promptMs, await leased.confirm(nodes, this.#isDown))
    return inForceMs || (await leased.confirm(nodes, () => false).catch(() => 0))
  }

  /** Whether a node cannot respond, because it is stopped, paused or removed. */
  readonly #isDown = (id: string): boolean =>
    this.#injector.disturbed.includes(id) ||
    this.#options.arena.processes?.isRunning(id) === false ||
    this.#cluster.config.nodes.every(node => node.id !== id)

  async #operate(fault: ScenarioFault, { target }: Selection): Promise<void> {
    if (!isOperation(fault.do)) return
    const nodes = target === undefined ? [] : await this.#chosen(fault, target)
    if (target !== undefined && nodes.length === 0) return
    const record = this.#record(fault, nodes, nodes)
    const ledGroups = this.#ledBy(nodes)
    const what = textOfOperation(fault.do, nodes)
    this.#options.onEvent(what)
    const order = { fault, nodes, ledGroups }
    let text: string | undefined
    let ok = true
    try {
      text = await this.#operations.do(order)
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      ok = false
      text = failureText(error)
    }
    record.undoneMs = performance.now()
    record.repairedMs = record.undoneMs
    if (this.#abandoned) return
    const outcome = { action: fault.do, ...(text === undefined ? unfinished : { text, ok }) }
    this.outcomes.push(outcome)
    this.#options.onEvent(outcome.ok ? outcome.text : `${what}: ${outcome.text}`)
    if (fault.do !== 'drain' && fault.do !== 'drainZone') return
    if (fault.do === 'drainZone') record.inForceMs = record.undoneMs
    await this.#hold(fault, record)
    const returned = ok ? await this.#operations.returnedWork(order) : undefined
    if (returned !== undefined) Object.assign(outcome, { text: returned, ok: false })
    await this.#operations.undo(order)
    record.repairedMs = performance.now()
  }

  get #abandoned(): boolean {
    return this.#options.signal.aborted && !this.#options.arena.lasting
  }

  /**
   * Picks the target nodes. A repeating fault may find none, while a one-off fault waits for them.
   */
  async #chosen(
    { every }: ScenarioFault,
    target: Target,
    free?: (node: string) => boolean
  ): Promise<string[]> {
    const draw = () => this.#nodes(target, free)
    return every === undefined ? drawnInTime(draw, this.#ended.signal) : draw()
  }

  #nodes(target: Target, free: (node: string) => boolean = () => true): string[] {
    const { leaders, random } = this.#options
    return nodesOf(target, this.#cluster.config, leaders, random, free)
  }

  #ledBy(nodes: readonly string[]): string[] {
    const { leaders } = this.#options
    return [...leaders].filter(([, node]) => nodes.includes(node)).map(([group]) => group)
  }

  #record(
    fault: ScenarioFault,
    nodes: readonly string[],
    touched: readonly string[],
    led = this.#ledBy(nodes)
  ): FaultRecord {
    const { target, from, to } = fault
    const atMs = performance.now()
    const record: FaultRecord = {
      action: fault.do,
      line: this.#options.scenario.faults.indexOf(fault),
      target: target ?? (from === undefined ? '' : `${from} – ${to ?? 'all others'}`),
      nodes,
      sets: setsOn(touched, this.#cluster.config),
      ledGroups: keepLeaders.includes(fault.do) ? [] : led,
      atMs,
      inForceMs: atMs,
      undoneMs: 0,
      repairedMs: 0
    }
    this.faults.push(record)
    return record
  }

  async #hold({ seconds }: ScenarioFault, record: FaultRecord): Promise<void> {
    await pause(seconds * 1_000, this.#ended.signal)
    record.undoneMs = performance.now()
  }
}
