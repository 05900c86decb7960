import { counted, timeUnits } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import type { ClusterSample } from '../interface/cluster-control.ts'
import type { NodeStatus } from '../interface/control-source.ts'
import type { DiskOutlook } from './finding.ts'

/** The finding and the alert fire this many days before a disk is expected to fill up. */
const forecastWarnDays = 30

/** One outlook for each disk of the responsive nodes. Sorted by time until full. */
export function diskOutlooks({ nodes }: ClusterSample): DiskOutlook[] {
  const disks = new Map<number, { id: string; metrics: NodeStatus['metrics'] }[]>()
  for (const { id, status } of nodes) {
    const { metrics = {} } = status ?? {}
    if (metrics.disk_id === undefined) continue
    getOrInsert(disks, metrics.disk_id, () => []).push({ id, metrics })
  }
  const daysOf = ({ disk_full_in_ms: ms = Number.MAX_VALUE }: NodeStatus['metrics']) =>
    ms / timeUnits.d
  const outlooks = [...disks.values()].map(sharing => {
    const [node, ...others] = sharing.map(({ id }) => id).sort() as [string, ...string[]]
    // Skip recently added nodes, which have no forecast yet.
    const measured = sharing.filter(one => one.metrics.disk_growth_bytes_per_day !== undefined)
    const { metrics } =
      measured.sort((a, b) => daysOf(a.metrics) - daysOf(b.metrics))[0] ?? sharing[0]!
    const days = daysOf(metrics)
    const outlook = {
      node,
      nodes: others.length === 0 ? node : `${node} and ${counted(others.length, 'other node')}`,
      freeBytes: metrics.disk_free_bytes ?? 0,
      growthBytesPerDay: metrics.disk_growth_bytes_per_day,
      forecast: forecastText(metrics),
      isUrgent: days < forecastWarnDays && !metrics.disk_nearly_full
    }
    return { outlook, days }
  })
  return outlooks.sort((a, b) => a.days - b.days).map(({ outlook }) => outlook)
}

function forecastText(metrics: NodeStatus['metrics']): string {
  const { disk_full_in_ms: fullInMs, disk_growth_bytes_per_day: growth } = metrics
  if (metrics.disk_nearly_full) return 'full'
  if (fullInMs === 0) return 'too full for uploads'
  if (growth === undefined) return 'still being measured (takes six days)'
  if (fullInMs === undefined) return 'not full within two years'
  if (fullInMs < timeUnits.d) return 'full in less than a day'
  return `full in about ${counted(Math.round(fullInMs / timeUnits.d), 'day')}`
}

export const outlookText = ({ nodes, forecast }: DiskOutlook): string =>
  `the disk of ${nodes} is ${forecast}`
