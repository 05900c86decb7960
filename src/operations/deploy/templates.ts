import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { assert, RingsetError } from '../../base/errors.ts'
import { hostPort } from '../../base/host-port.ts'
import { version } from '../../base/version.ts'
import { packagePath } from '../../config/package-path.ts'
import type { ClusterConfig, NodeConfig } from '../../config/schema/schema.ts'
import { nodeServerName } from '../../net/tls/credential.ts'
import type { ProcessLayout } from './processes.ts'

export interface Layout {
  readonly name: string
  readonly hosts: readonly string[]
  /** An origin: `https://host[:port]`. */
  readonly publicUrl: string
  readonly sets: number
  /** Default: `machine`. */
  readonly processes?: ProcessLayout
  /** Addresses or networks of the proxies. */
  readonly proxies: readonly string[]
  /** Whether the public name accepts MQTT, at port 8883. Default: true. */
  readonly mqtt?: boolean
}

interface PlannedNode {
  readonly id: string
  readonly ports: { readonly peer: number; readonly control: number; readonly monitor: number }
  readonly roles: string[]
}

/** The ranges of ports have room for this number. */
export const setsMax = 50
/** Of each group. Further machines have no replica of it. */
const replicasMax = { arbiter: 5, router: 3 }
const gatewayPath = '/gateway/'
const publicMqttPort = 8883
/** The highest value that nginx accepts. */
const connectionsPerAddressMax = 65_535

/** A file of cluster-configs/deploy, with a value for each `{{name}}`. */
export function render(file: string, values: Readonly<Record<string, unknown>> = {}): string {
  const template = readFileSync(packagePath('cluster-configs', 'deploy', file), 'utf8')
  return template.replaceAll(/\{\{(\w+)\}\}/g, (_, name: string) => {
    assert(values[name] !== undefined, 'a template has all its values', { file, name })
    return String(values[name])
  })
}

/** The first configuration of a deployment. */
export function clusterFile(layout: Layout): string {
  const sets = Array.from({ length: layout.sets }, (_, i) => `  - id: s${i + 1}`)
  return render('cluster.yaml', {
    name: JSON.stringify(layout.name),
    publicUrl: JSON.stringify(layout.publicUrl),
    proxies: JSON.stringify(layout.proxies),
    sets: sets.join('\n'),
    nodes: layout.hosts.flatMap((_, i) => nodeLines(layout, i)).join('\n')
  })
}

/** The nodes of one machine. The first one has the same name and ports in each layout. */
function planNodes(layout: Layout, index: number): PlannedNode[] {
  const { hosts, sets, publicUrl, mqtt = true, processes = 'machine' } = layout
  const mqttAddress = JSON.stringify(`mqtts://${new URL(publicUrl).hostname}:${publicMqttPort}`)
  const number = index + 1
  // An even number of arbiters tolerates no more failures than one less.
  const arbiters = Math.min(replicasMax.arbiter, hosts.length - 1 + (hosts.length % 2))
  const roles = [
    `entry, id: e${number}, httpPort: 7080`,
    `api, id: api${number}, httpPort: 7090, grpcPort: 7091`
  ]
  if (index < arbiters) roles.unshift(`arbiter, replica: ${number}`)
  const nodes = [{ id: `m${number}`, ports: { peer: 7001, control: 7011, monitor: 7041 }, roles }]
  const addNode = (name: string, offset: number): string[] => {
    const ports = { peer: 7401 + offset, control: 7501 + offset, monitor: 7601 + offset }
    const node: PlannedNode = { id: `m${number}-${name}`, ports, roles: [] }
    nodes.push(node)
    return node.roles
  }
  for (let i = 0; i < sets; i++) {
    const set = `s${i + 1}`
    const gateway = `${set}-t${number}`
    // Only sets with a replica here get processes, so more machines do not mean more on each.
    let target = roles
    // Each set begins at another machine.
    if ((index + hosts.length - (i % hosts.length)) % hosts.length < replicasMax.router) {
      if (processes !== 'machine') target = addNode(set, i)
      target.push(`router, set: ${set}, replica: ${number}`)
      if (processes === 'gateway') target = addNode(`${set}-gateway`, setsMax + i)
    }
    const address = JSON.stringify(`${publicUrl.replace(/^https/, 'wss')}${gatewayPath}${gateway}`)
    const ports = `wsPort: ${7131 + i}, wsAddress: ${address}, relayPort: ${7301 + i}`
    const mqttPorts = mqtt ? `, mqttPort: ${7251 + i}, mqttAddress: ${mqttAddress}` : ''
    target.push(`transfer, id: ${gateway}, set: ${set}, ${ports}${mqttPorts}`)
    target.push(`logic, id: ${set}-l${number}, set: ${set}`)
  }
  return nodes
}

function nodeLines(layout: Layout, index: number): string[] {
  const host = layout.hosts[index]!
  return planNodes(layout, index).flatMap(({ id, ports, roles }) => [
    `  - id: ${id}`,
    `    host: ${JSON.stringify(host)}`,
    // On its own machine, a name often means loopback.
    ...(isIP(host) === 0 ? ['    listenHost: 0.0.0.0'] : []),
    `    zone: machine-${index + 1}`,
    `    peerPort: ${ports.peer}`,
    `    controlPort: ${ports.control}`,
    `    monitorPort: ${ports.monitor}`,
    '    roles:',
    ...roles.map(role => `      - { role: ${role} }`)
  ])
}

