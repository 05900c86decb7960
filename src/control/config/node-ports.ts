import { hostPort, isLoopback, sdkAddresses } from '@ringset/base'
import type { FieldPath } from './checked-yaml.ts'
import type { RelayConfig } from './schema/relay-schema.ts'
import type {
  ClusterConfig,
  ClusterConfigInput,
  NodeConfig,
  NodeInput,
  RoleInput
} from './schema/schema.ts'

/** A port that a node listens on. */
export interface NodePort {
  readonly port: number
  /** The path of the port's field within the node's configuration. */
  readonly path: FieldPath
  /** The port's purpose as shown in messages, such as `for nodes` or `of transfer t1`. */
  readonly use: string
  /** The port's listen address, if it differs from the node's `host`. */
  readonly host?: string
}

/** All ports of a node, including every role field whose name ends in `Port`. */
export function portsOf(node: NodeInput): NodePort[] {
  const { peerPort, controlPort, monitorPort, monitorHost = '127.0.0.1', roles } = node
  const monitor = { path: ['monitorPort'], use: 'for monitoring', host: monitorHost }
  const ofRoles = roles.flatMap((role, i) => {
    const use = `of ${role.role} ${'id' in role ? role.id : ''}`
    return Object.entries(role).flatMap(([field, port]) =>
      field.endsWith('Port') && typeof port === 'number'
        ? [{ port, path: ['roles', i, field], use }]
        : []
    )
  })
  return [
    { port: peerPort, path: ['peerPort'], use: 'for nodes' },
    { port: controlPort, path: ['controlPort'], use: 'for control' },
    ...(monitorPort === undefined ? [] : [{ port: monitorPort, ...monitor }]),
    ...ofRoles
  ]
}

/** Whether the client ports use TLS. */
export function isEncrypted({ tls }: Pick<ClusterConfigInput, 'tls'>): boolean {
  return tls?.certificate !== undefined || tls?.useNodeCertificate === true
}

/** The address at which a node opens its ports. */
export function listenHostOf({ host, listenHost }: NodeConfig): string {
  return listenHost ?? host
}

/** Whether a node's ports are reachable only from its own machine. */
export function isLocalOnly(node: NodeConfig): boolean {
  return isLoopback(listenHostOf(node))
}

/** A gateway's client port. */
export interface GatewayPort {
  readonly port: number
  /** The address that clients use, such as `tcp://host:port`. */
  readonly address: string
}

/** A role's client ports; only gateways have any. */
export function clientPorts(
  config: Pick<ClusterConfigInput, 'tls'>,
  host: string | undefined,
  role: RoleInput
): GatewayPort[] {
  if (role.role !== 'transfer') return []
  const [tcp, ws, mqtt] = isEncrypted(config) ? ['tls', 'wss', 'mqtts'] : ['tcp', 'ws', 'mqtt']
  const at = (port: number): string => hostPort(host ?? '127.0.0.1', port)
  const { tcpPort, wsPort, mqttPort, tcpAddress, wsAddress, mqttAddress } = role
  const portOf = (scheme: string, port: number | undefined, address: string | undefined) =>
    port === undefined ? [] : [{ port, address: address ?? `${scheme}://${at(port)}` }]
  return [
    ...portOf(tcp, tcpPort, tcpAddress),
    ...portOf(ws, wsPort, wsAddress),
    ...portOf(mqtt, mqttPort, mqttAddress)
  ]
}

/** A role's SDK addresses, which exclude its MQTT address. */
export function clientAddresses(
  config: Pick<ClusterConfigInput, 'tls'>,
  host: string | undefined,
  role: RoleInput
): string[] {
  return sdkAddresses(clientPorts(config, host, role).map(({ address }) => address))
}

/** The ids of the gateways that get clients only when the others of their set fail. */
export function standbyGateways({ nodes }: ClusterConfig): string[] {
  return nodes.flatMap(({ roles }) =>
    roles.flatMap(role => (role.role === 'transfer' && role.standby ? [role.id] : []))
  )
}

/** The scheme that identifies a gateway's `relayPort` address in the routing table. */
export const relayScheme = 'relay://'

/** Returns the `host:port` at which relays reach a role, or undefined if it has no relay port. */
export function relayLinkAddress(host: string, role: RoleInput): string | undefined {
  if (role.role !== 'transfer' || role.relayPort === undefined) return undefined
  return role.relayAddress ?? hostPort(host, role.relayPort)
}

/** A gateway's client and relay addresses, as listed in the routing table. */
export function announcedAddresses(config: ClusterConfig, host: string, role: RoleInput): string[] {
  const link = relayLinkAddress(host, role)
  const forClients = clientPorts(config, host, role).map(({ address }) => address)
  return link === undefined ? forClients : [...forClients, relayScheme + link]
}

/** A relay's client-facing addresses. */
export function relayAddresses(relay: RelayConfig): string[] {
  const { host, tcpPort, wsPort, tcpAddress, wsAddress } = relay
  const [tcp, ws] = relay.plaintext ? ['tcp', 'ws'] : ['tls', 'wss']
  const addressOf = (scheme: string, port: number | undefined, address: string | undefined) =>
    port === undefined ? [] : [address ?? `${scheme}://${hostPort(host, port)}`]
  return [...addressOf(tcp, tcpPort, tcpAddress), ...addressOf(ws, wsPort, wsAddress)]
}

/** A node's entry points, with their client-facing addresses. */
export function entriesOf(
  config: ClusterConfig,
  { host, roles }: NodeConfig
): { id: string; url: string; console: boolean }[] {
  const scheme = isEncrypted(config) ? 'https' : 'http'
  // If the node's certificate is used, clients can use an entry point only through the proxy.
  const proxy = config.tls.useNodeCertificate ? config.entry.publicUrl : undefined
  const console = config.console.enabled
  return roles.flatMap(role =>
    role.role === 'entry'
      ? [{ id: role.id, url: proxy ?? `${scheme}://${hostPort(host, role.httpPort)}`, console }]
      : []
  )
}

/** The loopback port of a deployment's nginx, if it is behind the operator's web server. */
export const innerProxyPort = 7070

/** The URL of each API server's own HTTP port. */
export function apiUrls(config: ClusterConfig): string[] {
  const scheme = isEncrypted(config) ? 'https' : 'http'
  return config.nodes.flatMap(({ host, roles }) =>
    roles.flatMap(role =>
      role.role === 'api' ? `${scheme}://${hostPort(host, role.httpPort)}` : []
    )
  )
}
