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
import { RingsetError } from '../../base/errors.ts'
import { ClientOrigins } from '../../net/clients/client-origins.ts'
import type { HttpServerOptions } from '../../net/clients/http-server.ts'
import { type Problem, ServerApi } from '../../net/rpc/gen/ringset/api/v1/api_pb.ts'
import { grpcPathOf, type Plain } from '../../net/rpc/plain.ts'
import { ignoreError } from '../../net/transports/socket-transport.ts'
import { binaryAnswers } from './answer-pieces.ts'
import { requestBytes } from './callers.ts'
import type { Dispatcher } from './dispatcher.ts'
import { problemOf, retryAfterOf } from './problem.ts'
import { reflect, reflectionPaths } from './reflection.ts'
import { binaryRequests } from './wire.ts'

type Stream = ServerReadableStream<Buffer, Buffer>

const callsPerConnection = 100
/** Time for the first call of a connection with a valid key, and for the message of a call. */
const requestMs = 10_000
const idleMs = 600_000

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

/** Serves the methods by gRPC, with the same limits of connections as `HttpServer`. */
export class GrpcTransport {
  /** Does not listen yet. */
  readonly server: NetServer
  readonly #options: HttpServerOptions
  readonly #dispatcher: Dispatcher
  readonly #origins: ClientOrigins
  readonly #grpc = new Server({
    'grpc.max_receive_message_length': requestBytes,
    'grpc.max_concurrent_streams': callsPerConnection,
    'grpc.max_connection_idle_ms': idleMs
  })
  readonly #sockets = new Set<Socket>()
  /** The connections that have not shown a key yet, by address and port, oldest first. */
  readonly #anonymous = new Map<string, Socket>()

  constructor(options: HttpServerOptions, dispatcher: Dispatcher) {
    this.#options = options
    this.#dispatcher = dispatcher
    this.#origins = new ClientOrigins(options.limits, options.clock)
    for (const method of ServerApi.methods) {
      const handler = (stream: Stream, done: sendUnaryData<Buffer>) =>
        this.#serve(method, stream, done)
      // The bytes are those of a unary call, but the key is checked before the message is read.
      this.#grpc.register(grpcPathOf(method), handler, same, same, 'clientStream')
    }
    for (const path of reflectionPaths) {
      this.#grpc.register(path, this.#reflect.bind(this), same, same, 'bidi')
    }
    const injector = this.#grpc.createConnectionInjector(ServerCredentials.createInsecure())
    this.server = createServer({ noDelay: true }, plain => {
      if (!this.#accept(plain)) return
      const secure = options.certificate?.secure(plain, ['h2'])
      if (secure === undefined) injector.injectConnection(plain)
      secure?.on('error', ignoreError).once('secure', () => {
        // Only `tls.Server` resets this flag, for which HTTP/2 would wait.
        injector.injectConnection(Object.assign(secure, { secureConnecting: false }))
      })
    })
  }

  /** Lets clients finish their calls, and makes them open no more. */
  drain(): void {
    this.#grpc.tryShutdown(() => {})
  }

  closeConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #accept(socket: Socket): boolean {
    const { limits, onRefused } = this.#options
    socket.on('error', ignoreError)
    const isFull = this.#sockets.size >= limits.connections
    const [oldest] = this.#anonymous
    const origin = isFull && !oldest ? undefined : this.#origins.enter(socket.remoteAddress ?? '')
    if (origin === undefined) {
      onRefused()
      socket.destroy()
      return false
    }
    if (isFull && oldest) {
      onRefused()
      this.#anonymous.delete(oldest[0])
      oldest[1].destroy()
    }
    const peer = `${socket.remoteAddress}:${socket.remotePort}`
    const isAnonymous = (): boolean => this.#anonymous.get(peer) === socket
    const timer = setTimeout(() => isAnonymous() && socket.destroy(), limits.requestMs ?? requestMs)
    this.#sockets.add(socket)
    this.#anonymous.set(peer, socket)
    socket.once('close', () => {
      clearTimeout(timer)
      if (isAnonymous()) this.#anonymous.delete(peer)
      this.#sockets.delete(socket)
      this.#origins.leave(origin)
    })
    return true
  }

  /** Each request counts as a call of the key. The next one is read when its answer is sent. */
  async #reflect(stream: ServerDuplexStream<Buffer, Buffer>): Promise<void> {
    const authorization = stream.metadata.get('authorization')[0]?.toString()
    try {
      await this.#dispatcher.authenticate(authorization)
      this.#anonymous.delete(stream.getPeer())
      for await (const request of stream.iterator({ destroyOnReturn: false })) {
        const caller = await this.#dispatcher.authenticate(authorization)
        caller.enter()
        caller.leave()
        await new Promise(resolve => stream.write(reflect(request), resolve))
      }
      stream.end()
    } catch (error) {
      stream.emit('error', statusOf(problemOf(error)))
    }
  }

  async #serve(method: DescMethod, stream: Stream, done: sendUnaryData<Buffer>): Promise<void> {
    const outcome = await this.#dispatcher.dispatch({
      method,
      header: name => stream.metadata.get(name)[0]?.toString(),
      requests: binaryRequests,
      answers: binaryAnswers,
      receive: async (work, meter) => {
        this.#anonymous.delete(stream.getPeer())
        // The library reports a message only when all of it is in memory.
        const message = await (meter ? work.read(() => firstMessage(stream)) : firstMessage(stream))
        meter?.(message.length)
        return message
      },
      connection: {
        hold: () => {},
        // The library also reports this after the answer.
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

function firstMessage(stream: Stream): Promise<Buffer> {
  return new Promise(resolve => {
    const end = (message?: Buffer): void => {
      clearTimeout(timer)
      stream.off('data', end).off('end', end).off('close', end).pause()
      const text = 'the call has no message'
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
  const retryAfter = retryAfterOf(problem)
  if (retryAfter !== undefined) metadata.set('retry-after', retryAfter)
  const other = problem.retry ? status.ABORTED : status.FAILED_PRECONDITION
  const details = problem.detail.toWellFormed()
  return { code: grpcStatuses[problem.status] ?? other, details, metadata }
}
