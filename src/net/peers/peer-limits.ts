import { hardLimits } from '@ringset/core/protocol/packets/layouts.ts'

/** Limits on a `PeerNetwork`. All have defaults. */
export interface PeerLimits {
  /** Largest frame of an open link, sent or received. */
  readonly frameBytes: number
  /** Limit on unsent bytes per link. Above it, `send` returns false. */
  readonly queueBytes: number
  /** Additional limit for urgent packets. */
  readonly urgentQueueBytes: number
  /** Limits on packets and bytes that wait for a connection. */
  readonly waitingPackets: number
  readonly waitingBytes: number
  /** Limit on queued packets between endpoints of this process. */
  readonly localPackets: number
  /** Limits on accepted connections and on unauthenticated ones. */
  readonly acceptedLinks: number
  readonly handshakes: number
  /** Limit on the detours that this process forwards for others. */
  readonly forwardedDetours: number
  /** Timeout of each step of a connection: the TCP handshake, the TLS handshake and HELLO. */
  readonly handshakeTimeoutMs: number
  /** Interval of LINK_PONG on an idle link. */
  readonly pingMs: number
  /** A link without incoming data for this long is dead. */
  readonly linkTimeoutMs: number
  /** The timeout of a link on which an instance offers handlers, whose code can block it. */
  readonly instanceTimeoutMs: number
  /** Timeout of an old link after its process has opened a new one. */
  readonly suspectMs: number
  /**
   * A process without a link is reported as down after this time, unless reconnecting gives a
   * result earlier.
   */
  readonly lostMs: number
}

export const defaultPeerLimits: PeerLimits = {
  frameBytes: hardLimits.frameBytes,
  queueBytes: 32 * 1024 * 1024,
  urgentQueueBytes: 4 * 1024 * 1024,
  waitingPackets: 1_024,
  waitingBytes: 4 * 1024 * 1024,
  localPackets: 200_000,
  acceptedLinks: 4_096,
  handshakes: 256,
  forwardedDetours: 1_024,
  handshakeTimeoutMs: 2_000,
  pingMs: 500,
  linkTimeoutMs: 1_500,
  instanceTimeoutMs: 5_000,
  suspectMs: 500,
  lostMs: 200
}
