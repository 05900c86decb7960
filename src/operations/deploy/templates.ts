import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { assert } from '@ringset/base'
import type { RoleConfig } from '@ringset/control/config'
import { packagePath } from '@ringset/control/machine'
import { type ProcessLayout, replicasMax, setsMax } from './processes.ts'
import { homeOf, spreadOverSites } from './sites.ts'

export interface Layout {
  readonly name: string
  readonly hosts: readonly string[]
  /** The site of each host. Without it, each machine is a zone of its own. */
  readonly zones?: readonly string[] | undefined
  /** An origin: `https://host[:port]`. */
  readonly publicUrl: string
  readonly sets: number
  /** Default: `machine`. */
  readonly processes?: ProcessLayout
  /** Addresses or networks of the proxies. */
  readonly proxies: readonly string[]
  /** Whether the public name accepts MQTT, at port 8883. Default: true. */
  readonly mqtt?: boolean
  /** Whether the public name accepts TCP with TLS, at a port for each gateway. */
  readonly tcp?: boolean | undefined
  /** A host that is a public address, which the provider may implement with NAT. */
  readonly publicHost?: string | undefined
}

/** A machine's part in the cluster layout. */
export interface Machine extends Pick<Layout, 'publicUrl' | 'mqtt' | 'tcp' | 'proxies'> {
  readonly host: string
  /** Used in the machine's names and as its replica id. */
  readonly number: number
  readonly zone?: string | undefined
  readonly hasArbiter: boolean
  readonly sets: readonly MachineSet[]
  /** If true, the machine's replicas wait until they are added to their groups. */
  readonly joins?: boolean
  readonly listensEverywhere?: boolean | undefined
}

/** The part of a set that runs on one machine. */
interface MachineSet {
  readonly id: string
  readonly hasRouter: boolean
  readonly processes: ProcessLayout
  /** Determines the set's ports. Default: its index. */
  readonly offset?: number
}

interface PlannedNode {
  readonly id: string
  readonly ports: { readonly peer: number; readonly control: number; readonly monitor: number }
  readonly roles: string[]
}

export const gatewayPath = '/gateway/'
const publicMqttPort = 8883
/** A client must reach one particular gateway. That of set 2 on machine 3 has the port 10302. */
const publicTcpPort = (machine: number, offset: number): number => 10_001 + 100 * machine + offset

/**
 * The port at which nginx accepts TCP for a role, if any. An address with another name, a lower
 * port or the gateway's own port leads straight to the gateway, or to the operator's load balancer.
 */
export function proxiedTcpPort(role: RoleConfig, publicUrl: string): number | undefined {
  if (role.role !== 'transfer' || role.tcpPort === undefined) return undefined
  const prefix = `tls://${new URL(publicUrl).hostname}:`
  if (!role.tcpAddress?.startsWith(prefix)) return undefined
  const port = Number(role.tcpAddress.slice(prefix.length))
  return port >= publicTcpPort(1, 0) && port !== role.tcpPort ? port : undefined
}

/** Renders a template from cluster-configs/deploy, substituting each `{{name}}`. */
export function render(file: string, values: Readonly<Record<string, unknown>> = {}): string {
  const template = readFileSync(packagePath('cluster-configs', 'deploy', file), 'utf8')
  return template.replaceAll(/\{\{(\w+)\}\}/g, (_, name: string) => {
    assert(values[name] !== undefined, 'a template has all its values', { file, name })
    return String(values[name])
  })
}

/** A deployment's first configuration. */
export function clusterFile(layout: Layout): string {
  const { zones } = layout
  const sets = Array.from({ length: layout.sets }, (_, i) =>
    zones ? `  - { id: s${i + 1}, zone: ${homeOf(zones, i)} }` : `  - id: s${i + 1}`
  )
  return render('cluster.yaml', {
    name: JSON.stringify(layout.name),
    slotCount: `${2 ** Math.ceil(Math.log2(256 * Math.max(layout.sets, layout.hosts.length, 4)))}`,
    publicUrl: JSON.stringify(layout.publicUrl),
    proxies: JSON.stringify(layout.proxies),
    sets: sets.join('\n'),
    nodes: layout.hosts.flatMap((_, i) => nodeLines(machineOf(layout, i))).join('\n')
  })
}

