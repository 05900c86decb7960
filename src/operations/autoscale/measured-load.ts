import { clusterChecks, connectionsWatermark, healthOf } from '@ringset/control/health'
import type { ClusterSample } from '@ringset/control/interface'
import {
  type ClusterHistory,
  type ClusterStatus,
  clusterStatus,
  historyStepMs,
  listedSets
} from '@ringset/control/status'
import { drainSubject, ownersOf, pinnedSlots, tenantOfSlot } from '@ringset/routing-table'
import { type Advice, adviceFor, type Level, type ScaleSettings, type SetLoad } from './advice.ts'

/** The fraction of data points that may fall below a sustained level. */
const dipShare = 0.2

type Figures = Pick<ClusterHistory, 'points' | 'slotSharesOf'>

/**
 * The advice for a running cluster. It uses only metrics from after the last routing table change,
 * so it needs no state of its own.
 */
export function advise(sample: ClusterSample, history: Figures, settings: ScaleSettings): Advice {
  const status = clusterStatus(sample)
  const obstacle = blockerOf(sample, status)
  if (obstacle !== undefined) return { text: `Waiting, because ${obstacle}.` }
  const { growAfterMs, shrinkAfterMs, coolDownMs } = settings.autoscale
  // Skip the epoch's first data point, which includes time from before the epoch.
  const points = history
    .points()
    .filter(({ values }) => values.epoch === status.epoch)
    .slice(1)
  const measuredMs = points.length * historyStepMs
  if (measuredMs < Math.max(coolDownMs, growAfterMs)) {
    return { text: 'Waiting, because the cluster has changed recently.' }
  }
  const levelOf = (name: string): Level => {
    const last = (timeMs: number): number[] =>
      points.slice(-Math.ceil(timeMs / historyStepMs)).map(({ values }) => values[name] ?? 0)
    const sorted = last(growAfterMs).sort((a, b) => a - b)
    return {
      sustained: sorted[Math.floor(dipShare * sorted.length)]!,
      peak: measuredMs < shrinkAfterMs ? Number.POSITIVE_INFINITY : Math.max(...last(shrinkAfterMs))
    }
  }
  const load = {
    sets: setLoads(sample, history, levelOf, settings),
    machines: new Set(sample.nodes.map(node => node.controlAddress.replace(/:\d+$/, ''))).size,
    resources: {
      cpu: levelOf('cpuShare'),
      memory: levelOf('memoryShare'),
      disk: levelOf('diskShare')
    }
  }
  return adviceFor(load, settings)
}

function blockerOf(sample: ClusterSample, status: ClusterStatus): string | undefined {
  const [problem] = healthOf(sample, clusterChecks).problems
  if (problem !== undefined || sample.table === undefined)
    return `the cluster is degraded: ${problem}`
  if (status.mode !== 'production') return 'the cluster is not in production'
  if (status.nodes.some(({ knownLevel }) => knownLevel !== status.level))
    return 'an upgrade is incomplete'
  const [drained] = sample.table.drainedZones ?? []
  if (drained !== undefined) return `${drainSubject(drained.zone)} is drained`
  if (sample.table.moves.length > 0) return 'slots are moving'
  for (const { id, state, transfers } of listedSets(status)) {
    if (state !== 'active')
      return `set ${id} is ${state}: \`ringset set remove ${id}\` finishes the removal`
    const draining = transfers.find(gateway => gateway.state === 'draining')
    if (draining !== undefined) return `gateway ${draining.id} is draining`
  }
  return undefined
}

function setLoads(
  sample: ClusterSample,
  history: Figures,
  levelOf: (name: string) => Level,
  { watermarks }: ScaleSettings
): SetLoad[] {
  const table = sample.table!
  const owners = ownersOf(table.runs)
  const pinned = pinnedSlots(table)
  const { placements = [] } = table
  const isPlaced = (slot: number): boolean =>
    placements.some(({ tenant }) => tenant === tenantOfSlot(table, slot)?.id)
  const nodes = new Map(sample.nodes.map(({ id, status }) => [id, status]))
  const isAlone = (node: string): boolean => {
    const { routers, arbiters, entries, transfers, logics } = nodes.get(node)!
    const hasOthers = routers.length + arbiters.length + entries.length + logics.length > 0
    return !hasOthers && transfers.length === 1
  }
  const sets = listedSets(clusterStatus(sample)).map(({ id, router, transfers }): SetLoad => {
    const up = transfers.filter(({ state }) => state === 'up')
    const limits = up.flatMap(
      ({ node }) => nodes.get(node)?.metrics.transfer_connections_limit ?? []
    )
    return {
      id,
      messages: levelOf(`stored/${id}`),
      connections: levelOf(`connections/${id}`),
      slots: Object.entries(history.slotSharesOf(router.leader!))
        .map(([slot, share]) => [Number(slot), share] as const)
        .filter(([slot]) => owners[slot] === id && !pinned.has(slot) && !isPlaced(slot)),
      isReserved:
        table.pins.some(({ setId }) => setId === id) ||
        placements.some(({ sets }) => sets.includes(id)),
      gateways: up.map(({ id, node }) => ({ id, node, isAlone: isAlone(node) })),
      connectionsEach: Math.min(watermarks.connections, connectionsWatermark * Math.min(...limits))
    }
  })
  return sets.sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }))
}
