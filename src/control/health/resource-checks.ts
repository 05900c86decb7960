import { counted, sizeUnits } from '@ringset/base'
import { advice } from '#config/guarantees/supervisors.ts'
import { diskShareOf } from '../interface/cluster-status.ts'
import type { NodeStatus } from '../interface/control-source.ts'
import { type Check, perNode, topic } from './check.ts'
import { diskOutlooks, outlookText } from './disk-outlooks.ts'

/** The share of its connection limit above which a gateway is nearly full. */
export const connectionsWatermark = 0.8
const slowAckMs = 500
/** Shorter bursts, such as reconnects after a restart, do not justify more processes. */
const saturatedMsMin = 30_000

export const mebibytes = (bytes: number): string => `${Math.round(bytes / sizeUnits.MiB)} MiB`

const shortage = (resource: string, isHung = false) =>
  perNode(({ nodeId, shortages }) =>
    shortages
      .filter(it => it.resource === resource && it.isHung === isHung)
      .map(({ peer, text }) => ({
        subject: nodeId + (peer && ` to ${peer}`),
        text: `node ${nodeId} ${text}`
      }))
  )

/** How to spread a node's work over more processes. */
function spreadRemedy({ routers, transfers, logics, configurationId, supervisor }: NodeStatus) {
  if (routers.length + transfers.length + logics.length === 0) {
    const how = configurationId && ': `ringset deploy machine add HOST`'
    return `it serves no set, so spread its requests over more entry points or API nodes${how}`
  }
  const how =
    configurationId || supervisor ? advice(supervisor).addProcesses : 'run `ringset set add`'
  return `move a share of the users to new processes: ${how}`
}

const resources = topic('resources', {
  DiskHangs: {
    severity: 'critical',
    alertMinutes: 0.5,
    unready: 'node',
    remedy:
      'read the kernel log; if the disk does not recover, replace the machine (docs/operate/machines.md)',
    ...shortage('disk', true)
  },
  SlowDisk: {
    severity: 'warning',
    alertMinutes: 2,
    remedy:
      'check the disk with `iostat -x` and the kernel log, and move other programs off it, or use a faster one',
    ...shortage('disk')
  },
  ProcessStarved: {
    severity: 'warning',
    alertMinutes: 2,
    remedy:
      'give the node more CPU time: raise its quota, move other programs away, or use a larger machine',
    ...shortage('processor')
  },
  // JavaScript runs on one core, so a larger machine would not help, but more processes would.
  ProcessSaturated: {
    severity: 'notice',
    remedy: 'move a share of the users to new processes',
    ...perNode(report => {
      const { nodeId: subject, metrics } = report
      const { recent_saturated_ms: ms = 0, recent_idle_cores: idleCores = 0 } = metrics
      const text = `node ${subject} was saturated for ${ms / 1_000} s of the last 5 minutes, while its machine had ${counted(idleCores, 'idle core')}`
      return ms >= saturatedMsMin && [{ subject, text, remedy: spreadRemedy(report) }]
    })
  },
  SlowLink: {
    severity: 'warning',
    alertMinutes: 2,
    remedy:
      'data transfers continue at this rate; if the rate is unexpected, check the network between the two machines',
    ...shortage('link')
  },
  BrokenLink: {
    severity: 'warning',
    alertMinutes: 2,
    remedy:
      'check the firewall, routes and MTU between the two machines; traffic returns to the direct link once it is stable',
    ...shortage('detour')
  },
  BackendDetour: {
    severity: 'warning',
    alertMinutes: 2,
    remedy: 'check the firewall, routes and MTU between the back end and the peer port of the node',
    ...perNode(({ nodeId, backendDetours }) =>
      backendDetours.map(({ name, host, target }) => ({
        subject: `${name} to ${target}`,
        text: `back end ${name} at ${host} has a broken link to ${target}: traffic takes a detour through ${nodeId}`
      }))
    )
  }
})

