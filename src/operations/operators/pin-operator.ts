import {
  ArbiterCalls,
  type Callable,
  operatorTimeoutMs,
  type TableCluster
} from '@ringset/control/interface'
import {
  ownersOf,
  type RoutingTable,
  type SlotRange,
  slotOfKey,
  slotsOfRange,
  slotTotal,
  tenantNamed,
  tenantOfPrefix
} from '@ringset/routing-table'
import type { PlannedMove } from './move-sizes.ts'
import { type CarryOptions, type MoveReport, SlotOperator, targetsOf } from './slot-operator.ts'

type PinNode = Callable<'addPin' | 'removePin' | 'moveSlots' | 'abortMoves' | 'measureSlots'>

/** The subject of a pin: a user, or a tenant identified by id or prefix. */
export type Pinned =
  { readonly uid: string } | { readonly tenant: string } | { readonly prefix: string }

/** A user or a tenant, and the locations of its slots. */
export interface PinView {
  /** The user's id, or empty if the subject is a tenant. */
  readonly uid: string
  /** The tenant's id, or empty if the subject is a user. */
  readonly tenant: string
  /** Prefix of the tenant's users. */
  readonly prefix: string
  /** The range covers `slots` slots, starting at `first`. */
  readonly first: number
  readonly slots: number
  /** The set to which the slots are pinned, or empty if they are not pinned. */
  readonly set: string
  /** The slot count per set. */
  readonly owners: Readonly<Record<string, number>>
  /** The number of slots that are moving. */
  readonly moving: number
}

export interface PinReport
  extends PinView,
    Pick<MoveReport, 'moved' | 'aborted' | 'longestPauseMs'> {
  /** The number of slots in the plan. */
  readonly total: number
  /** False if the request was a no-op. */
  readonly changed: boolean
  readonly seconds: number
}

export interface PinPlan extends PinView {
  readonly moves: readonly PlannedMove[]
}

/** The subject of a pin, and its slots. */
interface Holder extends SlotRange {
  readonly uid: string
  readonly tenant: string
}

/** Pins the slots of users and tenants to sets, and removes the pins. */
export class PinOperator {
  readonly #arbiters: ArbiterCalls<PinNode>
  readonly #slots: SlotOperator

  constructor(cluster: TableCluster<PinNode>, timeoutMs = operatorTimeoutMs) {
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
    this.#slots = new SlotOperator(cluster, timeoutMs)
  }

  /**
   * Throws BAD_UID, TENANT_UNKNOWN, SET_UNKNOWN, SLOT_PINNED, SLOT_MOVING; OVERLOADED while too
   * many other slots are moving.
   */
  async add(pinned: Pinned, set: string, options: CarryOptions = {}): Promise<PinReport> {
    const startMs = performance.now()
    const before = await this.#arbiters.table()
    const holder = holderOf(before, pinned)
    const { uid, tenant } = holder
    const { changed, epoch } = await this.#arbiters.ask(({ calls }) =>
      calls.addPin({ uid, tenant, set })
    )
    const plan = misplaced(await this.#arbiters.table(epoch), holder, () => set)
    const total = Math.max(plan.length, misplaced(before, holder, () => set).length)
    return this.#carry(holder, plan, { changed, total, startMs, options })
  }

  /** A dry run of `add`. Throws the same errors. */
  async plan(pinned: Pinned, set: string): Promise<PinPlan> {
    const table = await this.#arbiters.table()
    const holder = holderOf(table, pinned)
    const moves = await this.#slots.plan(slotsOfRange(holder), set)
    return { ...viewOf(table, holder), moves }
  }

