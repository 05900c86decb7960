import { availabilityChecks, dataChecks, healthOf } from '@ringset/control/health'
import type { NodeStatus } from '@ringset/control/interface'
import { transferEndpoint } from '@ringset/protocol'
import type { Router } from '@ringset/router'
import type { Transfer } from '@ringset/transfer'
import type { Wait } from '../../check/liveness.ts'
import { newestView } from '../lineage/history-check.ts'
import { reportsOf } from '../lineage/sim-resume.ts'
import type { World } from '../world.ts'

/** The health checks that affect the headline. Certificates and disk space are not simulated. */
const checks = [...availabilityChecks, ...dataChecks].filter(({ impact }) => impact)
const slowMs = 2_000

/** Describes how the headline of `ringset status` contradicts the experience of the devices. */
export function headlineMismatch(world: World, all: readonly Wait[]): string | undefined {
  const { service, findings } = healthOf(sampleOf(world), checks)
  const waits = all.filter(({ kind }) => kind !== 'lookup')
  const stuck = waits.find(wait => wait.outcome === 'open' && wait.untilMs - wait.fromMs > slowMs)
  const claim = `the headline is "${service.text}", but`
  if (service.level === 'served') return stuck && `${claim} a ${stuck.kind} of ${stuck.who} hangs`
  if (service.level === 'impaired') return stuck ? undefined : `${claim} no request is late`
  const outages = findings.filter(({ impact }) => impact === 'outage')
  const sends = waits.filter(({ kind }) => kind === 'send')
  const served = sends
    .filter(({ outcome, fromMs }) => outcome === 'done' && fromMs === sends.at(-1)!.fromMs)
    .find(({ sets: [own] }) => outages.some(({ sets }) => sets?.includes(own!) ?? true))
  return served && `${claim} ${served.who} has sent a message`
}

/** What an operator would see if all running nodes were reachable. */
function sampleOf(world: World) {
  const reports = reportsOf(world).filter(({ nodeId }) => !world.node(nodeId).paused)
  const nodes = reports.map(report => {
    const id = report.nodeId
    const { roles, replicas, gauges } = world.node(id)
    const plans = world.topology.nodes.find(node => node.id === id)!.roles
    const routers = report.routers.map(router => {
      const role = roles.get(replicas.find(({ group }) => group === router.set)!.endpoint) as Router
      return { ...router, sinks: [], channels: role.status().outboxes }
    })
    const transfers = plans.flatMap(plan => {
      if (plan.role !== 'transfer') return []
      const gateway = roles.get(transferEndpoint(plan.id)) as Transfer
      const { departure, connections, stalledSets } = gateway
      return {
        ...plan,
        relays: [],
        handlers: [],
        handlerFigures: [],
        connections,
        stalledSets,
        state: departure.state,
        isCutOff: departure.cutOff,
        recentRequests: gauges.get(plan.id)?.transfer_recent_requests ?? 0,
        recentUnserved: gauges.get(plan.id)?.transfer_recent_unserved_requests ?? 0
      }
    })
    const logics = plans.filter(({ role }) => role === 'logic')
    const status = {
      ...report,
      routers,
      transfers,
      logics,
      nodes: [],
      entries: [],
      apiServers: [],
      metrics: {}
    }
    return { id, controlAddress: '', error: undefined, status: status as unknown as NodeStatus }
  })
  return { atMs: 0, nodes, table: nodes.length > 0 ? newestView(world).table : undefined }
}
