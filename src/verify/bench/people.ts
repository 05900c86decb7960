import { isWebSocket } from '../../base/host-port.ts'
import { clientAddresses } from '../../config/node-ports.ts'
import { createToken } from '../../net/clients/token.ts'
import { p2pSession } from '../../protocol/session.ts'
import type { BasicClient } from '../../sdk/client/api.ts'
import { createClient } from '../../sdk/client/node/node.ts'
import { createWebClient } from '../../sdk/client/node/web-client.ts'
import type { BenchCluster } from './bench-cluster.ts'
import { LatencyRecorder } from './latency.ts'

const connectAtOnce = 50
const oneDayMs = 86_400_000
const deliverTimeoutMs = 60_000

/** How the users connect. */
export type BenchTransport = 'tcp' | 'ws'

interface Pending {
  readonly startedMs: number
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

/**
 * Users write repeatedly to a few others: the contacts of a user are the next `contactsPerUser`
 * users.
 */
export const contactsPerUser = 10

/** Each body begins with the number of its message, which identifies it on arrival. */
const idBytes = 16

/**
 * Chat users of a benchmark, all in this process. A message counts when its sender has the
 * acknowledgement and its receiver the message.
 */
export class People {
  readonly clients: BasicClient[] = []
  readonly ackLatencies = new LatencyRecorder()
  readonly deliveryLatencies = new LatencyRecorder()
  readonly #pending = new Map<string, Pending>()
  #measuring = false
  #count = 0
  readonly #sweeper = setInterval(() => this.#sweep(), 1_000)
  readonly #createClient: typeof createWebClient

  private constructor(transport: BenchTransport) {
    this.#createClient = transport === 'ws' ? createWebClient : createClient
  }

  /** Connects `count` users. The cluster distributes them over its gateways. */
  static async connect(
    { config, secret }: BenchCluster,
    count: number,
    onProgress: (connected: number) => void,
    transport: BenchTransport = 'tcp'
  ): Promise<People> {
    const people = new People(transport)
    const addresses = config.nodes.flatMap(node =>
      node.roles.flatMap(role => clientAddresses(config, node.host, role))
    )
    const reachable = addresses.filter(one => isWebSocket(one) === (transport === 'ws'))
    try {
      for (let first = 0; first < count; first += connectAtOnce) {
        const some = Math.min(connectAtOnce, count - first)
        const uids = Array.from({ length: some }, (_, i) => `user-${first + i}`)
        await Promise.all(uids.map(uid => people.#add(uid, reachable, secret)))
        onProgress(people.clients.length)
      }
    } catch (error) {
      await people.close()
      throw error
    }
    return people
  }

  async #add(uid: string, addresses: readonly string[], secret: Buffer): Promise<void> {
    const client = this.#createClient({
      uid,
      token: createToken(secret, uid, Date.now() + oneDayMs),
      addresses
    })
    client.on('message', message => {
      if (message.from === uid) return
      this.#arrived(message.text.slice(0, idBytes))
    })
    this.clients.push(client)
    await client.connect()
  }

  /** Discards earlier measurements and starts recording. */
  startMeasuring(): void {
    this.ackLatencies.reset()
    this.deliveryLatencies.reset()
    this.#measuring = true
  }

  stopMeasuring(): void {
    this.#measuring = false
  }

  /**
   * Sends a message from a random user to a random contact. Resolves when it is acknowledged and
   * delivered.
   */
  async message(body: Buffer, dueMs: number): Promise<void> {
    const { clients } = this
    const at = random(clients.length)
    const from = clients[at]!
    const to =
      clients[(at + 1 + random(Math.min(contactsPerUser, clients.length - 1))) % clients.length]!
    const id = String(this.#count++).padStart(idBytes, '0')
    const marked = Buffer.from(body)
    marked.write(id, 0, 'latin1')
    const delivered = new Promise<void>((resolve, reject) => {
      this.#pending.set(id, { startedMs: dueMs, resolve, reject })
    })
    delivered.catch(() => {})
    const session = p2pSession(from.uid, to.uid)
    await from.send({ session }, marked)
    if (this.#measuring) this.ackLatencies.record(performance.now() - dueMs)
    await delivered
  }

  #arrived(id: string): void {
    const pending = this.#pending.get(id)
    if (pending === undefined) return
    this.#pending.delete(id)
    if (this.#measuring) this.deliveryLatencies.record(performance.now() - pending.startedMs)
    pending.resolve()
  }

  #sweep(): void {
    const oldestMs = performance.now() - deliverTimeoutMs
    for (const [id, { startedMs, reject }] of this.#pending) {
      if (startedMs > oldestMs) return
      this.#pending.delete(id)
      reject(new Error(`message ${id} was not delivered within ${deliverTimeoutMs} ms`))
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#sweeper)
    await Promise.all(this.clients.map(client => client.close()))
  }
}

function random(below: number): number {
  return Math.floor(Math.random() * below)
}
