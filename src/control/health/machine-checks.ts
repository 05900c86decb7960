/*
 * Faults of a node's machine. A running node reports them in its metrics. A node that such a fault
 * keeps from starting reports it as `NodeSample.fault`.
 */

import { type DiskFault, diskFaults, diskFaultText } from '#config/guarantees/disk-faults.ts'
import { advice } from '#config/guarantees/supervisors.ts'
import { type Check, type CheckBody, topic } from './check.ts'

function perFault(fault: string, gauge: string, textOf: (node: string) => string) {
  const find: Check['find'] = ({ nodes }) =>
    nodes
      .filter(node => node.fault === fault || node.status?.metrics[gauge])
      .map(({ id }) => ({ subject: id, text: textOf(`node ${id}`) }))
  return { severity: 'critical', alertMinutes: 1, scope: 'node', find } as const
}

function diskCheck(fault: DiskFault): CheckBody {
  const { gauge, remedy } = diskFaults[fault]
  return { remedy, ...perFault(fault, gauge, node => diskFaultText(fault, node)) }
}

const disks = topic('disks', {
  DiskFull: diskCheck('DiskFull'),
  DiskOutOfInodes: diskCheck('DiskOutOfInodes'),
  DiskReadOnly: diskCheck('DiskReadOnly')
})

const descriptors = topic('file-limit', {
  DescriptorsExhausted: {
    remedy: 'raise the limit (`ulimit -n`, LimitNOFILE, fs.file-max), and restart the node',
    ...perFault(
      'DescriptorsExhausted',
      'descriptors_exhausted',
      node => `${node} has no free file descriptors`
    )
  }
})

const proxies = topic('proxies', {
  // Other nodes must report this too, because Prometheus reaches a machine through its proxy.
  ProxyDown: {
    severity: 'critical',
    impact: 'refusals',
    alertMinutes: 1,
    remedy: 'read the log of the proxy, and start it',
    find: ({ reports }) =>
      reports
        .filter(({ metrics }) => metrics.proxy_down)
        .map(({ nodeId, supervisor, configurationId }) => ({
          subject: nodeId,
          text: `the proxy in front of node ${nodeId} is not responding`,
          ...(configurationId && { remedy: `start it; see ${advice(supervisor).proxyState}` })
        }))
  }
})

export const machineChecks: Check[] = [disks, descriptors, proxies].flat()
