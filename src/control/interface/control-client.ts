import type { DescMethod } from '@bufbuild/protobuf'
import { Client, connectivityState, Metadata, type ServiceError } from '@grpc/grpc-js'
import { RingsetError } from '@ringset/base'
import { parseDialed } from '@ringset/net'
import { NodeControl } from '@ringset/net/proto/control'
import { decodePlain, encodePlain, grpcPathOf, idempotencyHeader } from '@ringset/net/rpc'
import type { RoutingTable } from '@ringset/routing-table'
import type { RequestOf } from './control-source.ts'
import {
  type CallName,
  type ControlCalls,
  forEachCall,
  type NodeObservation,
  type NodeStatus
} from './control-source.ts'
import { NodeCredentials } from './control-tls.ts'
import { leaseHeader, tokenFor } from './fencing.ts'
import { fromGrpcError } from './grpc-errors.ts'
import { ownSlowdown } from './slowdown.ts'

export interface ControlClientOptions {
  /** `host:port` of a node's control interface, or `node@host:port`. */
  readonly address: string
  /**
   * The expected node id. Defaults to the id in `address`. Without either, any node is accepted.
   */
  readonly nodeId?: string
  /** An admin or node credential, in PEM format. */
  readonly credential: string
  /** Timeout for each call, including the connection. */
  readonly timeoutMs?: number
  /** The multiplier for all timeouts. Default: `ownSlowdown`. */
  readonly slowdown?: () => number
  /** Called before each request that may change the routing table. */
  readonly onTableChange?: () => void
}

/** These calls produce a new routing table. */
const tableChanges: ReadonlySet<CallName> = new Set([
  'changeReplica',
  'placeReplica',
  'recoverArbiters',
  'resumeSets',
  'moveSlots',
  'abortMoves',
  'changeSet',
  'addPin',
  'removePin',
  'changeTenant',
  'setGrey',
  'undoGrey',
  'setStableVersions',
  'addApiKey',
  'setApiKeyScopes',
  'revokeApiKey',
  'revokeLeakedKey',
  'changeCreation',
  'takeOver',
  'changeAccess',
  'changeSettings',
  'drainZone',
  'undrainZone',
  'drainTransfer',
  'undrainTransfer'
])
/** These calls respond when the change is complete or has failed. */
const changes: ReadonlySet<CallName> = new Set([
  ...tableChanges,
  'listEvents',
  'replayEvents',
  'listRefusedEvents',
  'resolveRefusedEvents',
  'testSink',
  'getArchive',
  'readArchive',
  'fillArchive',
  'takeArchive',
  'acceptArchiveLoss',
  'transferLeadership',
  'eraseReplica',
  'permitLevel',
  'visitTenant',
  'measureSlots',
  'measureDeletion'
])
export const defaultTimeoutMs = 5_000
const changeTimeoutMs = 8_000
/** These calls wait for a store outside the cluster or for all nodes, or make many changes. */
const storeCalls: ReadonlySet<CallName> = new Set([
  'readFile',
  'checkFiles',
  'sampleFiles',
  'checkPromises',
  'writeFile',
  'getFileStore',
  'takeFileStore',
  'readAccessRows',
  'replayRevocations',
  'checkStop',
  'stopIfSafe'
])
const storeTimeoutMs = 30_000
/** The timeout for API calls. It exceeds the time for which a node retries a router request. */
const apiTimeoutMs = 30_000
const maxAnswerBytes = 16 * 1024 * 1024
/**
 * How long a channel may stay unconnected before it is replaced. gRPC has no connect timeout, so an
 * attempt to reach a node's former address hangs for minutes.
 */
const renewChannelMs = 10_000

/**
 * Client of one node. Calls throw UNREACHABLE when the connection failed (the request had no
 * effect), TIMEOUT or CANCELLED when no response arrived (it may have taken effect),
 * UNAUTHENTICATED for a wrong credential, or the error of the node.
 */
