import { randomUUID } from 'node:crypto'
import { tracingChannel } from 'node:diagnostics_channel'
import { type Log, noMetrics, Prng, RingsetError, silentLog } from '@ringset/base'
import { type HopTrace, PeerNetwork, parseDialed } from '@ringset/net'
import type { EndpointId } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { hardLimits } from '@ringset/protocol/packets'
import { RouteClient, type RouteEnv } from '@ringset/route-client'
import type { TableView } from '@ringset/routing-table'
import { createTableKeeper, SharedTables } from '@ringset/routing-table/codec'
import { aborted, notSent } from '../client/client-ended.ts'
import { Emitter } from '../client/emitter.ts'
import type { CallOptions } from '../client/message-api.ts'
import { unlessAborted } from '../client/promises.ts'
import { logRule } from '../client/safe-log.ts'
import { routeTicker } from '../client/ticker.ts'
import { nodeAddresses, pemText } from './backend-arguments.ts'
import { Backlog } from './calls/backlog.ts'
import { type BackendLink, Call, closedError, type TracedCall } from './calls/call.ts'
import { clientCredential } from './client-credential.ts'
import { FirstTable } from './first-table.ts'
import { freshId48 } from './fresh-ids.ts'
import type { Handler, ServeOptions } from './handlers/handler-api.ts'
import { HandlerHost, type HostPorts } from './handlers/handler-host.ts'
import { KnownNodes, type LogicClientEvents } from './known-nodes.ts'

export interface LogicClientOptions {
  /**
   * `host:port` of the peer port of one or more nodes. The client learns the other nodes from the
   * routing table.
   */
  readonly addresses: readonly string[]
  /**
   * The file that `ringset deploy pki issue backend NAME` has written. A changed file is reloaded.
   */
  readonly credentialFile?: string
  /** The contents of the credential file, as an alternative to `credentialFile`. */
  readonly credential?: Uint8Array | string
  /**
   * An API key with a scope for handlers, instead of a credential. Such a client can only `serve`,
   * and its other calls reject with FORBIDDEN. It needs `caFile` or `ca`.
   */
  readonly key?: string
  /**
   * The path of the public file `pki/ca.pem`, which a client with a `key` uses to verify the nodes.
   */
  readonly caFile?: string
  /** The contents of the CA file, as an alternative to `caFile`. */
  readonly ca?: Uint8Array | string
  /** The client's name in node logs, and the instance name in `ringset status`. Default: random. */
  readonly name?: string
  readonly log?: Log
  /**
   * Timeout for each request of a call without `timeoutMs`, including all retries. The timer is
   * paused while the request waits behind others that the cluster is serving. Default 10 s.
   */
  readonly deadlineMs?: number
}

/** Maximum length of a name: it becomes a part of an endpoint id. */
const nameBytes = hardLimits.nameBytes - 'client/'.length

const optionFields = rules.fields({
  addresses: nodeAddresses,
  credential: rules.optional(pemText),
  credentialFile: rules.optional(rules.text(4_096)),
  key: rules.optional(rules.text(1_024)),
  ca: rules.optional(pemText),
  caFile: rules.optional(rules.text(4_096)),
  name: rules.optional(rules.text(nameBytes)),
  log: rules.optional(logRule, silentLog),
  deadlineMs: rules.optional(rules.durationMs, 10_000)
})
/** Shared by all logic clients of this process. */
const sharedTables = new SharedTables()
const tracing = tracingChannel<TracedCall>('ringset:logic-client')

/** For `ringset send --stale`. */
interface TracedStart {
  /** The client's initial routing table, encoded. */
  readonly table: Buffer
  readonly trace: HopTrace
}

/** The links of a logic client to the nodes, and its routing table. */
export class NodeLinks implements BackendLink {
  readonly env: RouteEnv
  readonly deadlineMs: number
  readonly events: Emitter<LogicClientEvents>
  readonly #keeper = createTableKeeper({ work: sharedTables })
  readonly #credential: ReturnType<typeof clientCredential>
  readonly #network: PeerNetwork
  readonly route: RouteClient
  readonly #ownEndpoint: EndpointId
  readonly nodes: KnownNodes
  readonly backlog: Backlog
  readonly tracing = tracing
  readonly #firstTable: FirstTable
  readonly #hostPorts: HostPorts
  #host: HandlerHost | undefined
  #closed = false

