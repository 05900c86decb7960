import type { RingsetError } from '@ringset/base'
import type { Frame, Packet } from '@ringset/protocol/packets'
import { PacketStream, type StreamOwner, type WriteTurn } from '../packet-stream.ts'
import type { PollingTransport } from '../transports/polling-transport.ts'
import type { Transport } from '../transports/transport.ts'
import type { ClientOrigin } from './client-origins.ts'
import type { PacedLink } from './client-pacer.ts'

/**
 * The number of invalid packets after which a connection is closed. The count decreases by one
 * every `forgiveMs`.
 */
const violationsMax = 100
const forgiveMs = 1_000

/** The callbacks through which a client connection reports events to its listener. */
export interface ClientLinkHost {
  readonly turn: WriteTurn
  /** @param sizeBytes the size of the received chunk, or 0 for a transport control frame. */
  onLinkPiece(link: ClientLink, sizeBytes: number): void
  onLinkPacket(link: ClientLink, packet: Packet): void
  onLinkRefused(link: ClientLink, error: RingsetError): void
  onLinkGarbage(link: ClientLink, error: RingsetError): void
  onLinkClosed(link: ClientLink): void
}

/**
 * One client connection. A gateway may have very many connections, so this class has no timer,
 * buffer or closure of its own.
 */
export class ClientLink implements StreamOwner, PacedLink {
  readonly connId: number
  readonly stream: PacketStream
  state: 'greeting' | 'authenticated' | 'closing' = 'greeting'
  uid: string | undefined
  paused = false
  /** The part of the backlog that its limits do not count: see `ClientBacklogs.sent`. */
  exemptBytes = 0
  /** The number of inputs received before sign-in or while closing: see `unpaidInputsMax`. */
  unpaidInputs = 0
  /** When the connection entered its current state. */
  sinceMs: number
  /** Undefined when the connection is closed, or was refused. */
  origin: ClientOrigin | undefined
  /**
   * The transport of a client that uses long polling. Fault injection may wrap `stream.transport`.
   */
  polling: PollingTransport | undefined
  /** When the count of invalid packets will have decayed to zero. */
  #forgivenAtMs = 0
  readonly #host: ClientLinkHost

  constructor(
    host: ClientLinkHost,
    connId: number,
    transport: Transport,
    nowMs: number,
    limitBytes: number
  ) {
    this.#host = host
    this.connId = connId
    this.sinceMs = nowMs
    this.stream = new PacketStream(transport, this, host.turn, limitBytes)
  }

  /** Records an invalid packet. Returns true if the client has sent too many. */
  violates(nowMs: number): boolean {
    this.#forgivenAtMs = Math.max(this.#forgivenAtMs, nowMs) + forgiveMs
    return this.#forgivenAtMs - nowMs > violationsMax * forgiveMs
  }

  onPiece(sizeBytes: number): void {
    this.#host.onLinkPiece(this, sizeBytes)
  }

  /** A routing table from a client is ignored: clients are not trusted to distribute tables. */
  onFrame(frame: Frame): void {
    this.#host.onLinkPacket(this, frame.packet)
  }

  onRefused(error: RingsetError): void {
    this.#host.onLinkRefused(this, error)
  }

  onGarbage(error: RingsetError): void {
    this.#host.onLinkGarbage(this, error)
  }

  onClosed(): void {
    this.#host.onLinkClosed(this)
  }
}
