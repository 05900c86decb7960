import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import {
  ArbiterCalls,
  type Callable,
  operatorTimeoutMs,
  type TableCluster
} from '@ringset/control/interface'
import type { ClusterStatus } from '@ringset/control/status'
import {
  ownersOf,
  pinNames,
  pinnedSlots,
  placementAgainst,
  placementText,
  type RoutingTable,
  sharedSets,
  slotsOfRange,
  slotTotal,
  tenantNamed
} from '@ringset/routing-table'
import { targetOwners } from '@ringset/routing-table/ring'
import { MovePoller } from './move-poller.ts'
import {
  arrivalsOf,
  bytesOf,
  type PlannedMove,
  splitMove,
  timeLeftMs,
  withSizes
} from './move-sizes.ts'
import { standstill } from './move-waits.ts'
import { MoveWindow } from './move-window.ts'

/** The part of `ClusterControl` needed for slot moves. */
export type SlotCluster = TableCluster<Callable<'moveSlots' | 'abortMoves' | 'measureSlots'>>

export interface MoveProgress {
  /** Slots that have arrived. */
  readonly moved: number
  /** Slots whose moves were aborted. */
  readonly aborted: number
  readonly total: number
  /** The bytes moved so far, and the total. Both are 0 if no sizes are known. */
  readonly movedBytes: number
  readonly totalBytes: number
  /** An estimate from the speed so far. Missing until some data has arrived. */
  readonly remainingMs?: number
  /** Reasons why moving slots are waiting. */
  readonly waits: readonly string[]
}

export interface MoveReport {
  /** Slots that have arrived. */
  readonly moved: number
  /** The number of slots in the plan. */
  readonly total: number
  /** How long the moves took. */
  readonly seconds: number
  /** The longest time for which no set served a slot. Missing if no set has measured it. */
  readonly longestPauseMs?: number | undefined
  /** Slots whose moves were aborted, ascending. */
  readonly aborted: readonly number[]
}

export interface AbortReport {
  /** Slots that did not move, ascending. */
  readonly aborted: readonly number[]
  /** Slots that had already moved, ascending. */
  readonly moved: readonly number[]
}

/** Limits on slot moves, which compete with user traffic for CPU. */
export interface MovePace {
  /** The maximum number of slots that move at the same time. */
  readonly atOnce?: number | undefined
  /**
   * The maximum number of moves started per second; may be a fraction. Default: no limit except
   * `atOnce`.
   */
  readonly perSecond?: number | undefined
}

export interface CarryOptions extends MovePace {
  /** The maximum number of batches in progress, unless `atOnce` is set. Default: none. */
  readonly batchesAtOnce?: number | undefined
  /** If false, returns as soon as all moves have started. */
  readonly wait?: boolean
  /**
   * When aborted, the operator stops waiting and starts no more moves. Moves in progress continue.
   */
  readonly signal?: AbortSignal | undefined
  /**
   * After an abort, how long to keep waiting for the moves in progress, so that the reported count
   * is final. Default: 0.
   */
  readonly finishMs?: number | undefined
  readonly onProgress?: ((progress: MoveProgress) => void) | undefined
}

/** How long to wait for a set to log a move that the routing table has ended. */
const handoverMs = 1_000

/** The upper limit for the number of slots in a command, and for `atOnce`. */
export const slotsAtOnce = 1_024

/**
 * Default limit of batches in progress for large plans. It is low, so that the moves finish soon
 * after the command is stopped.
 */
export const batchesAtOnce = 64

/**
 * Moves slots between the sets of a running cluster. The result of a move is in the routing table,
 * so nothing is lost when a command exits.
 */
export class SlotOperator {
  readonly #cluster: SlotCluster
  readonly #arbiters: ArbiterCalls<ReturnType<SlotCluster['node']>>

