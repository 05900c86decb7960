import { ignoring, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import {
  ArbiterCalls,
  type Callable,
  operatorTimeoutMs,
  pollMs,
  type RequestOf,
  type TableCluster
} from '@ringset/control/interface'
import {
  ownersOf,
  pinName,
  placementText,
  type RoutingTable,
  type SetEntry,
  sharedSets
} from '@ringset/routing-table'
import type { PlannedMove } from './move-sizes.ts'
import { outboxWait, remainsOf } from './move-waits.ts'
import type { MoveReport } from './slot-operator.ts'
import {
  batchesAtOnce,
  type CarryOptions,
  type MovePace,
  type MoveProgress,
  SlotOperator,
  targetsOf
} from './slot-operator.ts'

/** The part of `ClusterControl` needed for set changes. */
export type SetCluster = TableCluster<
  Callable<
    'moveSlots' | 'abortMoves' | 'measureSlots' | 'changeSet' | 'changeAccess' | 'drainTransfer'
  >
>

/** A set to add to the routing table. */
export interface NewSet {
  readonly id: string
  readonly zone: string
  readonly weight: number
  /** Founding members of the set's router group. */
  readonly routers: readonly {
    readonly replica: number
    readonly node: string
    readonly address: string
  }[]
}

export type CarriedSlots = Omit<MoveReport, 'seconds'>

export interface SetWork extends MovePace, Pick<CarryOptions, 'finishMs'> {
  /**
   * The maximum number of batches in progress, unless `atOnce` is set. Default: `batchesAtOnce`.
   */
  readonly batchesAtOnce?: number | undefined
  /** When aborted, the operator stops waiting and starts no more moves. */
  readonly signal?: AbortSignal | undefined
  readonly onMoves?: ((progress: MoveProgress) => void) | undefined
  /** Called with a description of the condition being awaited. */
  readonly onWait?: ((text: string) => void) | undefined
}

/**
 * Adds sets to a running cluster and removes them. All state is in the routing table and in the
 * logs of the sets, so any process may repeat any step.
 */
export class SetOperator {
  readonly #cluster: SetCluster
  readonly #arbiters: ArbiterCalls<ReturnType<SetCluster['node']>>
  readonly #slots: SlotOperator

  /**
   * @param timeoutMs how long to wait for a leader and a responsive node.
   * @param over a signal that cancels waiting.
   */
  constructor(cluster: SetCluster, timeoutMs = operatorTimeoutMs, over?: AbortSignal) {
    this.#cluster = cluster
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs, over)
    this.#slots = new SlotOperator(cluster, timeoutMs, over)
  }

  /** The newest table. Throws UNREACHABLE, NO_TABLE. */
  table(): Promise<RoutingTable> {
    return this.#arbiters.table()
  }

  /** Throws SET_USED when a set of that name was removed before. Makes no changes. */
  async mustBeFree(id: string): Promise<void> {
    try {
      // Request a set without routers. The arbiters never create such a set, so they only check the
      // name.
      await this.#change({ set: id, change: 'add', zone: '', weightHundredths: 100, routers: [] })
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code !== 'BAD_PACKET') throw error
    }
  }

  /**
   * Adds the set to the table, without slots, or cancels its removal. Throws SET_USED, OVERLOADED.
   */
  async add({ id, zone, weight, routers }: NewSet): Promise<void> {
    const weightHundredths = Math.round(weight * 100)
    await this.#change({ set: id, change: 'add', zone, weightHundredths, routers: [...routers] })
  }

  /**
   * The moves that give the set its share.
   * @param planned the set's definition, if the table does not contain the set yet.
   */
  async planFill(id: string, planned?: NewSet): Promise<PlannedMove[]> {
    const table = await this.table()
    return fillOf(planned === undefined ? table : withPlanned(table, planned), id)
  }

  /** See `SlotOperator.measure`. */
  measure(moves: readonly PlannedMove[]): Promise<PlannedMove[]> {
    return this.#slots.measure(moves)
  }

  /** Moves the set's fair share of slots to it. Retries aborted moves while others succeed. */
  fill(id: string, work: SetWork = {}): Promise<CarriedSlots> {
    return this.#carry(async () => fillOf(await this.table(), id), work)
  }

  /** The moves that empty the set. Throws SET_UNKNOWN, LAST_SET, SET_PINNED. */
  async planDrain(id: string): Promise<PlannedMove[]> {
    const table = await this.table()
    mustLeave(table, id)
    return drainOf(table, id)
  }

  /**
   * Stops the set from accepting slots, and moves its slots to the other sets. Throws the errors of
   * `planDrain`.
   */
  async drain(id: string, work: SetWork = {}): Promise<CarriedSlots> {
    mustLeave(await this.table(), id)
    await this.#change({ set: id, change: 'drain', zone: '', weightHundredths: 0, routers: [] })
    const coming = (await this.table()).moves.filter(({ to }) => to === id)
    if (coming.length > 0) await this.#slots.abort(coming.map(({ slot }) => slot))
    return this.#carry(async () => drainOf(await this.table(), id), work)
  }

  /**
   * Marks the set as lost, permanently: data that the surviving replica lacks is lost. Then moves
   * its slots to the other sets, which read the data from that replica. Safe to retry.
   * @param avoided other sets that are out of service, and must not receive slots.
   */
  async retire(
    set: string,
    survivor: { replica: number; node: string; appliedAtMs: number | undefined },
    avoided: readonly string[],
    work: SetWork = {}
  ): Promise<CarriedSlots> {
    const routers = [{ replica: survivor.replica, node: survivor.node, address: '' }]
    await this.#change({ set, change: 'lose', zone: '', weightHundredths: 0, routers })
    // The slots serve no one until they have moved, so it is not too late to close them.
    const request = {
      change: 'close',
      sets: [set],
      sinceMs: survivor.appliedAtMs
    }
    await this.#arbiters.ask(({ calls }) => calls.changeAccess(request))
    return this.#carry(async () => drainOf(withClosed(await this.table(), avoided), set), work)
  }

  /** Drains the remaining clients from an emptied set's gateways, and waits up to a timeout. */
  async drainGateways(id: string, { signal, onWait }: SetWork = {}): Promise<void> {
    const asked = new Set<string>()
    const look = async (isLast: boolean) => {
      if (signal?.aborted) return true
      const { status } = await this.#arbiters.look()
      const live = (status.sets.find(set => set.id === id)?.transfers ?? []).filter(
        ({ state }) => state !== 'unreachable'
      )
      for (const { id: transfer, node } of live) {
        if (asked.has(transfer)) continue
        asked.add(transfer)
        // Ignore a failure, because a failed gateway's clients are disconnected anyway.
        await this.#cluster
          .node(node)
          .calls.drainTransfer({ transfer, overMs: gatewaysMs / 4, force: true })
          .catch(() => {})
      }
      const left = live.reduce((sum, { connections }) => sum + connections, 0)
      if (left === 0 || isLast) return true
      onWait?.(`${id} has ${left} connections left`)
      return false
    }
    await waitUntil(look, { timeoutMs: gatewaysMs, intervalMs: pollMs, signal })
  }

  /**
   * Removes the set from the table. Waits until the set is empty, without a timeout. Returns false
   * when aborted.
   */
  async remove(id: string, { signal, onWait }: SetWork = {}): Promise<boolean> {
    const change = { set: id, change: 'remove', zone: '', weightHundredths: 0, routers: [] }
    const look = async (isAborted: boolean): Promise<boolean> => {
      if (isAborted) return false
      if (await this.#change(change).then(() => true, ignoring('SET_NOT_EMPTY'))) return true
      const { status } = await this.#arbiters.look()
      const view = status.sets.find(set => set.id === id)
      onWait?.(view === undefined ? `${id} is not responding` : whatIsLeft(view))
      return false
    }
    return (await waitUntil(look, { intervalMs: pollMs, signal })) ?? false
  }

  async #carry(plan: () => Promise<PlannedMove[]>, work: SetWork): Promise<CarriedSlots> {
    const { atOnce, perSecond, signal, finishMs, onMoves } = work
    let moved = 0
    let movedBytes = 0
    let longestPauseMs: number | undefined
    for (;;) {
      const due = await plan()
      const total = moved + due.length
      if (due.length === 0) return { moved, total, aborted: [], longestPauseMs }
      const [before, bytesBefore] = [moved, movedBytes]
      const options: CarryOptions = {
        atOnce,
        batchesAtOnce: work.batchesAtOnce ?? batchesAtOnce,
        perSecond,
        signal,
        finishMs,
        onProgress: progress => {
          movedBytes = bytesBefore + progress.movedBytes
          const bytes = { movedBytes, totalBytes: bytesBefore + progress.totalBytes }
          onMoves?.({ ...progress, ...bytes, moved: before + progress.moved, total })
        }
      }
      const report = await this.#slots.carry(due, options)
      moved += report.moved
      longestPauseMs = Math.max(longestPauseMs ?? 0, report.longestPauseMs ?? 0) || undefined
      // Aborted moves are retried while at least one move succeeds.
      if (signal?.aborted || report.moved === 0)
        return { moved, total, aborted: report.aborted, longestPauseMs }
    }
  }

  async #change(request: RequestOf<'changeSet'>): Promise<void> {
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.changeSet(request))
    await this.#arbiters.table(epoch)
  }
}