function machineOf(layout: Layout, index: number): Machine {
  const count = layout.hosts.length
  const host = layout.hosts[index]!
  const { zones } = layout
  // Use an odd number of arbiters, because one more would tolerate no additional failure.
  const arbiters = Math.min(replicasMax.arbiter, count - 1 + (count % 2))
  // Use at most three arbiters if there are fewer than five sites, or one site could hold a
  // majority.
  const inSites = new Set(zones).size < arbiters ? Math.min(arbiters, 3) : arbiters
  // Sets share machines only if there are too few for all replicas.
  const stride = layout.sets * replicasMax.router <= count ? replicasMax.router : 1
  return {
    ...layout,
    host,
    number: index + 1,
    zone: zones?.[index],
    hasArbiter: zones ? spreadOverSites(zones, 0, inSites).includes(index) : index < arbiters,
    // Each set starts on a different machine.
    sets: Array.from({ length: layout.sets }, (_, i) => ({
      id: `s${i + 1}`,
      processes: layout.processes ?? 'machine',
      hasRouter: zones
        ? spreadOverSites(zones, i, replicasMax.router).includes(index)
        : (index + count - ((stride * i) % count)) % count < replicasMax.router
    })),
    listensEverywhere: host === layout.publicHost
  }
}

/** Where clients reach a gateway through the proxies. */
export function publicAddresses(publicUrl: string, gateway: string) {
  const { host, hostname } = new URL(publicUrl)
  return {
    wsAddress: `wss://${host}${gatewayPath}${gateway}`,
    mqttAddress: `mqtts://${hostname}:${publicMqttPort}`
  }
}

/**
 * The ports of a machine's additional processes. @param offset the port offset, which must be less
 * than twice `setsMax`.
 */
export function processPorts(offset: number): PlannedNode['ports'] {
  return { peer: 7401 + offset, control: 7501 + offset, monitor: 7601 + offset }
}

/** Plans a machine's nodes. The first node has the same name and ports in every layout. */
function planNodes(machine: Machine): PlannedNode[] {
  const { number, sets, publicUrl, mqtt = true, tcp } = machine
  const replica = `replica: ${number}${machine.joins ? ', join: true' : ''}`
  const roles = [
    `entry, id: e${number}, httpPort: 7080`,
    `api, id: api${number}, httpPort: 7090, grpcPort: 7091`
  ]
  if (machine.hasArbiter) roles.unshift(`arbiter, ${replica}`)
  const nodes = [{ id: `m${number}`, ports: { peer: 7001, control: 7011, monitor: 7041 }, roles }]
  const addNode = (name: string, offset: number): string[] => {
    const node: PlannedNode = { id: `m${number}-${name}`, ports: processPorts(offset), roles: [] }
    nodes.push(node)
    return node.roles
  }
  for (const [index, { id: set, hasRouter, processes, offset: i = index }] of sets.entries()) {
    const gateway = `${set}-t${number}`
    // Only sets with a replica here get processes, so adding machines does not add processes per
    // machine.
    let target = roles
    if (hasRouter) {
      if (processes !== 'machine') target = addNode(set, i)
      target.push(`router, set: ${set}, ${replica}`)
      if (processes === 'gateway') target = addNode(`${set}-gateway`, setsMax + i)
    }
    const { wsAddress, mqttAddress } = publicAddresses(publicUrl, gateway)
    const ports = `wsPort: ${7131 + i}, wsAddress: "${wsAddress}", relayPort: ${7301 + i}`
    const mqttPorts = mqtt ? `, mqttPort: ${7251 + i}, mqttAddress: "${mqttAddress}"` : ''
    const tcpAddress = `tls://${new URL(publicUrl).hostname}:${publicTcpPort(number, i)}`
    const tcpPorts = tcp ? `, tcpPort: ${7201 + i}, tcpAddress: "${tcpAddress}"` : ''
    target.push(`transfer, id: ${gateway}, set: ${set}, ${ports}${mqttPorts}${tcpPorts}`)
    target.push(`logic, id: ${set}-l${number}, set: ${set}`)
  }
  return nodes
}

/**
 * The address with which a node listens on all others. `::` includes IPv4, but fails if the kernel
 * has no IPv6. So a name gets it only if a machine, and thus a proxy, has an IPv6 address.
 */
export function everyAddress(host: string, proxies: readonly string[]): string {
  const addresses = isIP(host) === 0 ? proxies : [host]
  return addresses.some(address => address.includes(':')) ? '::' : '0.0.0.0'
}

/** Returns the machine's YAML entries for the `nodes` list. */
export function nodeLines(machine: Machine): string[] {
  const { host, number, listensEverywhere, zone = `machine-${number}` } = machine
  const all = everyAddress(host, machine.proxies).replace('::', '"::"')
  return planNodes(machine).flatMap(({ id, ports, roles }) => [
    `  - id: ${id}`,
    `    host: ${JSON.stringify(host)}`,
    // Listen on all addresses, because a hostname often resolves to loopback on its own machine.
    ...(isIP(host) === 0 || listensEverywhere ? [`    listenHost: ${all}`] : []),
    `    zone: ${zone}`,
    `    peerPort: ${ports.peer}`,
    `    controlPort: ${ports.control}`,
    `    monitorPort: ${ports.monitor}`,
    '    roles:',
    ...roles.map(role => `      - { role: ${role} }`)
  ])
}

/** Quotes a string as a single POSIX shell word. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`
}
