import { RingsetError } from '@ringset/core/base/errors.ts'
import { pinnedSlots } from '@ringset/core/protocol/table/pins.ts'
import { ownersOf } from '@ringset/core/protocol/table/runs.ts'
import { slotsOfRange } from '@ringset/core/protocol/table/slot-of.ts'
import type { RoutingTable, SlotRange, TenantSplit } from '@ringset/core/protocol/table/table.ts'
import { placementAgainst } from '@ringset/core/protocol/table/tenants/placements.ts'
import { tenantNamed, tenantRules, tenantUnknown } from '@ringset/core/protocol/table/tenants.ts'
import { codeOfRefusal } from '@ringset/core/roles/arbiter/callers.ts'
import { type TenantOrder, withOrder } from '@ringset/core/roles/arbiter/orders.ts'
import {
  ArbiterCalls,
  operatorTimeoutMs,
  type TableCluster
} from '@ringset/server/services/control/arbiter-calls.ts'
import type { Callable } from '@ringset/server/services/control/control-source.ts'
import {
  type CarryOptions,
  type MoveReport,
  movesAtOnce,
  type PlannedMove,
  planned,
  SlotOperator,
  targetsOf
} from './slot-operator.ts'

type TenantNode = Callable<
  'changeTenant' | 'visitTenant' | 'getSettings' | 'moveSlots' | 'abortMoves'
>

/** The sets for a tenant: these, or those whose home is a site. With neither, all shared sets. */
export interface TenantPlace {
  readonly sets?: readonly string[] | undefined
  readonly site?: string | undefined
  /** All other slots leave these sets. */
  readonly isExclusive?: boolean | undefined
}

/** What a command would do. It is empty where an earlier run has done the work. */
export interface TenantPlan {
  readonly tenant: string
  readonly prefix: string
  /** The changes of the routing table, in their order. */
  readonly orders: readonly TenantOrder[]
  /** The existing names that join or leave the tenant. Missing if that has happened already. */
  readonly names?: ChangedNames
  /** Whether `cluster.isolateTenants` is on. */
  readonly isIsolated: boolean
  /** Whether the tenant has a retention policy of its own. */
  readonly hasRetention: boolean
  /** Whether handles and search terms are still to be stored for the new tenant of their users. */
  readonly reindexes: boolean
  readonly moves: readonly PlannedMove[]
}

export interface ChangedNames {
  readonly users: number
  readonly groups: number
  /** A few of them, by which a mistaken prefix shows. */
  readonly examples: readonly string[]
}

export interface TenantReport extends MoveReport {
  /** Uid → new handle, for users whose handle was taken outside the removed tenant. */
  readonly newHandles: Readonly<Record<string, string>>
  /** False after an interruption or an aborted move. The same command then continues. */
  readonly isComplete: boolean
}

export interface TenantView {
  readonly tenant: string
  readonly prefix: string
  readonly first: number
  readonly slots: number
  /** `adding`, `removing`: the command was interrupted. A `removed` tenant leaves its slots. */
  readonly state: 'declared' | 'added' | 'adding' | 'removing' | 'removed'
  /** Empty if it may be in all shared sets. */
  readonly sets: readonly string[]
  readonly isExclusive: boolean
  /** Number of its slots by set. */
  readonly owners: Readonly<Record<string, number>>
  /** Number of slots, its own or others, that its placement requires to move. */
  readonly misplaced: number
}

export interface TenantOptions extends CarryOptions {
  /** Gets the number of users whose handles are done. */
  readonly onUsers?: (count: number) => void
}

const examplesMax = 5

/**
 * Adds, moves and removes tenants (ADR 292). Each plan follows from the routing table alone, so the
 * same command continues after any interruption.
 */
export class TenantOperator {
  readonly #arbiters: ArbiterCalls<TenantNode>
  readonly #slots: SlotOperator

  constructor(cluster: TableCluster<TenantNode>, timeoutMs = operatorTimeoutMs) {
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
    this.#slots = new SlotOperator(cluster, timeoutMs)
  }

  /**
   * The plan that adds a tenant, and moves it if a place is given. Throws TENANT_OVERLAPS,
   * TOO_MANY_TENANTS, SLOT_MOVING, FEATURE_DISABLED, USAGE, and the errors of `planMove`.
   */
  async planAdd(id: string, prefix: string, place: TenantPlace = {}): Promise<TenantPlan> {
    const table = await this.#arbiters.table()
    const placing = (place.sets ?? place.site) ? [placeOrder(table, id, place)] : []
    return await this.#plan(table, id, [{ type: 'addTenant', id, prefix }, ...placing])
  }

  /** Throws TENANT_UNKNOWN, SET_UNKNOWN, SLOT_PINNED, SLOT_MOVING, LAST_SET. */
  async planMove(id: string, place: TenantPlace): Promise<TenantPlan> {
    const table = await this.#arbiters.table()
    tenantNamed(table, id)
    return await this.#plan(table, id, [placeOrder(table, id, place)])
  }