const gatewaysMs = 8_000

function withPlanned(table: RoutingTable, { id, zone, weight }: NewSet): RoutingTable {
  if (table.sets.some(set => set.id === id)) return table
  const entry = {
    id,
    zone,
    weight,
    state: 'active',
    transfers: [],
    logics: [],
    routers: []
  } as const
  return { ...table, sets: [...table.sets, entry] }
}

/** Returns a copy of the table in which these sets accept no slots. */
function withClosed(table: RoutingTable, ids: readonly string[]): RoutingTable {
  const closed = (set: SetEntry): SetEntry => ({ ...set, state: 'draining' })
  return { ...table, sets: table.sets.map(set => (ids.includes(set.id) ? closed(set) : set)) }
}

/** Whether sets other than the `avoided` ones can take all slots of a set. */
export function canLeave(table: RoutingTable, id: string, avoided: readonly string[]): boolean {
  return leaveRefusal(withClosed(table, avoided), id) === undefined
}

function fillOf(table: RoutingTable, id: string): PlannedMove[] {
  const asActive = table.sets.map(set =>
    set.id === id ? { ...set, state: 'active' as const } : set
  )
  const owners = ownersOf(table.runs)
  const elsewhere = new Set(table.moves.filter(({ to }) => to !== id).map(({ slot }) => slot))
  return targetsOf({ ...table, sets: asActive })
    .map((to, slot) => ({ slot, from: owners[slot]!, to }))
    .filter(({ slot, from, to }) => to === id && from !== id && !elsewhere.has(slot))
}

