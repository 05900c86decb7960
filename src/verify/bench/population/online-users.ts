import { Prng, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { getOrInsert } from '@ringset/base/collections'
import { gatewaySockets } from '@ringset/net'
import { p2pSession } from '@ringset/protocol'
import { webSockets } from '@ringset/sdk/internal/node'
import pMap from 'p-map'
import { gatewayAddresses } from '../../traffic/addresses.ts'
import { Driver, longLivedToken, signInAll } from '../../traffic/driver.ts'
import type { BenchCluster } from '../bench-cluster.ts'
import { LatencyRecorder, type LatencySummary } from '../latency.ts'
import type { OnDone } from '../load.ts'
import { type ConversationGraph, uidOf } from './conversation-graph.ts'
import { LightClient } from './light-client.ts'
import type { ClientHost, CreateClient, PopulationClient } from './population-client.ts'

/** How the users connect. */
export type BenchTransport = 'tcp' | 'ws'

const messageTimeoutMs = 30_000
/** A wait for clients fails if none of them has caught up in this time. */
const stallTimeoutMs = 120_000
/** The tick interval, which matches the SDK's. */
const tickMs = 100
/** Above this number of users, idle ticks are less frequent. */
const crowdAbove = 25_000
const idleTickMs = { few: 500, crowd: 3_000 }
const expiriesPerSecond = 100
const copiedMax = 1_024
const triesMax = 1_000

/** The users `from` … `to - 1`. */
export interface UserRange {
  readonly from: number
  readonly to: number
}

interface Undelivered {
  readonly startedMs: number
  readonly deadlineAtMs: number
  readonly onDone: (error?: RingsetError) => void
}

/** The clients of the users who are online, all in this process. */
export class OnlineUsers {
  readonly ackLatencies = new LatencyRecorder()
  readonly deliveryLatencies = new LatencyRecorder()
  /**
   * Number of completed cursor comparisons. Unless clients are connecting, this equals the number
   * of heartbeats.
   */
  comparisons = 0
  disconnections = 0
  attempts = 0
  /** The number of calls to `message` so far. */
  messages = 0
  readonly #graph: ConversationGraph
  readonly #firstUser: number
  readonly #conversations: readonly number[]
  /** Session ids, computed on first use. */
  readonly #sessions: string[]
  readonly #clients: PopulationClient[]
  /** Clients that have not caught up since their last connection ended. */
  readonly #behind: Set<PopulationClient>
  readonly #random = new Prng(Date.now())
  #undelivered = new Map<number, Undelivered>()
  readonly #driver = new Driver()
  /** Callbacks waiting for a client to catch up. */
  readonly #waiting = new Map<PopulationClient, () => void>()
  #failure: RingsetError | undefined

  /** @param range the users that this process runs. Default: all who are online. */
  constructor(
    { config, secret }: Pick<BenchCluster, 'config' | 'secret'>,
    graph: ConversationGraph,
    transport: BenchTransport = 'tcp',
    { from, to }: UserRange = { from: 0, to: graph.online },
    createClient: CreateClient = (host, uid) => new LightClient(host, uid)
  ) {
    this.#graph = graph
    this.#firstUser = from
    const isOwn = (user: number): boolean => from <= user && user < to
    this.#conversations = graph
      .onlineConversations()
      .filter(at => isOwn(graph.starters[at]!) && isOwn(graph.partners[at]!))
    this.#sessions = this.#conversations.map(() => '')
    const isCrowd = graph.online > crowdAbove
    const busy = new Set<PopulationClient>()
    const tokens = new Map<string, string>()
    const host: ClientHost = {
      transports:
        transport === 'ws'
          ? webSockets()
          : gatewaySockets(undefined, isCrowd ? sources(from) : undefined),
      addresses: [...gatewayAddresses(config, transport === 'ws').keys()],
      random: this.#random,
      token: uid => {
        this.attempts++
        return getOrInsert(tokens, uid, () => longLivedToken(secret, uid))
      },
      onMessage: id => this.#delivered(id),
      onCaughtUp: client => {
        this.comparisons++
        this.#behind.delete(client)
        this.#waiting.get(client)?.()
        this.#waiting.delete(client)
      },
      onBusy: client => busy.add(client),
      onDisconnected: client => {
        this.disconnections++
        this.#behind.add(client)
      },
      onFailed: error => {
        this.#failure ??= error
      }
    }
    this.#clients = Array.from({ length: to - from }, (_, i) => createClient(host, uidOf(from + i)))
    this.#behind = new Set(this.#clients)
    this.#driver.sweep(this.#clients, idleTickMs[isCrowd ? 'crowd' : 'few'], client => {
      if (!busy.has(client)) client.tick()
    })
    this.#driver.pace(1_000 / tickMs, () => {
      for (const client of busy) if (!client.tick()) busy.delete(client)
    })
    this.#driver.pace(expiriesPerSecond, () => this.#expire())
  }

  get count(): number {
    return this.#clients.length
  }

  /** The number of users who are connected and caught up. */
  get connected(): number {
    return this.count - this.#behind.size
  }

  /**
   * Picks a conversation for `message` whose members are both connected, on a best-effort basis.
   */
  connectedConversation(): number | undefined {
    const { starters, partners } = this.#graph
    const isConnected = (user: number): boolean => !this.#behind.has(this.#clientOf(user))
    for (let tries = 0; tries < triesMax; tries++) {
      const chosen = this.#anyConversation()
      const at = this.#conversations[chosen]!
      if (isConnected(starters[at]!) && isConnected(partners[at]!)) return chosen
    }
    return undefined
  }

  /**
   * Makes `message` write to groups: each conversation becomes one with the same two senders.
   * @param create creates a group for these senders, and returns its session.
   */
  async moveToGroups(create: (starter: number, partner: number) => Promise<string>): Promise<void> {
    const { starters, partners } = this.#graph
    const replace = async (at: number, chosen: number): Promise<void> => {
      this.#sessions[chosen] = await create(starters[at]!, partners[at]!)
    }
    await pMap(this.#conversations, replace, { concurrency: 64 })
  }

  /** Number of conversations that `message` chooses from. */
  get activeConversations(): number {
    return this.#conversations.length
  }

  /** Connects all users. Returns the time that each took to catch up. */
  async signIn(onProgress: (done: number) => void, atOnce?: number): Promise<LatencySummary> {
    const latencies = new LatencyRecorder()
    const start = (client: PopulationClient) => this.#catchUp(client, 'start', latencies)
    void signInAll(this.#clients, start, undefined, atOnce)
    await this.allCaughtUp(onProgress)
    return latencies.summary()
  }

  /** Drops all connections at once. Returns the time that each client took to catch up again. */
  async reconnect(onProgress: (done: number) => void): Promise<LatencySummary> {
    const latencies = new LatencyRecorder()
    for (const client of this.#clients) void this.#catchUp(client, 'interrupt', latencies)
    await this.allCaughtUp(onProgress)
    return latencies.summary()
  }

  /**
   * Waits until all clients are connected and caught up. Throws TIMEOUT, or the error that made a
   * client fail.
   */
  async allCaughtUp(onProgress: (done: number) => void): Promise<void> {
    let shownMs = performance.now()
    while (this.#behind.size > 0) {
      const before = this.#behind.size
      const hasProgress = (): boolean => {
        if (this.#failure !== undefined) throw this.#failure
        return this.#behind.size < before
      }
      const hasMoved = await waitUntil(hasProgress, { timeoutMs: stallTimeoutMs, intervalMs: 10 })
      const done = this.count - this.#behind.size
      if (!hasMoved) {
        throw new RingsetError('TIMEOUT', `only ${done} of ${this.count} users have caught up`)
      }
      if (performance.now() < shownMs + 2_000) continue
      shownMs = performance.now()
      onProgress(done)
    }
  }

  /** Sends a message in a random conversation. Resolves when it is acknowledged and delivered. */
  message(
    startedMs: number,
    timeoutMs = messageTimeoutMs,
    chosen = this.#anyConversation()
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const id = ++this.messages
      let missing = 2
      const onDone = (error?: RingsetError): void => {
        if (error !== undefined) {
          this.#undelivered.delete(id)
          reject(error)
        } else if (--missing === 0) resolve()
      }
      this.#undelivered.set(id, { startedMs, deadlineAtMs: startedMs + timeoutMs, onDone })
      this.#send(chosen, id, startedMs + timeoutMs, result => {
        if (result instanceof RingsetError) return onDone(result)
        this.ackLatencies.record(performance.now() - startedMs)
        onDone()
      })
    })
  }

  /**
   * Sends a message in a random conversation, and completes when it is acknowledged. The client
   * gives up `timeoutMs` after `dueMs`.
   */
  acknowledgedMessage(dueMs: number, timeoutMs: number, onDone: OnDone): void {
    this.#send(this.#anyConversation(), 0, dueMs + timeoutMs, result => {
      if (result instanceof RingsetError) onDone(dueMs, result.code)
      // Recheck the deadline, because the client checks it only on ticks.
      else onDone(dueMs, performance.now() > dueMs + timeoutMs ? 'TIMEOUT' : undefined)
    })
  }

  close(): void {
    void this.#driver.end()
    for (const client of this.#clients) client.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #anyConversation(): number {
    return this.#random.below(this.#conversations.length)
  }

  #clientOf(user: number): PopulationClient {
    return this.#clients[user - this.#firstUser]!
  }

  #send(chosen: number, id: number, deadlineAtMs: number, onDone: (result: unknown) => void): void {
    const { starters, partners } = this.#graph
    const at = this.#conversations[chosen]!
    const starter = starters[at]!
    const partner = partners[at]!
    const sender = this.#clientOf(this.#random.below(2) === 0 ? starter : partner)
    this.#sessions[chosen] ||= p2pSession(uidOf(starter), uidOf(partner))
    sender.send(this.#sessions[chosen], id, deadlineAtMs, onDone)
  }

  #delivered(id: number): void {
    const message = this.#undelivered.get(id)
    if (message === undefined) return
    this.#undelivered.delete(id)
    this.deliveryLatencies.record(performance.now() - message.startedMs)
    message.onDone()
  }

  #catchUp(
    client: PopulationClient,
    begin: 'start' | 'interrupt',
    latencies: LatencyRecorder
  ): Promise<void> {
    const startedMs = performance.now()
    return new Promise(resolve => {
      this.#waiting.set(client, () => {
        latencies.record(performance.now() - startedMs)
        resolve()
      })
      client[begin]()
    })
  }

  #expire(): void {
    const nowMs = performance.now()
    // Pauses of the garbage collector would count as latency.
    if (this.#undelivered.size <= copiedMax) this.#undelivered = new Map(this.#undelivered)
    for (const { deadlineAtMs, onDone } of this.#undelivered.values()) {
      if (nowMs < deadlineAtMs) break
      onDone(new RingsetError('TIMEOUT', 'the message was not delivered'))
    }
  }
}

/**
 * A source address for each connection. With one address, Linux is slow to find a free port beyond
 * 14,000 connections to a gateway. Other systems have only one loopback address.
 */
function sources(first: number): (() => string) | undefined {
  let next = first
  const address = (): string => {
    const n = next++ % 2 ** 21
    return `127.${1 + (n >> 14)}.${(n >> 7) & 127}.${1 + (n & 127)}`
  }
  return process.platform === 'linux' ? address : undefined
}
