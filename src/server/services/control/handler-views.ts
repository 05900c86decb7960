import { getOrInsert } from '@ringset/core/base/collections/lookup.ts'
import type { ClusterSample } from './cluster-control.ts'
import type { HandlerView } from './service-views.ts'

/** The instances that run handlers, sorted by their names. */
export function handlerViews({ nodes }: Pick<ClusterSample, 'nodes'>): HandlerView[] {
  const gateways = nodes.flatMap(({ status }) => status?.transfers ?? [])
  const uses = gateways.flatMap(({ id: gateway, set, handlers }) =>
    handlers.map(use => ({ gateway, set, ...use }))
  )
  const byInstance = new Map<string, typeof uses>()
  for (const use of uses) getOrInsert(byInstance, `${use.key} ${use.id}`, () => []).push(use)
  const views = [...byInstance.values()].map((own): HandlerView => {
    const { instance, version, names, key, tenant } = own[0]!
    const sum = (field: 'pending' | 'requests' | 'failures'): number =>
      own.reduce((total, use) => total + use[field], 0)
    const sets = [...new Set(own.map(({ set }) => set))].sort()
    const linked = own.map(({ gateway }) => gateway)
    const others = gateways.filter(({ id, set }) => sets.includes(set) && !linked.includes(id))
    return {
      instance,
      version,
      names,
      key,
      tenant,
      sets,
      linked,
      state: own.some(({ stopping }) => stopping) ? 'draining' : 'up',
      unlinked: others.map(({ id }) => id),
      pending: sum('pending'),
      requests: sum('requests'),
      failures: sum('failures')
    }
  })
  return views.sort((a, b) => a.instance.localeCompare(b.instance))
}
