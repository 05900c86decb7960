import { codeOfRefusal, type TenantCommand, withRoutingCommand } from '@ringset/arbiter'
import { counted, exactDuration, RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import {
  ArbiterCalls,
  type Callable,
  operatorTimeoutMs,
  type TableCluster
} from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { type Policies, policyFor, stricterPolicy } from '@ringset/protocol'
import {
  findTenant,
  isSeparatedTenant,
  noTenant,
  ownersOf,
  pinnedSlots,
  placementAgainst,
  type RoutingTable,
  type SlotRange,
  slotsOfRange,
  type TenantName,
  type TenantSplit,
  tenantNamed,
  tenantRules,
  tenantSeparators,
  tenantUnknown
} from '@ringset/routing-table'
import { isSuspended } from '@ringset/routing-table/access'
import type { PlannedMove } from './move-sizes.ts'
import {
  batchesAtOnce,
  type CarryOptions,
  type MoveReport,
  planned,
  SlotOperator,
  targetsOf
} from './slot-operator.ts'

/**
 * The settings whose entries can name a tenant, and would apply to a future tenant with the same
 * name.
 */
const tenantSettings = ['entry.rules', 'handlers.endpoints', 'handlers.services']

type TenantNode = Callable<
  | 'changeTenant'
  | 'changeAccess'
  | 'visitTenant'
  | 'getSettings'
  | 'moveSlots'
  | 'abortMoves'
  | 'measureSlots'
>

/**
 * Where to place a tenant: in the listed `sets`, or in the sets whose home is `site`. If neither is
 * given, the tenant uses all shared sets.
 */
export interface TenantPlace {
  readonly sets?: readonly string[] | undefined
  readonly site?: string | undefined
  /** Whether all other slots must leave the tenant's sets. */
  readonly isExclusive?: boolean | undefined
}

/** What a command would do. Work completed by an earlier run is omitted. */
export interface TenantPlan {
  readonly tenant: string
  readonly prefix: string
  /** The routing table changes, in order. */
  readonly commands: readonly TenantCommand[]
  /** The existing names that join or leave the tenant. Missing if that has happened already. */
  readonly names?: ChangedNames
  /** The removed tenant with this prefix whose users, groups or invitations join the new tenant. */
  readonly formerTenant?: string
  /** The existing settings that name the new tenant or its prefix, and so apply to it. */
  readonly inheritedSettings: readonly string[]
  /** Whether `cluster.isolateTenants` is on. */
  readonly isIsolated: boolean
  /** Whether the tenant has a retention policy of its own. */
  readonly hasRetention: boolean
  /** Describes what the users' new retention policy would delete sooner, if anything, and when. */
  readonly deletion?: string
  /** The settings that have no effect after the removal. `doctor` fails until they are deleted. */
  readonly idleSettings: readonly string[]
  /** Whether handles and search terms still need reindexing under their users' new tenant. */
  readonly reindexes: boolean
  readonly moves: readonly PlannedMove[]
}

export interface ChangedNames {
  readonly users: number
  readonly groups: number
  /** The accounts whose invitation is still unused. */
  readonly invited: number
  /** A few of the changed names, so that the operator notices a mistaken prefix. */
  readonly examples: readonly string[]
  /** The groups that isolation would cut off from their owners. */
  readonly dividedGroups: readonly string[]
  /** The handles that would have to be replaced when the tenant is removed, keyed by uid. */
  readonly takenHandles: Readonly<Record<string, string>>
}

export interface TenantReport extends MoveReport {
  /** The new handles, keyed by uid, of users whose handle was already in use outside the tenant. */
  readonly newHandles: Readonly<Record<string, string>>
  /**
   * Whether the command has finished its work. False after an interruption or an aborted move.
   * Rerunning the command resumes the work.
   */
  readonly isComplete: boolean
}

export interface TenantView {
  readonly tenant: string
  readonly prefix: string
  readonly first: number
  readonly slots: number
  /**
   * The tenant's state. `adding` and `removing` mean that the command was interrupted. A `removed`
   * tenant leaves its slots behind.
   */
  readonly state: 'declared' | 'added' | 'adding' | 'removing' | 'removed'
  readonly isSuspended: boolean
  /** The sets in which the tenant is placed. Empty if it may be in all shared sets. */
  readonly sets: readonly string[]
  readonly isExclusive: boolean
  /** The number of the tenant's slots, by set. */
  readonly owners: Readonly<Record<string, number>>
  /**
   * The number of slots that must move to satisfy the placement, including other tenants' slots.
   */
  readonly misplaced: number
  /**
   * For a tenant without a placement, the number of its slots that a removal or `--anywhere` would
   * move.
   */
  readonly away: number
}

export interface TenantOptions extends CarryOptions {
  /** Called with the number of users whose handles have been processed. */
  readonly onUsers?: (count: number) => void
  /** Confirms the `deletion` and the `formerTenant` of the plan. */
  readonly isConfirmed?: boolean | undefined
}

type Retention = Policies & { readonly graceMs: number }
type Finds = typeof findsNothing

const findsNothing = { findsDividedGroups: false, findsTakenHandles: false, separator: '' }
const examplesMax = 5

/**
 * Adds, moves and removes tenants (ADR 292). Each plan is derived from the routing table alone, so
 * the same command resumes after any interruption.
 */
export class TenantOperator {
  readonly #arbiters: ArbiterCalls<TenantNode>
  readonly #slots: SlotOperator
  readonly #cluster: TableCluster<TenantNode>

  constructor(cluster: TableCluster<TenantNode>, timeoutMs = operatorTimeoutMs) {
    this.#arbiters = new ArbiterCalls(cluster, timeoutMs)
    this.#cluster = cluster
    this.#slots = new SlotOperator(cluster, timeoutMs)
  }

  /**
   * The plan that adds a tenant, and moves it if a place is given. Throws TENANT_OVERLAPS,
   * TOO_MANY_TENANTS, SLOT_MOVING, SINK_BEHIND, USAGE, and the errors of
   * `planMove`.
   */
  async planAdd(id: string, prefix: string, place: TenantPlace = {}): Promise<TenantPlan> {
    const table = await this.#arbiters.table()
    if (splitOf(table, prefix) === undefined) await this.#requireWorkingSinks()
    const placing = (place.sets ?? place.site) ? [placementCommand(table, id, place)] : []
    return await this.#plan(table, id, [{ type: 'addTenant', id, prefix }, ...placing])
  }

  /**
   * Throws if a sink is stuck, because after a split no slot can move until all sinks have received
   * the earlier events.
   */
  async #requireWorkingSinks(): Promise<void> {
    const stuck = clusterStatus(await this.#cluster.sample()).sinks.flatMap(sink => {
      if (sink.setAside > 0) return `${sink.id} has refused ${counted(sink.setAside, 'event')}`
      return ['failing', 'paused', 'behind'].includes(sink.state)
        ? `${sink.id} is ${sink.state}`
        : []
    })
    if (stuck.length > 0) throw new RingsetError('SINK_BEHIND', `sink ${stuck.join('; sink ')}`)
  }

  /** Throws TENANT_UNKNOWN, SET_UNKNOWN, SLOT_PINNED, SLOT_MOVING, LAST_SET. */
  async planMove(id: string, place: TenantPlace): Promise<TenantPlan> {
    const table = await this.#arbiters.table()
    const placing = placementCommand(table, id, place)
    const hasSlots = table.tenants.some(tenant => tenant.id === id)
    const shared = !hasSlots && (place.sets ?? place.site) ? findTenant(table, id) : undefined
    if (shared === undefined) {
      tenantNamed(table, id)
      return await this.#plan(table, id, [placing])
    }
    await this.#requireWorkingSinks()
    return await this.#plan(table, id, [{ type: 'addTenant', ...shared }, placing])
  }

  /**
   * Declares the character that ends the tenant in a name. Throws TENANT_HAS_NAMES if existing
   * names would join tenants, and USAGE.
   */
  async declareSeparator(separator: string): Promise<void> {
    const table = await this.#arbiters.table()
    const command = { type: 'separateTenants', separator } as const
    if (tableAfter(table, command) === table) return
    const { users, groups, invited, examples } = await this.#survey('', {
      ...findsNothing,
      separator
    })
    if (users + groups + invited > 0) {
      const names = `${counted(users + groups + invited, 'existing name')} would join tenants`
      const such = examples.length > 0 ? `, such as ${examples.join(', ')}` : ''
      throw new RingsetError('TENANT_HAS_NAMES', names + such, {
        remedy: 'Choose another separator.'
      })
    }
    await this.#arbiters.spread(await this.#submit('', command))
  }

  /** The cluster's separator, if it has declared one. */
  async separator(): Promise<string | undefined> {
    return (await this.#arbiters.table()).tenantSeparator
  }

  /** The plan that undoes the addition of a tenant. Throws TENANT_UNKNOWN, TENANT_IN_USE. */
  async planRemove(id: string): Promise<TenantPlan> {
    const table = await this.#arbiters.table()
    const tenant = findTenant(table, id)
    const wasRemoved = table.splits?.some(
      split => split.tenant === id && split.prefix !== tenant?.prefix
    )
    if (tenant && isSeparatedTenant(table, tenant) && !wasRemoved)
      throw new RingsetError('USAGE', permanentText(id))
    return await this.#plan(table, id, [{ type: 'removeTenant', id }])
  }

  /**
   * Executes a plan. Its moves are planned again, because the table may have changed. Throws
   * DELETION_UNCONFIRMED and PREFIX_REUSED.
   */
  async carry(plan: TenantPlan, options: TenantOptions = {}): Promise<TenantReport> {
    const { tenant: id, commands, deletion, formerTenant } = plan
    if (formerTenant !== undefined && !options.isConfirmed) {
      throw new RingsetError(
        'PREFIX_REUSED',
        `the users and groups of ${formerTenant} would join ${id}`
      )
    }
    if (deletion !== undefined && !options.isConfirmed) {
      throw new RingsetError('DELETION_UNCONFIRMED', `this deletes ${deletion}`)
    }
    let epoch = 1
    for (const command of commands) epoch = await this.#submit(id, command)
    const { newHandles, isDone } = await this.#reindex(
      await this.#arbiters.table(epoch),
      id,
      options
    )
    const table = await this.#arbiters.table(epoch)
    const moves = commands.some(movesSlots) ? movesOf(table, id) : []
    const report = await this.#slots.carry(moves, { batchesAtOnce, ...options })
    return { ...report, newHandles, isComplete: isDone && report.moved === report.total }
  }

  /** Lists all tenants, including removed tenants, whose prefixes keep their slots. */
  async list(): Promise<TenantView[]> {
    const table = await this.#arbiters.table()
    const removed = (table.splits ?? []).filter(split => !isActive(table, split))
    const ranges = [
      ...table.tenants,
      ...removed.map(split => ({ id: split.tenant, ...rangeOfSplit(table, split) }))
    ]
    return ranges.map(range => viewOf(table, range))
  }

  /**
   * Suspends or resumes a tenant. Rejects with TENANT_UNKNOWN and FEATURE_DISABLED.
   * @returns the nodes that have not acknowledged the change.
   */
  async changeSuspension(tenant: string, change: 'suspend' | 'resume'): Promise<string[]> {
    const request = { change, tenant, sets: [] }
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.changeAccess(request))
    return await this.#arbiters.spread(epoch)
  }

  async #plan(table: RoutingTable, id: string, commands: TenantCommand[]): Promise<TenantPlan> {
    const next = commands.reduce(tableAfter, table)
    const { prefix } = rangeOf(next, id)
    const exists = ({ tenants }: RoutingTable): boolean => tenants.some(one => one.id === id)
    const { settings } = await this.#arbiters.ask(({ calls }) => calls.getSettings({}))
    const setting = (name: string) => JSON.parse(settings.find(one => one.name === name)!.json)
    const retention: Retention = {
      maxAgeMs: setting('retention.maxAgeMs'),
      maxCount: setting('retention.maxCount'),
      graceMs: setting('retention.graceMs'),
      tenants: setting('retention.tenants')
    }
    const isIsolated: boolean = setting('cluster.isolateTenants')
    const hasRetention = retention.tenants.some(({ tenant }) => tenant === id)
    // The users of a tenant with a separator belong to it before it gets slots.
    const joins = !exists(table) && exists(next) && !isSeparatedTenant(table, { id, prefix })
    const leaves = exists(table) && !exists(next)
    const namingSettings = tenantSettings.filter(name => {
      const entries: { tenant?: string }[] = setting(name)
      return entries.some(({ tenant }) => tenant === id)
    })
    const idleSettings = [hasRetention && 'retention.tenants', ...namingSettings].filter(
      name => name !== false
    )
    const finds = {
      findsDividedGroups: joins && isIsolated,
      findsTakenHandles: leaves,
      separator: ''
    }
    const names = joins || leaves ? await this.#survey(prefix, finds) : undefined
    const hasNames = names !== undefined && names.users + names.groups + names.invited > 0
    // A longer prefix also takes names from a removed tenant.
    const former = table.splits?.findLast(split => prefix.startsWith(split.prefix))
    const webhooks: { id: string; prefixes: string[] }[] = setting('events.webhooks')
    const overlaps = (other: string) => other.startsWith(prefix) || prefix.startsWith(other)
    const inheritedSettings = [
      ...namingSettings,
      ...webhooks.flatMap(hook => (hook.prefixes.some(overlaps) ? `webhook ${hook.id}` : []))
    ]
    return {
      tenant: id,
      prefix,
      commands,
      ...(names && { names, ...deletionOf(retention, id, joins) }),
      ...(joins && hasNames && former && former.tenant !== id && { formerTenant: former.tenant }),
      inheritedSettings: joins ? inheritedSettings : [],
      isIsolated,
      hasRetention,
      idleSettings: exists(next) ? [] : idleSettings,
      reindexes: Boolean(splitOf(next, prefix)?.changedEpoch),
      moves: commands.some(movesSlots) ? movesOf(next, id) : []
    }
  }

  async #survey(prefix: string, finds: Finds): Promise<ChangedNames> {
    const names = { users: 0, groups: 0, invited: 0, examples: [] as string[] }
    const dividedGroups: string[] = []
    const takenHandles: Record<string, string> = {}
    for await (const page of this.#visit(prefix, 0, finds)) {
      names.users += page.users.length
      names.groups += page.groups.length
      names.invited += page.invited.length
      names.examples = [...names.examples, ...page.users, ...page.groups].slice(0, examplesMax)
      dividedGroups.push(...page.dividedGroups)
      Object.assign(takenHandles, page.takenHandles)
    }
    return { ...names, dividedGroups: dividedGroups.sort(), takenHandles }
  }

  async #reindex(table: RoutingTable, id: string, { signal, onUsers }: TenantOptions) {
    const { prefix } = rangeOf(table, id)
    const changedEpoch = splitOf(table, prefix)?.changedEpoch ?? 0
    const newHandles: Record<string, string> = {}
    if (changedEpoch === 0) return { newHandles, isDone: true }
    // Wait for the table to reach the nodes. A node with an older table would keep storing handles
    // under the former prefix.
    await this.#arbiters.spread(changedEpoch)
    let count = 0
    for await (const page of this.#visit(prefix, changedEpoch)) {
      Object.assign(newHandles, page.newHandles)
      count += page.users.length
      onUsers?.(count)
      if (signal?.aborted) return { newHandles, isDone: false }
    }
    await this.#submit(id, { type: 'settleSplit', prefix, changedEpoch })
    return { newHandles, isDone: true }
  }

  #visit(prefix: string, reindexEpoch: number, finds = findsNothing) {
    const request = { prefix, reindexEpoch, ...finds }
    const read = (position: string) =>
      this.#arbiters.ask(({ calls }) => calls.visitTenant({ ...request, position }))
    return pagesAfter(read, '')
  }

  /** Returns the epoch of a table that includes the command. */
  async #submit(tenant: string, command: TenantCommand): Promise<number> {
    const request = {
      change: changeNames[command.type],
      tenant,
      prefix:
        'separator' in command ? command.separator : 'prefix' in command ? command.prefix : '',
      sets: 'sets' in command ? [...command.sets] : [],
      isExclusive: 'isExclusive' in command && command.isExclusive,
      changedEpoch: 'changedEpoch' in command ? command.changedEpoch : 0
    }
    return (await this.#arbiters.ask(({ calls }) => calls.changeTenant(request))).epoch
  }
}