function drainOf(table: RoutingTable, id: string): PlannedMove[] {
  const others = table.sets.filter(set => set.id !== id)
  const targets = targetsOf({ ...table, sets: others })
  const underWay = new Map(table.moves.map(({ slot, to }) => [slot, to]))
  return ownersOf(table.runs).flatMap((from, slot) => {
    return from === id ? [{ slot, from, to: underWay.get(slot) ?? targets[slot]! }] : []
  })
}

function mustLeave(table: RoutingTable, id: string): void {
  const refusal = leaveRefusal(table, id)
  if (refusal !== undefined) throw refusal
}

function leaveRefusal(table: RoutingTable, id: string): RingsetError | undefined {
  const known = table.sets.map(set => set.id)
  if (!known.includes(id)) {
    const text = `there is no set ${id}; the sets are ${known.join(', ')}`
    return new RingsetError('SET_UNKNOWN', text, { set: id })
  }
  if (sharedSets(table).every(set => set.id === id)) {
    return new RingsetError('LAST_SET', `${id} is the last set that accepts slots`, { set: id })
  }
  const placement = table.placements?.find(({ sets }) => sets.includes(id))
  if (placement !== undefined) {
    const text = `${placementText(placement)}; \`ringset tenant move\` changes that`
    return new RingsetError('SET_PINNED', text, { set: id })
  }
  const pins = table.pins.filter(({ setId }) => setId === id)
  if (pins.length > 0) {
    const text = `${pins.length} pins select set ${id}, such as ${pinName(pins[0]!)}`
    return new RingsetError('SET_PINNED', text, { set: id })
  }
  return undefined
}

function whatIsLeft(view: Parameters<typeof remainsOf>[0]): string {
  const { id, state, router, outboxes } = view
  if (state === 'lost') return `${id} still has slots`
  if (router.leader === null) return `${id} has no leader`
  const [remains] = remainsOf(view)
  if (remains !== undefined) return remains
  const [outbox] = outboxes
  if (outbox === undefined) return `${id} has not confirmed yet that it is empty`
  return outboxWait(id, outbox)
}
