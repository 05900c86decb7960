import { createServer, type Server as NetServer, type Socket } from 'node:net'
import type { DescMethod } from '@bufbuild/protobuf'
import {
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServerReadableStream,
  type StatusObject,
  type sendUnaryData,
  status
} from '@grpc/grpc-js'
import { RingsetError } from '@ringset/base'
import { ignoreError } from '@ringset/net'
import { closingWhenDead, droppingEndedStreams, keepaliveOptions } from '@ringset/net/grpc'
import { type Problem, ServerApi } from '@ringset/net/proto/api'
import { grpcPathOf, type Plain } from '@ringset/net/rpc'
import {
  type ClientOrigin,
  ClientOrigins,
  type HttpServerOptions,
  SocketPacer,
  stopPacing
} from '@ringset/net/server'
import { binaryAnswers } from './answers/answer-pieces.ts'
import { requestBytes } from './callers.ts'
import type { Dispatcher } from './dispatcher.ts'
import { checkHealth, healthPath } from './grpc-health.ts'
import { Http2Frames } from './http2-frames.ts'
import { problemOf, retryAfterOf } from './problem.ts'
import { reflect, reflectionPaths } from './reflection.ts'
import { binaryRequests } from './wire.ts'

type Stream = ServerReadableStream<Buffer, Buffer>

/** @limit Server API: concurrent gRPC calls per connection → the client waits */
const callsPerConnection = 100
/** Timeout for a connection's first authenticated call, and for receiving a call's message. */
const requestMs = 10_000
const idleMs = 600_000

/** The maximum unread data that one address may send without a key. */
const unreadBytesPerAddress = 16 * 1024 * 1024
/** Limits on the decoded headers: per call, and across all calls before a valid key or token. */
const headerBytesPerCall = 16 * 1024
/**
 * Total size of decoded headers on a connection before it authenticates. At the limit: the
 * connection is closed.
 */
const anonymousHeaderBytes = 128 * 1024
/** The size of the flag and length prefix that precedes each gRPC message. */
const prefixBytes = 5

interface Connection {
  readonly socket: Socket
  readonly origin: ClientOrigin
  /** `grpc` and `input` are undefined during the TLS handshake. `input` is what `grpc` reads. */
  readonly grpc?: Server
  readonly input?: Socket
  /** Whether the client has presented a back end's key. */
  hasKey: boolean
  /**
   * The bytes that no call has read, including those of refused calls: the library keeps their data
   * until the client ends them.
   */
  unreadBytes: number
}

const same = (bytes: Buffer): Buffer => bytes

const grpcStatuses: Readonly<Record<number, status>> = {
  400: status.INVALID_ARGUMENT,
  401: status.UNAUTHENTICATED,
  403: status.PERMISSION_DENIED,
  404: status.NOT_FOUND,
  413: status.INVALID_ARGUMENT,
  429: status.RESOURCE_EXHAUSTED,
  500: status.INTERNAL,
  503: status.UNAVAILABLE
}

/** Serves the methods over gRPC, with the same connection limits as `HttpServer`. */
export class GrpcTransport {
  /** Does not listen yet. */
  readonly server: NetServer
  readonly #options: HttpServerOptions
  readonly #dispatcher: Dispatcher
  readonly #origins: ClientOrigins
  readonly #pacer: SocketPacer
  readonly #connections = new Set<Connection>()
  /** The connections that have not presented a key or a token yet, oldest first. */
  readonly #anonymous = new Set<Connection>()
  readonly #unreadBytes = new WeakMap<ClientOrigin, number>()

  constructor(options: HttpServerOptions, dispatcher: Dispatcher) {
    this.#options = options
    this.#dispatcher = dispatcher
    this.#pacer = new SocketPacer(options.metrics)
    this.#origins = new ClientOrigins(options.limits, options.clock, options.metrics)
    this.server = createServer({ noDelay: true }, plain => {
      const connection = this.#accept(plain)
      if (connection === undefined) return
      const secure = options.certificate?.secure(plain, ['h2'])
      if (secure === undefined) this.#open(connection, plain)
      secure?.on('error', ignoreError).once('secure', () => {
        // Reset the flag by hand. Only `tls.Server` would reset it, and HTTP/2 waits for that.
        this.#open(connection, Object.assign(secure, { secureConnecting: false }))
      })
    })
  }

