import { counted, type Prng, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { OpenChanges, RunningCluster } from '@ringset/operations/launch'
import {
  arbiterGroup,
  ReplicaOperator,
  SlotOperator,
  TransferOperator,
  ZoneOperator
} from '@ringset/operations/operators'
import { ownersOf, pinnedSlots } from '@ringset/routing-table'
import type { Ledger } from '../../traffic/ledger.ts'
import type { DrillCluster } from '../cluster/arena.ts'
import type { ScenarioFault } from '../scenario.ts'
import { drainedIn, undrain, undrainZones } from './put-back.ts'
import { SetActions } from './set-operations.ts'
import { gatewaysOn } from './targets.ts'

/** A rolling restart of the cluster, as `ringset node restart` does. */
export type RollWork = (
  cluster: DrillCluster,
  nodes: readonly string[],
  signal: AbortSignal,
  local: RunningCluster | undefined
) => Promise<void>

/** An operation and its targets. */
export interface OperationRequest {
  readonly fault: ScenarioFault
  readonly nodes: readonly string[]
  /** Groups whose leader runs on one of the nodes. */
  readonly ledGroups: readonly string[]
}

/** The test data that `moveSlots` must carry along. */
export interface SlotContents {
  /** The slots that are moved first, because random slots are nearly all empty. */
  slots(): readonly number[]
  /** Changes the data in these slots until the signal is aborted. */
  write(slots: readonly number[], until: AbortSignal): Promise<void> | undefined
}

interface OperatorActionsOptions {
  readonly ledger: Ledger
  readonly contents?: SlotContents
  readonly cluster: DrillCluster
  /** If undefined, supervisors restart the nodes, and sets cannot be added or removed. */
  readonly processes: RunningCluster | undefined
  readonly changes: OpenChanges
  readonly random: Prng
  readonly roll: RollWork
  /** When aborted, the load ends and no new operation starts. */
  readonly signal: AbortSignal
  /** When aborted, operations do not wait for nodes that do not respond. */
  readonly over: AbortSignal
}

/** Performs operations with the same functions as the commands of `ringset`. */
export class OperatorActions {
  readonly #cluster: DrillCluster
  readonly #processes: RunningCluster | undefined
  readonly #random: Prng
  readonly #roll: RollWork
  readonly #signal: AbortSignal
  readonly #over: AbortSignal
  readonly #sets: SetActions | undefined
  readonly #changes: OpenChanges
  readonly #ledger: Ledger
  readonly #contents: SlotContents | undefined
  readonly #movedSlots = new Set<number>()

  constructor(options: OperatorActionsOptions) {
    const { cluster, processes, changes, random, roll, signal, over } = options
    this.#cluster = cluster
    this.#processes = processes
    this.#changes = changes
    this.#random = random
    this.#roll = roll
    this.#signal = signal
    this.#over = over
    this.#ledger = options.ledger
    this.#contents = options.contents
    this.#sets = processes && new SetActions(processes, signal, over, options.ledger)
  }

  /**
   * Runs an operation. Resolves with a description of the result, or with undefined if the load
   * ended before the operation did. Throws the cluster's error if it refuses, and DRILL_UNABLE if
   * there was nothing to do.
   */
  async do({ fault, nodes, ledGroups }: OperationRequest): Promise<string | undefined> {
    switch (fault.do) {
      case 'handOver':
        return this.#handOver(ledGroups)
      case 'moveSlots':
        return this.#moveSlots(fault)
      case 'drain':
        return this.#drain(nodes)
      case 'drainZone':
        return this.#drainZone(this.#zoneOf(nodes))
      case 'addSet':
        return this.#sets!.add(fault)
      case 'removeSet':
        return this.#sets!.remove(fault)
      default:
        this.#changes.begin(nodes.map(id => ({ kind: 'node', id })))
        await this.#roll(this.#cluster, nodes, this.#signal, this.#processes)
        return `rolled ${nodes.join(', ')}`
    }
  }

  /** Describes the work that has returned to a zone since its drain; undefined if there is none. */
  async returnedWork({ fault, nodes }: OperationRequest): Promise<string | undefined> {
    if (fault.do !== 'drainZone') return undefined
    const zone = this.#zoneOf(nodes)
    const operator = new ZoneOperator(this.#cluster.control)
    let left: string[] = []
    // Poll, because a client that is about to be redirected briefly counts as a connection.
    const isEmpty = async (): Promise<boolean> => {
      left = await operator.workLeft(zone)
      return left.length === 0
    }
    if (await waitUntil(isEmpty, { timeoutMs: 1_500, intervalMs: 100 })) return undefined
    return `zone ${zone} is drained, but ${left.join('; ')}`
  }

  /** Cancels a drain. Other operations are not undone. */
  async undo({ fault, nodes }: OperationRequest): Promise<void> {
    if (fault.do === 'drainZone') {
      await undrainZones(this.#cluster.control, this.#changes, this.#zoneOf(nodes))
    }
    if (fault.do !== 'drain') return
    const own = this.#gateways(nodes).filter(id => drainedIn(this.#changes).includes(id))
    await undrain(this.#cluster.control, this.#changes, own)
  }

  async #handOver(groups: readonly string[]): Promise<string> {
    const operator = new ReplicaOperator(this.#cluster.control, undefined, this.#over)
    const done: string[] = []
    for (const group of groups) {
      const set = group === 'arbiter' ? arbiterGroup : group
      const { from, to, gapMs } = await operator.handOver(set, undefined)
      done.push(`${group} handed over from ${from.node} to ${to.node} in ${gapMs.toFixed(1)} ms`)
    }
    if (done.length === 0)
      throw new RingsetError('DRILL_UNABLE', 'none of the target nodes leads a Raft group')
    return done.join(', ')
  }

  async #moveSlots({
    slots: count,
    atOnce,
    perSecond
  }: ScenarioFault): Promise<string | undefined> {
    const table = await this.#cluster.control.any(node => node.table())
    const { runs, slotCount, moves } = table
    const sets = table.sets.filter(({ state }) => state === 'active')
    if (sets.length < 2) {
      throw new RingsetError('DRILL_UNABLE', 'the cluster has only one set that accepts slots')
    }
    const owners = ownersOf(runs)
    const pinned = pinnedSlots(table)
    const resting = Array.from({ length: slotCount }, (_, slot) => slot).filter(
      slot => !pinned.has(slot) && !moves.some(move => move.slot === slot)
    )
    const wanted = [...new Set(this.#contents?.slots())].filter(
      slot => resting.includes(slot) && !this.#movedSlots.has(slot)
    )
    const plan = []
    while (plan.length < count && resting.length > 0) {
      const next = wanted.shift()
      const at = next === undefined ? this.#random.below(resting.length) : resting.indexOf(next)
      const [slot] = resting.splice(at, 1) as [number]
      const from = owners[slot]!
      const others = sets.filter(({ id }) => id !== from)
      plan.push({ slot, from, to: others[this.#random.below(others.length)]!.id })
    }
    this.#changes.begin(plan.map(({ slot, from }) => ({ kind: 'slot', id: `${slot}`, home: from })))
    const operator = new SlotOperator(this.#cluster.control, undefined, this.#over)
    const how = { atOnce, perSecond, signal: this.#signal }
    const slots = plan.map(({ slot }) => slot)
    const carried = new AbortController()
    const writes = this.#contents?.write(slots, carried.signal)
    const { moved, aborted, seconds } = await operator.carry(plan, how).finally(() => {
      carried.abort()
      return writes
    })
    for (const slot of slots) if (!aborted.includes(slot)) this.#movedSlots.add(slot)
    this.#ledger.add('move a slot', 'ok', moved)
    this.#ledger.add('move a slot', 'failed', aborted.length)
    this.#ledger.add('move a slot', 'unknown', plan.length - moved - aborted.length)
    if (moved + aborted.length < plan.length) return undefined
    const text = `${moved} of ${plan.length} slots moved in ${seconds} s, ${aborted.length} aborted`
    // Moves may be aborted when leaders crash, but a drill in which no slot moves proves nothing.
    if (moved === 0 && this.#signal.aborted) return undefined
    if (moved === 0) throw new RingsetError('CANCELLED', text)
    return text
  }

  async #drain(nodes: readonly string[]): Promise<string> {
    const operator = new TransferOperator(this.#cluster.control)
    const gateways = this.#gateways(nodes)
    if (gateways.length === 0)
      throw new RingsetError('DRILL_UNABLE', 'the target nodes have no gateway')
    // Exclude gateways that an operator has drained, which must stay drained after the drill.
    const draining = await this.#draining()
    const own = gateways.filter(id => !draining.includes(id))
    this.#changes.begin(own.map(id => ({ kind: 'gateway', id })))
    const reports = await Promise.all(gateways.map(gateway => operator.drain(gateway)))
    return reports
      .map(({ transfer, moved }) => `${transfer} sent ${counted(moved, 'client')} away`)
      .join(', ')
  }

  async #drainZone(zone: string): Promise<string> {
    const { control } = this.#cluster
    const { table } = await control.sample()
    // A zone that an operator has drained must stay drained after the drill.
    const isOwn = !table?.drainedZones?.some(drained => drained.zone === zone)
    if (isOwn) this.#changes.begin([{ kind: 'zone', id: zone }])
    let work: readonly string[] = []
    const onPlan = (plan: { work: readonly string[] }): void => {
      work = plan.work
    }
    const { seconds } = await new ZoneOperator(control).drain(zone, { onPlan })
    return `zone ${zone} drained in ${seconds.toFixed(1)} s; before: ${work.join(', ') || 'no work'}`
  }

  #zoneOf([node]: readonly string[]): string {
    return this.#cluster.config.nodes.find(({ id }) => id === node)!.zone
  }

  /** The gateways that are draining now. */
  async #draining(): Promise<string[]> {
    const { nodes } = await this.#cluster.control.sample()
    const gateways = nodes.flatMap(({ status }) => status?.transfers ?? [])
    return gateways.filter(({ state }) => state === 'draining').map(({ id }) => id)
  }

  #gateways(nodes: readonly string[]): string[] {
    return nodes.flatMap(node => gatewaysOn(node, this.#cluster.config))
  }
}