const changeNames = {
  addTenant: 'add',
  placeTenant: 'place',
  removeTenant: 'remove',
  settleSplit: 'settle',
  separateTenants: 'separate'
} as const

const movesSlots = ({ type }: TenantCommand): boolean => type !== 'addTenant'

/** @param joins true if the users switch to the tenant's policy, false if to the cluster's. */
function deletionOf(retention: Retention, id: string, joins: boolean): { deletion?: string } {
  const [own, common] = [policyFor(retention, id), policyFor(retention, undefined)]
  const deleted = joins ? stricterPolicy(common, own, id) : stricterPolicy(own, common, id)
  if (deleted.length === 0) return {}
  const { graceMs } = retention
  const when = graceMs === 0 ? 'at once' : `after a grace period of ${exactDuration(graceMs)}`
  const whose = joins ? 'tenant' : 'cluster'
  return { deletion: `${deleted.join(', and ')}, ${when}, by the retention policy of the ${whose}` }
}

function placementCommand(table: RoutingTable, tenant: string, place: TenantPlace): TenantCommand {
  const { site, isExclusive = false } = place
  const active = table.sets.filter(({ state }) => state === 'active')
  const sets = place.sets ?? active.flatMap(({ id, zone }) => (zone === site ? id : []))
  if (site !== undefined && sets.length === 0) {
    const known = [...new Set(active.map(({ zone }) => zone))].join(', ')
    throw new RingsetError('SET_UNKNOWN', `no set has its home in ${site}; the sites are ${known}`)
  }
  return { type: 'placeTenant', tenant, sets, isExclusive }
}

