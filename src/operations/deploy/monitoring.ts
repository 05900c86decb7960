import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { hostPort, RingsetError } from '@ringset/base'
import { type ClusterConfig, type NodeConfig, portsOf } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { hostsOf, pathsOf, type Setup } from './deploy-folder.ts'
import { keptAuthority } from './kept-authority.ts'
import { listenLines, monitorUrl } from './nginx.ts'
import { render } from './templates.ts'

/*
 * The nodes and node_exporter listen on loopback. On each machine, nginx forwards their metrics to
 * a Prometheus that has a client certificate. These certificates have their own CA, so a
 * stolen one gives no access to the cluster.
 */

/**
 * The monitoring ports. `proxy` is nginx's port, on all addresses. `exporter` is node_exporter's
 * port.
 */
export const monitoringPorts = { proxy: 7050, exporter: 7051 }

const serverName = 'ringset-metrics'
const hostPath = '/host'
const nodePath = ({ id }: NodeConfig): string => `/nodes/${id}`

type Files = Record<string, string>

export interface Monitoring {
  /** The self-contained `monitoring` folder for Prometheus. */
  readonly scraperFiles: Files
  /**
   * The monitoring files of a machine, by their paths in its folder. They include `scraperFiles`.
   */
  filesOf(host: string): Files
}

/**
 * Plans a deployment's monitoring files, and creates the certificates on the first call. Throws
 * CONFIG_INVALID.
 */
export async function planMonitoring(
  directory: string,
  config: ClusterConfig,
  setup: Setup
): Promise<Monitoring> {
  mustLeavePortsFree(config)
  const folder = pathsOf(directory).metricsKeys
  const authority = await keptAuthority(join(folder, 'authority.pem'))
  const server = await authority.issue(join(folder, 'proxy.pem'), {
    role: 'node',
    name: serverName
  })
  const client = await authority.issue(join(folder, 'client.pem'), {
    role: 'backend',
    name: 'prometheus'
  })
  const shipped = (name: string) =>
    readFileSync(packagePath('cluster-configs', 'monitoring', name), 'utf8')
  const name = JSON.stringify(config.cluster.name)
  const scraperFiles = {
    'monitoring/prometheus.yml': render('monitoring/prometheus.yml', { name, serverName }),
    ...targetFiles(config, setup),
    'monitoring/alerts.yml': shipped('alerts.yml'),
    'monitoring/dashboard.json': shipped('dashboard.json'),
    'monitoring/ca.pem': authority.certificate,
    'monitoring/client.pem': client
  }
  const exporter = render('monitoring/node-exporter.sh', { port: monitoringPorts.exporter })
  return {
    scraperFiles,
    filesOf: host => ({
      ...scraperFiles,
      'monitoring/node-exporter.sh': exporter,
      'proxy/metrics.conf': nginxServer(config.nodes.filter(node => node.host === host)),
      'proxy/metrics.pem': server,
      'proxy/metrics-ca.pem': authority.certificate
    })
  }
}

function mustLeavePortsFree({ nodes }: ClusterConfig): void {
  const reserved = Object.values(monitoringPorts)
  for (const node of nodes) {
    const taken = portsOf(node).find(({ port }) => reserved.includes(port))
    if (taken === undefined) continue
    const text = `node ${node.id} must not use port ${taken.port}: a deployment serves its metrics at ports ${reserved.join(' and ')}`
    throw new RingsetError('CONFIG_INVALID', text)
  }
}

/** The targets to scrape, in the format of Prometheus's file-based service discovery. */
function targetFiles(config: ClusterConfig, setup: Setup): Files {
  const targetOf = (machine: string, path: string, labels: object) => ({
    targets: [hostPort(machine, monitoringPorts.proxy)],
    labels: { __metrics_path__: path, cluster: config.cluster.name, machine, ...labels }
  })
  const nodes = config.nodes
    .filter(({ monitorPort }) => monitorPort !== undefined)
    .map(node => targetOf(node.host, nodePath(node), { instance: node.id, node: node.id }))
  const hosts = hostsOf(config, setup).map(host => targetOf(host, hostPath, { instance: host }))
  const textOf = (targets: object): string => `${JSON.stringify(targets, undefined, 2)}\n`
  return { 'monitoring/nodes.json': textOf(nodes), 'monitoring/hosts.json': textOf(hosts) }
}

function nginxServer(nodes: readonly NodeConfig[]): string {
  const location = (path: string, url: string): string =>
    `    location = ${path} { proxy_pass ${url}/metrics; }`
  const locations = [
    ...nodes.flatMap(node => {
      const url = monitorUrl(node)
      return url === undefined ? [] : location(nodePath(node), url)
    }),
    location(hostPath, `http://127.0.0.1:${monitoringPorts.exporter}`)
  ]
  return render('monitoring/nginx.conf', {
    listen: listenLines(monitoringPorts.proxy, ' ssl'),
    locations: locations.join('\n')
  })
}
