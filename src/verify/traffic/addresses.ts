import { hostPort, isWebSocket } from '@ringset/base'
import {
  type ClusterConfig,
  type ClusterConfigInput,
  clientAddresses,
  hasSites,
  isEncrypted
} from '@ringset/control/config'

/**
 * Maps each client-facing address to its gateway.
 * @param web if true, returns WebSocket addresses. These are also used if there are no TCP
 *   addresses.
 * @param set if given, includes only this set's gateways.
 */
export function gatewayAddresses(
  config: ClusterConfigInput,
  web = false,
  set?: string
): Map<string, string> {
  const all = new Map<string, string>()
  for (const { host, roles } of config.nodes) {
    for (const role of roles) {
      if (set !== undefined && !('set' in role && role.set === set)) continue
      const addresses = clientAddresses(config, host, role).filter(
        address => isWebSocket(address) === web
      )
      for (const address of addresses) all.set(address, 'id' in role ? role.id : '')
    }
  }
  return all.size > 0 || web ? all : gatewayAddresses(config, true, set)
}

/** Whether entry points have no reason to prefer a gateway: no zone, pool or weight. */
export function gatewaysAreEqual(config: ClusterConfig): boolean {
  const { entry, nodes } = config
  const kinds = nodes.flatMap(({ roles }) =>
    roles.flatMap(role => (role.role === 'transfer' ? [`${role.pool} ${role.weight}`] : []))
  )
  const prefersZones = entry.networks.length + entry.countries.length > 0 || hasSites(config)
  return !prefersZones && new Set(kinds).size === 1
}

/** URL of an entry point where every name is accepted without a password, if there is one. */
export function demoEntryPoint(config: ClusterConfig): string | undefined {
  if (config.entry.signIn !== 'demo') return undefined
  const scheme = isEncrypted(config) ? 'https' : 'http'
  const urls = config.nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role => {
      return role.role === 'entry' ? [`${scheme}://${hostPort(host, role.httpPort)}`] : []
    })
  )
  return urls[0]
}

/** Addresses of the routers for logic clients. */
export function routerAddresses({ nodes }: ClusterConfig): string[] {
  return nodes
    .filter(({ roles }) => roles.some(({ role }) => role === 'router'))
    .map(({ host, peerPort }) => hostPort(host, peerPort))
}
