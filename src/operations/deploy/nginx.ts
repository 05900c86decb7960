import { isIP } from 'node:net'
import { hostPort, RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  hasSites,
  innerProxyPort,
  installed,
  type NodeConfig,
  storePorts
} from '@ringset/control/config'
import { nodeServerName } from '@ringset/net'
import { hostsOf, type Setup } from './deploy-folder.ts'
import { bucket } from './seaweedfs.ts'
import { gatewayPath, proxiedTcpPort, render } from './templates.ts'

export interface ProxyOptions extends Setup {
  /** This proxy's machine. */
  readonly host: string
  /** The ACME account's thumbprint, if there is an account. */
  readonly thumbprint: string | undefined
}

/** The highest value that nginx accepts. */
const connectionsPerAddressMax = 65_535

/** The fraction of one client address's requests whose bodies nginx may buffer in memory. */
const bufferedShare = 1 / 5
/** The lower bound when `bufferedShare` is applied, so that a low limit is not reduced further. */
const bufferedMin = 1_000

/**
 * With several machines, nginx must fail over quickly, and must not keep idle connections to a
 * failed machine. With a single machine, a short timeout would only turn load spikes into errors.
 */
const upstreamTimeouts = {
  withFailover: { connectSeconds: 2, keepaliveSeconds: 1 },
  alone: { connectSeconds: 10, keepaliveSeconds: 20 }
} as const

/** The maximum number of local nodes that a proxy queries for drained zones. */
const monitorsMax = 2

const everywhere = ['0.0.0.0', '::']

/** A placeholder, because an nginx upstream must have at least one server. */
const noServer = '    server 127.0.0.1:7090 down;'

/** The configuration block that the operator adds to their own web server. */
export function webServerBlock(behind: NonNullable<Setup['behind']>, publicUrl: string): string {
  const { host, hostname, port } = new URL(publicUrl)
  return render(`behind/${behind}.conf`, {
    host,
    hostname,
    port: port || 443,
    innerPort: innerProxyPort
  }).trimEnd()
}

export function listenPorts(nginx: string): number[] {
  return nginx.match(/(?<=^ +listen (127\.0\.0\.1:)?)\d+(?=[ ;])/gm)!.map(Number)
}

/** The ports of the nodes to which this configuration passes requests. */
export function upstreamPorts(nginx: string): number[] {
  return [...new Set(nginx.match(/(?<=^ +server \S+:)\d+(?=[ ;])/gm)!.map(Number))]
}

/**
 * Generates a machine's proxy files. Throws CONFIG_INVALID if a gateway has a different public
 * address.
 */
export function proxyFiles(config: ClusterConfig, options: ProxyOptions) {
  // Use loopback for local nodes, because a machine may be unable to reach its own public address.
  const nodes = config.nodes.map(node =>
    node.host === options.host && everywhere.includes(node.listenHost!)
      ? { ...node, host: '127.0.0.1' }
      : node
  )
  const own = config.nodes.filter(({ host }) => host === options.host)
  const site = hasSites(config) ? own[0]?.zone : undefined
  const names = hostsOf(config, options).filter(host => isIP(host) === 0)
  return {
    'proxy/nginx.conf': nginxFile({ ...config, nodes }, options, site, own),
    'proxy/proxy.sh': render('proxy.sh', { names: names.join(' ') }),
    'proxy/drains.sh': render('../helm/ringset/files/drains.sh')
  }
}

export function listenLines(port: string | number, rest = ''): string {
  return `    listen ${port}${rest};\n    listen [::]:${port}${rest};`
}

/** An upstream `server` line. drains.sh uses its trailing comment to find a node's servers. */
function serverLine({ id, host }: NodeConfig, port: number, flags = ''): string {
  return `    server ${hostPort(host, port)}${flags}; # node ${id}`
}

/**
 * The upstream lines for one server. nginx avoids a server for 10 s after a failure. If all servers
 * have failed, it falls back to each server's second line. A server that is not preferred has only
 * that line.
 */
