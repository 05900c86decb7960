import { isWebSocket, RingsetError, sdkAddresses } from '@ringset/base'
import {
  type ClusterConfig,
  configSchema,
  type NodeInput,
  type RoleInput
} from '@ringset/control/config'
import type { ClusterSample, NodeSample } from '@ringset/control/interface'

/**
 * The nodes and roles of a cluster as its nodes report them, with the defaults of all settings. It
 * is not checked against a file's rules. Throws NO_TABLE, and UNREACHABLE if a node does not
 * respond.
 */
export function reportedConfig({ nodes, table }: ClusterSample): ClusterConfig {
  if (table === undefined) throw new RingsetError('NO_TABLE')
  return configSchema().parse({
    cluster: { name: nodes.find(({ status }) => status)?.status?.cluster },
    sets: table.sets.map(({ id }) => ({ id })),
    nodes: nodes.map(nodeOf)
  })
}

/** A placeholder. Nodes do not report their client ports, and clients need only the addresses. */
const anyPort = 1

function nodeOf({ id, controlAddress, status }: NodeSample): NodeInput {
  if (status === undefined) {
    const text = `node ${id} is not responding at ${controlAddress}`
    throw new RingsetError('UNREACHABLE', text, { peer: controlAddress })
  }
  const { host, port } = parts(status.peerAddress)
  const roles: RoleInput[] = [
    ...status.routers.flatMap(({ set, raft }): RoleInput[] =>
      raft === undefined ? [] : [{ role: 'router', set, replica: raft.replica }]
    ),
    ...status.arbiters.flatMap(({ raft }): RoleInput[] =>
      raft === undefined ? [] : [{ role: 'arbiter', replica: raft.replica }]
    ),
    ...status.transfers.map(({ id: transfer, set, clientAddresses }): RoleInput => {
      const tcpAddress = sdkAddresses(clientAddresses).find(address => !isWebSocket(address))
      const wsAddress = clientAddresses.find(isWebSocket)
      const own = { id: transfer, set, tcpAddress, wsAddress }
      const wsPort = wsAddress === undefined ? undefined : anyPort
      const tcpPort = tcpAddress === undefined ? undefined : anyPort
      return { role: 'transfer', ...own, tcpPort, wsPort }
    }),
    ...status.logics.map(({ id: logic, set }): RoleInput => ({ role: 'logic', id: logic, set })),
    ...status.entries.map(
      (entry): RoleInput => ({ role: 'entry', id: entry.id, httpPort: anyPort })
    ),
    ...status.apiServers.map((api): RoleInput => ({ role: 'api', id: api, httpPort: anyPort }))
  ]
  return { id, host, peerPort: port, controlPort: parts(controlAddress).port, roles }
}

/** Parses `host:port`. */
function parts(address: string): { host: string; port: number } {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? []
  return { host, port: Number(port) }
}
