import { arbitersOf, type RoleEnv } from '@ringset/protocol'
import { packet } from '@ringset/protocol/packets'
import { poolIdOf, type StableVersion, validStableVersion } from '@ringset/routing-table'
import {
  byAge,
  isRejected,
  type StableChange,
  stableChangesMax
} from '@ringset/routing-table/handlers'
import type { HandlerInstance } from './handler-instance.ts'
import type { Pool } from './pool.ts'

/** How long a stable version may be absent, so that a restart does not replace it. */
const returnMs = 60_000
/** Maximum stored versions per tenant, so that one tenant cannot crowd out the others. */
const storedPerTenant = 512

/**
 * Chooses the stable version, which serves users who match no canary rule, and reports it to the
 * arbiters if it is missing from the routing table. All maps are keyed by pool id.
 */
export class StableWatch {
  readonly #env: RoleEnv
  #stored = new Map<string, StableVersion>()
  /** The stored versions with no serving instance here, and since when. */
  #absences = new Map<string, { readonly version: string; readonly sinceMs: number }>()

  constructor(env: RoleEnv) {
    this.#env = env
    this.onTable()
  }

  get stored(): ReadonlyMap<string, StableVersion> {
    return this.#stored
  }

  onTable(): void {
    const entries = this.#env.table().table?.stableVersions ?? []
    this.#stored = new Map(entries.map(entry => [poolIdOf(entry), entry]))
  }

  /**
   * Returns the stored version if it is running. Otherwise users stay on their current version, or
   * move to the oldest instance's version. A canary version is chosen only if no other version is
   * running, and a rejected version is the last resort. Returns an empty string if there are no
   * instances.
   * @param present the version that was last chosen for this pool.
   */
  versionOf(id: string, name: string, serving: readonly HandlerInstance[], present = ''): string {
    const versions = serving.toSorted(byAge).map(({ version }) => version)
    const stored = this.#stored.get(id)?.version ?? ''
    if (versions.includes(stored)) return stored
    if (versions.includes(present)) versions.unshift(present)
    const allowed = versions.filter(version => !this.#isRejected({ name, version }))
    return allowed.find(version => !this.#hasRule(version)) ?? allowed[0] ?? versions[0] ?? ''
  }

  /** Whether users are meant to get this version, because it is stable or has a canary rule. */
  isWanted(handler: StableVersion): boolean {
    return this.#isStable(handler) || this.#hasRule(handler.version)
  }

  /** Whether a version is wanted, or stands in for the stable version without being rejected. */
  isInUse(handler: StableVersion, pools: ReadonlyMap<string, Pool>): boolean {
    if (this.isWanted(handler)) return true
    const pool = pools.get(poolIdOf(handler))
    const standsIn = !pool?.isServing || pool.members.version === handler.version
    return standsIn && !this.#isRejected(handler)
  }

  /** Whether a version may become stable automatically. Canary and rejected versions may not. */
  isPromotable(handler: Pick<StableVersion, 'name' | 'version'>): boolean {
    return !this.#hasRule(handler.version) && !this.#isRejected(handler)
  }

  /** Whether a pool is serving a rejected version because no other version is running. */
  servesRejected({ isServing, members }: Pool): boolean {
    return isServing && !this.#isStable(members) && this.#isRejected(members)
  }

  /** Whether this gateway agrees that the version `from` is replaced. */
  hasEnded(change: StableChange, pools: ReadonlyMap<string, Pool>): boolean {
    const id = poolIdOf(change)
    const absence = this.#absences.get(id)
    if (absence === undefined || absence.version !== change.from) return false
    if (pools.get(id)?.hasVersion(change.from)) return false
    return this.#env.nowMs() - absence.sinceMs >= returnMs
  }

  /** Notes which stored versions are not running, and reports the changes that the table needs. */
  check(pools: ReadonlyMap<string, Pool>): void {
    const view = this.#env.table()
    if (view.table === undefined) return
    const nowMs = this.#env.nowMs()
    this.#noteAbsences(pools, nowMs)
    const changes: StableChange[] = []
    const counts = new Map<string, number>()
    const count = (tenant: string) => counts.set(tenant, (counts.get(tenant) ?? 0) + 1)
    for (const { tenant } of this.#stored.values()) count(tenant)
    for (const [id, pool] of pools) {
      const { tenant, name, version } = pool.members
      const from = this.#stored.get(id)?.version ?? ''
      if (from === version || pool.isLearning(nowMs) || !this.isPromotable(pool.members)) continue
      const change = { tenant, name, from, to: version }
      const isDue = from === '' || this.hasEnded(change, pools)
      if (!isDue || !validStableVersion(pool.members)) continue
      if (from === '' && tenant !== '' && count(tenant).get(tenant)! > storedPerTenant) continue
      changes.push(change)
    }
    if (changes.length === 0) return
    for (const arbiter of arbitersOf(view, [])) {
      const report = { changes: changes.slice(0, stableChangesMax) }
      this.#env.send(arbiter, packet('STABLE_REPORT', report))
    }
  }

  #noteAbsences(pools: ReadonlyMap<string, Pool>, nowMs: number): void {
    const before = this.#absences
    this.#absences = new Map()
    for (const [id, { version }] of this.#stored) {
      if (pools.get(id)?.hasVersion(version)) continue
      const known = before.get(id)
      this.#absences.set(id, known?.version === version ? known : { version, sinceMs: nowMs })
    }
  }

  #isStable(handler: StableVersion): boolean {
    return this.#stored.get(poolIdOf(handler))?.version === handler.version
  }

  #isRejected(handler: Pick<StableVersion, 'name' | 'version'>): boolean {
    return isRejected(this.#env.table().table, handler)
  }

  #hasRule(version: string): boolean {
    return this.#env.table().table?.grey.some(rule => rule.version === version) === true
  }
}