/** The table that would result from a command. Throws the error that the arbiters would return. */
function tableAfter(table: RoutingTable, command: TenantCommand): RoutingTable {
  const next = withRoutingCommand(table, command, table.epoch + 1)
  if (typeof next !== 'string') return next
  if (command.type === 'separateTenants')
    throw new RingsetError('USAGE', separatorText(table, next))
  if (next === 'malformed') {
    throw new RingsetError('USAGE', `${tenantRules}; the name "${noTenant}" is reserved`)
  }
  const texts: Partial<Record<typeof next, string>> = {
    moving: `${table.moves.length} slots are moving; wait for them, or run \`ringset set slot abort\``,
    unknownSet: `the sets are ${table.sets.map(({ id }) => id).join(', ')}`,
    lastSet: 'no set would be left for the other users; `ringset set add` adds one',
    pinned: 'a pin, or the placement of another tenant, does not allow these sets'
  }
  if (command.type === 'addTenant') texts.overlappingTenant = overlapText(table, command)
  if (command.type === 'removeTenant') {
    const keys = (table.apiKeys ?? []).flatMap(key => (key.tenant === command.id ? key.name : []))
    const isDeclared = rangeOf(table, command.id).first < table.slotCount
    texts.fixedTenant = isDeclared
      ? `tenant ${command.id} was declared before the first start`
      : `tenant ${command.id} ${keys.length > 0 ? `has API keys: ${keys.join(', ')}` : 'is suspended'}`
  }
  throw new RingsetError(codeOfRefusal[next], texts[next])
}

