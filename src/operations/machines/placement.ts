import { stringify } from 'yaml'
import { RingsetError } from '../../base/errors.ts'
import { portsOf } from '../../config/node-ports.ts'
import { hasSites, zonesIn } from '../../config/rules/zone-rules.ts'
import { type ClusterConfig, type NodeConfig, setOfRole } from '../../config/schema/schema.ts'
import { hostsOf } from '../deploy/deploy-folder.ts'
import type { ProcessLayout } from '../deploy/processes.ts'
import { nodeLines, processPorts, setsMax } from '../deploy/templates.ts'
import { arbiterGroup } from '../operators/replica-operator.ts'

/** `group` is a set, or `arbiterGroup`. */
export function replicasOf(nodes: readonly NodeConfig[]) {
  return nodes.flatMap(({ id: node, host, roles }) =>
    roles.flatMap(role =>
      'replica' in role
        ? [
            {
              node,
              host,
              group: setOfRole(role) ?? arbiterGroup,
              replica: role.replica,
              joins: role.join
            }
          ]
        : []
    )
  )
}

interface HostChange {
  readonly add: readonly string[]
  readonly remove: readonly string[]
  readonly zone?: string | undefined
}

/** Undefined in a deployment without sites. Throws USAGE. */
function siteOfNewMachines(config: ClusterConfig, { add, remove, zone }: HostChange) {
  if (!hasSites(config) && zone !== undefined) {
    throw new RingsetError('USAGE', 'this deployment has no sites, so omit --site')
  }
  if (!hasSites(config) || add.length === 0 || zone !== undefined) return zone
  const left = new Set(config.nodes.flatMap(node => (remove.includes(node.host) ? node.zone : [])))
  if (left.size === 1) return [...left][0]
  const text = `name the site of the new machines with --site; there are ${zonesIn(config).join(', ')}`
  throw new RingsetError('USAGE', text)
}

/**
 * The new nodes, as a YAML list. Each group gets three replicas on different machines, or keeps
 * five. A site without a replica of the group has priority. Replicas on machines that stay are
 * never moved.
 */
export function placeNodes(
  config: ClusterConfig,
  request: HostChange,
  usedNumber: number
): { addNodes: string; lastNumber: number } {
  const { add, remove } = request
  const zone = siteOfNewMachines(config, request)
  const zoneOf = (host: string): string =>
    add.includes(host) ? (zone ?? host) : config.nodes.find(node => node.host === host)!.zone
  const replicas = replicasOf(config.nodes)
  const hosts = [...add, ...hostsOf(config).filter(host => !remove.includes(host))]
  const placed = replicas
    .filter(({ host }) => hosts.includes(host))
    .map(({ host, group }) => ({ host, group }))
  const kept = placed.length
  const loadOf = (host: string) =>
    placed.filter(one => one.host === host).length - (add.includes(host) ? 1e6 : 0)
  for (const group of [arbiterGroup, ...config.sets.map(({ id }) => id)]) {
    const wanted =
      replicas.filter(replica => replica.group === group && !replica.joins).length >= 5 ? 5 : 3
    const holders = placed.filter(one => one.group === group).map(({ host }) => host)
    const free = hosts.filter(host => !holders.includes(host)).sort((a, b) => loadOf(a) - loadOf(b))
    const inSite = (host: string): number =>
      hasSites(config) ? holders.filter(other => zoneOf(other) === zoneOf(host)).length : 0
    while (holders.length < wanted && free.length > 0) {
      const host = free.sort((a, b) => inSite(a) - inSite(b)).shift()!
      holders.push(host)
      placed.push({ host, group })
    }
  }

  const named = config.nodes.map(({ id }) => Number(/^m(\d+)/.exec(id)?.[1] ?? 0))
  let number = Math.max(usedNumber, ...named, ...replicas.map(({ replica }) => replica))
  const lines = hosts.flatMap(host => {
    const groups = placed.slice(kept).flatMap(one => (one.host === host ? [one.group] : []))
    if (!add.includes(host))
      return groups.length === 0 ? [] : furtherNode(config, host, groups, ++number)
    return nodeLines({
      host,
      number: ++number,
      zone,
      publicUrl: config.entry.publicUrl!,
      processes: layoutOf(config),
      mqtt: config.nodes.some(({ roles }) => roles.some(role => 'mqttPort' in role)),
      hasArbiter: groups.includes(arbiterGroup),
      sets: config.sets.map(({ id }) => ({ id, hasRouter: groups.includes(id) })),
      joins: true
    })
  })
  return { addNodes: lines.join('\n'), lastNumber: number }
}

function layoutOf({ nodes, sets }: ClusterConfig): ProcessLayout {
  const has = (end: string) =>
    nodes.some(node => sets.some(({ id }) => node.id.endsWith(`-${id}${end}`)))
  if (has('-gateway')) return 'gateway'
  return has('') ? 'set' : 'machine'
}

/** A running node would need a restart for a new replica, which a degraded group cannot afford. */
function furtherNode(
  config: ClusterConfig,
  host: string,
  groups: readonly string[],
  replica: number
): string[] {
  const others = config.nodes.filter(node => node.host === host)
  const used = others.flatMap(node => portsOf(node).map(({ port }) => port))
  const ports = Array.from({ length: 2 * setsMax }, (_, i) => processPorts(i)).findLast(three =>
    Object.values(three).every(port => !used.includes(port))
  )
  if (ports === undefined) throw new RingsetError('USAGE', `${host} has no ports for another node`)
  const { id, listenHost, zone } = others[0]!
  const node = {
    id: `${id}-r${replica}`,
    host,
    listenHost,
    zone,
    peerPort: ports.peer,
    controlPort: ports.control,
    monitorPort: ports.monitor,
    roles: groups.map(set => ({
      ...(set === arbiterGroup ? { role: 'arbiter' } : { role: 'router', set }),
      replica,
      join: true
    }))
  }
  return stringify([node])
    .trimEnd()
    .split('\n')
    .map(line => `  ${line}`)
}