  /**
   * Removes a pin. Throws BAD_UID, TENANT_UNKNOWN.
   * @param now if true, also moves the slots back to their sets in the ring, unless other pins
   * apply.
   */
  async remove(pinned: Pinned, now: boolean, options: CarryOptions = {}): Promise<PinReport> {
    const startMs = performance.now()
    const holder = holderOf(await this.#arbiters.table(), pinned)
    const { uid, tenant } = holder
    const { changed, epoch } = await this.#arbiters.ask(({ calls }) =>
      calls.removePin({ uid, tenant })
    )
    if (!now) return this.#carry(holder, [], { changed, total: 0, startMs, options })
    const table = await this.#arbiters.table(epoch)
    const targets = targetsOf(table)
    const wrong = table.moves.filter(({ slot, to }) => inside(holder, slot) && to !== targets[slot])
    if (wrong.length > 0) await this.#slots.abort(wrong.map(({ slot }) => slot))
    const plan = misplaced(await this.#arbiters.table(epoch), holder, slot => targets[slot]!)
    return this.#carry(holder, plan, { changed, total: plan.length, startMs, options })
  }

  /** All tenants, pinned or not, and all pinned users. */
  async list(): Promise<{ readonly slotCount: number; readonly pins: readonly PinView[] }> {
    const table = await this.#arbiters.table()
    const tenants = table.tenants.map(({ id }) => ({ tenant: id }))
    const users = table.pins.flatMap(({ match, value }) =>
      match === 'uid' ? [{ uid: value }] : []
    )
    const pins = [...tenants, ...users].map(pinned => viewOf(table, holderOf(table, pinned)))
    return { slotCount: slotTotal(table), pins }
  }

  async #carry(
    holder: Holder,
    plan: readonly PlannedMove[],
    about: {
      readonly changed: boolean
      readonly total: number
      readonly startMs: number
      readonly options: CarryOptions
    }
  ): Promise<PinReport> {
    const { changed, total, startMs, options } = about
    // Slots that arrived before the plan was made.
    const early = total - plan.length
    const { onProgress } = options
    const { moved, aborted, longestPauseMs } = await this.#slots.carry(plan, {
      ...options,
      onProgress: progress =>
        onProgress?.({ ...progress, moved: progress.moved + early, total: progress.total + early })
    })
    const view = viewOf(await this.#arbiters.table(), holder)
    const seconds = Math.round(performance.now() - startMs) / 1_000
    return { ...view, moved: moved + early, total, aborted, changed, seconds, longestPauseMs }
  }
}

function holderOf(table: RoutingTable, pinned: Pinned): Holder {
  if ('uid' in pinned) {
    return { ...pinned, tenant: '', prefix: '', first: slotOfKey(pinned.uid, table), count: 1 }
  }
  const { id, prefix, first, count } =
    'tenant' in pinned ? tenantNamed(table, pinned.tenant) : tenantOfPrefix(table, pinned.prefix)
  return { uid: '', tenant: id, prefix, first, count }
}

const inside = ({ first, count }: SlotRange, slot: number): boolean =>
  slot >= first && slot < first + count

/** Slots that are not in the target set. */
function misplaced(
  { runs }: RoutingTable,
  holder: SlotRange,
  targetOf: (slot: number) => string
): PlannedMove[] {
  const owners = ownersOf(runs)
  return slotsOfRange(holder).flatMap(slot => {
    const from = owners[slot]!
    const to = targetOf(slot)
    return from === to ? [] : [{ slot, from, to }]
  })
}

function viewOf(table: RoutingTable, { uid, tenant, prefix, first, count }: Holder): PinView {
  const owners: Record<string, number> = {}
  for (const owner of ownersOf(table.runs).slice(first, first + count)) {
    owners[owner] = (owners[owner] ?? 0) + 1
  }
  const [match, value] = uid === '' ? ['tenant', tenant] : ['uid', uid]
  const pin = table.pins.find(pin => pin.match === match && pin.value === value)
  const moving = table.moves.filter(({ slot }) => inside({ prefix, first, count }, slot)).length
  return { uid, tenant, prefix, first, slots: count, set: pin?.setId ?? '', owners, moving }
}
