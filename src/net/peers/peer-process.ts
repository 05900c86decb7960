import type { Metrics } from '@ringset/base'
import { type Congestion, LinkWindow } from '@ringset/limits'
import { type CarryMode, type EndpointId, type NodePlace, TableCarrier } from '@ringset/protocol'
import { isUrgent, linkIndex, type Packet, packet, priorities } from '@ringset/protocol/packets'
import { featureLevels, hasLevel, type TableKeeper } from '@ringset/routing-table'
import { packetMetrics } from '../packet-metrics.ts'
import type { PacketStream, WriteTurn } from '../packet-stream.ts'
import type { PeerLimits } from './peer-limits.ts'
import { mayShareFrame, RaftFrames } from './raft-frames.ts'
import { RoundTrips } from './round-trips.ts'

export interface AnnouncedEndpoint {
  readonly index: number
  readonly id: string
}

/** Dependencies of `send`. */
export interface SendContext {
  readonly keeper: TableKeeper
  readonly limits: PeerLimits
  readonly metrics: Metrics
  readonly carry: CarryMode
  readonly nodeId: string
  readonly bootId: number
  announced(): AnnouncedEndpoint[]
  nowMs(): number
  /** The recurring lag of this process: see `RecurringLag`. */
  lagMs(): number
}

/** The sequence number of `LinkWindow` pings. `RoundTrips` pings are numbered from 1. */
const windowProbe = 2 ** 31
/** The largest value of the header's `deadlineMs`, in which LINK_PONG reports the lag. */
const lagMaxMs = 0xffff

/** The part of a link that `PeerProcess` uses. */
export interface ProcessLink {
  /** Whether this side opened the connection. */
  readonly dialed: boolean
  readonly open: boolean
  /** The node that forwards the connection; empty for a direct one. */
  readonly via: string
  /** Whether sent packets have failed to arrive in time: see `LinkProgress`. */
  readonly isStalled: boolean
  readonly stream: PacketStream
  /** What the other process showed in the handshake. */
  readonly place: NodePlace | undefined
  /** How many local endpoints have been announced on this connection. */
  announced: number
  /** Whether the link has carried a packet since its last check: see `isUse`. */
  isUsed: boolean
  process: PeerProcess | undefined
  wake(): void
  suspect(): void
  destroy(): void
}

/** Another process that connects under the id of a connected node. */
interface Rival {
  readonly bootId: number
  readonly firstAtMs: number
  readonly lastAtMs: number
  /** The bytes received from the connected node as of `lastAtMs`. */
  readonly bytesRead: number
}

/**
 * A connected process. There are two links if both sides connected at the same time. Each side then
 * sends only on the link that it opened first, to keep packets in order, and receives on both.
 */
export class PeerProcess {
  readonly key: string
  readonly bootId: number
  readonly links: ProcessLink[]
  /** The endpoints of the other process by index. */
  readonly endpoints: (EndpointId | undefined)[] = []
  readonly carrier: TableCarrier
  readonly roundTrips = new RoundTrips()
  sending: ProcessLink
  /** The recurring lag last reported by the other process. */
  lagMs = 0
  /** The queueing delay that the other process last reported for its link to this one. */
  #statedQueueMs = 0
  /** The window of the sending link; undefined until a transfer has asked for it. */
  #window: { readonly link: ProcessLink; readonly window: LinkWindow } | undefined
  readonly #nowMs = (): number => this.#context.nowMs()
  readonly #context: SendContext
  readonly #raftFrames: RaftFrames
  #rival: Rival | undefined

  constructor(
    key: string,
    bootId: number,
    link: ProcessLink,
    context: SendContext,
    turn: WriteTurn
  ) {
    this.#raftFrames = new RaftFrames(turn, frame => this.sendOwn(frame))
    this.key = key
    this.bootId = bootId
    this.sending = link
    this.links = [link]
    this.#context = context
    this.carrier = new TableCarrier(context.carry, context.keeper)
  }

  /**
   * Announces endpoints that were added during or after the handshake. If the queue is full,
   * nothing changes and the call may be retried.
   */
  announce(): void {
    const { nodeId, bootId } = this.#context
    const { sending } = this
    const endpoints = this.#context.announced()
    if (sending.announced === endpoints.length) return
    const welcome = packet('WELCOME', { nodeId, bootId, endpoints, hints: [], secretIds: [] })
    if (this.sendOwn(welcome)) sending.announced = endpoints.length
  }

