import { setTimeout as pause } from 'node:timers/promises'
import { RingsetError } from '../../../base/errors.ts'
import { isWebSocket } from '../../../base/host-port.ts'
import { parseConfig } from '../../../config/config.ts'
import type { ClusterConfig, ClusterConfigInput } from '../../../config/schema/schema.ts'
import type {
  ClusterControl,
  ClusterSample,
  NodeSample
} from '../../../operations/control/cluster-control.ts'
import type { ControlClient } from '../../../operations/control/control-client.ts'
import { readiness } from '../../../operations/launch/readiness.ts'
import type { WaitOptions } from '../../../operations/launch/running-cluster.ts'
import type { DrillCluster } from './arena.ts'

type NodeInput = ClusterConfigInput['nodes'][number]
type RoleInput = NodeInput['roles'][number]

const readyTimeoutMs = 60_000
const pollMs = 200

/** A cluster that the drill reaches only over the control interface. */
export class RemoteCluster implements DrillCluster {
  readonly config: ClusterConfig
  readonly control: ClusterControl

  private constructor(control: ClusterControl, config: ClusterConfig) {
    this.control = control
    this.config = config
  }

  /** Asks every node for its status. Throws UNREACHABLE if one does not respond. */
  static async find(control: ClusterControl): Promise<RemoteCluster> {
    return new RemoteCluster(control, configOf(await control.sample()))
  }

  node(id: string): ControlClient {
    return this.control.node(id)
  }

  async waitReady({ timeoutMs = readyTimeoutMs, signal }: WaitOptions = {}): Promise<void> {
    const endMs = performance.now() + timeoutMs
    for (;;) {
      const { ready, waitingFor } = readiness(this.config, await this.control.sample())
      if (ready) return
      if (signal?.aborted)
        throw new RingsetError('CANCELLED', 'stopped while waiting for the cluster')
      if (performance.now() > endMs) {
        const missing = waitingFor.slice(0, 3).join('; ')
        throw new RingsetError('TIMEOUT', `not ready after ${timeoutMs} ms, missing: ${missing}`)
      }
      await pause(pollMs)
    }
  }
}

/** The configuration as far as the nodes report it. Zones are unknown. */
function configOf({ nodes, table }: ClusterSample): ClusterConfig {
  if (table === undefined) throw new RingsetError('NO_TABLE')
  // The ports of gateways are not reported, and clients need only the addresses.
  let ports = 0
  const nextPort = (): number => ++ports
  return parseConfig({
    cluster: { name: nodes[0]?.status?.cluster ?? '', allowPlaintext: true },
    tls: { allowPlaintext: true },
    sets: table.sets.map(({ id }) => ({ id })),
    nodes: nodes.map(node => nodeOf(node, nextPort))
  })
}

function nodeOf({ id, controlAddress, status }: NodeSample, nextPort: () => number): NodeInput {
  if (status === undefined) {
    const text = `node ${id} does not respond at ${controlAddress}`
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
      const tcpAddress = clientAddresses.find(address => !isWebSocket(address))
      const wsAddress = clientAddresses.find(isWebSocket)
      const own = { id: transfer, set, tcpAddress, wsAddress }
      const wsPort = wsAddress === undefined ? undefined : nextPort()
      return { role: 'transfer', ...own, tcpPort: nextPort(), wsPort }
    }),
    ...status.logics.map(({ id: logic, set }): RoleInput => ({ role: 'logic', id: logic, set }))
  ]
  return { id, host, peerPort: port, controlPort: parts(controlAddress).port, roles }
}

/** Parses `[scheme://]host:port`. */
function parts(address: string): { host: string; port: number } {
  const [, host = '', port = ''] = /^(?:\w+:\/\/)?(.*):(\d+)$/.exec(address) ?? []
  return { host, port: Number(port) }
}
