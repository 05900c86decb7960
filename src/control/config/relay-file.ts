import { hostPort, sizeUnits, timeUnits } from '@ringset/base'
import { stringify } from 'yaml'
import { z } from 'zod'
import { accepted, checkYaml, readYaml } from './checked-yaml.ts'
import { relayLinkAddress } from './node-ports.ts'
import { withUnits } from './schema/fields.ts'
import { type RelayConfig, relay } from './schema/relay-schema.ts'
import type { ClusterConfig } from './schema/schema.ts'

/** The files that a relay reads from its folder. */
export const relayFiles = {
  config: 'relay.yaml',
  credential: 'credential',
  certificate: 'certificate.pem',
  key: 'key.pem'
} as const

/** The maximum number of seed gateways for a relay. It discovers the others through them. */
const firstGatewaysMax = 32

const positive = z.int().min(1)
const schema = relay.extend({
  cluster: z.string(),
  upstreams: z.array(z.string().regex(/^[\w-]+@\S+:\d{1,5}$/)).min(1),
  limits: z.strictObject({
    connections: positive,
    connectionsPerAddress: positive,
    connectionsPerSecondPerAddress: positive,
    frameBytes: withUnits(sizeUnits, positive),
    handshakeMs: withUnits(timeUnits, positive)
  })
})

/** The subset of the cluster configuration that is deployed to a relay. */
export type RelayFile = z.output<typeof schema>

/** Throws CONFIG_INVALID. */
export function loadRelayFile(path: string): RelayFile {
  return accepted(path, checkYaml(readYaml(path), { schema, violations: () => [] }))
}

export function relayFileText({ cluster, nodes, limits }: ClusterConfig, own: RelayConfig): string {
  const relays = own.via.map(id => {
    const { host, linkPort } = cluster.relays.find(other => other.id === id)!
    return `${id}@${hostPort(host, linkPort!)}`
  })
  const gateways = nodes.flatMap(({ id, host, roles }) =>
    roles.flatMap(role => relayLinkAddress(host, role) ?? []).map(address => `${id}@${address}`)
  )
  const { connectionsPerAddress, connectionsPerSecondPerAddress, frameBytes, handshakeMs } = limits
  const file: RelayFile = {
    cluster: cluster.name,
    ...own,
    upstreams: relays.length > 0 ? relays : gateways.slice(0, firstGatewaysMax),
    limits: {
      connections: limits.connectionsPerTransfer,
      connectionsPerAddress,
      connectionsPerSecondPerAddress,
      frameBytes,
      handshakeMs
    }
  }
  return `# Written by \`ringset deploy relay init\` from the cluster configuration.\n${stringify(file)}`
}
