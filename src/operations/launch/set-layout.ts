import { existsSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  type ClusterConfigInput,
  type DataFolder,
  type NodeInput,
  portsOf,
  zonesIn
} from '@ringset/control/config'
import { dynamicPortsFrom, freePorts, isFree } from './free-ports.ts'

/** Nodes of a set with their roles, as in cluster-configs/local.yaml. */
export interface SetLayout {
  readonly set: ClusterConfigInput['sets'][number]
  readonly nodes: readonly NodeInput[]
}

const firstPort = 7_101
const loopback = '127.0.0.1'
/** A new gateway gets each of these ports only if an existing gateway has it. */
const optionalGatewayPorts = ['mqttPort', 'relayPort'] as const

/**
 * Returns an id for a new set: `s` followed by the next number after any found in the
 * configuration, the routing table or old folders.
 */
export function freeSetId(
  config: ClusterConfig,
  used: readonly string[],
  folder: DataFolder | undefined
): string {
  const known = new Set([...used, ...config.sets.map(({ id }) => id)])
  const numbers = [...known].map(id => Number(/^s(\d{1,9})$/.exec(id)?.[1] ?? 0))
  for (let number = Math.max(0, ...numbers) + 1; ; number++) {
    const id = `s${number}`
    if (folder === undefined || !existsSync(folder.nodeFolder(`${id}-a`))) return id
  }
}

/**
 * A set with three routers, two gateways and two logic services in three processes on this machine.
 * Its ports are free and its names unused. The processes are spread over the cluster's zones.
 * Throws USAGE if the cluster uses other machines or a proxy, whose addresses only the user knows.
 */
export async function newSetLayout(
  id: string,
  weight: number,
  config: ClusterConfig,
  folder: DataFolder
): Promise<SetLayout> {
  const refuse = (reason: string): never => {
    const text = `${reason}: first add set ${id} and its nodes to ${folder.configFile}, then retry the command`
    throw new RingsetError('USAGE', text)
  }
  const far = config.nodes.find(({ host }) => host !== loopback && host !== 'localhost')
  if (far !== undefined) refuse(`node ${far.id} is on ${far.host}`)
  for (const role of config.nodes.flatMap(({ roles }) => roles)) {
    if (role.role !== 'transfer') continue
    const address = role.wsAddress ?? role.tcpAddress ?? role.mqttAddress ?? role.relayAddress
    if (address === undefined) continue
    refuse(
      `clients reach gateway ${role.id} at ${address}, and new gateways need such addresses too`
    )
  }
  const isMonitored = config.nodes.some(({ monitorPort }) => monitorPort !== undefined)
  const gatewayPorts = optionalGatewayPorts.filter(field =>
    config.nodes.some(({ roles }) =>
      roles.some(role => role.role === 'transfer' && role[field] !== undefined)
    )
  )
  const ports = await portsFor(config, 10 + (isMonitored ? 3 : 0) + 2 * gatewayPorts.length)
  const nodeIds = config.nodes.map(node => node.id)
  const roleIds = config.nodes.flatMap(({ roles }) =>
    roles.flatMap(role => (role.role === 'transfer' || role.role === 'logic' ? [role.id] : []))
  )
  const zones = zonesByUse(config)
  const nodes = [1, 2, 3].map((replica): NodeInput => {
    const nodeId = freeName(`${id}-${'abc'[replica - 1]}`, name => {
      return nodeIds.includes(name) || existsSync(folder.nodeFolder(name))
    })
    const roles: NodeInput['roles'] = [{ role: 'router', set: id, replica }]
    const peerPort = ports.shift()!
    const controlPort = ports.shift()!
    if (replica < 3) {
      const transfer = freeName(`${id}-t${replica}`, name => roleIds.includes(name))
      const logic = freeName(`${id}-l${replica}`, name => roleIds.includes(name))
      const tcpPort = ports.shift()!
      const wsPort = ports.shift()!
      const optional = Object.fromEntries(gatewayPorts.map(field => [field, ports.shift()!]))
      roles.push({ role: 'transfer', id: transfer, set: id, tcpPort, wsPort, ...optional })
      roles.push({ role: 'logic', id: logic, set: id })
    }
    const zone = zones[(replica - 1) % zones.length]!
    const more = {
      ...(isMonitored && { monitorPort: ports.shift()! }),
      ...(zone !== 'default' && { zone })
    }
    return { id: nodeId, peerPort, controlPort, ...more, roles }
  })
  return { set: weight === 1 ? { id } : { id, weight }, nodes }
}

/**
 * The zones of the cluster, those with the fewest routers first. With at least three zones, this
 * keeps any zone from holding a majority.
 */
function zonesByUse(config: ClusterConfig): string[] {
  const routersIn = (zone: string): number =>
    config.nodes.filter(
      node => node.zone === zone && node.roles.some(({ role }) => role === 'router')
    ).length
  return zonesIn(config).sort((a, b) => routersIn(a) - routersIn(b))
}

function freeName(name: string, taken: (name: string) => boolean): string {
  for (let number = 1; ; number++) {
    const candidate = number === 1 ? name : `${name}-${number}`
    if (!taken(candidate)) return candidate
  }
}

/**
 * Allocates ports just above the cluster's highest port, to keep its ports contiguous. If the
 * cluster uses only ephemeral ports, picks random free ports instead.
 */
async function portsFor({ nodes }: ClusterConfig, count: number): Promise<number[]> {
  const used = nodes.flatMap(node => portsOf(node).map(({ port }) => port))
  const lasting = used.filter(port => port < dynamicPortsFrom)
  const found: number[] = []
  let port = lasting.length === 0 ? dynamicPortsFrom : Math.max(firstPort, ...lasting) + 1
  for (; found.length < count && port < dynamicPortsFrom; port++) {
    if (!used.includes(port) && (await isFree(port))) found.push(port)
  }
  while (found.length < count) {
    const more = await freePorts(count - found.length)
    found.push(...more.filter(one => !used.includes(one)))
  }
  return found
}
