import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import {
  type ErrorCode,
  errorCodeOf,
  errorCodes,
  hostPort,
  type RingsetError,
  stretchedMs
} from '@ringset/base'
import { allowsDetours, type NodePlace, type TrialEvents } from '@ringset/protocol'
import {
  errorPayload,
  type Frame,
  type LeaderHint,
  linkIndex,
  type Packet,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import { LinkUse, type TableView } from '@ringset/routing-table'
import { isClosed, refusalError } from '@ringset/routing-table/access'
import type { DialedAddress } from '../address.ts'
import { LinkProgress, progressPing } from '../detours/link-progress.ts'
import { closesWithin } from '../dial/close-probe.ts'
import { clientPeer, type LinkFaults } from '../faults/link-faults.ts'
import { PacketStream, type StreamOwner, type WriteTurn } from '../packet-stream.ts'
import { identityOf, type Principal } from '../tls/credential.ts'
import { handshakeError, recordError } from '../tls/tls-dial.ts'
import { SocketTransport } from '../transports/socket-transport.ts'
import type { PeerLimits } from './peer-limits.ts'
import {
  type AnnouncedEndpoint,
  isUse,
  type PeerProcess,
  type ProcessLink
} from './peer-process.ts'

/**
 * `node`: a process of the cluster · `logic-client`: a backend that only sends requests to routers.
 */
export type LinkPurpose = 'node' | 'logic-client'

/** How a process introduces itself. */
export type Greeting = PayloadOf<'HELLO' | 'WELCOME'>

/** The network that owns a link. */
export interface LinkHost {
  readonly nodeId: string
  readonly bootId: number
  readonly purpose: LinkPurpose
  readonly limits: PeerLimits
  readonly faults: LinkFaults | undefined
  readonly place?: NodePlace | undefined
  nowMs(): number
  /** The recurring lag of this process: see `RecurringLag`. */
  lagMs(): number
  view(): TableView
  announced(): AnnouncedEndpoint[]
  hints(): LeaderHint[]
  /** Returns the reason to refuse a link to this node incarnation, or undefined to allow it. */
  refusalOf(link: PeerLink, greeting: Greeting): ErrorCode | undefined
  /** Returns the fingerprints of the accepted cluster secrets, with the signing secret first. */
  secretIds(): string[]
  onLinkOpen(
    link: PeerLink,
    endpoints: readonly AnnouncedEndpoint[],
    hints: readonly LeaderHint[]
  ): void
  onLinkFrame(link: PeerLink, frame: Frame): void
  onLinkRefused(link: PeerLink, error: RingsetError): void
  /** Called once when the link closes, whatever state it was in. */
  onLinkClosed(link: PeerLink): void
}

/** Describes an outgoing connection. */
export interface DialedOrigin {
  /** The peer's address. */
  readonly address: string
  /** The node that forwards the connection. */
  readonly via?: DialedAddress | undefined
  /** If set, the connection only probes its path until `greet` is called. */
  readonly trial?: TrialEvents
}

/** Describes an incoming connection. */
interface AcceptedOrigin {
  readonly peer: Principal
  readonly handshakeMs: number
}

export type LinkOrigin = DialedOrigin | AcceptedOrigin

/**
 * Makes a probe, HELLO and WELCOME span several IP packets. Otherwise a link would open again and
 * again on a path that loses only large packets, and both ends would count as reachable.
 */
const padding = Buffer.alloc(4_096)
/** The shortest interval at which an open link is tested with padding. */
const padEveryMs = 1_000
/**
 * Frame limits that fit a HELLO with 255 endpoints of 128 bytes, and a WELCOME with 1,000 hints.
 */
const helloLimitBytes = 48 * 1024
const welcomeLimitBytes = 256 * 1024
/** The frame limit for instances, which fits the largest handler result. */
const instanceFrameBytes = 512 * 1024
/** The kernel probes an idle link after this time, so that firewalls do not drop it. */
const keepAliveMs = 30_000
/** How long a failed link has to send its ERROR. */
const closingMs = 1_000
/**
 * How many unwritten bytes a socket may buffer. A TLS socket completes a write in the next event
 * loop turn at the earliest. Without slack, a link would send only 64 KiB per turn.
 */
const slackBytes = 256 * 1024

/**
 * A TLS connection to another process. It carries optional probes, then HELLO and WELCOME, then
 * regular frames.
 */
export class PeerLink implements StreamOwner, ProcessLink {
  readonly dialed: boolean
  readonly socket: TLSSocket
  readonly stream: PacketStream
  /** Address and port of the peer. */
  readonly remote: string
  /** Set by the network after the handshake. */
  process: PeerProcess | undefined
  announced = 0
  /** Node id of the peer; valid when the link is open. */
  nodeId = ''
  bootId = 0
  place: NodePlace | undefined
  purpose: LinkPurpose = 'node'
  /** The peer's identity, set after the TLS handshake. */
  peer: Principal | undefined
  /** The peer's certificate, if this side opened the connection. */
  certificate: X509Certificate | undefined
  /** The secret fingerprints that the peer reported in the handshake. */
  secretIds: readonly string[] = []
  /** The table epoch that the peer reported in the handshake. */
  shownEpoch = 0
  openedAtMs = 0
  via = ''
  /** Whether the connection began as a `PathSelector` trial, started by either end. */
  isProbed = false
  isStalled = false
  /** Whether this side closed the link because it received nothing. */
  hasTimedOut = false
  /** Why this side closed the link, or the code of the ERROR that the peer sent. */
  failure: ErrorCode | undefined
  failureText = ''
  isUsed = false
  /** Whether the peer has offered handlers. */
  isInstance = false
  /** Undefined unless both ends are nodes. */
  #use: LinkUse | undefined
  readonly #host: LinkHost
  readonly #progress = new LinkProgress()
  readonly #trial: TrialEvents | undefined
  #state: 'connecting' | 'probing' | 'greeting' | 'open' | 'closing'
  #sinceMs: number
  #bytesRead = 0
  #heardAtMs: number
  #bytesWritten = 0
  #sentAtMs: number
  #period = 0
  #statedDelaysMs = 0
  #suspectedAtMs = 0
  #padAtMs = 0
  /** Whether a step of connecting has taken more than half of its timeout. */
  #isOverdue = false
  #hasPeerClosedProbe = false

  constructor(host: LinkHost, socket: TLSSocket, turn: WriteTurn, origin: LinkOrigin) {
    const dialed = 'address' in origin
    this.#host = host
    this.dialed = dialed
    this.socket = socket
    this.peer = dialed ? undefined : origin.peer
    this.remote = dialed
      ? origin.address
      : hostPort(socket.remoteAddress ?? '', socket.remotePort ?? 0)
    this.#state = dialed ? 'connecting' : 'greeting'
    this.#sinceMs = host.nowMs()
    this.#heardAtMs = this.#sinceMs
    this.#sentAtMs = this.#sinceMs
    const limitBytes = dialed ? welcomeLimitBytes : helloLimitBytes
    this.stream = new PacketStream(new SocketTransport(socket, slackBytes), this, turn, limitBytes)
    this.stream.isFlushedRegularly = true
    host.faults?.watch(this.stream, dialed ? (origin.via ?? origin).address : undefined)
    if (dialed) {
      this.via = origin.via?.nodeId ?? ''
      this.#trial = origin.trial
      this.isProbed = origin.trial !== undefined
      socket.once('secureConnect', () => this.#onSecure())
    } else this.#progress.measured(origin.handshakeMs)
  }

  get open(): boolean {
    return this.#state === 'open'
  }

  /**
   * Whether the TLS handshake or HELLO of this outgoing connection timed out although the peer's
   * process runs. The path has then probably lost the large packets.
   */
  get hasLostHello(): boolean {
    const isPeerRunning = this.certificate !== undefined || this.#hasPeerClosedProbe
    // If the peer's own timeout expires first, it may close the connection without a reason.
    const hasPeerGivenUp = this.#isOverdue && this.openedAtMs === 0 && this.failure === undefined
    return isPeerRunning && (this.failure === 'HANDSHAKE_TIMEOUT' || hasPeerGivenUp)
  }

  /** Whether the peer belongs to the cluster: it is a node, or this side dialed it. */
  get trusted(): boolean {
    return this.dialed || this.purpose === 'node'
  }

  /** Sends a link-level packet, without a table. */
  sendBare(bare: Packet): void {
    const { frameBytes } = this.#host.limits
    this.stream.send(bare, linkIndex, linkIndex, this.#host.view(), frameBytes)
  }

  /** Sends the reason to the peer, then closes. */
  fail(code: ErrorCode, text: string = errorCodes[code].summary): void {
    if (this.#state === 'closing') return
    this.failure = code
    this.failureText = text
    if (this.#state !== 'connecting') this.sendBare(packet('ERROR', errorPayload(code, text)))
    this.finish()
  }

  /** Sends the queued data and closes. */
  finish(): void {
    if (this.#state === 'closing') return
    const isSecure = this.#state !== 'connecting'
    this.#state = 'closing'
    this.#sinceMs = this.#host.nowMs()
    if (isSecure) this.stream.finish()
    else this.stream.destroy()
  }

  destroy(): void {
    this.#state = 'closing'
    this.stream.destroy()
  }

  /** Sends a LINK_PROBE on a trial connection. */
  probe(): void {
    if (this.#state !== 'probing') return
    this.#sinceMs = this.#host.nowMs()
    this.sendBare(packet('LINK_PROBE', { via: this.via, padding }))
  }

  /** Sends HELLO, which turns a trial into a link. */
  greet(): void {
    if (this.#state !== 'probing') return
    const host = this.#host
    const { nodeId, bootId, purpose, place } = host
    this.#state = 'greeting'
    this.#sinceMs = host.nowMs()
    const endpoints = host.announced()
    this.announced = endpoints.length
    const secretIds = host.secretIds()
    this.sendBare(
      packet('HELLO', { nodeId, bootId, purpose, endpoints, secretIds, padding, place })
    )
  }

  /**
   * Makes a link between nodes fail if its path is broken. An idle link exchanges keepalives again.
   * Keepalives are small, so a padded WELCOME, which announces nothing new, tests large packets.
   */
  wake(): void {
    if (!this.open || this.#use === undefined) return
    const { nodeId, bootId } = this.#host
    const nowMs = this.#host.nowMs()
    if (!this.#use.expects(this.#host.view(), nowMs)) {
      this.process?.sendOwn(packet('LINK_PING', {}), this)
    }
    if (nowMs < this.#padAtMs) return
    this.#padAtMs = nowMs + padEveryMs
    const welcome = { nodeId, bootId, endpoints: [], hints: [], secretIds: [], padding }
    this.process?.sendOwn(packet('WELCOME', welcome), this)
  }

  /**
   * Marks this link as suspect because its peer has opened another. It must now receive data within
   * half a second to stay open.
   */
  suspect(): void {
    this.#suspectedAtMs = this.#host.nowMs() + this.#progress.roundTripMs
    // Reset the baseline, because only data received from now on shows that the link works.
    this.#bytesRead = this.stream.transport.bytesRead
    this.isUsed = true
    this.sendBare(packet('LINK_PING', {}))
  }

  /** Handles timeouts and pings. `graceMs` is how long this process itself was delayed. */
  sweep(nowMs: number, graceMs: number): void {
    if (this.open && this.#failIfClosed()) return
    const { limits } = this.#host
    this.#sinceMs += graceMs
    this.#heardAtMs += graceMs
    if (this.#suspectedAtMs > 0) this.#suspectedAtMs += graceMs
    if (this.isUsed) {
      this.#use?.used(nowMs)
      this.#progress.used()
    }
    this.isUsed = false
    if (this.open && this.#use?.expects(this.#host.view(), nowMs) === false) {
      this.#heardAtMs = nowMs + this.#progress.roundTripMs
      if (!this.#use.sends(this.#host.view(), nowMs)) return
    }
    const { bytesRead } = this.stream.transport
    if (bytesRead !== this.#bytesRead) {
      this.#bytesRead = bytesRead
      this.#heardAtMs = Math.max(this.#heardAtMs, nowMs)
      this.#suspectedAtMs = 0
    }
    if (this.#state === 'closing') {
      if (nowMs - this.#sinceMs > closingMs) this.destroy()
    } else if (this.#state !== 'open') {
      const timeoutMs = stretchedMs(limits.handshakeTimeoutMs, 2 * this.#host.lagMs())
      if (nowMs - this.#sinceMs > timeoutMs) this.fail('HANDSHAKE_TIMEOUT')
      else if (nowMs - this.#sinceMs > limits.handshakeTimeoutMs / 2) this.#onOverdue(timeoutMs / 4)
    } else if (this.#isSilent(nowMs, limits)) {
      this.hasTimedOut = true
      this.destroy()
    } else {
      const lagMs = Math.max(this.#host.lagMs(), this.process?.lagMs ?? 0)
      // Do not mark the link as stalled right after this process has stalled, because the response
      // may be waiting in the socket.
      this.isStalled = graceMs === 0 && this.#progress.isStalled(nowMs, lagMs)
      this.stream.flush()
      this.#keepAlive(nowMs, limits)
    }
  }

  /**
   * A ClientHello with a post-quantum key share fills an IP packet. So a path that drops large
   * packets stalls the TLS handshake just as a frozen peer does, and only small ones tell which it
   * is. The probe ends early enough for a peer that has just resumed to complete the handshake.
   */
  #onOverdue(probeTimeoutMs: number): void {
    if (this.#isOverdue || this.isProbed || this.#host.purpose !== 'node') return
    this.#isOverdue = true
    const { remoteAddress: host, remotePort: port } = this.socket
    if (this.#state !== 'connecting' || host === undefined || port === undefined) return
    void closesWithin({ host, port }, probeTimeoutMs).then(hasClosed => {
      this.#hasPeerClosedProbe = hasClosed
    })
  }

  #isSilent(nowMs: number, limits: PeerLimits): boolean {
    // Include this process's own lag. The peer may be on the same overloaded machine, and may not
    // have measured the lag yet.
    const { process } = this
    const lagMs = Math.max(this.#host.lagMs(), process?.lagMs ?? 0, process?.queueMs ?? 0)
    const timeoutMs = this.isInstance ? limits.instanceTimeoutMs : limits.linkTimeoutMs
    if (nowMs - this.#heardAtMs > stretchedMs(timeoutMs, lagMs)) return true
    const suspectMs = stretchedMs(limits.suspectMs, lagMs)
    return this.#suspectedAtMs > 0 && nowMs - this.#suspectedAtMs > suspectMs
  }

  /**
   * Tells the peer that this process is alive, and reports its lag. Keepalives are aligned across
   * links, so that a process receives many in one event loop turn.
   */
  #keepAlive(nowMs: number, limits: PeerLimits): void {
    const { bytesWritten } = this.socket
    const period = Math.floor(nowMs / limits.pingMs)
    const due = period !== this.#period
    this.#period = period
    if (bytesWritten !== this.#bytesWritten) {
      this.#bytesWritten = bytesWritten
      this.#sentAtMs = nowMs
    }
    if (!due) return
    this.#confirmProgress(nowMs)
    const delaysMs = this.#host.lagMs() + (this.process?.ownQueueMs ?? 0)
    const isQuiet = nowMs - this.#sentAtMs >= limits.pingMs / 2
    if (!isQuiet && delaysMs === this.#statedDelaysMs) return
    this.#sentAtMs = nowMs
    this.#statedDelaysMs = delaysMs
    this.#use?.shown(this.#host.view())
    // The peer sends its own keepalives, so no response is needed.
    this.process?.sendPong(this)
  }

  #confirmProgress(nowMs: number): void {
    if (!this.#progress.needsPing(nowMs) || !this.trusted || this.via !== '') return
    if (!allowsDetours(this.#host.view().table)) return
    this.#progress.pinged(nowMs)
    this.sendBare(packet('LINK_PING', {}, { sequence: progressPing }))
  }

  onFrame(frame: Frame): void {
    if (this.#state === 'open') {
      if (frame.packet.kind === 'LINK_PONG' && frame.packet.sequence === progressPing) {
        this.#progress.answered(this.#host.nowMs())
        this.isStalled = false
      }
      this.isUsed ||= isUse(frame.packet)
      this.#host.onLinkFrame(this, frame)
      return
    }
    const { packet: received } = frame
    this.shownEpoch = received.epoch
    if (received.kind === 'ERROR') {
      this.failure = errorCodeOf(received.payload.code)
      this.failureText = received.payload.text
      this.destroy()
    } else if (this.#otherCluster(received.clusterTag)) {
      this.fail('WRONG_CLUSTER')
    } else if (received.kind === 'LINK_PROBE' && this.#state === 'probing') {
      this.#trial?.onEcho()
    } else if (received.kind === 'LINK_PROBE' && !this.dialed && this.peer?.role !== 'instance') {
      this.#echo(received.payload)
    } else if (received.kind === 'HELLO' && !this.dialed) {
      this.#onHello(received.payload)
    } else if (received.kind === 'WELCOME' && this.dialed && this.#state === 'greeting') {
      this.#onWelcome(received.payload)
    } else {
      this.fail('UNEXPECTED_PACKET')
    }
  }

  #otherCluster(clusterTag: number): boolean {
    const own = this.#host.view().clusterTag
    return own !== 0 && clusterTag !== 0 && own !== clusterTag
  }

  #onSecure(): void {
    if (this.#state !== 'connecting') return
    this.socket.setNoDelay(true)
    this.certificate = this.socket.getPeerX509Certificate()
    this.peer = this.certificate && identityOf(this.certificate)
    this.#state = 'probing'
    if (this.isProbed) this.probe()
    else this.greet()
  }

  #echo(probe: PayloadOf<'LINK_PROBE'>): void {
    if (this.stream.backlogBytes > helloLimitBytes) {
      this.fail('OVERLOADED', 'the client sends probes without reading their echoes')
      return
    }
    this.isProbed = true
    this.via = probe.via
    this.#sinceMs = this.#host.nowMs()
    const client = this.peer?.role === 'node' ? this.peer.name : clientPeer
    this.#host.faults?.named(this.stream, this.via || client, true)
    this.sendBare(packet('LINK_PROBE', probe))
  }

  /**
   * Fails a back end's link while the cluster is closed. A restored cluster admits no back ends
   * until an operator opens it.
   */
  #failIfClosed(): boolean {
    if (this.peer?.role !== 'backend' || !isClosed(this.#host.view().table)) return false
    this.fail('SET_UNAVAILABLE', refusalError('SET_UNAVAILABLE').message)
    return true
  }

  #onHello(hello: PayloadOf<'HELLO'>): void {
    const host = this.#host
    const { nodeId, bootId, place } = host
    const { purpose } = hello
    if (purpose === 'node' && !this.#verifyNode(hello.nodeId)) return
    if (hello.bootId === bootId) {
      this.fail('ALREADY_RUNNING', 'the process connected to itself')
      return
    }
    const refusal = purpose === 'node' ? host.refusalOf(this, hello) : undefined
    if (refusal !== undefined) {
      this.fail(refusal)
      return
    }
    if (this.#failIfClosed()) return
    host.faults?.named(this.stream, this.via || (purpose === 'node' ? hello.nodeId : clientPeer))
    const endpoints = host.announced()
    this.announced = endpoints.length
    const secretIds = host.secretIds()
    const hints = host.hints()
    this.sendBare(
      packet('WELCOME', { nodeId, bootId, endpoints, hints, secretIds, padding, place })
    )
    this.purpose = purpose
    this.#opened(hello, [])
  }

  #onWelcome(welcome: PayloadOf<'WELCOME'>): void {
    if (!this.#verifyNode(welcome.nodeId)) return
    if (this.#host.refusalOf(this, welcome) !== undefined) {
      // A dial that fails with NODE_DUPLICATE would mean that this process is the duplicate.
      this.fail('UNREACHABLE', `another process is known as node ${welcome.nodeId}`)
      return
    }
    this.#host.faults?.named(this.stream, this.via || welcome.nodeId)
    this.#progress.measured(this.#host.nowMs() - this.#sinceMs)
    this.#opened(welcome, welcome.hints)
  }

  /** Fails the link unless the peer's certificate belongs to node `nodeId`. */
  #verifyNode(nodeId: string): boolean {
    const { role, name } = this.peer ?? {}
    if (role === 'node' && name === nodeId) return true
    const shown = role === 'instance' ? 'an API key' : `the certificate of ${role} ${name}`
    this.fail('UNAUTHENTICATED', `${shown} does not belong to node ${nodeId}`)
    return false
  }

  #opened(
    { nodeId, bootId, endpoints, secretIds, place }: Greeting,
    hints: readonly LeaderHint[]
  ): void {
    this.nodeId = nodeId
    this.bootId = bootId
    this.place = place
    this.secretIds = secretIds
    this.#state = 'open'
    this.openedAtMs = this.#host.nowMs()
    this.#heardAtMs = this.openedAtMs + this.#progress.roundTripMs
    if (this.purpose === 'node' && this.#host.purpose === 'node') {
      this.#use = new LinkUse(this.#host.nodeId, nodeId, this.openedAtMs)
      this.socket.setKeepAlive(true, keepAliveMs)
    }
    const { frameBytes } = this.#host.limits
    this.stream.authenticated(this.peer?.role === 'instance' ? instanceFrameBytes : frameBytes)
    this.#host.onLinkOpen(this, endpoints, hints)
  }

  onRefused(error: RingsetError): void {
    if (this.#state === 'open') this.#host.onLinkRefused(this, error)
    else this.fail(error.code, error.message)
  }

  onGarbage(error: RingsetError): void {
    this.fail(error.code, error.message)
  }

  onClosed(): void {
    const { errored } = this.socket
    const error =
      this.#state === 'connecting' ? handshakeError(errored, 'peer') : recordError(errored)
    if (error !== undefined) {
      this.failure ??= error.code
      this.failureText ||= error.message
    }
    this.#state = 'closing'
    this.#host.faults?.forget(this.stream)
    this.#trial?.onClosed()
    this.#host.onLinkClosed(this)
  }
}
