import { isIP } from 'node:net'
import { NetworkBlock } from '@ringset/net'
import type { ClusterConfig } from '#config/schema/schema.ts'

/** Explains why a change would make a deployment's gateways reject its nginx, if it would. */
export function proxyLockout(before: ClusterConfig, after: ClusterConfig): string | undefined {
  const { proxyProtocolFrom, proxies } = after.cluster
  const added = proxyProtocolFrom
    .filter(network => !before.cluster.proxyProtocolFrom.includes(network))
    .map(network => new NetworkBlock(network))
  const own = [...after.nodes.map(({ host }) => host), ...proxies].find(
    address => isIP(address) !== 0 && added.some(block => block.contains(address))
  )
  return (
    own &&
    `\`cluster.proxyProtocolFrom\` contains ${own}, which is a machine of the deployment or in \`cluster.proxies\`: its proxy sends no PROXY header, so its users could not connect`
  )
}
