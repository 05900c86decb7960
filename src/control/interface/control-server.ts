import {
  type handleUnaryCall,
  Server,
  ServerCredentials,
  type StatusObject,
  type UntypedServiceImplementation
} from '@grpc/grpc-js'
import { type Log, RingsetError } from '@ringset/base'
import { type Credential, type Current, TlsListener } from '@ringset/net'
import { closingWhenDead, droppingEndedStreams, keepaliveOptions } from '@ringset/net/grpc'
import { NodeControl } from '@ringset/net/proto/control'
import {
  type ApiOperator,
  apiMethodPaths,
  decodePlain,
  type EncodedCall,
  encodePlain,
  grpcPathOf,
  idempotencyHeader,
  loadMethod,
  methodNames
} from '@ringset/net/rpc'
import { tableLimits } from '@ringset/routing-table'
import { type CallName, type ControlSource, forEachCall, type RequestOf } from './control-source.ts'
import { refusalFrames } from './control-tls.ts'
import { fencedCalls, leaseHeader } from './fencing.ts'
import { toGrpcError } from './grpc-errors.ts'
import { WatchStreams } from './watch-streams.ts'

export interface ControlServerOptions {
  readonly host: string
  /** 0 selects a free port; see `ControlServer.port`. */
  readonly port: number
  readonly credential: Current<Credential>
  /** The maximum number of unfinished handshakes. At most 256, which is also the default. */
  readonly unauthenticatedConnections?: number
  readonly source: ControlSource
  readonly log: Log
  /** Executes a server API call. If omitted, the port serves only `source`. */
  readonly serveApi?: (operator: ApiOperator, call: EncodedCall) => Promise<Buffer>
  /** Called after a call with an admin credential succeeds. */
  readonly onAdminCall?: (name: CallName, request: never, admin: string) => void
}

export interface ControlServer {
  readonly port: number
  /** Gives calls in progress a short time to finish, then closes their connections. */
  close(): Promise<void>
}

/** The request size limit. The largest request contains one journal position per slot. */
const maxRequestBytes = 2 * 1024 * 1024
/** Concurrent control calls per connection. At the limit: further calls wait. */
const maxConcurrentCalls = 100
/** Maximum duration of a drain in ms. At the limit: `USAGE`. */
const maxDrainMs = 86_400_000
/** Longest wait for a newer routing table. At the limit: `USAGE`. */
const maxWaitMs = 10_000
/** The maximum number of slots per call. */
const maxSlots = tableLimits.slotTotal
const closeGraceMs = 1000
/**
 * Unauthenticated connections to a control port. At the limit: the oldest connection is closed to
 * make room, or the new connection is closed at once.
 */
const unauthenticatedMax = 256
/** The timeout is generous, because a CPU-starved command handshakes with all nodes at once. */
const handshakeMs = 10_000

/** Starts one node's control interface. Throws ALREADY_RUNNING when the port is in use. */
export async function startControlServer(options: ControlServerOptions): Promise<ControlServer> {
  const server = droppingEndedStreams(
    new Server({
      ...keepaliveOptions,
      'grpc.enable_channelz': 0,
      'grpc.max_receive_message_length': maxRequestBytes,
      'grpc.max_concurrent_streams': maxConcurrentCalls,
      'grpc.max_connection_idle_ms': 600_000
    })
  )
  const streams = new WatchStreams(options.source)
  /**
   * Maps a connection's remote address, in gRPC's format, to the operator named in its certificate.
   */
  const operators = new Map<string, ApiOperator>()
  const served = handlers(options, streams, operators)
  for (const method of NodeControl.methods) {
    server.register(
      grpcPathOf(method),
      served[method.localName]!,
      (answer: object) => encodePlain(method.output, answer),
      bytes => decodePlain(method.input, bytes),
      method.methodKind === 'unary' ? 'unary' : 'serverStream'
    )
  }
  addApi(server, options, operators)
  // gRPC needs no credentials here, because the listener has already completed the TLS handshake.
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure())
  const { credential, log, unauthenticatedConnections = unauthenticatedMax } = options
  const listener = new TlsListener({
    port: 'control',
    credential,
    connections: Number.MAX_SAFE_INTEGER,
    handshakes: Math.min(unauthenticatedConnections, unauthenticatedMax),
    handshakeMs,
    log,
    nowMs: () => performance.now(),
    onAuthenticated: (socket, { role, name }) => {
      if (role === 'backend') {
        throw new RingsetError('UNAUTHENTICATED', `backend ${name} may not use the control port`)
      }
      const peer = `${socket.remoteAddress}:${socket.remotePort}`
      operators.set(peer, { name, via: 'control', isPerson: role === 'admin' })
      socket.once('close', () => operators.delete(peer))
      injector.injectConnection(closingWhenDead(socket))
    },
    refusal: refusalFrames
  })
  const { port } = await listener.listen(options)
  return {
    port,
    close: () => {
      streams.close()
      void listener.close()
      return close(server, listener)
    }
  }
}