  /** The plan that undoes the addition of a tenant. Throws TENANT_UNKNOWN, TENANT_IN_USE. */
  async planRemove(id: string): Promise<TenantPlan> {
    return await this.#plan(await this.#arbiters.table(), id, [{ type: 'removeTenant', id }])
  }

  /** Executes a plan. Its moves are planned again, because the table may have changed. */
  async carry(plan: TenantPlan, options: TenantOptions = {}): Promise<TenantReport> {
    const { tenant: id, orders } = plan
    let epoch = 1
    for (const order of orders) epoch = await this.#order(id, order)
    const { newHandles, isDone } = await this.#reindex(
      await this.#arbiters.table(epoch),
      id,
      options
    )
    const table = await this.#arbiters.table(epoch)
    const moves = orders.some(movesSlots) ? movesOf(table, id) : []
    const atOnce = options.atOnce ?? movesAtOnce
    const report = await this.#slots.carry(moves, { ...options, atOnce })
    return { ...report, newHandles, isComplete: isDone && report.moved === report.total }
  }

  /** All tenants, and the removed ones, whose prefixes keep their slots. */
  async list(): Promise<TenantView[]> {
    const table = await this.#arbiters.table()
    const removed = (table.splits ?? []).filter(split => !isActive(table, split))
    const ranges = [
      ...table.tenants,
      ...removed.map(split => ({ id: split.tenant, ...rangeOfSplit(table, split) }))
    ]
    return ranges.map(range => viewOf(table, range))
  }

  async #plan(table: RoutingTable, id: string, orders: TenantOrder[]): Promise<TenantPlan> {
    const next = orders.reduce(judged, table)
    const { prefix } = rangeOf(next, id)
    const exists = ({ tenants }: RoutingTable): boolean => tenants.some(one => one.id === id)
    const { settings } = await this.#arbiters.ask(({ calls }) => calls.getSettings({}))
    const setting = (name: string) => JSON.parse(settings.find(one => one.name === name)!.json)
    const policies: { tenant: string }[] = setting('retention.tenants')
    return {
      tenant: id,
      prefix,
      orders,
      ...(exists(table) !== exists(next) && { names: await this.#survey(prefix) }),
      isIsolated: setting('cluster.isolateTenants'),
      hasRetention: policies.some(({ tenant }) => tenant === id),
      reindexes: Boolean(splitOf(next, prefix)?.changedEpoch),
      moves: orders.some(movesSlots) ? movesOf(next, id) : []
    }
  }

  async #survey(prefix: string): Promise<ChangedNames> {
    const names = { users: 0, groups: 0, examples: [] as string[] }
    for await (const { users, groups } of this.#visit(prefix, 0)) {
      names.users += users.length
      names.groups += groups.length
      names.examples = [...names.examples, ...users, ...groups].slice(0, examplesMax)
    }
    return names
  }

  async #reindex(table: RoutingTable, id: string, { signal, onUsers }: TenantOptions) {
    const { prefix } = rangeOf(table, id)
    const changedEpoch = splitOf(table, prefix)?.changedEpoch ?? 0
    const newHandles: Record<string, string> = {}
    if (changedEpoch === 0) return { newHandles, isDone: true }
    // A node with an older table would store further handles under the former prefix.
    await this.#arbiters.spread(changedEpoch)
    let count = 0
    for await (const page of this.#visit(prefix, changedEpoch)) {
      Object.assign(newHandles, page.newHandles)
      count += page.users.length
      onUsers?.(count)
      if (signal?.aborted) return { newHandles, isDone: false }
    }
    await this.#order(id, { type: 'settleSplit', prefix, changedEpoch })
    return { newHandles, isDone: true }
  }

  async *#visit(prefix: string, reindexEpoch: number) {
    let position = ''
    do {
      const request = { prefix, position, reindexEpoch }
      const page = await this.#arbiters.ask(({ calls }) => calls.visitTenant(request))
      yield page
      position = page.next
    } while (position !== '')
  }

  /** Returns the epoch of a table with the order. */
  async #order(tenant: string, order: TenantOrder): Promise<number> {
    const request = {
      change: changeNames[order.type],
      tenant,
      prefix: 'prefix' in order ? order.prefix : '',
      sets: 'sets' in order ? [...order.sets] : [],
      isExclusive: 'isExclusive' in order && order.isExclusive,
      changedEpoch: 'changedEpoch' in order ? order.changedEpoch : 0
    }
    return (await this.#arbiters.ask(({ calls }) => calls.changeTenant(request))).epoch
  }
}

const changeNames = {
  addTenant: 'add',
  placeTenant: 'place',
  removeTenant: 'remove',
  settleSplit: 'settle'
} as const

