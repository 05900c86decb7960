import { RingsetError } from '../../../base/errors.ts'
import { Prng } from '../../../base/prng.ts'
import { clientAddresses } from '../../../config/node-ports.ts'
import type { ClusterConfigInput } from '../../../config/schema/schema.ts'
import { gatewaySockets } from '../../../net/clients/gateway-sockets.ts'
import { createToken } from '../../../net/clients/token.ts'
import { freePorts } from '../../../operations/launch/free-ports.ts'
import { wholeClusterConfig } from '../../../operations/launch/whole-cluster.ts'
import { p2pSession } from '../../../protocol/session.ts'
import { type BenchCluster, startBenchCluster } from '../bench-cluster.ts'
import { type ClientHost, LightClient } from '../light-client.ts'
import { pause } from '../load.ts'
import { uidOf } from '../population/conversation-graph.ts'
import { type Shape, type ShapeOptions, sendTimeoutMs, type Victim } from './shape.ts'

type RoleInput = ClusterConfigInput['nodes'][number]['roles'][number]

const tickMs = 100

/** One set with one replica: all roles in one process, or each in its own. */
async function unreplicated(isLayered: boolean): Promise<ClusterConfigInput> {
  const ports = await freePorts(14)
  const layers = (isLayered ? [1, 2] : [1]).flatMap((n): RoleInput[] => [
    { role: 'transfer', id: `t${n}`, set: 's1', tcpPort: ports.pop()! },
    { role: 'logic', id: `l${n}`, set: 's1' }
  ])
  const roles: RoleInput[] = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set: 's1', replica: 1 },
    ...layers
  ]
  const nodes = (isLayered ? roles.map(role => [role]) : [roles]).map((roles, i) => {
    return { id: `n${i + 1}`, peerPort: ports.pop()!, controlPort: ports.pop()!, roles }
  })
  return { cluster: { name: 'bench' }, sets: [{ id: 's1' }], nodes }
}

const layouts = {
  monolith: () => unreplicated(false),
  layers: () => unreplicated(true),
  sets: () => wholeClusterConfig(['s1', 's2'])
}

/** ringset in one of its layouts. */
export class RingsetShape implements Shape {
  readonly #own: BenchCluster
  readonly #clients: LightClient[]
  readonly #caughtUp = new Set<LightClient>()
  readonly #timer: NodeJS.Timeout

  /** Throws TIMEOUT, and the errors of `startBenchCluster`. */
  static async start(layout: keyof typeof layouts, options: ShapeOptions): Promise<Shape> {
    const shape = new RingsetShape(await startBenchCluster(await layouts[layout]()), options)
    const endMs = performance.now() + sendTimeoutMs
    while (shape.#caughtUp.size < options.users) {
      await pause(10)
      if (performance.now() < endMs) continue
      await shape.close()
      throw new RingsetError('TIMEOUT', 'the users have not connected')
    }
    return shape
  }

  private constructor(own: BenchCluster, { users, onMessage }: ShapeOptions) {
    const { config, secret } = own
    this.#own = own
    const host: ClientHost = {
      transports: gatewaySockets(),
      addresses: config.nodes.flatMap(({ host, roles }) =>
        roles.flatMap(role => clientAddresses(config, host, role))
      ),
      random: new Prng(Date.now()),
      token: uid => createToken(secret, uid, Date.now() + 3_600_000),
      onMessage,
      onCaughtUp: client => this.#caughtUp.add(client),
      onDisconnected() {},
      // Its messages are counted as failed.
      onFailed() {}
    }
    this.#clients = Array.from({ length: users }, (_, user) => new LightClient(host, uidOf(user)))
    for (const client of this.#clients) client.start()
    this.#timer = setInterval(() => {
      for (const client of this.#clients) client.tick()
    }, tickMs)
  }

  send(from: number, to: number, body: Buffer): Promise<void> {
    const session = p2pSession(uidOf(from), uidOf(to))
    return new Promise((resolve, reject) =>
      this.#clients[from]!.send(session, body, performance.now() + sendTimeoutMs, result =>
        result instanceof Error ? reject(result) : resolve()
      )
    )
  }

  pids(): number[] {
    return this.#own.cluster.processes().map(({ pid }) => pid)
  }

  async kill(victim: Victim): Promise<() => Promise<void>> {
    const { cluster } = this.#own
    const { router, transfers } = (await cluster.status()).sets[0]!
    // The gateway with most connections, but not the one beside the leader.
    const gateways = transfers.toSorted((a, b) => b.connections - a.connections)
    const gateway = gateways.find(({ node }) => node !== router.leader) ?? gateways[0]!
    const id = victim === 'store' ? router.leader : gateway.node
    if (id === null) throw new RingsetError('NO_LEADER')
    await cluster.killNode(id)
    return () => cluster.startNode(id)
  }

  close(): Promise<void> {
    clearInterval(this.#timer)
    for (const client of this.#clients) client.close()
    return this.#own.close()
  }
}
