import { Buckets, getOrInsert } from '@ringset/base/collections'
import { type CanaryRule, poolIdOf, type StableVersion } from '@ringset/routing-table'
import { InstanceChoice, isRejected } from '@ringset/routing-table/handlers'
import type { ClusterSample } from '../cluster-control.ts'
import type { NodeStatus } from '../control-source.ts'
import type { HandlerStatsView, HandlerView } from './service-views.ts'

type Sample = Pick<ClusterSample, 'nodes' | 'table'>
type Gateway = NodeStatus['transfers'][number]
type Use = Gateway['handlers'][number]

const gatewaysOf = ({ nodes }: Pick<Sample, 'nodes'>): Gateway[] =>
  nodes.flatMap(({ status }) => status?.transfers ?? [])

/**
 * The unhealthy instance states, worst first. An instance has the worst state that a gateway sees.
 */
const badStates = ['down', 'silent', 'ejected', 'full'] as const
const shownStates = [...badStates, 'recovering'] as const
const severities: readonly unknown[] = badStates.toReversed()

const isServing = ({ stopping, state }: Use): boolean => !stopping && state !== 'down'

/** The instances that run handlers, sorted by their names. */
export function handlerViews(sample: Pick<Sample, 'nodes'>): HandlerView[] {
  const gateways = gatewaysOf(sample)
  const uses = gateways.flatMap(({ id: gateway, set, handlers }) =>
    handlers.map(use => ({ gateway, set, ...use }))
  )
  const byInstance = new Map<string, typeof uses>()
  for (const use of uses) getOrInsert(byInstance, `${use.key} ${use.id}`, () => []).push(use)
  const views = [...byInstance.values()].map((own): HandlerView => {
    const { instance, version, names, key, tenant } = own[0]!
    // If an instance reports counts, all gateways see the same values. Otherwise each counts
    // itself.
    const reported = own.filter(({ hasOwnCounts }) => hasOwnCounts)
    const count = (field: 'pending' | 'requests' | 'failures' | 'concurrency'): number =>
      reported.length > 0
        ? Math.max(...reported.map(use => use[field] ?? 0))
        : own.reduce((total, use) => total + (use[field] ?? 0), 0)
    const sets = [...new Set(own.map(({ set }) => set))].sort()
    const linked = own.map(({ gateway }) => gateway)
    const others = gateways.filter(({ id, set }) => sets.includes(set) && !linked.includes(id))
    const state = shownStates.find(bad => own.some(use => use.state === bad)) ?? 'up'
    return {
      instance,
      version,
      names,
      key,
      tenant,
      sets,
      linked,
      state: own.some(({ stopping }) => stopping) ? 'draining' : state,
      problem: own.find(({ problem }) => problem)?.problem ?? '',
      unlinked: others.map(({ id }) => id),
      pending: count('pending'),
      concurrency: count('concurrency'),
      requests: count('requests'),
      failures: count('failures')
    }
  })
  return views.sort((a, b) => a.instance.localeCompare(b.instance))
}

interface Sums extends StableVersion {
  readonly instances: Set<number>
  readonly outcomes: Record<string, number>
  readonly latencyMs: Buckets
  isUsual: boolean
  perSecond: number
}

/**
 * Statistics for each handler version that is registered, running or has received requests, sorted
 * by name.
 */
export function handlerStatsViews(sample: Sample): HandlerStatsView[] {
  const all = new Map<string, Sums>()
  const idOf = (one: StableVersion): string => `${one.name} ${one.tenant} ${one.version}`
  const sumsOf = ({ tenant, name, version }: StableVersion): Sums =>
    getOrInsert(all, idOf({ tenant, name, version }), () => {
      const empty = { instances: new Set<number>(), outcomes: {}, latencyMs: new Buckets() }
      return { tenant, name, version, ...empty, isUsual: false, perSecond: 0 }
    })
  const stored = new Set((sample.table?.stableVersions ?? []).map(sumsOf))
  for (const { handlers, handlerFigures } of gatewaysOf(sample)) {
    for (const use of handlers.filter(isServing)) {
      for (const name of use.names) sumsOf({ ...use, name }).instances.add(use.id)
      for (const name of use.usualNames) sumsOf({ ...use, name }).isUsual = true
    }
    for (const stats of handlerFigures) {
      const sums = sumsOf(stats)
      sums.latencyMs.add(stats.latencies)
      for (const [outcome, count] of Object.entries(stats.outcomes)) {
        sums.outcomes[outcome] = (sums.outcomes[outcome] ?? 0) + count
        sums.perSecond += (1_000 * count) / Math.max(stats.forMs, 1_000)
      }
    }
  }
  return [...all.keys()].sort().map(id => {
    const sums = all.get(id)!
    const { instances, latencyMs, ...rest } = sums
    const { p50: p50Ms, p99: p99Ms } = latencyMs.summary()
    const isStable = stored.has(sums)
    const status = { isStable, isRejected: !isStable && isRejected(sample.table, sums) }
    return { ...rest, ...status, instances: instances.size, p50Ms, p99Ms }
  })
}

