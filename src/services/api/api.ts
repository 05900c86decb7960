import { once } from 'node:events'
import type { AddressInfo, Server } from 'node:net'
import type { Clock, Metrics } from '@ringset/base'
import { type Certificate, listenBacklog, listenFailure } from '@ringset/net'
import { type AllowedPages, type HttpLimits, HttpServer } from '@ringset/net/server'
import type { Dispatcher } from './dispatcher.ts'
import { GrpcTransport } from './grpc-transport.ts'
import { httpTransport } from './http-transport.ts'

export interface ApiServerOptions {
  /** The web pages that may call the API from another origin; by default none. */
  readonly pages?: AllowedPages
  readonly dispatcher: Dispatcher
  readonly clock: Clock
  readonly host: string
  readonly httpPort: number
  readonly grpcPort?: number | undefined
  /** The TLS certificate. If omitted, the ports are not encrypted. */
  readonly certificate?: Certificate | undefined
  /** Limits per port. */
  readonly limits: HttpLimits
  readonly metrics: Metrics
}

export interface ApiServer {
  /** The HTTP port, followed by the gRPC port. */
  readonly ports: readonly number[]
  /** Gives calls in progress a short time to finish, then closes all connections. */
  close(): Promise<void>
}

const closeGraceMs = 1_000

/** Starts the server API of a node: see docs/build/api.md. Rejects with a `listenFailure`. */
export async function startApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const { host, httpPort, grpcPort, dispatcher, metrics } = options
  const accepting = { ...options, onRefused: () => metrics.count('api_connections_refused_total') }
  const http: HttpServer = new HttpServer(
    accepting,
    httpTransport(dispatcher, () => http, options.pages)
  )
  const grpc = grpcPort === undefined ? undefined : new GrpcTransport(accepting, dispatcher)
  const servers = [http.server, ...(grpc ? [grpc.server] : [])]
  const close = async (): Promise<void> => {
    const timer = setTimeout(() => grpc?.closeConnections(), closeGraceMs)
    dispatcher.close()
    grpc?.drain()
    const grpcClosed = grpc && new Promise(resolve => grpc.server.close(resolve))
    await Promise.all([http.close(closeGraceMs), grpcClosed])
    clearTimeout(timer)
  }
  try {
    await listen(http.server, host, httpPort)
    if (grpc) await listen(grpc.server, host, grpcPort!)
  } catch (error) {
    await close()
    throw error
  }
  return { ports: servers.map(server => (server.address() as AddressInfo).port), close }
}

async function listen(server: Server, host: string, port: number): Promise<void> {
  await once(server.listen({ host, port, backlog: listenBacklog }), 'listening').catch(cause => {
    throw listenFailure(cause, { host, port })
  })
  // Ignore errors such as running out of file descriptors for one connection.
  server.on('error', () => {})
}
