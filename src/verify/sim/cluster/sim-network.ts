import { backoffMs, Prng, withJitter } from '@ringset/base'
import { ByteWriter } from '@ringset/base/encoding'
import { LinkWindow } from '@ringset/limits'
import { type EndpointId, observerEndpoint } from '@ringset/protocol'
import {
  answer,
  decodeFrame,
  encodeFrame,
  isUrgent,
  type Packet,
  packet
} from '@ringset/protocol/packets'
import type { SimContext } from '../context.ts'
import { SimFailure } from '../invariants/invariants.ts'
import { type Envelope, Link, type Side } from './sim-link.ts'
import { SimPaths } from './sim-paths.ts'
import type { SimProcess } from './sim-process.ts'

interface NetworkContext extends SimContext {
  readonly trafficWatch: { adopted(process: SimProcess): void }
}

/**
 * Timeouts of the real links: a silent link is closed after this, and its process is reported as
 * lost after `lostMs`.
 */
const silenceMs = 3_000
const lostMs = 200
const handshakeMs = 2_000
const firstRedialMs = 20
const lastRedialMs = 1_000
const pingMs = 1_000
const waitingMax = 1_024
/** The header of the probes of a `LinkWindow`, and of their responses. */
const probeHeader = { sequence: 1 }

/**
 * Simulates the links between processes with the behaviour of TCP and the real network layer.
 * Packets arrive in order and completely while a connection is open. A cut delays packets until it
 * ends or the timeout closes the connection. A reset drops packets in transit.
 */
export class SimNetwork {
  readonly #world: NetworkContext
  readonly #random: Prng
  readonly #paths: SimPaths
  readonly links: Link[] = []
  readonly #homes = new Map<EndpointId, SimProcess>()
  readonly #sides: (Side | undefined)[][] = []
  readonly #writer = new ByteWriter(4_096)

