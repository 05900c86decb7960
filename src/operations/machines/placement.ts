import { RingsetError } from '@ringset/base'
import {
  type ClusterConfig,
  hasSites,
  homeZoneOf,
  type Machine,
  machinesOf,
  type NodeConfig,
  portsOf,
  setOfRole,
  zonesIn
} from '@ringset/control/config'
import { Document, parse, stringify, visit } from 'yaml'
import type { ConfigEdit } from '../deploy/edits.ts'
import { type ProcessLayout, setsMax } from '../deploy/processes.ts'
import { nodeLines, processPorts } from '../deploy/templates.ts'
import { arbiterGroup } from '../operators/replica-operator.ts'
import { Spread } from './spread.ts'

/** Lists the nodes' replicas. `group` is a set id or `arbiterGroup`. */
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

/** The site for the new machines; undefined in a deployment without sites. Throws USAGE. */
function siteOfNewMachines(config: ClusterConfig, { add, remove, zone }: HostChange) {
  if (!hasSites(config) && zone !== undefined) {
    throw new RingsetError('USAGE', 'this deployment has no sites, so omit --site')
  }
  if (!hasSites(config) || add.length === 0 || zone !== undefined) return zone
  const left = new Set(config.nodes.flatMap(node => (remove.includes(node.host) ? node.zone : [])))
  if (left.size === 1) return [...left][0]
  const text = `specify the site of the new machines with --site; the sites are ${zonesIn(config).join(', ')}`
  throw new RingsetError('USAGE', text)
}

export interface Placement {
  /** The nodes to add, as a YAML list. */
  readonly addNodes: string
  readonly lastNumber: number
  /** The replicas that move off machines that remain in the cluster. */
  readonly moved: readonly { readonly node: string; readonly group: string }[]
  /** The new home of each set whose site disappears, by the set's id. */
  readonly homes: Readonly<Record<string, string>>
  /** The machines after the change, the new ones first. */
  readonly machines: readonly Machine[]
}

/**
 * Places the nodes after a change of machines. Each group gets three replicas on different
 * machines, or keeps five. Replicas move off a remaining machine only to spread them over sites.
 * Throws USAGE.
 * @param absent replicas that are still configured, but were removed from their groups.
 */
export function placeNodes(
  config: ClusterConfig,
  request: HostChange,
  usedNumber: number,
  absent: Placement['moved'] = []
): Placement {
  const { add, remove } = request
  const zone = siteOfNewMachines(config, request)
  const staying = machinesOf(config).filter(({ host }) => !remove.includes(host))
  const machines = [...add.map(host => ({ host, site: zone })), ...staying]
  const replicas = replicasOf(config.nodes)
  const present = replicas.filter(({ host }) => !remove.includes(host))
  const kept = present.filter(
    ({ node, group }) => !absent.some(one => one.node === node && one.group === group)
  )
  const spread = new Spread(machines, kept, add)
  const groups = [arbiterGroup, ...config.sets.map(({ id }) => id)]
  for (const group of groups) {
    const voters = replicas.filter(replica => replica.group === group && !replica.joins)
    spread.fill(group, voters.length >= 5 ? 5 : 3, homeZoneOf(config, group))
  }
  const homes: Record<string, string> = {}
  if (hasSites(config)) {
    for (const group of groups) spread.separate(group, homeZoneOf(config, group))
    const current = homesIn(config)
    for (const { id } of config.sets) spread.share(id, current.get(id))
    for (const [id, home] of current) {
      const sites = spread.sitesOf(id)
      if (sites.includes(home)) continue
      homes[id] = rarest(sites, [...current.values()])
      current.set(id, homes[id])
    }
  }

  const named = config.nodes.map(({ id }) => Number(/^m(\d+)/.exec(id)?.[1] ?? 0))
  let number = Math.max(usedNumber, ...named, ...replicas.map(({ replica }) => replica))
  const lines = machines.flatMap(({ host }) => {
    const gained = groups.filter(
      group =>
        spread.has(host, group) && !kept.some(one => one.host === host && one.group === group)
    )
    if (!add.includes(host))
      return gained.length === 0 ? [] : furtherNode(config, host, gained, ++number)
    return nodeLines({
      ...styleOf(config),
      host,
      number: ++number,
      zone,
      hasArbiter: gained.includes(arbiterGroup),
      sets: config.sets.map(({ id }) => ({
        id,
        hasRouter: gained.includes(id),
        processes: layoutOf(config, [{ id }])
      })),
      joins: true
    })
  })
  const moved = present
    .filter(one => !kept.includes(one) || !spread.has(one.host, one.group))
    .map(({ node, group }) => ({ node, group }))
  return { addNodes: lines.join('\n'), lastNumber: number, moved, homes, machines }
}