export class ControlClient {
  readonly address: string
  readonly calls: ControlCalls
  readonly #timeoutMs: number
  readonly #slowdown: () => number
  /** The newest table received from this node. It is not transferred again. */
  #lastTable: { readonly hash: number; readonly table: RoutingTable } | undefined
  readonly #onTableChange: (() => void) | undefined
  readonly #credentials: NodeCredentials
  #client: Client
  #unconnectedSinceMs: number | undefined

  constructor({
    address,
    nodeId,
    credential,
    timeoutMs = defaultTimeoutMs,
    slowdown = ownSlowdown,
    onTableChange
  }: ControlClientOptions) {
    const dialed = parseDialed(address)
    this.address = dialed.address
    this.#timeoutMs = timeoutMs
    this.#slowdown = slowdown
    this.#onTableChange = onTableChange
    this.#credentials = new NodeCredentials(credential, nodeId ?? dialed.nodeId)
    this.#client = this.#newClient()
    this.calls = forEachCall(name => {
      return (request: object) => this.#call(name, request)
    }) as unknown as ControlCalls
  }

  #newClient(): Client {
    return new Client(this.address, this.#credentials, {
      'grpc.max_receive_message_length': maxAnswerBytes,
      // Raise the window, because the default would limit a backup to 64 KiB per round trip.
      'grpc-node.flow_control_window': 4 * 1024 * 1024,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 500,
      // Resolve hostnames often. With the default, a restarted container's new address would go
      // unnoticed for 30 s.
      'grpc.dns_min_time_between_resolutions_ms': 500,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.service_config_disable_resolution': 1,
      'grpc.enable_channelz': 0,
      'grpc.enable_http_proxy': 0
    })
  }

  /** @param isBrief if true, skips the deployment's health checks. */
  status(isBrief = false): Promise<NodeStatus> {
    return this.calls.status({ isBrief })
  }

  /**
   * Reports the state of the node immediately and then at an interval, until the node closes the
   * call or `signal` aborts. Rejects when the connection breaks (CANCELLED) or the node rejects the
   * call (USAGE, OVERLOADED).
   */
  async watch(
    everyMs: number,
    signal: AbortSignal,
    onObservation: (sight: NodeObservation) => void
  ): Promise<void> {
    await this.#connected(this.#deadline(this.#timeoutMs))
    if (signal.aborted) return
    const call = this.#client.makeServerStreamRequest(...wireOf(NodeControl.method.watch), {
      everyMs
    })
    const cancel = (): void => call.cancel()
    signal.addEventListener('abort', cancel)
    try {
      await new Promise<void>((resolve, reject) => {
        call.on('data', onObservation)
        call.once('end', resolve)
        call.on('error', (error: ServiceError) => {
          if (signal.aborted) resolve()
          else reject(fromGrpcError(error, this.address))
        })
      })
    } finally {
      signal.removeEventListener('abort', cancel)
    }
  }

  /** The node's routing table. Throws NO_TABLE if it has none. */
  async table(epoch?: number): Promise<RoutingTable> {
    return await this.#table({ epoch, newerThan: undefined, waitMs: 0 })
  }

  /** Waits up to `waitMs` for a table newer than `epoch`, then returns the newest table. */
  async tableAfter(epoch: number, waitMs: number): Promise<RoutingTable> {
    return await this.#table({ epoch: undefined, newerThan: epoch, waitMs })
  }

  async #table(request: Omit<RequestOf<'table'>, 'knownHash'>): Promise<RoutingTable> {
    const known = this.#lastTable
    const answer = await this.calls.table({ ...request, knownHash: known?.hash })
    const { contentHash: hash } = answer
    if (hash === undefined) return tableOf(answer)
    this.#lastTable = hash === known?.hash ? known : { hash, table: tableOf(answer) }
    return this.#lastTable.table
  }

  async stop(graceful = true): Promise<void> {
    await this.calls.stop({ graceful, restart: false })
  }

  close(): void {
    this.#client.close()
    this.#credentials.close()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #call(name: CallName, request: object): Promise<unknown> {
    if (tableChanges.has(name)) this.#onTableChange?.()
    const timeoutMs = Math.max(
      this.#timeoutMs,
      changes.has(name) ? changeTimeoutMs : 0,
      storeCalls.has(name) ? storeTimeoutMs : 0
    )
    const deadline = this.#deadline(timeoutMs)
    const metadata = new Metadata()
    const token = tokenFor(name)
    if (token !== undefined) metadata.set(leaseHeader, token)
    await this.#connected(deadline)
    return await this.#unary(wireOf(NodeControl.method[name]), request, deadline, metadata)
  }

  /** Calls a server API method. See `ClusterControl.api`. */
  async callApi(method: DescMethod, request: object, idempotencyKey: string): Promise<unknown> {
    await this.#connected(this.#deadline(this.#timeoutMs))
    const isToken = method.name === 'IssueToken'
    const deadline = this.#deadline(isToken ? changeTimeoutMs : apiTimeoutMs)
    const metadata = new Metadata()
    metadata.set(idempotencyHeader, idempotencyKey)
    return await this.#unary(wireOf(method), request, deadline, metadata).catch(error => {
      if (error.code !== 'UNSUPPORTED') throw error
      const text = `${this.address} does not support ${method.name}: it runs an older version, or one without that feature`
      throw new RingsetError('UNSUPPORTED', text, error.facts, error)
    })
  }

  #deadline(timeoutMs: number): number {
    return Date.now() + Math.round(timeoutMs * this.#slowdown())
  }

  #unary(
    wire: ReturnType<typeof wireOf>,
    request: object,
    deadline: number,
    metadata: Metadata
  ): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const done = (error: ServiceError | null, answer: unknown): void => {
        if (error === null) resolve(answer)
        else reject(fromGrpcError(error, this.address))
      }
      this.#client.makeUnaryRequest(...wire, request, metadata, { deadline }, done)
    })
  }

  /**
   * Waits for the connection before it sends a call, so that UNREACHABLE means that nothing was
   * sent.
   */
  async #connected(deadline: number): Promise<void> {
    this.#renewStuckChannel()
    const channel = this.#client.getChannel()
    for (;;) {
      const state = channel.getConnectivityState(true)
      if (state === connectivityState.READY) {
        this.#unconnectedSinceMs = undefined
        return
      }
      this.#unconnectedSinceMs ??= performance.now()
      const failed = state === connectivityState.TRANSIENT_FAILURE
      if (failed || state === connectivityState.SHUTDOWN) throw this.#unreachable()
      await new Promise<void>((resolve, reject) => {
        channel.watchConnectivityState(state, deadline, error => {
          if (error === undefined) resolve()
          else reject(this.#unreachable())
        })
      })
    }
  }

  #renewStuckChannel(): void {
    const nowMs = performance.now()
    if (nowMs - (this.#unconnectedSinceMs ?? nowMs) < renewChannelMs * this.#slowdown()) return
    const state = this.#client.getChannel().getConnectivityState(false)
    if (state === connectivityState.READY || state === connectivityState.SHUTDOWN) return
    this.#unconnectedSinceMs = undefined
    this.#client.close()
    this.#client = this.#newClient()
  }

  #unreachable(): RingsetError {
    const { refusal } = this.#credentials
    const text = `no node is responding at ${this.address}`
    if (refusal === undefined) return new RingsetError('UNREACHABLE', text, { peer: this.address })
    const { code, message } = refusal
    return new RingsetError(code, `${this.address}: ${message}`, { peer: this.address }, refusal)
  }
}

function tableOf({ json }: { readonly json: string }): RoutingTable {
  return JSON.parse(json) as RoutingTable
}

/** The leading arguments of a grpc-js call. */
function wireOf(method: DescMethod) {
  const write = (request: object): Buffer => encodePlain(method.input, request)
  const read = (bytes: Buffer): unknown => decodePlain(method.output, bytes)
  return [grpcPathOf(method), write, read] as const
}