  constructor(world: NetworkContext) {
    this.#world = world
    this.#random = new Prng(world.seed, 'network')
    this.#paths = new SimPaths(world, {
      node: nodeId => this.#homes.get(observerEndpoint(nodeId)),
      side: (from, to) => this.#side(from, to),
      open: (link, via) => this.#open(link, via)
    })
  }

  /** Sets the processes. Call it once. */
  connect(processes: readonly SimProcess[]): void {
    for (const process of processes) {
      for (const endpoint of process.endpoints) this.#homes.set(endpoint, process)
      this.#sides[process.index] = []
    }
    for (const a of processes) {
      for (const b of processes) {
        if (a.index >= b.index) continue
        const link = new Link(a, b)
        this.links.push(link)
        this.#sides[a.index]![b.index] = link.a
        this.#sides[b.index]![a.index] = link.b
      }
    }
  }

  /** When the last packet in transit arrives. Until then, its link delivers no later packet. */
  get lastArrivalMs(): number {
    const sides = this.links.flatMap(({ a, b }) => [a, b])
    return Math.max(0, ...sides.flatMap(side => [side.arrivesAtMs, side.urgentAtMs]))
  }

  homeOf(endpoint: EndpointId): SimProcess | undefined {
    return this.#homes.get(endpoint)
  }

  // Faults

  /** Cuts or restores the direction from one process to another. */
  setCut(from: SimProcess, to: SimProcess, cut: boolean): void {
    const side = this.#side(from, to)
    if (side === undefined) return
    side.isDirectCut = cut
    if (cut) this.#paths.watch(side.link)
    this.#followPath(side)
    for (const process of [from, to]) this.#followDetoursVia(process)
  }

  #followDetoursVia(process: SimProcess): void {
    for (const { a, b } of this.links.filter(({ via }) => via === process)) {
      this.#followPath(a)
      this.#followPath(b)
    }
  }

  #followPath(side: Side): void {
    const cut = !this.#paths.passes(side, side.link.via)
    if (side.cut === cut) return
    if (cut && !side.other.cut) side.link.cutAtMs = this.#world.kernel.nowMs()
    side.cut = cut
    this.#refresh(side.link)
    if (!cut) this.#releaseHeld(side)
  }

  /** Multiplies the travel time of packets from one process to the other by `factor`. */
  setSlow(from: SimProcess, to: SimProcess, factor: number): void {
    const side = this.#side(from, to)
    if (side !== undefined) side.slowFactor = factor
  }

  /** Limits the bandwidth from one process to the other; 0 removes the limit. */
  setBandwidth(from: SimProcess, to: SimProcess, bytesPerSecond: number): void {
    const side = this.#side(from, to)
    if (side !== undefined) side.bytesPerSecond = bytesPerSecond
  }

  /** The bytes that have passed a link with a limited bandwidth. */
  sentBytes(from: SimProcess, to: SimProcess): number {
    return this.#side(from, to)?.sentBytes ?? 0
  }

  reset(a: SimProcess, b: SimProcess): void {
    const side = this.#side(a, b)
    if (side === undefined) return
    const { link } = side
    link.connection++
    this.#close(link.a)
    this.#close(link.b)
  }

  #resetDetoursVia(process: SimProcess): void {
    for (const { a, b, via } of this.links) if (via === process) this.reset(a.process, b.process)
  }

  started(process: SimProcess): void {
    this.#resetDetoursVia(process)
    for (const link of this.#linksOf(process)) {
      const own = link.a.process === process ? link.a : link.b
      own.forget()
      this.#refresh(link)
      link.failures = 0
      this.#dialSoon(link, this.#random.float())
    }
  }

  stopped(process: SimProcess, kind: 'killed' | 'powerLoss'): void {
    if (kind === 'killed') this.#resetDetoursVia(process)
    else this.#followDetoursVia(process)
    for (const link of this.#linksOf(process)) {
      const own = link.a.process === process ? link.a : link.b
      const wasOpen = own.open
      own.open = false
      own.held = []
      own.waiting = []
      if (kind === 'powerLoss' || !wasOpen) {
        this.#refresh(link)
        continue
      }
      // Packets that were sent earlier arrive before the close, unless the kernel resets the
      // connection.
      if (this.#random.below(2) === 0) link.connection++
      const { connection } = link
      this.#afterTravel(own, () => {
        if (link.connection === connection) this.#close(own.other)
      })
      this.#refresh(link)
    }
  }

  /** Called when a process was paused, resumed, or lost power. */
  refresh(process: SimProcess): void {
    this.#followDetoursVia(process)
    for (const link of this.#linksOf(process)) this.#refresh(link)
  }

  // Sending

  /** Simulates `RoleEnv.windowBytes`. A link that never had a limit needs no window. */
  windowBytes(from: SimProcess, to: EndpointId): number {
    const home = this.#homes.get(to)
    const side = home && this.#side(from, home)
    if (side?.open && side.window === undefined && side.bytesPerSecond > 0) {
      side.window = new LinkWindow()
      this.#probe(side)
    }
    return side?.window?.bytes ?? Number.POSITIVE_INFINITY
  }

  /** Simulates `PeerNetwork.queueMs`. */
  queueMs(from: SimProcess, to: EndpointId): number {
    const home = this.#homes.get(to)
    const side = home && this.#side(from, home)
    const queueOf = (end: Side | undefined): number =>
      end?.window?.queueMs(end.process.nowMs()) ?? 0
    return Math.max(queueOf(side), queueOf(side?.other))
  }

  #probe({ window, sentBytes, process, other }: Side): void {
    if (!window?.takeProbe(sentBytes, process.nowMs)) return
    this.send(process, other.process, undefined, undefined, packet('LINK_PING', {}, probeHeader))
  }

  /** Simulates `RoleEnv.send`. */
  send(
    from: SimProcess,
    to: SimProcess,
    fromEndpoint: EndpointId | undefined,
    toEndpoint: EndpointId | undefined,
    sent: Packet
  ): boolean {
    const side = this.#side(from, to)!
    const view = from.keeper.view()
    const { epoch } = view
    const envelope: Envelope = {
      from: fromEndpoint,
      to: toEndpoint,
      // Adds the stamp, as the real link does.
      packet: { ...sent, epoch } as Packet,
      epoch,
      table: undefined
    }
    if (!side.open) {
      if (!side.link.dialing || side.waiting.length >= waitingMax) return false
      side.waiting.push(envelope)
      return true
    }
    if (sent.kind !== 'LINK_PONG') side.use?.used(from.nowMs())
    if (side.isUnwatched) {
      side.isUnwatched = false
      this.#refresh(side.link)
    }
    envelope.table = side.carrier.attachment(view)
    if (envelope.table !== undefined) side.carrier.attached(epoch)
    this.#transmit(side, this.#world.swarm.wire ? this.#throughWire(envelope) : envelope)
    this.#probe(side)
    return true
  }

  /** Encodes a frame into the writer, and returns its size. */
  #encode({ packet: sent, epoch, table }: Envelope): number {
    this.#writer.reset()
    return encodeFrame(this.#writer, sent, 0, 0, 0, epoch, table)
  }

  #throughWire(envelope: Envelope): Envelope {
    this.#encode(envelope)
    const bytes = this.#writer.copy()
    const frame = decodeFrame(bytes, 0, bytes.length)
    return { ...envelope, packet: frame.packet, table: frame.table }
  }

  #transmit(side: Side, envelope: Envelope): void {
    if (side.cut) {
      side.held.push(envelope)
      return
    }
    const { connection } = side.link
    if (side.bytesPerSecond > 0 || side.window !== undefined) this.#occupy(side, envelope)
    // No packet can overtake what the operating system has accepted for a slow link.
    const overtakes =
      this.#world.swarm.lanes && side.bytesPerSecond === 0 && isUrgent(envelope.packet)
    const arrive = (): void => {
      if (side.link.connection !== connection || !side.other.open) return
      if (side.cut) side.held.push(envelope)
      else side.other.process.enqueue(() => this.#arrive(side.other, connection, envelope))
    }
    this.#afterTravel(side, arrive, overtakes)
  }

  #occupy(side: Side, envelope: Envelope): void {
    const sizeBytes = this.#encode(envelope)
    side.sentBytes += sizeBytes
    if (side.bytesPerSecond === 0) return
    const fromMs = Math.max(side.freeAtMs, this.#world.kernel.nowMs())
    side.freeAtMs = fromMs + (1_000 * sizeBytes) / side.bytesPerSecond
  }

  /**
   * Runs the event after all earlier packets of this direction, or without waiting for them if it
   * has its own lane.
   */
  #afterTravel(side: Side, event: () => void, overtakes = false): void {
    const { kernel, swarm } = this.#world
    const nowMs = kernel.nowMs()
    const { latencyMinMs, latencyMeanMs } = swarm
    const drawnMs = latencyMinMs - latencyMeanMs * Math.log(1 - this.#random.float())
    const hops = side.link.via === undefined ? 1 : 2
    const travelMs = hops * drawnMs * side.slowFactor + Math.max(side.freeAtMs - nowMs, 0)
    if (overtakes) {
      side.urgentAtMs = Math.max(nowMs + travelMs, side.urgentAtMs + 1e-6)
      kernel.schedule(side.urgentAtMs - nowMs, event)
      return
    }
    side.arrivesAtMs = Math.max(nowMs + travelMs, side.arrivesAtMs + 1e-6)
    kernel.schedule(side.arrivesAtMs - nowMs, event)
  }

  #releaseHeld(side: Side): void {
    const { held } = side
    side.held = []
    for (const envelope of held) this.#transmit(side, envelope)
  }

  /**
   * Handles stamp and table first, then packets for the link itself, then those for endpoints, as
   * the real receiver does.
   */
  #arrive(side: Side, connection: number, envelope: Envelope): void {
    if (side.link.connection !== connection || !side.open) return
    const { process, carrier, other } = side
    const { packet: received, epoch, table } = envelope
    if (received.kind !== 'LINK_PONG') side.use?.used(process.nowMs())
    carrier.onEpoch(epoch)
    if (table !== undefined && !table.equals(process.keeper.view().encoded)) {
      const adoption = process.keeper.adopt(Buffer.from(table))
      if (adoption === 'adopted') this.#world.trafficWatch.adopted(other.process)
      if (adoption === 'foreign' || adoption === 'malformed') {
        throw new SimFailure('tables', `${process.nodeId} received a ${adoption} table`)
      }
    }
    this.#catchUp(side)
    if (received.kind === 'TABLE_PULL') {
      carrier.onPull()
      const { from, to } = envelope
      this.send(process, other.process, to, from, answer(received, 'TABLE', {}))
    } else if (received.kind === 'LINK_PING') {
      this.send(process, other.process, undefined, undefined, packet('LINK_PONG', {}, probeHeader))
    } else if (received.kind === 'LINK_PONG' && received.sequence === probeHeader.sequence) {
      const lagMs = process.cpu.lagMs() + other.process.cpu.lagMs()
      side.window?.answered(side.sentBytes, process.nowMs(), lagMs)
    } else if (envelope.to !== undefined && envelope.from !== undefined) {
      process.packet(envelope.to, envelope.from, received)
    }
  }

  /** Requests the table of the other end if it is newer and was not attached. */
  #catchUp({ process, carrier, other }: Side): void {
    const { epoch } = process.keeper.view()
    if (carrier.shownEpoch > epoch && carrier.shouldPull(epoch, process.nowMs())) {
      this.send(process, other.process, undefined, undefined, packet('TABLE_PULL', {}))
    }
  }

  // Connections

  #close(side: Side): void {
    if (!side.open) return
    side.open = false
    side.held = []
    const { process, link } = side
    this.#world.trace.event(this.#world.kernel.nowMs(), 'close', process.index, link.number)
    process.enqueue(() => this.#lost(side))
    this.#refresh(link)
    this.#dialSoon(link, 0.2 * this.#random.float())
  }

  #lost(side: Side): void {
    // A starved process may get here only after the link has opened again.
    if (side.state !== 'up' || side.open) return
    side.state = 'lost'
    const lostNumber = ++side.lostNumber
    side.process.after(lostMs + 100 * this.#random.float(), () => {
      if (side.state === 'lost' && side.lostNumber === lostNumber) this.#down(side, false)
    })
  }

  #down(side: Side, refused: boolean): void {
    const { state, process, other } = side
    if (state === 'unknown' || state === 'gone' || (state === 'down' && !refused)) return
    side.state = refused ? 'gone' : 'down'
    for (const endpoint of other.process.endpoints) process.peer(endpoint, false, refused)
  }

  #up(side: Side): void {
    if (side.state === 'lost' || side.state === 'up') this.#down(side, false)
    side.state = 'up'
    for (const endpoint of side.other.process.endpoints) side.process.peer(endpoint, true, false)
  }

  #dialSoon(link: Link, delayMs: number): void {
    const attempt = ++link.attempt
    this.#world.kernel.schedule(delayMs, () => {
      if (link.attempt === attempt && !link.whole) this.#dial(link)
    })
  }

  #redial(link: Link): void {
    link.dialing = false
    link.a.waiting = []
    link.b.waiting = []
    const delayMs = backoffMs(link.failures++, firstRedialMs, lastRedialMs)
    this.#dialSoon(link, withJitter(delayMs, this.#random.float()))
  }

  #dial(link: Link): void {
    const { kernel, swarm } = this.#world
    const { a, b } = link
    const dialer = a.process.alive && !a.process.paused ? a : b
    const { process, other } = dialer
    // If both ends are down or paused, the one that starts or resumes first tries again.
    if (!process.alive || process.paused) return
    const attempt = ++link.attempt
    link.dialing = true
    const roundTripMs = 2 * (swarm.latencyMinMs + swarm.latencyMeanMs)
    const reachable = !a.isDirectCut && !b.isDirectCut && other.process.powered
    const silent = !reachable || (other.process.alive && other.process.paused)
    kernel.schedule(silent ? handshakeMs : roundTripMs, () => {
      if (link.attempt !== attempt || link.whole) return
      if (!silent && !other.process.alive && other.process.powered) {
        process.enqueue(() => dialer.open || this.#down(dialer, true))
        this.#redial(link)
      } else if (this.#mayOpen(link)) this.#open(link)
      else this.#redial(link)
    })
  }

  #mayOpen({ a, b }: Link): boolean {
    const ready = (process: SimProcess): boolean => process.alive && !process.paused
    return !a.isDirectCut && !b.isDirectCut && ready(a.process) && ready(b.process)
  }

  #open(link: Link, via?: SimProcess): void {
    this.#world.trace.event(this.#world.kernel.nowMs(), 'open', link.number)
    link.connection++
    link.failures = 0
    link.dialing = false
    link.via = via
    const sides = [link.a, link.b]
    for (const side of sides) {
      side.begin(side.process.carry)
      if (side.peerBootId !== 0 && side.peerBootId !== side.other.process.bootId) {
        this.#down(side, true)
      }
      side.peerBootId = side.other.process.bootId
      side.carrier.onEpoch(side.other.process.keeper.view().epoch)
    }
    for (const side of sides) {
      const { waiting } = side
      side.waiting = []
      for (const { from, to, packet: sent } of waiting) {
        this.send(side.process, side.other.process, from, to, sent)
      }
      this.#up(side)
    }
    this.#refresh(link)
    this.#pingLater(link, link.connection)
  }

  /** Sends heartbeats. They also carry the table epoch to processes that get no other packets. */
  #pingLater(link: Link, connection: number): void {
    this.#world.kernel.schedule(pingMs, () => {
      if (link.connection !== connection) return
      for (const { open, process, other, use } of [link.a, link.b]) {
        if (!open || !process.alive || process.paused) continue
        if (use?.sends(process.keeper.view(), process.nowMs()) === false) continue
        use?.shown(process.keeper.view())
        this.send(process, other.process, undefined, undefined, packet('LINK_PONG', {}))
      }
      this.#pingLater(link, connection)
    })
  }

  /** Checks again which end receives nothing. Call it after any change of the link. */
  #refresh(link: Link): void {
    for (const side of [link.a, link.b]) {
      const { other } = side
      const { process } = other
      const silent = side.open && (other.cut || !process.powered || process.paused)
      if (!silent) {
        side.silentSince = 0
        continue
      }
      if (side.silentSince !== 0) continue
      const mark = ++link.silences
      side.silentSince = mark
      this.#world.kernel.schedule(silenceMs + 100 * this.#random.float(), () => {
        if (side.silentSince === mark) this.#giveUp(side)
      })
    }
    if (!link.whole) this.#dialSoon(link, 1 + this.#random.float())
  }

  /**
   * Closes this side of the connection after a timeout, and notifies the other side if possible.
   */
  #giveUp(side: Side): void {
    const { process, use } = side
    side.isUnwatched = use?.expects(process.keeper.view(), process.nowMs()) === false
    if (process.paused || !process.alive || side.isUnwatched) {
      side.silentSince = 0
      return
    }
    const { connection } = side.link
    this.#close(side)
    if (side.cut) return
    this.#afterTravel(side, () => {
      if (side.link.connection === connection) this.#close(side.other)
    })
  }

  #side(from: SimProcess, to: SimProcess): Side | undefined {
    return this.#sides[from.index]?.[to.index]
  }

  #linksOf(process: SimProcess): Link[] {
    return this.links.filter(({ a, b }) => a.process === process || b.process === process)
  }
}