const movesSlots = ({ type }: TenantOrder): boolean => type !== 'addTenant'

function placeOrder(table: RoutingTable, tenant: string, place: TenantPlace): TenantOrder {
  const { site, isExclusive = false } = place
  const active = table.sets.filter(({ state }) => state === 'active')
  const sets = place.sets ?? active.flatMap(({ id, zone }) => (zone === site ? id : []))
  if (site !== undefined && sets.length === 0) {
    const known = [...new Set(active.map(({ zone }) => zone))].join(', ')
    throw new RingsetError('SET_UNKNOWN', `no set has its home in ${site}; the sites are ${known}`)
  }
  return { type: 'placeTenant', tenant, sets, isExclusive }
}

/** The table that the arbiters would make of an order. Throws their refusal. */
function judged(table: RoutingTable, order: TenantOrder): RoutingTable {
  const next = withOrder(table, order, table.epoch + 1)
  if (typeof next !== 'string') return next
  if (next === 'malformed') throw new RingsetError('USAGE', tenantRules)
  const texts: Partial<Record<typeof next, string>> = {
    moving: `${table.moves.length} slots are moving; wait for them, or run \`ringset slot abort\``,
    oldLevel: 'not all nodes run version 2.1.0 or later yet',
    unknownSet: `the sets are ${table.sets.map(({ id }) => id).join(', ')}`,
    lastSet: 'no set would be left for the other users; `ringset set add` adds one',
    pinned: 'a pin, or the placement of another tenant, does not allow these sets'
  }
  throw new RingsetError(codeOfRefusal[next], texts[next])
}

const splitOf = ({ splits }: RoutingTable, prefix: string): TenantSplit | undefined =>
  splits?.find(split => split.prefix === prefix)

const isActive = ({ tenants }: RoutingTable, { prefix }: TenantSplit): boolean =>
  tenants.some(tenant => tenant.prefix === prefix)

function rangeOfSplit({ splits = [], slotCount }: RoutingTable, split: TenantSplit): SlotRange {
  return { prefix: split.prefix, first: (1 + splits.indexOf(split)) * slotCount, count: slotCount }
}

/** The slots of a tenant, also of a removed one. Throws TENANT_UNKNOWN. */
function rangeOf(table: RoutingTable, id: string): SlotRange {
  const tenant = table.tenants.find(one => one.id === id)
  if (tenant !== undefined) return tenant
  const removed = (table.splits ?? []).filter(split => split.tenant === id)
  const split = removed.find(({ changedEpoch }) => changedEpoch > 0) ?? removed.at(-1)
  if (split === undefined) throw tenantUnknown(table, id)
  return rangeOfSplit(table, split)
}

/**
 * The moves that bring a tenant into its sets, and the other slots out of sets that are its own.
 * Without a placement, a split slot returns to the set of its original slot.
 */
function movesOf(table: RoutingTable, id: string): PlannedMove[] {
  const owners = ownersOf(table.runs)
  const targets = targetsOf(table)
  const pinned = pinnedSlots(table)
  const placement = table.placements?.find(({ tenant }) => tenant === id)
  const wanted = new Map<number, string>()
  for (const slot of slotsOfRange(rangeOf(table, id))) {
    const beside = owners[slot % table.slotCount]!
    const isActive = table.sets.some(set => set.id === beside && set.state === 'active')
    const isFree = placement === undefined && slot >= table.slotCount && !pinned.has(slot)
    const returns = isFree && isActive && !placementAgainst(table, slot, beside)
    wanted.set(slot, returns ? beside : targets[slot]!)
  }
  for (const [slot, owner] of owners.entries()) {
    const isInTheWay = placement?.isExclusive && placement.sets.includes(owner)
    if (isInTheWay && !wanted.has(slot)) wanted.set(slot, targets[slot]!)
  }
  return planned(table, wanted)
}

function viewOf(table: RoutingTable, range: SlotRange & { id: string }): TenantView {
  const { id, prefix, first, count } = range
  const all = ownersOf(table.runs)
  const owners: Record<string, number> = {}
  for (const owner of all.slice(first, first + count)) owners[owner] = (owners[owner] ?? 0) + 1
  const split = splitOf(table, prefix)
  const exists = split === undefined || isActive(table, split)
  const placement = table.placements?.find(({ tenant }) => exists && tenant === id)
  const [during, after] = exists
    ? (['adding', 'added'] as const)
    : (['removing', 'removed'] as const)
  return {
    tenant: id,
    prefix,
    first,
    slots: count,
    state: split === undefined ? 'declared' : split.changedEpoch > 0 ? during : after,
    sets: placement?.sets ?? [],
    isExclusive: placement?.isExclusive ?? false,
    owners,
    misplaced: all.filter(
      (owner, slot) => placement && placementAgainst(table, slot, owner) === placement
    ).length
  }
}