const permanentText = (id: string): string =>
  `the names of ${id} contain their tenant, so it cannot be removed; \`ringset tenant erase\` deletes it`

function separatorText({ tenantSeparator }: RoutingTable, refusal: string): string {
  if (refusal === 'malformed') return `the separator must be one of: ${tenantSeparators.join(' ')}`
  if (refusal === 'fixedTenant') return `the separator is ${tenantSeparator}, and cannot change`
  return "a current or removed tenant's prefix contains this character; choose another one"
}

function overlapText({ tenants, tenantSeparator }: RoutingTable, added: TenantName): string {
  const { id, prefix } = added
  if (tenantSeparator !== undefined && prefix.includes(tenantSeparator))
    return `the prefix contains the separator ${tenantSeparator}; omit --prefix`
  const other = tenants.find(
    one => one.id === id || one.prefix.startsWith(prefix) || prefix.startsWith(one.prefix)
  )
  return other === undefined
    ? `a removed tenant used a longer prefix that begins with "${prefix}"`
    : `tenant ${other.id} has the prefix "${other.prefix}"`
}

const splitOf = ({ splits }: RoutingTable, prefix: string): TenantSplit | undefined =>
  splits?.find(split => split.prefix === prefix)

const isActive = ({ tenants }: RoutingTable, { prefix }: TenantSplit): boolean =>
  tenants.some(tenant => tenant.prefix === prefix)

