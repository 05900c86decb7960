/*
 * A node that cannot start on its disk would be restarted every second, and its operator would only
 * learn that it is down. So the process stays, serves nothing but the reason on its control and
 * monitor ports, and exits when the disk is usable again.
 */

import { noMetrics, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { type ClusterConfig, listenHostOf, type NodeConfig } from '@ringset/control/config'
import { forEachCall, startControlServer } from '@ringset/control/interface'
import { diskFaultAt, diskFaultText } from '@ringset/control/machine'
import { metricHelp } from '../monitor/metric-help.ts'
import { openMonitorPort } from '../monitor/monitor-port.ts'
import { NodeSecrets } from '../node-secrets.ts'
import { Exposition } from '../observe/exposition.ts'
import { createLog } from '../observe/log.ts'

export interface AwaitDiskOptions {
  readonly config: ClusterConfig
  readonly node: NodeConfig
  readonly folder: string
  readonly secretsDirectory: string
  readonly signal: AbortSignal
}

const pollMs = 1_000

/** Resolves when the disk has no fault, or on abort. The caller must then exit the process. */
export async function awaitDisk(options: AwaitDiskOptions): Promise<void> {
  const { config, node, folder, secretsDirectory, signal } = options
  const first = diskFaultAt(folder)
  if (first === undefined) return
  let fault = first
  const text = () => diskFaultText(fault, `node ${node.id}`)
  const log = createLog({ level: config.log.level, base: { node: node.id } })
  // Callers treat the node like any other that is down, and turn to the next one.
  const refuse = (): never => {
    throw new RingsetError('UNREACHABLE', text(), { fault })
  }
  await startControlServer({
    host: listenHostOf(node),
    port: node.controlPort,
    credential: new NodeSecrets(secretsDirectory, node.id, log, noMetrics).credential,
    log,
    serveApi: refuse,
    source: { ...forEachCall(() => refuse), sight: refuse, confirmLease: refuse }
  })
  if (node.monitorPort !== undefined) {
    await openMonitorPort({
      at: { host: node.monitorHost, port: node.monitorPort },
      clock: { nowMs: () => performance.now(), wallMs: () => Date.now() },
      log,
      unreadiness: () => [text()],
      metrics() {
        const out = new Exposition({ cluster: config.cluster.name, node: node.id }, metricHelp([]))
        out.gauge('health_finding', 1, { code: fault, severity: 'critical', subject: node.id })
        return out.text()
      }
    })
  }
  log.warn('waiting_for_disk', { fault })
  while (!signal.aborted) {
    await pause(pollMs, signal)
    const present = diskFaultAt(folder)
    if (present === undefined) return
    fault = present
  }
}
