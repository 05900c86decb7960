/*
 * The protocol between a relay and a gateway, or a second relay: HTTP/2 over mutual TLS (ADR 126).
 *
 *   POST /client     one stream for each client. Both bodies are its frames, unchanged.
 *   HEAD /directory  the heartbeat. The response names the version of the directory.
 *   GET /directory   the directory, in JSON.
 */
import { createHash } from 'node:crypto'
import type { Http2Stream, Settings } from 'node:http2'
import { isIP } from 'node:net'
import { parseJson } from '@ringset/base/input'
import { canonicalAddress } from '../clients/proxy-protocol.ts'
import { ignoreError } from '../transports/socket-transport.ts'
import type { Transport, TransportOwner } from '../transports/transport.ts'

export const paths = { client: '/client', directory: '/directory' } as const
export const headers = {
  /** An encoded `RelayedClient`. */
  client: 'ringset-client',
  /** In a heartbeat: a comma-separated list of the relays that are linked to the sender. */
  behind: 'ringset-behind',
  /** In a heartbeat response: a comma-separated list of stream ids that the relay must end. */
  destroyed: 'ringset-destroyed',
  epoch: 'ringset-epoch'
} as const

/** Per-client flow control window in each direction. A full window blocks only its own stream. */
const streamWindowBytes = 256 * 1024
/**
 * The limit on in-flight bytes across all clients. Node frees this window as soon as data arrives.
 */
export const linkWindowBytes = 16 * 1024 * 1024
/** Clients per link. At the limit: further clients wait. */
const streamsPerLink = 100_000

export const sessionOptions = {
  settings: {
    initialWindowSize: streamWindowBytes,
    maxConcurrentStreams: streamsPerLink,
    enablePush: false
  } satisfies Settings,
  // The session's memory limit, in megabytes. It includes the data queued for slow clients, which
  // the gateway limits separately.
  maxSessionMemory: 1_024
}

/** What a relay reports about a client. */
export interface RelayedClient {
  /** The id of the relay that accepted the client. */
  readonly relay: string
  /** IP address of the client. */
  readonly address: string
  /** The origin of the client's web page. */
  readonly origin?: string | undefined
  /** Id of the gateway, and the address by which the client knows it. */
  readonly gateway: string
  readonly gatewayAddress: string
}

export function encodeClient(client: RelayedClient): string {
  return Buffer.from(JSON.stringify(client)).toString('base64url')
}

/** Decodes the client header. Returns undefined if it is invalid. */
export function decodeClient(header: unknown): RelayedClient | undefined {
  const fields = parseObject(Buffer.from(String(header), 'base64url'))
  const { relay, address, origin, gateway, gatewayAddress } = fields
  if (!(isText(relay) && isText(gateway) && isText(gatewayAddress))) return undefined
  if (!isText(address) || isIP(address) === 0) return undefined
  if (origin !== undefined && !isText(origin)) return undefined
  return { relay, address: canonicalAddress(address), origin, gateway, gatewayAddress }
}

/** Everything that a relay knows about its cluster. It connects clients to these gateways only. */
export interface Directory {
  /** The epoch of the routing table that the directory was built from. */
  readonly epoch: number
  /** Ids of the relays that the cluster accepts. */
  readonly relays: readonly string[]
  readonly gateways: readonly ListedGateway[]
}

export interface ListedGateway {
  readonly id: string
  /** The gateway's relay port, as `node@host:port`. */
  readonly link: string
  /** The gateway's client-facing addresses. */
  readonly addresses: readonly string[]
  /** Among the gateways that share an address, those without this flag are preferred. */
  readonly isSpare: boolean
}

export interface EncodedDirectory {
  readonly epoch: number
  readonly etag: string
  readonly body: Buffer
}

export function encodeDirectory(directory: Directory): EncodedDirectory {
  const body = Buffer.from(JSON.stringify(directory))
  const etag = `"${createHash('sha256').update(body).digest('base64url').slice(0, 16)}"`
  return { epoch: directory.epoch, etag, body }
}

/** Decodes a directory. Returns undefined if the body is invalid. */
export function decodeDirectory(body: Buffer): Directory | undefined {
  const { epoch, relays, gateways } = parseObject(body)
  const isTexts = (list: unknown): list is string[] => Array.isArray(list) && list.every(isText)
  const isGateway = (one: Partial<ListedGateway> | null): boolean =>
    isText(one?.id) && isText(one.link) && isTexts(one.addresses)
  if (typeof epoch !== 'number' || !isTexts(relays) || !Array.isArray(gateways)) return undefined
  return gateways.every(isGateway) ? { epoch, relays, gateways } : undefined
}

function parseObject(json: Buffer): Readonly<Record<string, unknown>> {
  return parseJson(json.toString()) ?? {}
}

function isText(value: unknown): value is string {
  return typeof value === 'string'
}

const streamCut = new Error('the stream was interrupted')

/** One stream of a link. Like a TCP socket, it closes when either side has ended. */
export class StreamTransport implements Transport {
  owner!: TransportOwner
  bytesRead = 0
  readonly error = null
  readonly #stream: Http2Stream
  readonly #onDestroyed: (() => void) | undefined
  #isDestroyed = false

  constructor(stream: Http2Stream, onDestroyed?: () => void) {
    this.#stream = stream
    this.#onDestroyed = onDestroyed
    stream.on('data', (chunk: Buffer) => {
      this.bytesRead += chunk.length
      if (!this.#isDestroyed) this.owner.received(chunk)
    })
    stream.on('drain', () => this.#isDestroyed || this.owner.drained())
    stream.on('end', () => (this.#isDestroyed ? this.#cut() : this.end()))
    stream.on('error', ignoreError)
    stream.on('close', () => this.#isDestroyed || this.owner.closed())
  }

  get reading(): boolean {
    return !this.#stream.isPaused()
  }

  set reading(reading: boolean) {
    if (reading || this.#isDestroyed) this.#stream.resume()
    else this.#stream.pause()
  }

  get writable(): boolean {
    return this.#stream.writable
  }

  get pendingBytes(): number {
    return this.#stream.writableLength
  }

  get full(): boolean {
    return this.#stream.writableLength > 0 && this.#stream.writableNeedDrain
  }

  write(bytes: Buffer): void {
    if (this.writable) this.#stream.write(bytes)
  }

  end(): void {
    if (this.writable) this.#stream.end()
  }

  /**
   * Only the accepting side may call this. nghttp2 closes a link if the dialing side resets many
   * streams or sends data on reset streams, and clients could trigger both. The reset is therefore
   * deferred until the dialing side ends the stream, which `onDestroyed` must request.
   */
  destroy(): void {
    if (this.#isDestroyed || this.#stream.destroyed) return
    this.#isDestroyed = true
    process.nextTick(() => this.owner.closed())
    if (this.#stream.readableEnded) this.#cut()
    else {
      this.end()
      this.#stream.resume()
      this.#onDestroyed?.()
    }
  }

  reset(): void {
    this.destroy()
  }

  /** Resets the stream with an error. Otherwise the peer would keep it until its data is read. */
  #cut(): void {
    this.#stream.destroy(streamCut)
  }
}