/** The instance that receives a user's requests for one handler. */
export interface HandlerRoute {
  readonly name: string
  readonly version: string
  /** The instance's name. Empty for a service without affinity; `none` if all are down. */
  readonly instance: string
  /** The instances that would get the requests if they were healthy. */
  readonly avoided: readonly { readonly instance: string; readonly state: string }[]
  /** The part of the canary rule that selects the user; empty if none does. */
  readonly rule: string
  /** How much longer a gateway will refuse the user's requests after losing instances, or 0. */
  readonly pausedForMs: number
}

/**
 * The instances that receive a user's requests, as a gateway of the user's set chooses them.
 * @param tenant the user's tenant, or an empty string if the user has none.
 */
export function handlerRoutes(
  sample: Sample,
  { uid, set, tenant }: { readonly uid: string; readonly set: string; readonly tenant: string }
): HandlerRoute[] {
  const [gateway] = gatewaysOf(sample)
    .filter(one => one.set === set)
    .sort((a, b) => b.handlers.length - a.handlers.length)
  const pools = new Map<string, Use[]>()
  for (const use of gateway?.handlers.filter(({ stopping }) => !stopping) ?? []) {
    for (const name of use.names) getOrInsert(pools, poolIdOf({ ...use, name }), () => []).push(use)
  }
  const names = [...new Set(gateway?.handlers.flatMap(use => use.names))].sort()
  const pauses = gatewaysOf(sample)
    .flatMap(({ handlerPauses }) => handlerPauses)
    .filter(pause => pause.uid === uid)
  return names.flatMap(name => {
    const own = [tenant, ''].map(one => pools.get(poolIdOf({ tenant: one, name })) ?? [])
    const pool = own.find(uses => uses.some(isServing)) ?? own.flat()
    if (pool.length === 0) return []
    const pausedForMs = Math.max(0, ...pauses.map(one => (one.name === name ? one.remainingMs : 0)))
    return { ...routeIn(pool, name, uid, sample.table?.grey ?? []), pausedForMs }
  })
}

function routeIn(
  pool: Use[],
  name: string,
  uid: string,
  grey: readonly CanaryRule[]
): Omit<HandlerRoute, 'pausedForMs'> {
  const statesOf = (uses: Use[]) => uses.map(({ instance, state = 'up' }) => ({ instance, state }))
  const serving = pool.filter(isServing)
  const usual = serving.find(({ usualNames }) => usualNames.includes(name)) ?? serving[0]
  if (usual === undefined)
    return { name, version: '', instance: 'none', rule: '', avoided: statesOf(pool) }
  const candidates = pool
    .filter(use => serving.some(({ version }) => version === use.version))
    .map(use => ({ ...use, instanceId: use.id, startedAtMs: 0 }))
  const choice = new InstanceChoice(candidates, grey, usual.version)
  const ranked = choice.ranked(uid)
  const severityOf = (use: Use): number => severities.indexOf(use.state)
  const chosen = ranked.toSorted((a, b) => severityOf(a) - severityOf(b))[0]!
  const isAny = serving.every(({ hasNoAffinity }) => hasNoAffinity)
  const preferred = isAny ? ranked : ranked.slice(0, ranked.indexOf(chosen))
  return {
    name,
    version: chosen.version,
    instance: isAny ? '' : chosen.instance,
    rule: choice.ruleOf(uid)?.by ?? '',
    avoided: statesOf(preferred.filter(use => severityOf(use) > severityOf(chosen)))
  }
}
