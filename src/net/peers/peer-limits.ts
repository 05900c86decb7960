import { hardLimits } from '@ringset/protocol/packets/layouts.ts'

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