  /**
   * Called when another process connects with the same node id. Returns true if the existing
   * process is certainly still running, because its data arrived too late to have been in transit
   * already. Otherwise, its links will be closed unless it responds.
   */
  outlives(bootId: number, nowMs: number): boolean {
    const before = this.#rival?.bootId === bootId ? this.#rival : undefined
    const bytesRead = this.links.reduce((sum, link) => sum + link.stream.transport.bytesRead, 0)
    this.#rival = { bootId, firstAtMs: before?.firstAtMs ?? nowMs, lastAtMs: nowMs, bytesRead }
    if (before === undefined) {
      for (const link of this.links) link.suspect()
      return false
    }
    const isLate = before.lastAtMs - before.firstAtMs > this.#context.limits.suspectMs
    return isLate && bytesRead > before.bytesRead
  }

  /** Returns the size of the `LinkWindow`. The first call starts measuring the link. */
  windowBytes(): number {
    if (this.#window?.link !== this.sending) {
      this.#window = { link: this.sending, window: new LinkWindow() }
      this.#probe(this.sending)
    }
    return this.#window.window.bytes
  }

  /**
   * The congestion of the link; undefined if there is none, or if the lag of the two processes
   * explains the delay.
   */
  congestion(): Congestion | undefined {
    const found = this.#window?.window.congestion(this.#nowMs())
    return found && found.delayMs > this.lagMs + this.#context.lagMs() ? found : undefined
  }

  /** The outbound queueing delay: see `LinkWindow.queueMs`. */
  get ownQueueMs(): number {
    return this.#window?.window.queueMs(this.#nowMs()) ?? 0
  }

  /** The queueing delay in the slower of the two directions. */
  get queueMs(): number {
    return Math.max(this.ownQueueMs, this.#statedQueueMs)
  }

  /** Sends a keepalive or, if `sequence` is given, the response to a LINK_PING. */
  sendPong(link: ProcessLink, sequence = 0): void {
    const deadlineMs = Math.min(this.#context.lagMs(), lagMaxMs)
    this.sendOwn(packet('LINK_PONG', {}, { sequence, deadlineMs, term: this.ownQueueMs }), link)
  }

  onPong(link: ProcessLink, { sequence, deadlineMs, term }: Packet): void {
    this.lagMs = deadlineMs
    this.#statedQueueMs = term
    if (sequence !== windowProbe) this.roundTrips.answered(sequence, this.#nowMs())
    else if (this.#window?.link === link) {
      const lagMs = this.lagMs + this.#context.lagMs()
      this.#window.window.answered(link.stream.sentBytes, this.#nowMs(), lagMs)
    }
  }

  /** Sends a link-level packet. */
  sendOwn(own: Packet, link = this.sending): boolean {
    return this.send(own, linkIndex, linkIndex, link)
  }

  /**
   * Returns false when the packet was dropped: the queue is full, the frame is too large, or the
   * link is closing.
   */
  send(sent: Packet, to: number, from: number, link = this.sending): boolean {
    const { limits, keeper, metrics } = this.#context
    const { stream } = link
    if (link.open && hasRoom(stream, sent, limits)) {
      metrics.count(packetMetrics.toPeers[sent.kind])
      link.isUsed ||= isUse(sent)
      const { carrier } = this
      const view = keeper.view()
      if (mayShareFrame(sent) && hasLevel(view.table, featureLevels.sharedRaftFrames)) {
        this.#raftFrames.add(sent, to, from)
        return true
      }
      const table = carrier.attachment(view)
      if (table !== undefined && stream.send(sent, to, from, view, limits.frameBytes, table)) {
        carrier.attached(view.epoch)
        metrics.count('link_tables_sent_total')
        return true
      }
      if (stream.send(sent, to, from, view, limits.frameBytes)) {
        this.#probe(link)
        return true
      }
    }
    metrics.count('link_dropped_total')
    return false
  }

  #probe(link: ProcessLink): void {
    if (this.#window?.link !== link) return
    if (!this.#window.window.takeProbe(link.stream.sentBytes, this.#nowMs)) return
    this.sendOwn(packet('LINK_PING', {}, { sequence: windowProbe }), link)
  }
}

/**
 * Whether a packet counts as use of the link. Keepalives and round-trip probes do not, so they do
 * not prevent it from going idle.
 */
export function isUse({ kind, sequence }: Packet): boolean {
  return kind !== 'LINK_PONG' && (kind !== 'LINK_PING' || sequence === 0)
}

/**
 * Whether the send queue has room for a packet. Urgent packets have a separate limit, so that a
 * full queue does not cause an election.
 */
function hasRoom(stream: PacketStream, sent: Packet, limits: PeerLimits): boolean {
  const share = sent.priority === priorities.low ? 1 / 4 : 1
  if (stream.backlogBytes <= limits.queueBytes * share) return true
  return isUrgent(sent) && stream.urgentBytes <= limits.urgentQueueBytes
}
