import { errorCodeOf, noMetrics, Prng, RingsetError, silentLog } from '@ringset/base'
import { constant, PeerNetwork, parseCredential } from '@ringset/net'
import { routerEndpoint } from '@ringset/protocol'
import {
  type KindName,
  type Packet,
  type PacketHeader,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import { createTableKeeper } from '@ringset/routing-table/codec'
import { eventually } from './eventually.ts'
import type { TestCluster } from './test-cluster.ts'

const self = 'client/asker'
let made = 0

/**
 * Sends requests to replicas chosen by the test, including followers, without retries. A route
 * client would never do so.
 */
export class ReplicaClient {
  readonly #keeper = createTableKeeper()
  readonly #network: PeerNetwork
  readonly #bootId: number
  readonly #waiting = new Map<number, (answer: Packet) => void>()
  #sequence = 0

  /** Connects to every router of the cluster and fetches the routing table. */
  static async connect(cluster: TestCluster): Promise<ReplicaClient> {
    const client = new ReplicaClient(cluster.credential)
    for (const { host, peerPort, roles } of cluster.cluster.config.nodes) {
      for (const role of roles) {
        if (role.role !== 'router') continue
        const endpoint = routerEndpoint(role.set, role.replica)
        client.#network.learn(endpoint, `${host}:${peerPort}`)
        client.#network.interest(endpoint)
      }
    }
    await eventually('a table comes', 10_000, () => client.view.epoch > 0)
    return client
  }

  private constructor(credential: string) {
    const random = new Prng(++made + process.pid)
    this.#bootId = random.id48()
    this.#network = new PeerNetwork({
      nodeId: `asker-${process.pid}-${made}`,
      bootId: this.#bootId,
      credential: constant(parseCredential(credential)),
      purpose: 'logic-client',
      carry: 'stamp',
      // Packets in the sockets of a paused process must reach it when it resumes.
      limits: { linkTimeoutMs: 60_000 },
      keeper: this.#keeper,
      log: silentLog,
      metrics: noMetrics,
      clock: { nowMs: () => performance.now(), wallMs: () => Date.now() },
      random,
      onPacket: (_to, _from, received) => {
        if (received.bootId === this.#bootId) this.#waiting.get(received.sequence)?.(received)
      },
      onPeer: () => {}
    })
    this.#network.addLocal(self)
  }

  get view(): TableView {
    return this.#keeper.view()
  }

  /**
   * Sends one packet to one replica and returns its response. Rejects with the code of an ERROR, or
   * TIMEOUT.
   * @param key routing key of the packet. Determines the slot and the owner's epoch, unless
   * `header` overrides them.
   */
  ask<K extends KindName, A extends KindName>(
    [setId, replicaId]: readonly [string, number],
    kind: K,
    payload: PayloadOf<K>,
    key: string,
    answerKind: A,
    { header = {}, withinMs = 10_000 }: { header?: Partial<PacketHeader>; withinMs?: number } = {}
  ): Promise<PayloadOf<A>> {
    const sequence = ++this.#sequence
    const slot = this.view.slotOf(key)
    const slotEpoch = this.view.owner(slot)?.slotEpoch ?? 0
    const own = { bootId: this.#bootId, sequence, deadlineMs: withinMs, slot, slotEpoch }
    return new Promise((resolve, reject) => {
      AbortSignal.timeout(withinMs).addEventListener('abort', () => {
        this.#waiting.delete(sequence)
        reject(new RingsetError('TIMEOUT'))
      })
      this.#waiting.set(sequence, received => {
        this.#waiting.delete(sequence)
        if (received.kind === answerKind) resolve(received.payload as PayloadOf<A>)
        else if (received.kind !== 'ERROR') reject(new Error(`answered ${received.kind}`))
        else reject(new RingsetError(errorCodeOf(received.payload.code), received.payload.text))
      })
      const sent = packet(kind, payload, { ...own, ...header })
      if (this.#network.send(self, routerEndpoint(setId, replicaId), sent)) return
      this.#waiting.delete(sequence)
      reject(new RingsetError('UNREACHABLE'))
    })
  }

  close(): Promise<void> {
    return this.#network.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
