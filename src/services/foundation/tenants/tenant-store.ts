/*
 * The tenants of a cluster: see docs/internals/tenants.md.
 *
 * Each tenant is one record, so that ten thousand cost the routing table nothing. A change of its
 * rules writes a task with the record, and the task copies the rules to every set. A tenant that
 * was added with slots of its own is in the routing table, and gets a record with its first change.
 */

import { randomInt } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { milderPolicy } from '@ringset/protocol'
import { type RetentionPolicy, recordLimits } from '@ringset/protocol/packets'
import {
  type StoredTenant,
  type TenantRules,
  tenantOwner,
  tenantRecords
} from '@ringset/protocol/records'
import {
  featureLevels,
  findTenant,
  hasLevel,
  incarnationOf,
  isSeparatedTenant,
  type RoutingTable,
  separatedIdRule,
  separatedPrefixOf,
  type TenantName
} from '@ringset/routing-table'
import type { ServiceContext } from '../context/context.ts'
import { compareAndSet, conflict } from '../records/compare-and-set.ts'
import { taskRetryMs } from '../records/records.ts'
import { readAvailable, type Sets } from '../records/sets.ts'
import { type NameQuery, scanNames } from './name-scan.ts'

export type TenantState = TenantName & StoredTenant

/** The limits to change. 0 removes a limit. */
export interface TenantLimits {
  readonly quotaBytes?: number | undefined
  readonly retention?: RetentionPolicy | undefined
}

const informedOwner = '#tenants'
const blank = { createdAtMs: 0, version: 0, quotaBytes: 0, retention: { maxAgeMs: 0, maxCount: 0 } }

function rulesOf({ version, quotaBytes, retention, grace, erasure }: StoredTenant): TenantRules {
  const { maxAgeMs, maxCount } = grace ?? retention
  return { version, quotaBytes, maxAgeMs, maxCount, isErased: erasure !== undefined }
}

const unknown = (id: string): RingsetError =>
  new RingsetError('TENANT_UNKNOWN', `there is no tenant ${id.slice(0, 64)}`)

export class TenantStore {
  readonly #context: ServiceContext
  readonly #tenants
  readonly #tasks

  constructor(context: ServiceContext) {
    this.#context = context
    this.#tenants = context.records.collection(tenantRecords.tenant)
    this.#tasks = context.records.collection(tenantRecords.change)
  }

  /** Like `get`, but it reads no record for a tenant that the routing table lists. */
  async known(id: string): Promise<TenantName> {
    return this.#table().tenants.find(tenant => tenant.id === id) ?? (await this.get(id))
  }

  /** Rejects with TENANT_UNKNOWN. */
  async get(id: string): Promise<TenantState> {
    const tenant = this.#named(id)
    const found = this.#stateOf(tenant, (await this.#tenants.get(tenantOwner(id), id))?.value)
    if (found === undefined) throw unknown(id)
    return found
  }

  /** A page of all tenants, sorted by id. */
  async list(after: string | undefined) {
    const { items, next, isPartial } = await this.#tenants.find({ after })
    const table = this.#table()
    const stored = new Map(items.map(({ key, value }) => [key, value]))
    const isOnPage = (id: string): boolean => id > (after ?? '') && id <= (next ?? id)
    const ids = new Set([...stored.keys(), ...table.tenants.map(({ id }) => id).filter(isOnPage)])
    const tenants = [...ids].sort().flatMap(id => {
      const tenant = findTenant(table, id)
      return (tenant && this.#stateOf(tenant, stored.get(id))) ?? []
    })
    return { tenants, next, isPartial }
  }

  /**
   * Adds a tenant without slots. Rejects with TENANT_SEPARATOR_MISSING, BAD_REQUEST,
   * TENANT_OVERLAPS and TENANT_HAS_NAMES.
   * @param adopts whether users, groups and rooms with its prefix may exist already.
   */
  async create(id: string, limits: TenantLimits, adopts: boolean): Promise<TenantState> {
    const table = this.#table()
    const { tenantSeparator, splits = [] } = table
    if (tenantSeparator === undefined) throw new RingsetError('TENANT_SEPARATOR_MISSING')
    const prefix = id + tenantSeparator
    if (separatedPrefixOf(prefix, tenantSeparator) !== prefix)
      throw new RingsetError('BAD_REQUEST', separatedIdRule)
    const taken = new RingsetError('TENANT_OVERLAPS', `the tenant ${id} exists, or was erased`)
    if (table.tenants.some(other => other.id === id)) throw taken
    const other = [...table.tenants, ...splits].find(one => prefix.startsWith(one.prefix))
    if (other !== undefined)
      throw new RingsetError('TENANT_OVERLAPS', `the prefix "${other.prefix}" has slots of its own`)
    const before = await this.#tenants.get(tenantOwner(id), id)
    if (before?.value.prefix === prefix) throw taken
    const tenant = { id, prefix }
    const name = adopts ? undefined : await this.#anyName(tenant)
    if (name !== undefined)
      throw new RingsetError('TENANT_HAS_NAMES', `names such as ${name} exist already`)
    const created = { ...blank, prefix, createdAtMs: Math.floor(this.#context.records.wallMs()) }
    const value = this.#withLimits(created, limits, adopts)
    if (!(await this.#write(id, created, value, before?.version ?? 0))) throw taken
    return { id, ...value }
  }

  /** Rejects with TENANT_UNKNOWN, TENANT_ERASED and FEATURE_DISABLED. */
  update(id: string, limits: TenantLimits): Promise<TenantState> {
    return this.#change(id, state => {
      if (state === undefined) throw unknown(id)
      if (state.erasure !== undefined) throw new RingsetError('TENANT_ERASED')
      return this.#withLimits(state, limits, true)
    })
  }

  /**
   * Stores the decision to erase a tenant, even one whose record is missing after a restore.
   * `TenantErasure` does the work.
   */
  beginErasure(id: string): Promise<TenantState> {
    return this.#change(id, (state, { prefix }) => {
      if (state?.erasure !== undefined) return state
      const erasure = { step: 'access', position: '', users: 0, groups: 0 } as const
      return this.#next({ ...blank, prefix, ...state, erasure })
    })
  }

  /** Saves an erasure's progress, unless another task has saved other progress since `before`. */
  async saveErasure({ id, erasure: before }: TenantState, erasure: StoredTenant['erasure']) {
    const saved = await this.#tenants.update(tenantOwner(id), id, stored =>
      stored && JSON.stringify(stored.erasure) === JSON.stringify(before)
        ? { ...stored, erasure }
        : stored
    )
    return { id, ...saved! }
  }