function serverLines(node: NodeConfig, port: number, isFar: boolean): string {
  const second = serverLine(node, port, ' backup max_fails=0')
  return isFar ? second : `${serverLine(node, port)}\n${second}`
}

/**
 * Returns the node's monitoring URL as seen from its own machine, or undefined if it has no
 * monitoring port.
 */
export function monitorUrl({ monitorHost, monitorPort }: NodeConfig): string | undefined {
  const host = everywhere.includes(monitorHost) ? '127.0.0.1' : monitorHost
  return monitorPort === undefined ? undefined : `http://${hostPort(host, monitorPort)}`
}

/** The URLs at which drains.sh asks for the drained nodes. */
function monitorUrls(nodes: readonly NodeConfig[]): string[] {
  const urls = nodes.flatMap(node => monitorUrl(node) ?? [])
  return urls.slice(0, monitorsMax).map(url => `${url}/drained`)
}

/**
 * The nodes with a role that a proxy tries first: those on its machine, or else in its site. nginx
 * cannot route around a failure, so a request to another machine would hang while their link is
 * broken.
 */
function preferredNodes(
  nodes: readonly NodeConfig[],
  wanted: string,
  own: readonly NodeConfig[],
  site: string | undefined
): NodeConfig[] {
  const all = nodes.filter(({ roles }) => roles.some(({ role }) => role === wanted))
  const onMachine = all.filter(node => own.some(({ id }) => id === node.id))
  const inSite = all.filter(({ zone }) => zone === site)
  return [onMachine, inSite].find(({ length }) => length > 0) ?? all
}

function nginxFile(
  { cluster, entry, nodes, limits, presence }: ClusterConfig,
  options: ProxyOptions,
  site: string | undefined,
  own: readonly NodeConfig[]
): string {
  const { thumbprint } = options
  const url = new URL(entry.publicUrl!)
  const entries: string[] = []
  const apis: string[] = []
  const syncs: string[] = []
  const gateways: string[] = []
  const gatewayUpstreams: string[] = []
  for (const node of nodes) {
    const { host, roles } = node
    for (const role of roles) {
      const isFar = !preferredNodes(nodes, role.role, own, site).includes(node)
      if (role.role === 'entry') entries.push(serverLines(node, role.httpPort, isFar))
      if (role.role === 'api') {
        apis.push(serverLines(node, role.httpPort, isFar))
        // Set `max_fails=0`, so that an outage of one user's set does not take the server out of
        // rotation for everyone.
        syncs.push(serverLine(node, role.httpPort, ' max_fails=0'))
      }
      if (role.role !== 'transfer' || role.wsPort === undefined) continue
      const path = `${gatewayPath}${role.id}`
      if (!role.wsAddress?.endsWith(path)) {
        const text = `the \`wsAddress\` of gateway ${role.id} must be wss://${url.host}${path}`
        throw new RingsetError('CONFIG_INVALID', text)
      }
      const name = `ringset_gateway_${role.id}`
      const target = hostPort(host, role.wsPort)
      gatewayUpstreams.push(render('nginx-gateway.conf', { name, target }))
      gateways.push(`      location = ${path} { proxy_pass https://${name}; }`)
    }
  }
  const common = {
    nodeServerName,
    connectionsPerAddress: connectionsPerAddressOf(limits),
    certificate: thumbprint ? installed.issued : 'certificate.pem',
    key: thumbprint ? installed.issued : 'key.pem'
  }
  const acme = { ...common, thumbprint, origin: url.origin, listen: listenLines(80) }
  return render('nginx.conf', {
    ...common,
    ...upstreamTimeouts[entries.length > 1 ? 'withFailover' : 'alone'],
    ...nginxLimits(limits, cluster.proxies),
    servers: (thumbprint ? render('nginx-acme.conf', acme) : '') + nginxStore(nodes, options, site),
    downloads: options.seaweedfs ? render('store/nginx-location.conf', { bucket }) : '',
    streams: nginxStreams(nodes, url, common),
    monitors: monitorUrls(own).join(' '),
    entries: entries.join('\n'),
    apis: apis.join('\n') || noServer,
    syncs: syncs.join('\n') || noServer,
    gateways: gateways.join('\n'),
    gatewayUpstreams: gatewayUpstreams.join(''),
    listen: options.behind
      ? render('behind/listen.conf', { innerPort: innerProxyPort }).trimEnd()
      : listenLines(url.port || 443, ' ssl http2'),
    serverName: url.hostname,
    idleSeconds: Math.ceil((2 * presence.heartbeatMaxMs) / 1_000) + 60
  })
}

