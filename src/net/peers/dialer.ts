import type { TLSSocket } from 'node:tls'
import { backoffMs, type Random, withJitter } from '@ringset/base'
import { getOrInsert } from '@ringset/base/collections'
import { ByteWriter } from '@ringset/base/encoding'
import type { EndpointId } from '@ringset/protocol'
import { encodeFrame, type Packet } from '@ringset/protocol/packets'
import type { DialedAddress } from '../address.ts'
import type { PeerLink } from './peer-link.ts'
import type { PeerProcess } from './peer-process.ts'

const firstDelayMs = 20
/**
 * The first retry delay after a refused connection. The peer has exited, and its replacement needs
 * at least this long to start, after which it connects on its own.
 */
const refusedDelayMs = 250
const lastDelayMs = 1_000
/**
 * A connection that closes within this time counts as a failed attempt, so that two incompatible
 * processes do not reconnect in a fast loop.
 */
const provenMs = 1_000

/**
 * `unknown`: never connected · `up` · `lost`: the connection has closed, and the state of the
 * process is not known yet · `down` · `gone`: the process has certainly exited.
 */
export type EndpointState = 'unknown' | 'up' | 'lost' | 'down' | 'gone'

/** State of one endpoint, in this process or in another one. */
export class Endpoint {
  readonly id: EndpointId
  /** The endpoint's index in this process, or −1 if it is in another process. */
  localIndex = -1
  /** The dialer for the endpoint's address, if the address is known. */
  dialer: Dialer | undefined
  /** Whether this process needs a connection to the endpoint. */
  wanted = false
  /** The process that hosts the endpoint, while it is connected. */
  process: PeerProcess | undefined
  /** Index of the endpoint in that process. */
  index = 0
  state: EndpointState = 'unknown'
  lostAtMs = 0

  constructor(id: EndpointId) {
    this.id = id
  }
}

/** A packet that is queued until the connection opens. */
export interface Waiting {
  readonly to: Endpoint
  readonly fromIndex: number
  readonly sent: Packet
}

/**
 * The network that owns a dialer. It calls `Dialer.closed` at the end of each attempt or
 * connection.
 */
interface DialerHost {
  readonly random: Random
  connect(dialer: Dialer, signal: AbortSignal): Promise<TLSSocket>
  onConnected(dialer: Dialer, socket: TLSSocket): PeerLink
  onUnreachable(dialer: Dialer, error: Error): void
}

/** Connects to one address, and reconnects while an endpoint at this address is needed. */
export class Dialer {
  readonly address: string
  /** The expected node; empty when only the address is known. */
  nodeId = ''
  /** Endpoints at this address. */
  readonly endpoints = new Set<Endpoint>()
  /** Whether the last attempt found nothing listening at the address. */
  wasRefused = false
  /** Set from the start of an attempt until the connection is closed. */
  #attempt: AbortController | undefined
  /** Set after the TCP handshake. */
  #link: PeerLink | undefined
  readonly #host: DialerHost
  #waiting: Waiting[] = []
  #waitingBytes = 0
  #failures = 0
  #timer: NodeJS.Timeout | undefined
  #stopped = false

  constructor(address: string, host: DialerHost) {
    this.address = address
    this.#host = host
  }

  /** Whether an endpoint at this address is needed but not connected. */
  get wanted(): boolean {
    for (const endpoint of this.endpoints) {
      if (endpoint.wanted && endpoint.process === undefined) return true
    }
    return false
  }

  /**
   * Queues a packet until the connection is open. Returns false when no attempt is in progress or
   * the queue is full.
   */
  wait(waiting: Waiting, limitPackets: number, limitBytes: number): boolean {
    if (this.#attempt === undefined || this.#link?.open || this.#waiting.length >= limitPackets) {
      return false
    }
    const sizeBytes = encodeFrame(new ByteWriter(512), waiting.sent, 0, 0, 0, 0)
    if (this.#waitingBytes + sizeBytes > limitBytes) return false
    this.#waiting.push(waiting)
    this.#waitingBytes += sizeBytes
    return true
  }

  takeWaiting(): Waiting[] {
    const waiting = this.#waiting
    this.#waiting = []
    this.#waitingBytes = 0
    return waiting
  }

  /** Starts an attempt, unless the dialer is already connected, connecting or backing off. */
  dial(): void {
    if (this.#timer === undefined) this.dialNow()
  }

  /** Like `dial`, but skips the backoff. Use it when there is new information about the address. */
  dialNow(): void {
    if (this.#attempt !== undefined || this.#stopped) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#attempt = new AbortController()
    this.#host.connect(this, this.#attempt.signal).then(
      socket => {
        this.#link = this.#host.onConnected(this, socket)
      },
      error => {
        if (!this.#stopped) this.#host.onUnreachable(this, error)
      }
    )
  }

  /** Records that the connection closed or the attempt failed. */
  closed(nowMs: number, isRefused = false): void {
    const link = this.#link
    this.#link = undefined
    this.#attempt = undefined
    this.wasRefused = isRefused
    this.takeWaiting()
    const proven = link !== undefined && link.openedAtMs > 0 && nowMs - link.openedAtMs >= provenMs
    this.#failures = proven ? 0 : this.#failures + 1
    if (this.#stopped || !this.wanted) return
    if (this.#failures === 0) this.dialNow()
    else this.#dialLater(isRefused ? refusedDelayMs : firstDelayMs)
  }

  #dialLater(firstMs: number): void {
    clearTimeout(this.#timer)
    const fullMs = backoffMs(this.#failures - 1, firstMs, lastDelayMs)
    const delayMs = withJitter(fullMs, this.#host.random.float())
    this.#timer = setTimeout(() => {
      this.#timer = undefined
      if (this.wanted) this.dialNow()
    }, delayMs)
  }

  stop(): void {
    this.#stopped = true
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#attempt?.abort()
    if (this.#link?.open === false) this.#link.finish()
  }
}

/** A network's dialers, keyed by address. All endpoints at an address share one dialer. */
export class DialerBook {
  readonly #host: DialerHost
  readonly #byAddress = new Map<string, Dialer>()

  constructor(host: DialerHost) {
    this.#host = host
  }

  at(address: string): Dialer | undefined {
    return this.#byAddress.get(address)
  }

  /** @param nodeId if not empty, becomes the expected node id for all endpoints at the address. */
  assign(endpoint: Endpoint, { address, nodeId }: DialedAddress): void {
    const dialer = getOrInsert(this.#byAddress, address, () => new Dialer(address, this.#host))
    if (nodeId !== '') dialer.nodeId = nodeId
    if (endpoint.dialer === dialer) return
    this.release(endpoint)
    endpoint.dialer = dialer
    dialer.endpoints.add(endpoint)
    if (dialer.wanted) dialer.dial()
  }

  /**
   * Detaches an endpoint from its dialer. If it was the dialer's last endpoint, a pending attempt
   * is cancelled, but an open connection is kept.
   */
  release(endpoint: Endpoint): void {
    const { dialer } = endpoint
    if (dialer === undefined) return
    endpoint.dialer = undefined
    dialer.endpoints.delete(endpoint)
    if (dialer.endpoints.size > 0) return
    this.#byAddress.delete(dialer.address)
    dialer.stop()
  }

  stop(): void {
    for (const dialer of this.#byAddress.values()) dialer.stop()
  }
}