const watermark = (resource: string, name: string) =>
  perNode(({ metrics }) => {
    const share = metrics[`recent_${resource}_ratio`] ?? 0
    const isAbove = share > (metrics[`${resource}_watermark_ratio`] ?? 1)
    return isAbove && `is on a machine with ${Math.floor(100 * share)} % ${name} usage`
  })

const capacity = topic('capacity', {
  SlowAcknowledgements: {
    severity: 'notice',
    alertMinutes: 5,
    remedy: 'compare disk writes and event loop delay; add a set if load is the cause',
    ...perNode(
      ({ metrics: { recent_ack_p99_ms: p99Ms = 0 } }) =>
        p99Ms > slowAckMs && 'takes over half a second for more than 1 % of its messages'
    )
  },
  GatewayNearLimit: {
    severity: 'warning',
    alertMinutes: 5,
    remedy: 'add a gateway, or raise `limits.connectionsPerTransfer` and the open file limit',
    ...perNode(({ transfers }) =>
      transfers.flatMap(({ id, connections, connectionsLimit: limit }) => {
        const text = `gateway ${id} has ${connections} of at most ${limit} connections`
        return limit > 0 && connections > connectionsWatermark * limit ? { subject: id, text } : []
      })
    )
  },
  GatewayOverloaded: {
    severity: 'notice',
    alertMinutes: 5,
    remedy: 'add a set, or a gateway if its process uses a whole core',
    ...perNode(
      ({ metrics }) => metrics.recent_shed_rate && 'is rejecting messages because of overload'
    )
  },
  MemoryAboveWatermark: {
    severity: 'notice',
    alertMinutes: 10,
    remedy: 'add memory, or lower `storage.cacheBytes`',
    ...watermark('memory', 'memory')
  },
  CpuAboveWatermark: {
    severity: 'notice',
    alertMinutes: 10,
    remedy: 'move other programs away, or add a machine',
    ...watermark('cpu', 'CPU')
  }
})

function spaceText({ nodeId, metrics }: NodeStatus): string {
  const { disk_free_bytes: freeBytes = 0, disk_reserve_bytes: reserveBytes = 0 } = metrics
  return `${mebibytes(freeBytes)} free at node ${nodeId}, but storage.reserveBytes is ${mebibytes(reserveBytes)}`
}

const disks = topic('disks', {
  DiskNearlyFull: {
    severity: 'critical',
    impact: 'delays',
    alertMinutes: 1,
    remedy: 'free disk space: below the reserve, routers reject messages',
    ...perNode(report => {
      const { nodeId: subject, metrics, routers } = report
      const sets = routers.flatMap(({ set, raft }) => (raft?.role === 'leader' ? set : []))
      return metrics.disk_nearly_full && [{ subject, text: spaceText(report), sets }]
    })
  },
  DiskAboveWatermark: {
    severity: 'warning',
    alertMinutes: 5,
    remedy: 'free some space, enlarge the disk, or add a set',
    ...perNode(report => {
      const { nodeId: subject, metrics } = report
      const { disk_free_bytes: freeBytes, disk_reserve_bytes: reserveBytes = 0 } = metrics
      if (freeBytes === undefined || metrics.disk_nearly_full) return false
      if (freeBytes < 2 * reserveBytes) return [{ subject, text: spaceText(report) }]
      const share = diskShareOf(metrics) ?? 0
      const text = `the disk of node ${subject} is ${Math.floor(share * 100)} % full`
      return share > (metrics.disk_watermark_ratio ?? 1) && [{ subject, text }]
    })
  },
  DiskFillsUp: {
    severity: 'warning',
    alertMinutes: 60,
    remedy: 'set or shorten `retention.maxAgeMs`, enlarge the disk, or add a set on other machines',
    find: facts =>
      diskOutlooks(facts).flatMap(outlook => {
        const text = `${outlookText(outlook)}: it grows by ${mebibytes(outlook.growthBytesPerDay ?? 0)} a day`
        return outlook.isUrgent ? { subject: outlook.node, text } : []
      })
  }
})

/** Checks that there is enough disk space, CPU, memory and network capacity. */
export const resourceChecks: Check[] = [resources, capacity, disks].flat()