function connectionsPerAddressOf(limits: ClusterConfig['limits']): number {
  return Math.min(limits.connectionsPerAddress, connectionsPerAddressMax)
}

/** The limits on each client address. The Helm chart uses the same two files. */
function nginxLimits(limits: ClusterConfig['limits'], exemptNetworks: readonly string[]) {
  const connectionsPerAddress = connectionsPerAddressOf(limits)
  const values = {
    exemptNetworks: exemptNetworks.map(network => `\n    ${network} 1;`).join(''),
    requestsPerSecond: limits.requestsPerSecondPerAddress,
    connectionsPerAddress,
    bufferedPerAddress: Math.max(bufferedMin, Math.ceil(bufferedShare * connectionsPerAddress))
  }
  return {
    limitZones: render('../helm/ringset/files/limit-zones.conf', values),
    limits: render('../helm/ringset/files/limits.conf', values)
  }
}

/**
 * Routes to the gateways whose `mqttAddress` or `tcpAddress` has the public name. Empty if there
 * are none. Any gateway accepts any MQTT user, so those share one server.
 */
function nginxStreams(nodes: readonly NodeConfig[], url: URL, common: object): string {
  const streams = new Map<string, { targets: string[]; ports: Set<number> }>()
  const add = (name: string, port: number, target: string): void => {
    const { targets, ports } = streams.getOrInsert(name, { targets: [], ports: new Set() })
    targets.push(target)
    ports.add(port)
  }
  const mqttPrefix = `mqtts://${url.hostname}:`
  for (const node of nodes) {
    for (const role of node.roles) {
      if (role.role !== 'transfer') continue
      const { mqttPort, mqttAddress, tcpPort } = role
      // nginx treats a rejected client as a gateway failure.
      if (mqttPort && mqttAddress?.startsWith(mqttPrefix))
        add(
          'mqtt',
          Number(mqttAddress.slice(mqttPrefix.length)),
          serverLines(node, mqttPort, false)
        )
      const port = proxiedTcpPort(role, url.href)
      if (port) add(`tcp_${port}`, port, `    server ${hostPort(node.host, tcpPort!)};`)
    }
  }
  const blocks = [...streams].map(([name, { targets, ports }]) => {
    const listen = [...ports].map(port => listenLines(port, ' ssl so_keepalive=on')).join('\n')
    return `  upstream ringset_${name} {\n${targets.join('\n')}\n  }\n  server {\n${listen}\n    proxy_pass ringset_${name};\n  }\n`
  })
  return streams.size === 0
    ? ''
    : render('nginx-streams.conf', { servers: blocks.join(''), ...common })
}

/**
 * The part of the nginx configuration for SeaweedFS. It prefers one machine, the nearest, so that a
 * node reads what it has written.
 */
function nginxStore(
  nodes: readonly NodeConfig[],
  { seaweedfs, host: own }: ProxyOptions,
  site: string | undefined
): string {
  if (seaweedfs === undefined) return ''
  const isNear = (host: string) =>
    site !== undefined && nodes.some(node => node.host === host && node.zone === site)
  const preferred = seaweedfs.includes(own) ? own : (seaweedfs.find(isNear) ?? seaweedfs[0])
  const servers = seaweedfs.map(host => {
    const address = hostPort(host === own ? '127.0.0.1' : host, storePorts.s3)
    // Set `max_fails=0`, so that one failed request does not take the last healthy machine out of
    // rotation.
    return `    server ${address}${host === preferred ? '' : ' backup'} max_fails=0;`
  })
  const values = { servers: servers.join('\n'), port: storePorts.proxy, nodeServerName }
  return render('store/nginx-server.conf', values)
}