  /** Lets in-flight calls finish and stops clients from starting new calls. */
  drain(): void {
    for (const { grpc } of this.#connections) grpc?.tryShutdown(() => {})
  }

  closeConnections(): void {
    for (const { socket } of this.#connections) socket.destroy()
  }

  #accept(socket: Socket): Connection | undefined {
    const { limits, onRefused } = this.#options
    socket.on('error', ignoreError)
    const isFull = this.#connections.size >= limits.connections
    const [oldest] = this.#anonymous
    const origin = isFull && !oldest ? undefined : this.#origins.enter(socket.remoteAddress ?? '')
    if (origin === undefined) {
      onRefused()
      socket.destroy()
      return undefined
    }
    if (isFull && oldest) this.#refuse(oldest)
    const connection: Connection = { socket, origin, hasKey: false, unreadBytes: 0 }
    const timer = setTimeout(
      () => this.#anonymous.has(connection) && socket.destroy(),
      limits.requestMs ?? requestMs
    )
    this.#connections.add(connection)
    this.#anonymous.add(connection)
    socket.once('close', () => {
      clearTimeout(timer)
      this.#anonymous.delete(connection)
      this.#connections.delete(connection)
      this.#origins.leave(origin)
      this.#addUnread(connection, -connection.unreadBytes)
      if (connection.grpc !== undefined) dispose(connection.grpc)
    })
    return connection
  }

  #refuse(connection: Connection): void {
    this.#options.onRefused()
    this.#anonymous.delete(connection)
    connection.socket.destroy()
  }

  /**
   * Each connection has its own server, because a call cannot identify its rate-limited connection.
   */
  #open(connection: Connection, socket: Socket): void {
    const grpc = droppingEndedStreams(
      new Server({
        'grpc.enable_channelz': 0,
        ...keepaliveOptions,
        'grpc.max_receive_message_length': requestBytes,
        'grpc.max_concurrent_streams': callsPerConnection,
        'grpc.max_connection_idle_ms': idleMs
      }),
      this.#headerCheck(new WeakRef(connection))
    )
    for (const method of ServerApi.methods) {
      const handler = (stream: Stream, done: sendUnaryData<Buffer>) =>
        this.#serve(connection, method, stream, done)
      // Register a client stream, so that the key can be checked before the message is read. The
      // wire format is the same as for a unary call.
      grpc.register(grpcPathOf(method), handler, same, same, 'clientStream')
    }
    for (const path of reflectionPaths) {
      grpc.register(path, this.#reflect.bind(this, connection), same, same, 'bidi')
    }
    grpc.register(healthPath, this.#health.bind(this, connection), same, same, 'clientStream')
    const input = this.#pacer.pace(socket, connection.origin).on('error', ignoreError)
    closingWhenDead(input)
    Object.assign(connection, { grpc, input })
    grpc.createConnectionInjector(ServerCredentials.createInsecure()).injectConnection(input)
    if (connection.origin.exempt) return
    const frames = new Http2Frames()
    input.on('data', (chunk: Buffer) => {
      if (connection.hasKey || connection.socket.destroyed) return
      const unreadBytes = this.#addUnread(connection, frames.take(chunk))
      if (frames.isFragmented || unreadBytes > unreadBytesPerAddress) this.#refuse(connection)
    })
  }

  /** @param reference a weak reference, because the server retains the check: see `dispose`. */
  #headerCheck(reference: WeakRef<Connection>): (headerBytes: number) => boolean {
    let sumBytes = 0
    return headerBytes => {
      const connection = reference.deref()
      if (connection === undefined || connection.socket.destroyed) return false
      if (this.#anonymous.has(connection)) sumBytes += headerBytes
      const fits = headerBytes <= headerBytesPerCall && sumBytes <= anonymousHeaderBytes
      if (!fits) this.#refuse(connection)
      return fits
    }
  }

  /** Returns the new total for the connection's address. */
  #addUnread(connection: Connection, changeBytes: number): number {
    const addedBytes = Math.max(changeBytes, -connection.unreadBytes)
    const sumBytes = (this.#unreadBytes.get(connection.origin) ?? 0) + addedBytes
    connection.unreadBytes += addedBytes
    this.#unreadBytes.set(connection.origin, sumBytes)
    return sumBytes
  }

  /**
   * Each request counts as one call against the key's limit. The next request is read only after
   * the response has been sent.
   */
  async #reflect(
    connection: Connection,
    stream: ServerDuplexStream<Buffer, Buffer>
  ): Promise<void> {
    const authorization = stream.metadata.get('authorization')[0]?.toString()
    try {
      await this.#dispatcher.authenticate(authorization)
      this.#anonymous.delete(connection)
      for await (const request of stream.iterator({ destroyOnReturn: false })) {
        this.#addUnread(connection, -prefixBytes - request.length)
        const caller = await this.#dispatcher.authenticate(authorization)
        const leave = caller.enter('plain')
        leave()
        await new Promise(resolve => stream.write(reflect(request), resolve))
      }
      stream.end()
    } catch (error) {
      stream.emit('error', statusOf(problemOf(error)))
    }
  }

