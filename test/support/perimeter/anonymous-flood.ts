/*
 * Unauthenticated floods from one address. Each combines a way to misuse HTTP with any requests, so
 * a new public route is attacked in all these ways without further code.
 */
import { once } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2
} from 'node:http2'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { type ConnectionOptions, connect, createSecureContext, type TLSSocket } from 'node:tls'
import { pollingOperations } from '@ringset/net/portable'
import { generate } from 'mqtt-packet'
import { pollingHeadBytes } from '../../../src/net/transports/polling-protocol.ts'
import { http, upgradeHeaders, webSocketFrame } from '../wire-bytes.ts'

export interface PublicRequest {
  readonly method: string
  readonly path: string
  readonly body?: Buffer | string
}

export const gatewayPath = '/gateway/s1-t1'
const secureContext = createSecureContext()
const longBody = Buffer.alloc(100_000)
const pings = Buffer.concat(Array(2_500).fill(webSocketFrame(9)))

export function pollingRequest(operation: number): PublicRequest {
  return {
    method: 'POST',
    path: gatewayPath,
    body: Buffer.alloc(pollingHeadBytes).fill(operation, 0, 1)
  }
}

/** The requests of an OpenAPI description. */
function requestsOf(description: string, prefix: string): PublicRequest[] {
  const { paths } = JSON.parse(description) as { paths: Record<string, object> }
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map(method => ({
      method: method.toUpperCase(),
      path: prefix + path.replaceAll(/{\w+}/g, '1'),
      ...(method.startsWith('p') && { body: '{}' })
    }))
  )
}

/** All requests that the public address serves, in groups. */
export async function publicRequests(client: PublicClient, program: string) {
  const get = (path: string) => ({ method: 'GET', path })
  const descriptions = ['/v1/openapi.json', '/api/openapi.json'].map(get)
  const [entry, api] = await Promise.all(descriptions.map(request => client.send(request)))
  const assets = resolve(program, '../../page/assets')
  const isLarge = (name: string) => statSync(join(assets, name)).size > 300_000
  const operations = Object.entries(pollingOperations)
  return {
    'the entry point': requestsOf(entry!.text, ''),
    'the server API': requestsOf(api!.text, '/api'),
    documents: [
      ...descriptions,
      ...readdirSync(assets)
        .filter(isLarge)
        .map(name => get(`/assets/${name}`))
    ],
    'long polling': operations.map(([, operation]) => pollingRequest(operation))
  } satisfies Record<string, PublicRequest[]>
}

/** A client of the public address, from its own address on loopback. */
export class PublicClient {
  isClosed = false
  /** The flow control window of each stream. With 0, the client accepts no body. */
  windowBytes = 65_535
  readonly #port: number
  readonly address: string
  readonly #sockets = new Set<TLSSocket>()
  readonly #sessions: ClientHttp2Session[] = []

  constructor(port: number, address: string) {
    this.#port = port
    this.address = address
  }