function rangeOfSplit({ splits = [], slotCount }: RoutingTable, split: TenantSplit): SlotRange {
  return { prefix: split.prefix, first: (1 + splits.indexOf(split)) * slotCount, count: slotCount }
}

/** The slots of a tenant, even a removed one. Throws TENANT_UNKNOWN. */
function rangeOf(table: RoutingTable, id: string): SlotRange {
  const tenant = table.tenants.find(one => one.id === id)
  if (tenant !== undefined) return tenant
  const removed = (table.splits ?? []).filter(split => split.tenant === id)
  const split = removed.find(({ changedEpoch }) => changedEpoch > 0) ?? removed.at(-1)
  if (split === undefined) throw tenantUnknown(table, id)
  return rangeOfSplit(table, split)
}

/**
 * The moves that bring a tenant into its sets, and the other slots out of its dedicated sets.
 * Without a placement, a split slot returns to the set of its original slot.
 */
function movesOf(table: RoutingTable, id: string, range = rangeOf(table, id)): PlannedMove[] {
  const owners = ownersOf(table.runs)
  const targets = targetsOf(table)
  const pinned = pinnedSlots(table)
  const placement = table.placements?.find(({ tenant }) => tenant === id)
  const wanted = new Map<number, string>()
  for (const slot of slotsOfRange(range)) {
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
    isSuspended: isSuspended(table, prefix),
    sets: placement?.sets ?? [],
    isExclusive: placement?.isExclusive ?? false,
    owners,
    misplaced: placement
      ? all.filter((owner, slot) => placementAgainst(table, slot, owner) === placement).length
      : 0,
    away: placement || split === undefined ? 0 : movesOf(table, id, range).length
  }
}