  /**
   * @param timeoutMs how long to wait for a leader and a responsive node.
   * @param over a signal that cancels waiting.
   */
  constructor(cluster: SlotCluster, timeoutMs = operatorTimeoutMs, over?: AbortSignal) {
    this.#cluster = cluster
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs, over)
  }

  /**
   * The moves that bring the slots to the set, including those in progress. Throws SET_UNKNOWN,
   * SLOT_UNKNOWN, SLOT_PINNED, and SLOT_MOVING for a slot that is moving to another set.
   */
  async plan(slots: readonly number[], to: string): Promise<PlannedMove[]> {
    const table = await this.#arbiters.table()
    if (!table.sets.some(({ id }) => id === to)) {
      const known = table.sets.map(({ id }) => id).join(', ')
      throw new RingsetError('SET_UNKNOWN', `there is no set ${to}; the sets are ${known}`, { to })
    }
    mustHave(table, slots)
    mustBeFree(table, slots, to)
    return planned(table, new Map(slots.map(slot => [slot, to])))
  }

  /**
   * The moves that give each set its share by weight, and bring pinned slots to their sets. Throws
   * SLOT_MOVING for a slot that is moving to another set.
   */
  async planRebalance(): Promise<PlannedMove[]> {
    const table = await this.#arbiters.table()
    return planned(table, new Map(targetsOf(table).map((to, slot) => [slot, to])))
  }

  /** The moves with the sizes of their slots, where the sets report them. */
  async measure(plan: readonly PlannedMove[]): Promise<PlannedMove[]> {
    if (plan.length === 0) return []
    return await withSizes(plan, (await this.#arbiters.look()).status, this.#nodeOf)
  }

  /**
   * Starts the moves and waits until all have finished. Throws the arbiters' errors, and
   * DATA_DAMAGED if all moves wait for an operator. Moves that have started then continue.
   */
  async carry(plan: readonly PlannedMove[], options: CarryOptions = {}): Promise<MoveReport> {
    const { wait = true, signal, finishMs = 0, onProgress } = options
    const startMs = performance.now()
    const status = plan.length === 0 ? undefined : (await this.#arbiters.look()).status
    const moves = status === undefined ? [] : await withSizes(plan, status, this.#nodeOf)
    const window = new MoveWindow(moves, options)
    let underWay: PlannedMove[] = []
    const arrived: PlannedMove[] = []
    const aborted: number[] = []
    const poller = new MovePoller(this.#arbiters, finishMs > 0 ? undefined : signal)
    const all = { total: moves.length, totalBytes: bytesOf(moves) }
    const copiedBytes = new Map<number, number>()
    let finishByMs: number | undefined
    for (let asked: unknown; ;) {
      const next = signal?.aborted ? [] : window.take(underWay)
      if (next.length > 0) poller.began(await this.#begin(next))
      underWay = [...underWay, ...next]
      // Slow moves report their progress as often as the poller reads the status.
      if (onProgress !== undefined && poller.status !== undefined && poller.status !== asked) {
        asked = poller.status
        const found = await arrivalsOf(underWay, poller.status, this.#nodeOf, ['leader'])
        for (const one of found) if (one.copiedBytes > 0) copiedBytes.set(one.slot, one.copiedBytes)
      }
      const isFinishing = finishMs > 0 && signal?.aborted
      const waits = isFinishing ? finishingWaits(underWay.length) : poller.waits
      const counts = { moved: arrived.length, aborted: aborted.length, waits }
      const elapsedMs = performance.now() - startMs
      const left = [...underWay, ...window.waiting]
      onProgress?.({ ...all, ...counts, ...estimate(arrived, left, copiedBytes, elapsedMs) })
      const through = (underWay.length === 0 || !wait) && window.waiting.length === 0
      if (signal?.aborted) finishByMs ??= performance.now() + finishMs
      const isStopped = finishByMs && (underWay.length === 0 || performance.now() >= finishByMs)
      if (through || isStopped) break
      if (next.length === 0) mustNotStandStill(poller.status, underWay)
      const table = await poller.next(underWay.length)
      if (table === undefined) continue
      const owners = ownersOf(table.runs)
      const targets = new Map(table.moves.map(({ slot, to }) => [slot, to]))
      for (const move of underWay.filter(({ slot, to }) => targets.get(slot) !== to)) {
        if (owners[move.slot] === move.to) arrived.push(move)
        else aborted.push(move.slot)
      }
      underWay = underWay.filter(({ slot, to }) => targets.get(slot) === to)
    }
    const seconds = Math.round(performance.now() - startMs) / 1_000
    aborted.sort((a, b) => a - b)
    const longestPauseMs = status && (await this.#longestPause(arrived, poller.status ?? status))
    const report = { moved: arrived.length, total: plan.length, seconds, aborted }
    return longestPauseMs === undefined ? report : { ...report, longestPauseMs }
  }

  readonly #nodeOf = (id: string) => this.#cluster.node(id)

  /** Asks all replicas, because the leaders may have changed, and may be about to see the end. */
  async #longestPause(arrived: readonly PlannedMove[], status: ClusterStatus) {
    const look = async (isLast: boolean) => {
      const found = await arrivalsOf(arrived, status, this.#nodeOf, ['leader', 'follower'])
      const measured = new Set(found.flatMap(({ slot, pauseMs }) => (pauseMs > 0 ? slot : [])))
      const isOpen = found.some(({ slot, isArriving }) => isArriving && !measured.has(slot))
      return isOpen && !isLast ? undefined : found.map(({ pauseMs }) => pauseMs)
    }
    const pausesMs = await waitUntil(look, { timeoutMs: handoverMs, intervalMs: 20 })
    return pausesMs?.reduce((a, b) => Math.max(a, b), 0) || undefined
  }

  /**
   * Aborts moves, so the slots stay in their current sets. Throws SLOT_UNKNOWN, and the arbiters'
   * errors.
   * @param slots the slots whose moves to abort. Defaults to all.
   */
  async abort(slots?: readonly number[]): Promise<AbortReport> {
    const before = await this.#arbiters.table()
    mustHave(before, slots ?? [])
    const named = slots && new Set(slots)
    const moves = before.moves.filter(({ slot }) => named?.has(slot) ?? true)
    const { epoch } = await this.#arbiters.ask(({ calls }) =>
      calls.abortMoves({ slots: [...(slots ?? [])] })
    )
    const owners = ownersOf((await this.#arbiters.table(epoch)).runs)
    const arrived = moves.filter(({ slot, to }) => owners[slot] === to)
    return {
      aborted: moves.filter(({ slot, to }) => owners[slot] !== to).map(({ slot }) => slot),
      moved: arrived.map(({ slot }) => slot)
    }
  }

  /** Starts the moves, and returns the epoch of a table that contains them all. */
  async #begin(moves: readonly PlannedMove[]): Promise<number> {
    let epoch = 0
    for (const to of new Set(moves.map(move => move.to))) {
      const slots = moves.filter(move => move.to === to).map(({ slot }) => slot)
      epoch = (await this.#arbiters.ask(({ calls }) => calls.moveSlots({ slots, to }))).epoch
    }
    return epoch
  }
}

function finishingWaits(underWay: number): string[] {
  return underWay === 0 ? [] : [`${underWay} more had started, and will still move`]
}

/** The bytes that have moved and the remaining time, with the slots that have partly arrived. */
function estimate(
  arrived: readonly PlannedMove[],
  left: readonly PlannedMove[],
  copiedBytes: ReadonlyMap<number, number>,
  elapsedMs: number
): Pick<MoveProgress, 'movedBytes' | 'remainingMs'> {
  const done = [...arrived]
  const rest = left.map(move => {
    if (!copiedBytes.has(move.slot)) return move
    const [part, remainder] = splitMove(move, copiedBytes.get(move.slot)!)
    done.push(part)
    return remainder
  })
  const movedBytes = bytesOf(done)
  return done.length === 0
    ? { movedBytes }
    : { movedBytes, remainingMs: timeLeftMs(done, rest, elapsedMs) }
}

function mustHave(table: RoutingTable, slots: readonly number[]): void {
  const slotCount = slotTotal(table)
  const wrong = slots.find(slot => slot >= slotCount)
  if (wrong === undefined) return
  const text = `the cluster has no slot ${wrong}; its slots are 0 to ${slotCount - 1}`
  throw new RingsetError('SLOT_UNKNOWN', text, { slot: wrong })
}

function mustBeFree(table: RoutingTable, slots: readonly number[], to: string): void {
  for (const slot of slots) {
    const placement = placementAgainst(table, slot, to)
    if (placement === undefined) continue
    const text = `slot ${slot} cannot be in ${to}: ${placementText(placement)}`
    throw new RingsetError('SLOT_PINNED', text, { slot })
  }
  const pinned = pinnedSlots(table)
  const held = slots.find(slot => (pinned.get(slot) ?? to) !== to)
  if (held === undefined) return
  const text = `slot ${held} is pinned to set ${pinned.get(held)} by ${pinNames(table, held)}`
  throw new RingsetError('SLOT_PINNED', text, { slot: held })
}

/**
 * Returns each slot's target set. A pinned slot belongs in its pinned set. Any other slot follows
 * the ring of its tenant's sets, or of the shared sets. A split slot takes its original slot's
 * position in the ring.
 */
export function targetsOf(table: RoutingTable): string[] {
  const { slotCount } = table
  const pinned = pinnedSlots(table)
  const shared = targetOwners(slotCount, sharedSets(table))
  const targets = Array.from({ length: slotTotal(table) }, (_, slot) => shared[slot % slotCount]!)
  for (const placement of table.placements ?? []) {
    const ring = targetOwners(
      slotCount,
      table.sets.filter(({ id }) => placement.sets.includes(id))
    )
    for (const slot of slotsOfRange(tenantNamed(table, placement.tenant))) {
      targets[slot] = ring[slot % slotCount]!
    }
  }
  return targets.map((to, slot) => pinned.get(slot) ?? to)
}

/**
 * The moves that are still needed. Throws SLOT_MOVING. @param targets the target set of each slot.
 */
export function planned(table: RoutingTable, targets: ReadonlyMap<number, string>): PlannedMove[] {
  const owners = ownersOf(table.runs)
  const conflict = table.moves.find(({ slot, to }) => to !== (targets.get(slot) ?? to))
  if (conflict !== undefined) {
    const text = `slot ${conflict.slot} is moving to ${conflict.to}`
    throw new RingsetError('SLOT_MOVING', text, { slot: conflict.slot })
  }
  return [...targets]
    .map(([slot, to]) => ({ slot, from: owners[slot]!, to }))
    .filter(({ from, to }) => from !== to)
    .sort((a, b) => a.slot - b.slot)
}

function mustNotStandStill(status: ClusterStatus | undefined, moves: readonly PlannedMove[]): void {
  const reasons = status === undefined ? [] : standstill(status, moves)
  if (reasons.length === 0) return
  throw new RingsetError('DATA_DAMAGED', reasons.join('; '), {
    remedy:
      '`ringset doctor` says what to do. The moves that have started continue afterwards, unless you run `ringset set slot abort`.'
  })
}
