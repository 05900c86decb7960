import type { LinkWindow } from '@ringset/limits'
import {
  type CarryMode,
  type EndpointId,
  observerEndpoint,
  type PathSelector,
  TableCarrier
} from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { LinkUse } from '@ringset/routing-table'
import type { SimProcess } from './sim-process.ts'

/** A packet on a link. If it has no endpoints, it is addressed to the link itself. */
export interface Envelope {
  readonly from: EndpointId | undefined
  readonly to: EndpointId | undefined
  readonly packet: Packet
  /** Epoch of the sender's table when the packet was sent. */
  readonly epoch: number
  table: Buffer | undefined
}

/** One end of a link. */
export class Side {
  readonly link: Link
  readonly process: SimProcess
  other!: Side
  /** Whether this process considers the connection open. */
  open = false
  /** Whether packets from this side are blocked on the connection's current path. */
  cut = false
  /** Whether the direct path from this side is cut. */
  isDirectCut = false
  selector: PathSelector | undefined
  /** Factor by which packets from this side take longer than usual. */
  slowFactor = 1
  /** The bandwidth from this side; 0 means unlimited. */
  bytesPerSecond = 0
  /** When the packets queued on this side will have cleared the bandwidth limit. */
  freeAtMs = 0
  /** The link's window. It exists, and bytes are counted, only after a bandwidth limit was set. */
  window: LinkWindow | undefined
  sentBytes = 0
  /** When the newest packet from this side arrives. */
  arrivesAtMs = 0
  /** Like `arrivesAtMs`, for urgent packets that have their own lane. */
  urgentAtMs = 0
  /** Packets that were sent during a cut. */
  held: Envelope[] = []
  /** Packets that were sent while the connection was being opened. */
  waiting: Envelope[] = []
  carrier = new TableCarrier('stamp')
  /** The last state of the other process that was reported to this one. */
  state: 'unknown' | 'up' | 'lost' | 'down' | 'gone' = 'unknown'
  /** Undefined unless both ends are nodes. */
  use: LinkUse | undefined
  /** Whether the other end is silent while this end is not waiting for anything. */
  isUnwatched = false
  lostNumber = 0
  peerBootId = 0
  /** Identifies the current silence; 0 if none. */
  silentSince = 0

  constructor(link: Link, process: SimProcess) {
    this.link = link
    this.process = process
  }

  /** Resets the state after the process starts. */
  forget(): void {
    this.open = false
    this.held = []
    this.waiting = []
    this.selector = undefined
    this.state = 'unknown'
    this.peerBootId = 0
    this.silentSince = 0
  }

  begin(carry: CarryMode): void {
    const own = this.process
    const peer = this.other.process
    const isOfNodes = [own, peer].every(one => one.endpoints.includes(observerEndpoint(one.nodeId)))
    this.use = isOfNodes ? new LinkUse(own.nodeId, peer.nodeId, own.nowMs()) : undefined
    this.open = true
    this.cut = false
    this.held = []
    this.window = undefined
    this.freeAtMs = 0
    this.carrier = new TableCarrier(carry, this.process.keeper)
    this.silentSince = 0
  }
}

/**
 * The link between two processes. It has at most one connection, and each side has its own view of
 * whether the connection is open.
 */
export class Link {
  readonly number: number
  readonly a: Side
  readonly b: Side
  /** Number of the current connection. Packets of earlier ones are dropped. */
  connection = 0
  attempt = 0
  dialing = false
  failures = 0
  silences = 0
  /** The node that forwards the connection. */
  via: SimProcess | undefined
  /** When the path of the connection was last cut. */
  cutAtMs = 0

  constructor(a: SimProcess, b: SimProcess) {
    this.number = a.index * 64 + b.index
    this.a = new Side(this, a)
    this.b = new Side(this, b)
    this.a.other = this.b
    this.b.other = this.a
  }

  get whole(): boolean {
    return this.a.open && this.b.open
  }
}
