import type { TransportOwner } from '../transports/transport.ts'
import { type FaultPorts, freeLine, type LinePlan } from './delay-line.ts'
import { FaultyTransport } from './faulty-transport.ts'

/** The peer id of all clients: clients of gateways and logic clients. */
export const clientPeer = 'clients'

/** A fault of all links to one peer, as seen from this process. */
export interface LinkFault extends LinePlan {
  /** Node id, or `clients`. */
  readonly peer: string
  /**
   * `host:port` of its listener, which identifies it during the connection attempt. Empty for
   * clients.
   */
  readonly address: string
  readonly direction: 'out' | 'in' | 'both'
  /** With `cut`: duration of alternating outages and working periods. 0: permanent outage. */
  readonly flapMs: number
}

/** A `PacketStream`, or one end of a forwarded detour. */
type Stream = TransportOwner & { flush?(): void }

interface Watched {
  /** Empty until the peer is authenticated. */
  peer: string
  readonly address: string
  /**
   * During the handshake, a cut of one direction affects both: a connection needs both directions.
   */
  greeting: boolean
}

/**
 * The injected faults of the links of a process. Has no cost for links without faults. Does not
 * exist when `cluster.faultControl` is off.
 */
export class LinkFaults {
  readonly #ports: FaultPorts
  readonly #watched = new Map<Stream, Watched>()
  #faults: readonly LinkFault[] = []
  /** Faults with `flapMs` that are in their working period. */
  readonly #resting = new Set<LinkFault>()
  #cancelFlaps: (() => void)[] = []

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
    for (const cancel of this.#cancelFlaps) cancel()
    this.#cancelFlaps = []
    this.#resting.clear()
    this.#faults = faults
    for (const [i, fault] of faults.entries()) if (fault.flapMs > 0) this.#flap(i, fault)
    this.#apply()
  }

  #flap(i: number, fault: LinkFault): void {
    this.#cancelFlaps[i] = this.#ports.after(fault.flapMs, () => {
      if (!this.#resting.delete(fault)) this.#resting.add(fault)
      this.#flap(i, fault)
      this.#apply()
    })
  }

  /**
   * A connection is being opened.
   * @param address the destination, if this process connects.
   * @param peer the peer id, if known.
   */
  watch(stream: Stream, address = '', peer = ''): void {
    const watched = { peer, address, greeting: peer === '' }
    this.#watched.set(stream, watched)
    this.#applyTo(stream, watched)
  }

  /** Whether a cut hides that an address has refused a connection. */
  hides(address: string): boolean {
    const watched = { peer: '', address, greeting: true }
    return this.#plan(watched, 'out').cut || this.#plan(watched, 'in').cut
  }

  /**
   * The next hop of the connection is known.
   * @param greeting whether the handshake continues.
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

  /**
   * The combination of all faults of a direction. Returns `freeLine` itself when there are none.
   */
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
