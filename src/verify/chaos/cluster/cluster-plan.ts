import {
  type ClusterConfigInput,
  type NodeInput,
  portsOf,
  type RoleInput
} from '@ringset/control/config'
import { freePorts, wholeClusterConfig } from '@ringset/operations/launch'
import { tenantPrefix } from '../../traffic/user-names.ts'
import type { ClusterNames, Target } from '../faults/targets.ts'
import type { Scenario } from '../scenario.ts'

/** Roles that run in their own processes. */
const standAlone: Readonly<Record<Scenario['layout'], readonly RoleInput['role'][]>> = {
  together: [],
  apart: ['logic'],
  split: ['logic', 'transfer']
}

const zones = ['a', 'b', 'c']
const setIds = (count: number): string[] => Array.from({ length: count }, (_, i) => `s${i + 1}`)

const arbiterIds = ['a1', 'a2', 'a3']

type Topology = Pick<Scenario, 'sets' | 'layout'> & Partial<Pick<Scenario, 'arbiters'>>

/** Returns the node, zone and set names that `clusterPlan` will use. */
export function plannedNames({ sets, layout, arbiters }: Topology): ClusterNames {
  const alone = standAlone[layout].flatMap(([initial]) => [`${initial}1`, `${initial}2`])
  const ofSets = setIds(sets).flatMap(set => [...zones, ...alone].map(end => `${set}-${end}`))
  return { nodes: [...ofSets, ...arbiterIds.slice(0, arbiters)], zones, sets: setIds(sets) }
}

/** Whether the target can select a node with a gateway in the result of `clusterPlan`. */
export function mayHaveGateway(target: Target, layout: Scenario['layout']): boolean {
  const isAlone = standAlone[layout].includes('transfer')
  if (target.kind === 'everything') return true
  if (target.kind === 'clients') return false
  if (target.kind === 'node') return (isAlone ? /-t\d$/ : /-[ab]$/).test(target.id)
  if (target.kind === 'zone') return target.zone !== 'c'
  if (target.group === 'arbiter') return false
  if (target.kind !== 'role') return target.kind === 'all' || !isAlone
  return target.role === 'transfer' || !(isAlone || standAlone[layout].includes(target.role))
}

/**
 * Plans a drill's cluster on free ports. Every set and the arbiter group are spread over the zones
 * a, b and c. One arbiter is also an entry point, where test users sign in. If the scenario uses
 * sites or zone drains, every arbiter is. With sites, the sets' home sites are the zones that have
 * gateways.
 * @param tenantCount the number of tenants, each with one slot.
 * @param hasApi whether one arbiter also runs an API server.
 */
export async function clusterPlan(
  {
    sets,
    layout,
    arbiters = 3,
    roundTripMs,
    faults = []
  }: Topology & Partial<Pick<Scenario, 'faults' | 'roundTripMs'>>,
  tenantCount = 0,
  hasApi = false
): Promise<ClusterConfigInput> {
  const config = await wholeClusterConfig(setIds(sets))
  const alone = ({ role }: RoleInput): boolean => standAlone[layout].includes(role)
  const together = config.nodes
    .filter(({ id }) => !arbiterIds.slice(arbiters).includes(id))
    .map((node, i) => ({ ...node, zone: zones[i % 3]! }))
  const ports = await portsBeside(together)
  const hasSites = roundTripMs !== undefined
  const drainsZones = faults.some(fault => fault.do === 'drainZone')
  const entryNodes = hasSites || drainsZones ? arbiterIds : ['a1']
  const apiNodes = drainsZones ? arbiterIds : [arbiters > 1 ? 'a2' : 'a1']
  const nodes = together.flatMap((node): NodeInput[] => {
    const rest = node.roles.filter(role => !alone(role))
    if (entryNodes.includes(node.id))
      rest.push({ role: 'entry', id: node.id.replace('a', 'e'), httpPort: ports.pop()! })
    if (apiNodes.includes(node.id) && hasApi)
      rest.push({ role: 'api', id: `api${apiNodes.indexOf(node.id) + 1}`, httpPort: ports.pop()! })
    const own = node.roles.filter(alone).map(role => ({
      id: 'id' in role ? role.id : node.id,
      zone: node.zone,
      peerPort: ports.pop()!,
      controlPort: ports.pop()!,
      roles: [role]
    }))
    return [{ ...node, roles: rest }, ...own]
  })
  const cluster = { name: 'chaos', faultControl: true, tenants: plannedTenants(tenantCount) }
  if (hasSites) config.sets = config.sets.map((set, i) => ({ ...set, zone: zones[i % 2]! }))
  return { ...config, cluster, entry: { signIn: 'demo' }, files: { reserveBytes: 0 }, nodes }
}

/** The tenants for a drill's users, with one slot each. */
export function plannedTenants(count: number): { id: string; prefix: string; slots: number }[] {
  return Array.from({ length: count }, (_, i) => {
    return { id: `t${i + 1}`, prefix: tenantPrefix(i + 1), slots: 1 }
  })
}

/** Finds two free ports for each role. */
async function portsBeside(nodes: readonly NodeInput[]): Promise<number[]> {
  const roles = nodes.flatMap(node => node.roles)
  const used = nodes.flatMap(node => portsOf(node).map(({ port }) => port))
  const free = await freePorts(used.length + roles.length * 2)
  return free.filter(port => !used.includes(port))
}