  connect(options: ConnectionOptions = {}): TLSSocket {
    const ends = { host: '127.0.0.1', port: this.#port, localAddress: this.address }
    const socket = connect({ ...ends, secureContext, rejectUnauthorized: false, ...options })
    this.#sockets.add(socket)
    return socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket))
  }

  /** Sends the head of a request by HTTP/2. */
  open({ method, path }: PublicRequest, more: object = {}, endStream = false): ClientHttp2Stream {
    const last = this.#sessions.at(-1)
    if (last === undefined || last.closed || last.destroyed) {
      const createConnection = () => this.connect({ ALPNProtocols: ['h2'] })
      const settings = { initialWindowSize: this.windowBytes }
      const options = { createConnection, settings, maxSessionMemory: 1_000 }
      this.#sessions.push(connectHttp2('https://chat.example.com', options).on('error', () => {}))
    }
    const headers = {
      ':method': method,
      ':path': path,
      'content-type': 'application/json',
      ...more
    }
    return this.#sessions
      .at(-1)!
      .request(headers, { endStream })
      .on('error', () => {})
  }

  /** Sends a whole request by HTTP/2. */
  start(request: PublicRequest, headers: object = {}): ClientHttp2Stream {
    const { body } = request
    if (body === undefined) return this.open(request, headers, true)
    return this.open(request, { ...headers, 'content-length': body.length }).end(body)
  }

  /** Resolves with the response; its status is 0 if there is none. */
  async send(request: PublicRequest, headers?: object) {
    const response = { status: 0, text: '' }
    const stream = this.start(request, headers)
    stream.on('response', head => Object.assign(response, { status: head[':status'] }))
    stream.setEncoding('latin1').on('data', piece => {
      response.text += piece
    })
    await closed(stream)
    return response
  }

  /** Sends bytes on a new connection. Resolves with the first response, or with '' if it closes. */
  greet(socket: TLSSocket, greeting: Buffer | string): Promise<string> {
    socket.write(greeting)
    const answer = once(socket, 'data').then(String, () => '')
    return Promise.race([answer, closed(socket).then(() => '')])
  }

  close(): void {
    this.isClosed = true
    for (const one of [...this.#sessions, ...this.#sockets]) one.destroy()
  }
}

const closed = (stream: NodeJS.EventEmitter) =>
  new Promise<void>(done => stream.once('close', () => done()))

/** Makes one attempt. Resolves with true if a gateway has accepted a new connection for it. */
export type Attempt = (client: PublicClient, n: number) => Promise<unknown>

/** The ways to misuse any request. */
export const misuses: Record<
  string,
  (client: PublicClient, request: PublicRequest, n: number) => Promise<unknown>
> = {
  repeated: (client, request) => closed(client.start(request).resume()),
  async cancelled(client, request, n) {
    // It stays near the rate limit: a request that waits in nginx is cancelled before it costs
    // much.
    await pause((n * 397) % 1_800)
    if (client.isClosed) return
    const stream = client.start(request).resume()
    await Promise.race([closed(stream), pause(n % 3)])
    stream.close(8)
  },
  // nginx passes this method on. The node refuses it and closes the connection.
  malformed: (client, request) => client.send({ ...request, method: 'ODD' }),
  endless(client, request, n) {
    const stream = client.open(request, n % 2 === 0 ? {} : { 'content-length': 1_000_000 })
    stream.write(longBody)
    return closed(stream.resume())
  },
  'never read': (client, request) => closed(client.start(request))
}

/** The ways to open a connection to a gateway. Each claims to be forwarded for another address. */
export function openings(mqttPort: number | undefined): Record<string, Attempt> {
  const forged = (n: number) => `192.0.2.${n % 250}`
  const mqtt: Attempt = async client => {
    const socket = client.connect({ port: mqttPort! })
    const answer = await client.greet(socket, generate({ cmd: 'connect', clientId: 'a' }))
    socket.destroy()
    return answer !== ''
  }
  return {
    async 'long polling'(client, n) {
      const headers = { 'x-forwarded-for': forged(n) }
      return (await client.send(pollingRequest(pollingOperations.open), headers)).status === 200
    },
    async 'WebSocket with pings'(client, n) {
      const socket = client.connect()
      const upgrade = http(`GET ${gatewayPath}`, [
        ...upgradeHeaders,
        `x-forwarded-for: ${forged(n)}`
      ])
      const isOpen = (await client.greet(socket, upgrade)).startsWith('HTTP/1.1 101')
      if (isOpen) socket.write(pings)
      else socket.destroy()
      return isOpen
    },
    ...(mqttPort && { MQTT: mqtt })
  }
}

/** Repeats an attempt, many at a time, until `stop`. */
export function startFlood(client: PublicClient, attempt: Attempt, concurrency: number) {
  let started = 0
  const flood = {
    /** The connections that a gateway has accepted. */
    accepted: 0,
    stop: () => client.close()
  }
  const repeat = async (): Promise<void> => {
    while (!client.isClosed) if ((await attempt(client, started++)) === true) flood.accepted++
  }
  for (let i = 0; i < concurrency; i++) void repeat()
  return flood
}