/** The arguments of `set add` that determine the set's nodes. */
export interface SetRequest {
  readonly id: string
  readonly weight?: number | undefined
  /** Default: the layout of the current set with the most processes. */
  readonly processes?: ProcessLayout | undefined
}

/**
 * Places a new set. Every machine gets a gateway and a logic, and the three machines with the
 * fewest replicas get a replica. The set's home is the site that is home to the fewest sets. Throws
 * USAGE.
 */
export function placeSet(
  config: ClusterConfig,
  { id, weight, processes = layoutOf(config) }: SetRequest
): ConfigEdit {
  const machines = machinesOf(config)
  const sites = machines.flatMap(({ site }) => site ?? [])
  const zone = sites.length > 0 ? rarest(sites, [...homesIn(config).values()]) : undefined
  const spread = new Spread(machines, replicasOf(config.nodes), [])
  spread.fill(id, 3, zone)
  const numbers = machines.map(({ host }) => {
    const first = config.nodes.find(node => node.host === host)!
    return Number(/^m(\d+)$/.exec(first.id)?.[1])
  })
  const nodesAt = (offset: number): NodeConfig[] =>
    machines.flatMap(({ host }, i) => {
      const first = config.nodes.find(node => node.host === host)!
      const lines = nodeLines({
        ...styleOf(config),
        host,
        number: numbers.every(Number.isInteger) ? numbers[i]! : i + 1,
        zone: first.zone,
        listensEverywhere: first.listenHost !== undefined,
        hasArbiter: false,
        sets: [{ id, hasRouter: spread.has(host, id), processes, offset }]
      })
      const [main, ...further] = parse(lines.join('\n')) as NodeConfig[]
      const roles = main!.roles.filter(role => 'set' in role)
      return [
        ...(roles.length > 0 ? [{ id: first.id, host, roles } as NodeConfig] : []),
        ...further
      ]
    })
  const placesOf = (nodes: readonly NodeConfig[]) =>
    nodes.flatMap(node => portsOf(node).flatMap(({ port }) => (port ? `${node.host} ${port}` : [])))
  const used = new Set(placesOf(config.nodes))
  for (let offset = 0; offset < setsMax; offset++) {
    const nodes = nodesAt(offset)
    if (placesOf(nodes).some(place => used.has(place))) continue
    const list = new Document(nodes)
    visit(list, {
      Map(_, map) {
        map.flow = map.has('role')
      }
    })
    return { addSet: { id, zone, weight }, addNodes: list.toString({ lineWidth: 0 }) }
  }
  throw new RingsetError('USAGE', 'the machines have no free ports for another set')
}

/**
 * The three SeaweedFS machines, in as many sites as possible. Current members stay if they can. The
 * newest one is last.
 */
export function placeStore(machines: readonly Machine[], present: readonly string[]): string[] {
  const members = present.flatMap(name => machines.filter(({ host }) => host === name))
  const candidates = [...new Set([...members, ...machines])]
  const firsts = candidates.filter(
    ({ site }, i) => candidates.findIndex(other => other.site === site) === i
  )
  const chosen = [...new Set([...firsts, ...candidates])].slice(0, 3)
  return candidates.filter(machine => chosen.includes(machine)).map(({ host }) => host)
}

function homesIn(config: ClusterConfig): Map<string, string> {
  return new Map(
    config.sets.flatMap(({ id, zone }) => (homeZoneOf(config, id) ? [[id, zone]] : []))
  )
}

/** The candidate that occurs least often among `taken`. */
function rarest(candidates: readonly string[], taken: readonly string[]): string {
  const count = (name: string) => taken.filter(other => other === name).length
  return candidates.toSorted((a, b) => count(a) - count(b))[0]!
}

/** The settings that new nodes inherit from existing ones. */
function styleOf(config: ClusterConfig) {
  return {
    publicUrl: config.entry.publicUrl!,
    mqtt: config.nodes.some(({ roles }) => roles.some(role => 'mqttPort' in role)),
    tcp: config.nodes.some(({ roles }) => roles.some(role => 'tcpAddress' in role)),
    proxies: config.cluster.proxies
  }
}

/** The layout with the most processes among `sets`. It is inferred from the node names. */
export function layoutOf(
  config: ClusterConfig,
  sets: readonly { id: string }[] = config.sets
): ProcessLayout {
  const has = (end: string) =>
    config.nodes.some(node => sets.some(({ id }) => node.id.endsWith(`-${id}${end}`)))
  if (has('-gateway')) return 'gateway'
  return has('') ? 'set' : 'machine'
}

/**
 * Adds a separate node for new replicas. An existing node would have to restart to host them, which
 * a degraded group cannot afford.
 */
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
  if (ports === undefined)
    throw new RingsetError('USAGE', `${host} has no free ports for another node`)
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
