import { hardLimits } from '@ringset/protocol/packets'

/** Limits on a `PeerNetwork`. All have defaults. */
export interface PeerLimits {
  /** The maximum frame size on an open link, in either direction. */
  readonly frameBytes: number
  /** Limit on unsent bytes per link. Above it, `send` returns false. */
  readonly queueBytes: number
  /** Additional limit for urgent packets. */
  readonly urgentQueueBytes: number
  /** Limits on the packets and bytes that are queued while connecting. */
  readonly waitingPackets: number
  readonly waitingBytes: number
  /** Limit on queued packets between endpoints of this process. */
  readonly localPackets: number
  /** Limits on accepted connections and on unauthenticated ones. */
  readonly acceptedLinks: number
  readonly handshakes: number
  /** Limit on the detours that this process forwards for others. */
  readonly forwardedDetours: number
  /** The timeout for each step of connecting: the TCP handshake, the TLS handshake and HELLO. */
  readonly handshakeTimeoutMs: number
  /** How often LINK_PONG is sent on an idle link. */
  readonly pingMs: number
  /** A link that receives no data for this long is considered dead. */
  readonly linkTimeoutMs: number
  /** The link timeout for handler instances, whose handler code can block the link. */
  readonly instanceTimeoutMs: number
  /** The timeout for an existing link after the same peer has opened a new one. */
  readonly suspectMs: number
  /**
   * A process without a link is reported as down after this time, unless a reconnection attempt
   * succeeds or fails sooner.
   */
  readonly lostMs: number
}

export const defaultPeerLimits: PeerLimits = {
  frameBytes: hardLimits.frameBytes,
  /**
   * Unsent bytes per link. At the limit: packets are dropped; senders that need a response retry.
   */
  queueBytes: 32 * 1024 * 1024,
  /**
   * Additional unsent bytes of urgent packets. At the limit: further packets are dropped; Raft
   * sends them again.
   */
  urgentQueueBytes: 4 * 1024 * 1024,
  /** Packets waiting for a new link. At the limit: further packets are dropped. */
  waitingPackets: 1_024,
  /** Total size of packets waiting for a new link. At the limit: further packets are dropped. */
  waitingBytes: 4 * 1024 * 1024,
  /** Packets between the roles of one process. At the limit: further packets are dropped. */
  localPackets: 200_000,
  /** Accepted connections. At the limit: new connections are closed at once. */
  acceptedLinks: 4_096,
  /**
   * Unauthenticated connections. At the limit: the oldest connection is closed to make room, or the
   * new connection is closed at once.
   */
  handshakes: 256,
  /**
   * Detours that a node forwards; half are reserved for nodes, and one certificate may use a
   * quarter. At the limit: `OVERLOADED`; the client tries another node.
   */
  forwardedDetours: 1_024,
  /**
   * Timeout for each handshake step. At the limit: `HANDSHAKE_TIMEOUT`; the connection is closed.
   */
  handshakeTimeoutMs: 2_000,
  /** Time without sending data. At the limit: LINK_PONG is sent. */
  pingMs: 500,
  /** Time without receiving data. At the limit: the link is closed. */
  linkTimeoutMs: 1_500,
  instanceTimeoutMs: 5_000,
  suspectMs: 500,
  lostMs: 200
}