/** Request validators. Each function throws USAGE. */
const checks: { readonly [Name in CallName]?: (request: RequestOf<Name>) => void } = {
  table: ({ waitMs }) =>
    mustBe(waitMs <= maxWaitMs, `the wait time must be at most ${maxWaitMs} ms`),
  checkStop: ({ nodes }) => {
    const max = tableLimits.drainedNodes
    mustBe(nodes.length >= 1 && nodes.length <= max, `a call must specify 1 to ${max} nodes`)
  },
  changeReplica: mustBeReplica,
  placeReplica: mustBeReplica,
  recoverArbiters: ({ term, lastIndex }) =>
    mustBe(term < 2 ** 31 && lastIndex < 2 ** 46, 'the term or the index is too high'),
  resumeSets: ({ sets }) => {
    const isValid = sets.every(
      ({ setId, replicaId, bootId, index }) =>
        setId.length <= 64 && replicaId < 256 && bootId < 2 ** 48 && index < 2 ** 46
    )
    mustBe(isValid, 'an id or an index is too high')
  },
  drainTransfer: ({ overMs = 0 }) => {
    mustBe(overMs <= maxDrainMs, `the drain duration must be at most ${maxDrainMs} ms`)
  },
  moveSlots: ({ slots }) => mustBeSlots(slots, 1),
  measureSlots: ({ slots }) => mustBeSlots(slots, 1),
  abortMoves: ({ slots }) => mustBeSlots(slots, 0),
  changeSet: ({ routers }) => routers.forEach(mustBeReplica)
}

function handlers(
  options: ControlServerOptions,
  streams: WatchStreams,
  operators: ReadonlyMap<string, ApiOperator>
): UntypedServiceImplementation {
  const { source, log } = options
  const unary = forEachCall((name): handleUnaryCall<never, unknown> => {
    return async (call, callback) => {
      const { request } = call
      const operator = operators.get(call.getPeer())
      try {
        checks[name]?.(request)
        const [token] = fencedCalls.has(name) ? call.metadata.get(leaseHeader) : []
        if (token !== undefined) await source.confirmLease(token.toString())
        const answer = await source[name](request)
        if (operator?.isPerson) options.onAdminCall?.(name, request, operator.name)
        callback(null, answer)
      } catch (error) {
        callback(refusal(log, name, error))
      }
    }
  })
  const watch: WatchStreams['open'] = call => {
    try {
      streams.open(call)
    } catch (error) {
      call.emit('error', refusal(log, 'watch', error))
    }
  }
  return { ...unary, watch } as unknown as UntypedServiceImplementation
}

function addApi(
  server: Server,
  { serveApi, log }: ControlServerOptions,
  operators: ReadonlyMap<string, ApiOperator>
): void {
  if (serveApi === undefined) return
  const same = (bytes: Buffer): Buffer => bytes
  for (const name of methodNames) {
    const handler: handleUnaryCall<Buffer, Buffer> = async (call, callback) => {
      const operator = operators.get(call.getPeer())
      const idempotencyKey = call.metadata.get(idempotencyHeader)[0]?.toString()
      try {
        if (operator === undefined) throw new RingsetError('UNAUTHENTICATED')
        const method = await loadMethod(name)
        callback(null, await serveApi(operator, { method, request: call.request, idempotencyKey }))
      } catch (error) {
        // Report BAD_REQUEST as USAGE, because its remedy text is specific to HTTP.
        const isUsage = error instanceof RingsetError && error.code === 'BAD_REQUEST'
        const shown = isUsage ? new RingsetError('USAGE', error.message) : error
        callback(refusal(log, name, shown))
      }
    }
    server.register(apiMethodPaths[name], handler, same, same, 'unary')
  }
}

function refusal(log: Log, call: string, error: unknown): StatusObject {
  const expected = error instanceof RingsetError && error.code !== 'INTERNAL'
  if (expected) log.debug('control_refused', { call, code: error.code })
  else log.error('control_failed', { call, error })
  return toGrpcError(error)
}

function mustBe(valid: boolean, text: string): void {
  if (!valid) throw new RingsetError('USAGE', text)
}

function mustBeReplica({ replica }: { readonly replica: number }): void {
  mustBe(replica >= 1 && replica <= 255, 'replica numbers must be from 1 to 255')
}

function mustBeSlots(slots: readonly number[], least: number): void {
  const valid = slots.length >= least && slots.length <= maxSlots
  mustBe(valid, `a call must specify ${least} to ${maxSlots} slots`)
}

function close(server: Server, listener: TlsListener): Promise<void> {
  return new Promise(resolve => {
    const timer = setTimeout(() => listener.cut(), closeGraceMs)
    server.tryShutdown(() => {
      clearTimeout(timer)
      resolve()
    })
  })
}
