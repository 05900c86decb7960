import {
  type ClusterConfig,
  type ClusterConfigInput,
  type NodeInput,
  portsOf,
  type RoleInput
} from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import type { Scenario } from '../scenario.ts'
import { configBlocker, fitted } from './attach-rules.ts'
import { plannedTenants } from './cluster-plan.ts'

/**
 * Adapts the scenario to a configuration's nodes and sets. Throws CONFIG_INVALID for an unknown
 * target, and DRILL_UNABLE if the drill's users would exceed the configured limits.
 */
export function fittedTo(config: ClusterConfig, written: Scenario): Scenario {
  const scenario = { ...fitted(written, config), sets: config.sets.length }
  const reason = configBlocker(scenario, config)
  if (reason !== undefined) throw reason
  return scenario
}

/**
 * Plans a temporary cluster on this machine with the nodes, roles, zones, timeouts and limits of
 * the user's configuration. Only the listed settings are copied. The others may refer to real
 * systems, such as sinks, push services and the backup store, which must not receive drill data.
 * @param tenantCount if not 0, the tenants of the drill replace those of the configuration.
 * @param hasApi whether the cluster needs an API server.
 */
export async function copyOf(
  config: ClusterConfig,
  tenantCount: number,
  hasApi: boolean
): Promise<ClusterConfigInput> {
  const { cluster, sets, raft, limits, devices, presence, arbiter, storage, watermarks, api, log } =
    config
  const { slotCount, carry, isolateTenants } = cluster
  const tenants = tenantCount > 0 ? plannedTenants(tenantCount) : cluster.tenants
  const lacks = (name: RoleInput['role']): boolean =>
    !config.nodes.some(({ roles }) => roles.some(({ role }) => role === name))
  const added: RoleInput[] = []
  if (lacks('entry')) added.push({ role: 'entry', id: 'drill-entry', httpPort: 0 })
  if (hasApi && lacks('api')) added.push({ role: 'api', id: 'drill-api', httpPort: 0 })
  const layout = config.nodes.map(({ id, zone, roles }, i): NodeInput => {
    return { id, zone, peerPort: 0, controlPort: 0, roles: i === 0 ? [...roles, ...added] : roles }
  })
  const ports = await freePorts(layout.flatMap(portsOf).length)
  const nodes = layout.map(node => ({
    ...node,
    peerPort: ports.pop()!,
    controlPort: ports.pop()!,
    roles: node.roles.map(role => onLoopback(role, ports))
  }))
  return {
    sets,
    nodes,
    raft,
    limits,
    devices,
    presence,
    arbiter,
    storage,
    watermarks,
    api,
    log,
    cluster: {
      name: 'chaos',
      faultControl: true,
      slotCount,
      carry,
      tenants,
      isolateTenants: tenantCount === 0 && isolateTenants
    },
    entry: { signIn: 'demo' },
    files: { reserveBytes: 0 }
  }
}

/**
 * Returns the role with free ports and without public addresses. All replicas are initial members
 * of their groups.
 */
function onLoopback(role: RoleInput, ports: number[]): RoleInput {
  const fields = Object.entries(role).flatMap(([field, value]) => {
    const isOmitted = field.endsWith('Address') || field === 'relayPort' || field === 'join'
    if (isOmitted || value === undefined) return []
    return [[field, field.endsWith('Port') ? ports.pop()! : value]]
  })
  return Object.fromEntries(fields)
}
