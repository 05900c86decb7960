import type { NodeStatus } from '@ringset/control/interface'
import { isHttpEndpoint } from '@ringset/protocol'
import { handlerOutcomes } from '@ringset/protocol/features'
import type { StableVersion } from '@ringset/routing-table'
import type { HandlerInstance, HandlerRequests } from '@ringset/transfer'
import type { Exposition, Labels } from '../observe/exposition.ts'

type GatewayStatus = NodeStatus['transfers'][number]

/** One gateway's handler statistics, for the node status. */
export function handlerStatus(
  { instances, figures, pauses }: HandlerRequests,
  nowMs: number
): Pick<GatewayStatus, 'handlers' | 'handlerFigures' | 'handlerServices' | 'handlerPauses'> {
  const handlers = instances.all().map(one => {
    const { instanceId: id, instance, version, tenant, report, running: pending } = one
    const { requests, failures } = report ?? one
    const isUsual = (name: string): boolean =>
      instances.poolsOf(name, tenant)[0]?.members.version === version
    return {
      id,
      instance,
      version,
      tenant,
      names: [...one.names],
      key: one.key?.name ?? '',
      stopping: one.isStopping,
      pending,
      requests,
      failures,
      state: one.shownStateAt(nowMs),
      problem: one.problem,
      concurrency: report?.concurrency ?? 0,
      hasOwnCounts: report !== undefined && !isHttpEndpoint(one.endpoint),
      hasNoAffinity: report?.hasAffinity === false,
      usualNames: one.names.filter(isUsual)
    }
  })
  const handlerFigures = figures.all().flatMap(series => {
    const { counts, forMs } = series.recent(nowMs)
    const outcomes = Object.entries(counts.outcomes).filter(([, count]) => count > 0)
    if (outcomes.length === 0) return []
    const latencies = counts.latencyMs.counts()
    const figure = { forMs: Math.ceil(forMs), outcomes: Object.fromEntries(outcomes), latencies }
    return [{ ...series.labels, ...figure }]
  })
  const handlerServices = instances
    .services()
    .filter(({ desired, healthy, restarts }) => healthy < desired || restarts > 0)
  return { handlers, handlerFigures, handlerServices, handlerPauses: pauses }
}

/** Adds the series of each handler and version at one gateway. */
export function addHandlers(
  out: Exposition,
  { instances, figures }: HandlerRequests,
  gateway: Labels,
  nowMs: number
): void {
  const labelsOf = ({ tenant, name, version }: StableVersion): Labels => {
    return { ...gateway, tenant, handler: name, version }
  }
  for (const { labels, total } of figures.all()) {
    for (const outcome of handlerOutcomes) {
      out.counter('handler_calls_total', total.outcomes[outcome], { ...labelsOf(labels), outcome })
    }
    if (labels.version !== '') out.histogram('handler_call_ms', total.latencyMs, labelsOf(labels))
  }
  const { pools, stable } = instances
  for (const [id, stored] of stable.stored) {
    if (!pools.get(id)?.isServing) out.gauge('handler_instances', 0, labelsOf(stored))
  }
  for (const { tenant, name: service, desired, healthy, restarts } of instances.services()) {
    const labels = { ...gateway, tenant, service }
    out.gauge('handler_service_desired_instances', desired, labels)
    out.gauge('handler_service_healthy_instances', healthy, labels)
    out.gauge('handler_service_recent_restarts', restarts, labels)
  }
  for (const pool of pools.values()) {
    const { members } = pool
    if (pool.isServing)
      out.gauge('handler_serves_rejected', Number(stable.servesRejected(pool)), labelsOf(members))
    for (const version of new Set(members.serving.map(one => one.version))) {
      const own = members.serving.filter(one => one.version === version)
      const labels = labelsOf({ ...members, version })
      const sum = (of: (one: HandlerInstance) => number): number =>
        own.reduce((total, one) => total + of(one), 0)
      out.gauge('handler_instances', own.length, labels)
      out.gauge(
        'handler_healthy_instances',
        sum(one => Number(one.stateAt(nowMs) === 'up')),
        labels
      )
      out.gauge(
        'handler_running',
        sum(one => one.running),
        labels
      )
      out.gauge(
        'handler_concurrency',
        sum(one => one.report?.concurrency ?? 0),
        labels
      )
    }
  }
}