  /** Needs no key, because probes have none. Their connection keeps the limits of a stranger's. */
  async #health(
    connection: Connection,
    stream: Stream,
    done: sendUnaryData<Buffer>
  ): Promise<void> {
    try {
      const request = await firstMessage(stream)
      this.#addUnread(connection, -prefixBytes - request.length)
      const response = checkHealth(request, this.#dispatcher.isServing())
      done(response ? null : { code: status.NOT_FOUND, details: 'no such service' }, response)
    } catch {
      done({ code: status.INVALID_ARGUMENT })
    }
  }

  async #serve(
    connection: Connection,
    method: DescMethod,
    stream: Stream,
    done: sendUnaryData<Buffer>
  ): Promise<void> {
    const outcome = await this.#dispatcher.dispatch({
      method,
      header: name => stream.metadata.get(name)[0]?.toString(),
      requests: binaryRequests,
      answers: binaryAnswers,
      receive: async (work, meter, caller) => {
        this.#anonymous.delete(connection)
        if (meter === undefined) {
          connection.hasKey = true
          this.#addUnread(connection, -connection.unreadBytes)
          stopPacing(connection.input!, caller.isUnpaced)
        }
        // The library reports a message only when all of it is in memory.
        const message = await (meter ? work.read(() => firstMessage(stream)) : firstMessage(stream))
        this.#addUnread(connection, -prefixBytes - message.length)
        meter?.(message.length)
        return message
      },
      connection: {
        hold: () => {},
        // The library emits `cancelled` after a normal response too.
        onClose(listener) {
          if (stream.cancelled) listener()
          else stream.once('cancelled', listener)
        }
      }
    })
    if ('problem' in outcome) done(statusOf(outcome.problem))
    else done(null, Buffer.concat(outcome.pieces))
  }
}

/**
 * Shuts down the server of a closed connection, and removes its handlers, which refer to the
 * socket.
 *
 * The native part of a session keeps the server reachable while its settings are unacknowledged.
 * The socket keeps the error of a failed session, whose stack trace refers to that native part. The
 * garbage collector cannot free a cycle through native code.
 */
function dispose(grpc: Server): void {
  grpc.forceShutdown()
  for (const path of [...ServerApi.methods.map(grpcPathOf), ...reflectionPaths, healthPath]) {
    grpc.unregister(path)
  }
}

function firstMessage(stream: Stream): Promise<Buffer> {
  return new Promise(resolve => {
    const end = (message?: Buffer): void => {
      clearTimeout(timer)
      stream.off('data', end).off('end', end).off('close', end).pause()
      const text = 'the call has no request message'
      resolve(message ?? Promise.reject(new RingsetError('BAD_REQUEST', text)))
    }
    const timer = setTimeout(end, requestMs)
    stream.on('data', end).on('end', end).on('close', end)
    if (stream.destroyed) end()
  })
}

function statusOf(problem: Plain<Problem>): StatusObject {
  const metadata = new Metadata()
  metadata.set('ringset-code', problem.code)
  metadata.set('ringset-outcome', problem.outcome)
  if (problem.reason !== undefined) metadata.set('ringset-reason', problem.reason)
  const retryAfter = retryAfterOf(problem)
  if (retryAfter !== undefined) metadata.set('retry-after', retryAfter)
  const other = problem.retry ? status.ABORTED : status.FAILED_PRECONDITION
  const details = problem.detail.toWellFormed()
  return { code: grpcStatuses[problem.status] ?? other, details, metadata }
}