  /** Applies a stricter retention policy whose grace period has passed. */
  endGrace(id: string): Promise<TenantState> {
    return this.#change(id, state => {
      if (state === undefined) throw unknown(id)
      const { grace, ...rest } = state
      return grace && grace.untilMs <= this.#context.records.wallMs() ? this.#next(rest) : state
    })
  }

  /** Removes the limits of a tenant that was removed, so that they do not apply to its users. */
  async forget(id: string, prefix: string): Promise<void> {
    const stored = await this.#tenants.get(tenantOwner(id), id)
    if (stored?.value.prefix !== prefix || stored.value.erasure !== undefined) return
    const value = this.#next({ ...blank, prefix, version: stored.value.version })
    if (!(await this.inform([value]))) throw new RingsetError('SET_UNAVAILABLE')
    await this.#tenants.delete(tenantOwner(id), id)
  }

  /** Runs the tenant's task at this time, or as soon as possible. */
  async schedule(id: string, dueAtMs = this.#context.records.wallMs()): Promise<void> {
    await this.#tasks.put(tenantOwner(id), id, {}, { dueAtMs })
  }

  /** What the sets that respond store for a tenant, as its quota counts it. */
  async storedBytes({ prefix }: TenantName): Promise<{ storedBytes: number; isPartial: boolean }> {
    const { asBackend, records } = this.#context
    const sets = records.requireSets()
    const { found, hasGaps } = await readAvailable(sets.ids(prefix), setId =>
      asBackend().request(sets.ownerIn(setId), 'TENANT_USAGE', { prefix })
    )
    return { storedBytes: found.reduce((sum, one) => sum + one.usedBytes, 0), isPartial: hasGaps }
  }

  /** Copies rules to the sets. Returns whether all of them have the rules now. */
  async inform(tenants: readonly StoredTenant[], setIds?: readonly string[]): Promise<boolean> {
    const { records } = this.#context
    const notices = records.collection(tenantRecords.notice)
    const sets = records.requireSets()
    const changes = tenants
      .filter(({ version }) => version > 0)
      .map(one => notices.putting(one.prefix, rulesOf(one), { dueAtMs: records.wallMs() }))
    const { hasGaps } = await readAvailable(setIds ?? sets.ids(), async setId => {
      for (let i = 0; i < changes.length; i += recordLimits.changes)
        await records.write(sets.ownerIn(setId), changes.slice(i, i + recordLimits.changes))
    })
    // After a slot move, a notice may have reached another set.
    return !hasGaps && sets.layout === records.sets?.layout
  }

  /**
   * Copies the rules of all tenants to each set that is new, or whose data has gone back in time.
   */
  async informNewSets(sets: Sets): Promise<void> {
    const table = this.#table()
    if (table.tenants.length === 0 && table.tenantSeparator === undefined) return
    if (!hasLevel(table, featureLevels.sharedTenants)) return
    const informed = this.#context.records.collection(tenantRecords.informedSet)
    const markOf = (setId: string): string => {
      const resumed = table.resumptions?.find(one => one.setId === setId)?.epoch ?? 0
      return [setId, table.clusterId, incarnationOf(table, setId), resumed].join()
    }
    const added = new Map(sets.ids().map(setId => [markOf(setId), setId]))
    for await (const { key } of informed.all(informedOwner)) {
      if (!added.delete(key)) await informed.delete(informedOwner, key)
    }
    if (added.size === 0) return
    for await (const { items, isPartial } of pagesAfter(after => this.#tenants.find({ after }))) {
      const all = items.map(({ value }) => value)
      if (!(await this.inform(all, [...added.values()])) || isPartial)
        throw new RingsetError('SET_UNAVAILABLE')
    }
    for (const mark of added.keys()) await informed.put(informedOwner, mark, {})
  }

  #table(): RoutingTable {
    const { table } = this.#context.table()
    if (table === undefined) throw new RingsetError('NO_TABLE')
    return table
  }

  #named(id: string): TenantName {
    const tenant = findTenant(this.#table(), id)
    if (tenant === undefined) throw unknown(id)
    return { id, prefix: tenant.prefix }
  }

  /** A record with another prefix belongs to a removed tenant of the same id. */
  #stateOf(tenant: TenantName, stored: StoredTenant | undefined): TenantState | undefined {
    const { id, prefix } = tenant
    if (stored?.prefix === prefix) return { id, ...stored }
    const table = this.#table()
    const isListed = !isSeparatedTenant(table, tenant) || table.tenants.some(one => one.id === id)
    return isListed ? { id, prefix, ...blank } : undefined
  }

  async #anyName(tenant: TenantName): Promise<string | undefined> {
    const first = async (of: NameQuery['of']): Promise<string | undefined> => {
      const read = (position: string) =>
        scanNames(this.#context, { of, tenant, enough: 1 }, position)
      for await (const { names } of pagesAfter(read, '')) if (names.length > 0) return names[0]
      return undefined
    }
    const invited = this.#context.accounts.list(undefined, tenant.prefix)
    const [user, group, room, { accounts }] = await Promise.all([
      first('owners'),
      first('groups'),
      first('rooms'),
      invited
    ])
    return user ?? group ?? room ?? accounts[0]?.uid
  }

  /**
   * The version follows the clock, so that it also grows after the record has gone back in time.
   */
  #next(value: StoredTenant): StoredTenant {
    const nowMs = Math.floor(this.#context.records.wallMs())
    return { ...value, version: Math.max(value.version + 1, nowMs) }
  }

  /** @param hasData whether a stricter retention policy must wait for `retention.graceMs`. */
  #withLimits(before: StoredTenant, limits: TenantLimits, hasData: boolean): StoredTenant {
    const { config, records } = this.#context
    const { maxAgeMs, maxCount } = limits.retention ?? before.retention
    const quotaBytes = limits.quotaBytes ?? before.quotaBytes
    const { retention } = before
    if (maxAgeMs === retention.maxAgeMs && maxCount === retention.maxCount)
      return quotaBytes === before.quotaBytes ? before : this.#next({ ...before, quotaBytes })
    const milder = milderPolicy(before.grace ?? retention, { maxAgeMs, maxCount })
    const isStricter = milder.maxAgeMs !== maxAgeMs || milder.maxCount !== maxCount
    const untilMs = Math.ceil(records.wallMs() + config.retention.graceMs)
    const grace = hasData && isStricter ? { ...milder, untilMs } : undefined
    return this.#next({ ...before, quotaBytes, retention: { maxAgeMs, maxCount }, grace })
  }

  async #change(
    id: string,
    change: (state: StoredTenant | undefined, tenant: TenantName) => StoredTenant
  ): Promise<TenantState> {
    const tenant = this.#named(id)
    if (!hasLevel(this.#table(), featureLevels.sharedTenants))
      throw new RingsetError('FEATURE_DISABLED')
    return await compareAndSet(async () => {
      const stored = await this.#tenants.get(tenantOwner(id), id)
      const state = this.#stateOf(tenant, stored?.value)
      const before = state && tenantRecords.tenant.schema.parse(state)
      const value = change(before, tenant)
      const isDone =
        value === before || (await this.#write(id, before, value, stored?.version ?? 0))
      return isDone ? { id, ...value } : conflict
    })
  }

  /**
   * Stores a tenant, and copies changed rules to the sets that respond. Its task does the rest.
   * @returns false on a version conflict.
   */
  async #write(id: string, before: StoredTenant | undefined, value: StoredTenant, version: number) {
    const { records } = this.#context
    const owner = tenantOwner(id)
    const changes = [this.#tenants.putting(id, value, { version })]
    if (value.version === before?.version) return await records.write(owner, changes)
    const hasWork = value.erasure !== undefined || value.grace !== undefined
    const dueAtMs = records.wallMs() + (hasWork ? 0 : taskRetryMs)
    const written = randomInt(1, 2 ** 48)
    changes.push(this.#tasks.putting(id, {}, { dueAtMs }))
    if (!(await records.write(owner, changes, written))) return false
    if ((await this.inform([value])) && !hasWork) await this.#tasks.delete(owner, id, written)
    return true
  }
}
