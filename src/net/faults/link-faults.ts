import type { TransportOwner } from '../transports/transport.ts'
import { type FaultPorts, freeLine, type LinePlan } from './delay-line.ts'
import { FaultyTransport } from './faulty-transport.ts'

/** The peer id that stands for all gateway clients and logic clients. */
export const clientPeer = 'clients'

/** A fault on all links to one peer, as seen from this process. */
export interface LinkFault extends LinePlan {
  /** Node id, or `clients`. */
  readonly peer: string
  /** The peer's listening `host:port`, which identifies it while dialing. Empty for clients. */
  readonly address: string
  readonly direction: 'out' | 'in' | 'both'
  /** If `cut` is set, the link goes down and up at this interval. With 0, it stays down. */
  readonly flapMs: number
}

/** A `PacketStream`, or one end of a forwarded detour. */
type Stream = TransportOwner & { flush?(): void }

interface Watched {
  /** The peer's id; empty until the peer is authenticated. */
  peer: string
  readonly address: string
  /**
   * Whether the handshake is in progress. It needs both directions, so a one-way cut then applies
   * to both.
   */
  greeting: boolean
}

/**
 * Injects faults into a process's links, at no cost to links without faults. It is created only if
 * `cluster.faultControl` is on.
 */
export class LinkFaults {
  readonly #ports: FaultPorts
  readonly #watched = new Map<Stream, Watched>()
  #faults: readonly LinkFault[] = []
  /** The flapping faults whose link is currently up. */
  readonly #resting = new Set<LinkFault>()
  readonly #cancelFlaps = new Map<LinkFault, () => void>()

  constructor(ports: FaultPorts) {
    this.#ports = ports
  }

  /** Number of active faults. */
  get size(): number {
    return this.#faults.length
  }

  /** Replaces all faults. */
  set(faults: readonly LinkFault[]): void {
    if (JSON.stringify(faults) === JSON.stringify(this.#faults)) return
    for (const cancel of this.#cancelFlaps.values()) cancel()
    this.#cancelFlaps.clear()
    this.#resting.clear()
    this.#faults = faults
    for (const fault of faults) if (fault.flapMs > 0) this.#flap(fault)
    this.#apply()
  }

  #flap(fault: LinkFault): void {
    const cancel = this.#ports.after(fault.flapMs, () => {
      if (!this.#resting.delete(fault)) this.#resting.add(fault)
      this.#flap(fault)
      this.#apply()
    })
    this.#cancelFlaps.set(fault, cancel)
  }

  /**
   * Registers a connection that is being opened.
   * @param address the destination of an outgoing connection.
   * @param peer the peer id, if known.
   */
  watch(stream: Stream, address = '', peer = ''): void {
    const watched = { peer, address, greeting: peer === '' }
    this.#watched.set(stream, watched)
    this.#applyTo(stream, watched)
  }

  /** Whether a cut would prevent this process from seeing a connection refusal from `address`. */
  hides(address: string): boolean {
    const watched = { peer: '', address, greeting: true }
    return this.#plan(watched, 'out').cut || this.#plan(watched, 'in').cut
  }

  /**
   * Records the connection's next hop, once it is known.
   * @param greeting whether the handshake is still in progress.
   */
  named(stream: Stream, peer: string, greeting = false): void {
    const watched = this.#watched.get(stream)
    if (watched === undefined) return
    watched.peer = peer
    watched.greeting = greeting
    this.#applyTo(stream, watched)
  }

  forget(stream: Stream): void {
    this.#watched.delete(stream)
  }

  stop(): void {
    this.set([])
  }

  #apply(): void {
    for (const [stream, watched] of this.#watched) this.#applyTo(stream, watched)
  }

  #applyTo(stream: Stream, watched: Watched): void {
    let out = this.#plan(watched, 'out')
    let into = this.#plan(watched, 'in')
    if (watched.greeting && (out.cut || into.cut)) {
      out = { ...out, cut: true }
      into = { ...into, cut: true }
    }
    const { transport } = stream
    const faulty = transport instanceof FaultyTransport ? transport : undefined
    if (out === freeLine && into === freeLine) {
      faulty?.heal()
      return
    }
    if (out.cut) stream.flush?.()
    const disturbed = faulty ?? new FaultyTransport(stream, this.#ports)
    disturbed.disturb(out, into)
  }

  /** Combines all faults in one direction. Returns `freeLine` itself if there are none. */
  #plan({ peer, address }: Watched, direction: 'out' | 'in'): LinePlan {
    let plan = freeLine
    for (const fault of this.#faults) {
      const meant = fault.peer === peer || (address !== '' && fault.address === address)
      const there = fault.direction === direction || fault.direction === 'both'
      if (!meant || !there || this.#resting.has(fault)) continue
      const rates = [plan.bytesPerSecond, fault.bytesPerSecond].filter(rate => rate > 0)
      plan = {
        cut: plan.cut || fault.cut,
        delayMs: plan.delayMs + fault.delayMs,
        jitterMs: plan.jitterMs + fault.jitterMs,
        lossShare: Math.max(plan.lossShare, fault.lossShare),
        bytesPerSecond: rates.length === 0 ? 0 : Math.min(...rates)
      }
    }
    return plan
  }
}