  /** Throws INVALID_ARGUMENT, BAD_CREDENTIAL, and CONFIG_INVALID for an unreadable file. */
  constructor(options: LogicClientOptions, traced?: TracedStart) {
    const checked = optionFields(options, 'LogicClient')
    const { addresses, log, deadlineMs } = checked
    this.#credential = clientCredential(checked)
    this.deadlineMs = deadlineMs
    this.#firstTable = new FirstTable(addresses.map(address => parseDialed(address).address))
    const random = new Prng(freshId48())
    const bootId = freshId48()
    const name = checked.name ?? `logic-client-${randomUUID()}`
    this.#ownEndpoint = `client/${name}`
    const nowMs = (): number => performance.now()
    this.#network = new PeerNetwork({
      nodeId: name,
      bootId,
      credential: this.#credential,
      purpose: 'logic-client',
      carry: 'stamp',
      keeper: this.#keeper,
      log,
      metrics: noMetrics,
      clock: { nowMs, wallMs: () => Date.now() },
      random,
      onDial: (address, failure) => {
        this.#firstTable.onDial(address, failure)
        const refusal = this.#finalRefusal()
        if (refusal !== undefined) this.route.refuseAll(refusal)
        this.#host?.onLinksRefused(refusal)
      },
      onHints: hints => {
        for (const hint of hints) this.route.learn(hint)
      },
      onPacket: (to, from, packet) => {
        traced?.trace.received(to, from, packet)
        if (!this.#host?.onPacket(from, packet)) this.route.onPacket(from, packet)
      },
      onPeer: (peer, up) => {
        this.nodes.onPeer(peer, up)
        this.route.onPeer(peer, up)
        this.#host?.onPeer(peer, up)
      }
    })
    this.events = new Emitter((event, error) =>
      log.warn('client_listener_failed', { event, error: `${error}` })
    )
    this.#network.onTable = arrival => this.#emit('table', arrival)
    this.#network.traces = traced && [traced.trace]
    this.env = {
      nowMs,
      random,
      bootId,
      send: (to, packet) => this.#network.send(this.#ownEndpoint, to, packet),
      table: () => this.#keeper.view(),
      onLeader: () => this.nodes.reportLeaders()
    }
    this.route = new RouteClient(this.env)
    this.nodes = new KnownNodes({ network: this.#network, route: this.route, emit: this.#emit })
    this.backlog = new Backlog(this.env, deadlineMs)
    this.#hostPorts = { name, key: checked.key, env: this.env, network: this.#network, log }
    this.#keeper.onAdopted(view => this.#onTable(view))
    this.#network.addLocal(this.#ownEndpoint)
    if (traced !== undefined) this.#keeper.adopt(traced.table)
    for (const [i, address] of addresses.entries()) {
      this.#network.learn(`seed/${i}`, address)
      this.#network.interest(`seed/${i}`)
    }
    routeTicker.add(this)
  }

  /**
   * Emits asynchronously, so that a listener cannot run between a table and the packet that carried
   * it.
   */
  readonly #emit: Emitter<LogicClientEvents>['emit'] = (event, value) =>
    queueMicrotask(() => this.events.emit(event, value))

  isClosed(): boolean {
    return this.#closed
  }

  async ready(timeoutMs = this.deadlineMs): Promise<void> {
    if (this.#hostPorts.key === undefined) return await this.connected(timeoutMs)
    throw new RingsetError(
      'FORBIDDEN',
      'a client that authenticates with an API key can only serve handlers'
    )
  }

  /** See `LogicClient.ready`. */
  async connected(timeoutMs = this.deadlineMs): Promise<void> {
    if (this.#closed) throw notSent(closedError())
    if (this.#keeper.view().epoch === 0) await this.#firstTable.wait(Math.ceil(timeoutMs))
    if (this.#closed) throw closedError()
    const refusal = this.#finalRefusal()
    if (refusal !== undefined) throw refusal
  }

  /**
   * Returns the error if all nodes permanently refuse this client. After a restore, for example,
   * they belong to a different cluster.
   */
  #finalRefusal(): RingsetError | undefined {
    return this.nodes.hasLink ? undefined : this.#firstTable.finalError()
  }

  /** See `LogicClient.serve`. */
  async serve(
    handlers: Readonly<Record<string, Handler>>,
    options: ServeOptions,
    call = new Call(this, {})
  ): Promise<void> {
    const host = new HandlerHost(this.#hostPorts, handlers, options)
    await this.connected(call.leftMs())
    if (call.signal?.aborted) throw aborted(call.signal)
    if (this.#host !== undefined) {
      throw new RingsetError('INVALID_ARGUMENT', 'this client already serves handlers')
    }
    this.#host = host
    try {
      await unlessAborted(host.start(call.leftMs()), call.signal)
    } catch (error) {
      await host.drain()
      this.#host = undefined
      throw error
    }
  }

  /** Drains this client's handlers. Returns undefined if it has none. */
  drain(options: CallOptions): Promise<void> | undefined {
    return this.#host?.drain(options)
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#credential.close?.()
    this.#firstTable.end(closedError())
    routeTicker.remove(this)
    this.route.cancelAll()
    await this.#network.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  tick(nowMs: number): void {
    this.route.tick()
    this.nodes.tick(nowMs)
    this.#host?.tick(nowMs)
  }

  #onTable(view: TableView): void {
    this.nodes.onTable(view.table!)
    this.route.onTable()
    this.#host?.onTable()
    this.#firstTable.end()
  }
}