/** Throws CONFIG_INVALID if the configuration is not one for this proxy. */
export function nginxFile({ entry, tls, nodes, limits, presence }: ClusterConfig): string {
  if (entry.publicUrl === undefined || !tls.useNodeCertificate) {
    const text = 'a deployment needs `entry.publicUrl` and `tls.useNodeCertificate`'
    throw new RingsetError('CONFIG_INVALID', text)
  }
  const url = new URL(entry.publicUrl)
  const entries: string[] = []
  const apis: string[] = []
  const gateways: string[] = []
  for (const { host, roles } of nodes) {
    for (const role of roles) {
      if (role.role === 'entry') entries.push(`    server ${hostPort(host, role.httpPort)};`)
      if (role.role === 'api') apis.push(`    server ${hostPort(host, role.httpPort)};`)
      if (role.role !== 'transfer' || role.wsPort === undefined) continue
      const path = `${gatewayPath}${role.id}`
      if (!role.wsAddress?.endsWith(path)) {
        const text = `the \`wsAddress\` of gateway ${role.id} must be wss://${url.host}${path}`
        throw new RingsetError('CONFIG_INVALID', text)
      }
      const target = hostPort(host, role.wsPort)
      gateways.push(`      location = ${path} { proxy_pass https://${target}; }`)
    }
  }
  const connectionsPerAddress = Math.min(limits.connectionsPerAddress, connectionsPerAddressMax)
  return render('nginx.conf', {
    mqtt: nginxMqtt(nodes, url.hostname, connectionsPerAddress),
    entries: entries.join('\n'),
    // An upstream needs a server.
    apis: apis.join('\n') || '    server 127.0.0.1:7090 down;',
    gateways: gateways.join('\n'),
    listen: `    listen ${url.port || 443} ssl;`,
    serverName: url.hostname,
    nodeServerName,
    connectionsPerAddress,
    idleSeconds: Math.ceil((2 * presence.heartbeatMaxMs) / 1_000) + 60
  })
}

/** Leads to the gateways whose `mqttAddress` has the public name. Empty if there are none. */
function nginxMqtt(
  nodes: readonly NodeConfig[],
  publicName: string,
  connectionsPerAddress: number
): string {
  const prefix = `mqtts://${publicName}:`
  const gateways: string[] = []
  const listen = new Set<string>()
  for (const { host, roles } of nodes) {
    for (const role of roles) {
      if (role.role !== 'transfer' || role.mqttPort === undefined) continue
      if (!role.mqttAddress?.startsWith(prefix)) continue
      gateways.push(`    server ${hostPort(host, role.mqttPort)};`)
      listen.add(`    listen ${role.mqttAddress.slice(prefix.length)} ssl so_keepalive=on;`)
    }
  }
  if (gateways.length === 0) return ''
  return render('nginx-mqtt.conf', {
    gateways: gateways.join('\n'),
    listen: [...listen].join('\n'),
    nodeServerName,
    connectionsPerAddress
  })
}

/** The systemd units of a machine, by file name. */
export function unitFiles(
  nodes: readonly NodeConfig[],
  filesFolder?: string
): Record<string, string> {
  const hardening = render('hardening.conf').trim()
  // With the hyphen, a node also starts while the folder is not mounted.
  const writable = filesFolder
    ? `ReadWritePaths=${JSON.stringify(`-${filesFolder}`).replaceAll('%', '%%')}\n`
    : ''
  const units = nodes.map(({ id }, i) => [
    i === 0 ? 'ringset.service' : `ringset-node-${id}.service`,
    render('ringset.service', { node: id, hardening: writable + hardening })
  ])
  const proxy = render('ringset-proxy.service', { hardening })
  const target = render('ringset.target', { units: units.map(([name]) => name).join(' ') })
  return { ...Object.fromEntries(units), 'ringset.target': target, 'ringset-proxy.service': proxy }
}

export function composeFile(nodes: readonly NodeConfig[], filesFolder?: string): string {
  const services = nodes.flatMap(({ id, monitorPort }, i) => {
    const probe = `fetch('http://127.0.0.1:${monitorPort}/readyz').then(r => process.exit(+!r.ok))`
    return [
      `  ${id}:`,
      '    <<: *node',
      // The nodes share one image, which is built once.
      i === 0 ? '    build: { context: ., dockerfile: Containerfile }' : '    pull_policy: never',
      `    command: [node, run, "${id}", --config, /etc/ringset/cluster.yaml]`,
      ...(monitorPort === undefined
        ? []
        : [`    healthcheck: { test: [CMD, node, -e, "${probe}"] }`])
    ]
  })
  const volumes = ['data:/var/lib/ringset']
  // Compose replaces variables that begin with a dollar sign.
  if (filesFolder) volumes.push(`${filesFolder}:${filesFolder}`.replaceAll('$', () => '$$'))
  return render('compose.yaml', {
    version,
    volumes: volumes.map(volume => `    - ${JSON.stringify(volume)}`).join('\n'),
    services: services.join('\n')
  })
}
