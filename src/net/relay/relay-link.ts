import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { parseAddress, parseDialed } from '../address.ts'
import { dial } from '../dial/dial.ts'
import { connectTimeoutMs } from '../dial/dial-server.ts'
import type { Credential } from '../tls/credential.ts'
import { dialOptions, handshakeError } from '../tls/tls-dial.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { Transport } from '../transports/transport.ts'
import {
  type Directory,
  decodeDirectory,
  encodeClient,
  headers,
  linkWindowBytes,
  paths,
  type RelayedClient,
  StreamTransport,
  sessionOptions
} from './link-protocol.ts'

export interface RelayLinkOptions {
  /** The peer, as `name@host:port`. Its certificate must match this name and `role`. */
  readonly target: string
  readonly role: 'node' | 'relay'
  readonly credential: Credential
  /** Ids of the relays that are linked to this one. */
  behind(): readonly string[]
  /** Called for each heartbeat response, with the version of the peer's directory. */
  onHeartbeat(epoch: number, etag: string): void
  /** Called once when the link fails, unless `close` was called first. */
  onFailed(reason: string): void
}

const heartbeatMs = 1_000
/** The timeout for the handshake and for each heartbeat. The link is closed when it expires. */
const answerMs = 5_000
/** Size of the gateway directory. At the limit: the link is closed. */
const directoryBytesMax = 8 * 1024 * 1024

/** A relay's upstream link towards the gateways, which multiplexes many clients. */
export class RelayLink {
  /** Round-trip time of the last heartbeat; 0 before the first. */
  roundTripMs = 0
  readonly #options: RelayLinkOptions
  readonly #dialing = new AbortController()
  #socket: TLSSocket | undefined
  /** The client transports, keyed by stream id. */
  readonly #clients = new Map<number, Transport>()
  #session: ClientHttp2Session | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  /** Throws CONFIG_INVALID for an invalid target. */
  constructor(options: RelayLinkOptions) {
    this.#options = options
    const { address, nodeId: name } = parseDialed(options.target)
    const security = dialOptions(options.credential, 'relay', name, options.role)
    dial(parseAddress(address), {
      connect: at => connectTls({ ...at, ...security }),
      timeoutMs: connectTimeoutMs,
      signal: this.#dialing.signal
    }).then(
      socket => this.#adopt(socket),
      error => this.#fail(error.message)
    )
    this.#awaitAnswer()
  }

  #adopt(socket: TLSSocket): void {
    this.#socket = socket.setNoDelay()
    socket.on('error', error => this.#fail((handshakeError(error, 'relay') ?? error).message))
    socket.on('close', () => this.#fail('the connection was closed'))
    socket.once('secureConnect', () => this.#start(socket))
    if (this.#isClosed) socket.destroy()
  }

  /** The number of open client connections. */
  get connections(): number {
    return this.#clients.size
  }

  get isReady(): boolean {
    const session = this.#session
    return this.roundTripMs > 0 && session !== undefined && !session.closed && !session.destroyed
  }

  /** Opens a stream for a client, without a round trip. The link must be ready. */
  open(client: RelayedClient): Transport {
    const request = { ':method': 'POST', ':path': paths.client }
    const stream = this.#session!.request({ ...request, [headers.client]: encodeClient(client) })
    const id = stream.id!
    const transport = new StreamTransport(stream)
    this.#clients.set(id, transport)
    stream.once('close', () => this.#clients.delete(id))
    return transport
  }

  /** Fetches the directory, or resolves with undefined on failure. The link must be ready. */
  fetchDirectory(): Promise<{ directory: Directory; etag: string } | undefined> {
    const stream = this.#session!.request({ ':path': paths.directory }).on('error', ignoreError)
    const chunks: Buffer[] = []
    let sizeBytes = 0
    let etag = ''
    stream.on('response', response => {
      etag = String(response.etag)
    })
    stream.on('data', (chunk: Buffer) => {
      sizeBytes += chunk.length
      if (sizeBytes <= directoryBytesMax) chunks.push(chunk)
      else this.#fail('its directory is too large')
    })
    stream.setTimeout(answerMs, () => this.#fail('it did not send its directory'))
    return new Promise(resolve => {
      stream.once('close', () => {
        const directory = decodeDirectory(Buffer.concat(chunks))
        resolve(directory && { directory, etag })
      })
    })
  }

  /** Closes the link and all its streams. */
  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
    this.#session?.destroy()
    this.#dialing.abort()
    this.#socket?.destroy()
  }

  #start(socket: TLSSocket): void {
    const options = { ...sessionOptions, createConnection: () => socket }
    const session = connectHttp2('https://ringset.internal', options)
    this.#session = session
    session.on('error', error => this.#fail(error.message))
    session.on('close', () => this.#fail('the connection was closed'))
    session.on('goaway', (_code, _lastStream, reason?: Buffer) => {
      if (reason?.length) this.#fail(`refused: ${reason.toString('utf8', 0, 200)}`)
    })
    session.once('remoteSettings', () => {
      if (session.destroyed) return
      session.setLocalWindowSize(linkWindowBytes)
      this.#sendHeartbeat()
    })
  }

  #sendHeartbeat(): void {
    this.#awaitAnswer()
    const session = this.#session!
    if (session.closed || session.destroyed) return
    const sentAtMs = performance.now()
    const behind = this.#options.behind().join(',')
    const request = { ':method': 'HEAD', ':path': paths.directory, [headers.behind]: behind }
    const stream = session.request(request).on('error', ignoreError).resume()
    stream.once('response', response => {
      if (this.#isClosed) return
      this.roundTripMs = performance.now() - sentAtMs
      clearTimeout(this.#timer)
      this.#timer = setTimeout(() => this.#sendHeartbeat(), heartbeatMs)
      for (const id of String(response[headers.destroyed]).split(',')) {
        this.#clients.get(Number(id))?.end()
      }
      if (!this.isReady) return
      this.#options.onHeartbeat(Number(response[headers.epoch]), String(response.etag))
    })
  }

  #awaitAnswer(): void {
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => this.#fail(`no response within ${answerMs} ms`), answerMs)
  }

  #fail(reason: string): void {
    if (this.#isClosed) return
    this.close()
    this.#options.onFailed(reason)
  }
}
