import { version } from '@ringset/base'
import { Relay } from '@ringset/services/relay'
import { metricHelp } from '../monitor/metric-help.ts'
import { openMonitorPort } from '../monitor/monitor-port.ts'
import { addProcess } from '../monitor/node-metrics.ts'
import { Exposition } from '../observe/exposition.ts'
import { createLog } from '../observe/log.ts'
import { createMetrics, type MetricsRegistry } from '../observe/metrics.ts'

/**
 * Starts a relay in this process, with its log and monitoring port. Rejects with the errors of
 * `Relay.start`.
 */
export async function runRelay(folder: string): Promise<{ stop(): Promise<void> }> {
  const log = createLog({ level: 'info' })
  const metrics = createMetrics()
  const clock = { nowMs: () => performance.now(), wallMs: Date.now }
  const relay = await Relay.start(folder, { clock, log, metrics })
  const { id, tcpPort, wsPort, linkPort, monitorHost: host, monitorPort: port } = relay.config
  const answers = {
    metrics: () => metricsText(relay, metrics),
    unreadiness: () => (relay.status().gateways > 0 ? [] : ['the relay cannot reach any gateway'])
  }
  const opening = port && openMonitorPort({ at: { host, port }, clock, log, ...answers })
  const monitor = await Promise.resolve(opening || undefined).catch(async error => {
    await relay.close()
    throw error
  })
  log.info('relay_started', { relay: id, version, tcpPort, wsPort, linkPort })
  return {
    stop: async () => {
      await Promise.all([relay.close(), monitor?.close()])
      log.info('relay_stopped', { relay: id })
    }
  }
}

function metricsText(relay: Relay, metrics: MetricsRegistry): string {
  const { cluster, id } = relay.config
  const out = new Exposition({ cluster, node: id }, metricHelp([]))
  const { connections, links, gateways } = relay.status()
  out.gauge('build_info', 1, { version })
  out.gauge('ready', gateways > 0)
  out.gauge('relay_connections', connections)
  out.gauge('relay_links', links)
  out.gauge('relay_gateways', gateways)
  addProcess(out)
  const { counters, gauges } = metrics.values()
  for (const [name, value] of counters) out.counter(name, value)
  for (const [name, value] of gauges) out.gauge(name, value)
  for (const [name, buckets] of metrics.distributions()) out.histogram(name, buckets)
  return out.text()
}
