import type { EndpointId } from '../../protocol/endpoint.ts'
import type { Packet } from '../../protocol/packets/packet.ts'

type Deliver = (to: EndpointId, from: EndpointId, packet: Packet) => void

/**
 * Packets between endpoints of one process. They are delivered without encoding, in order, in a
 * later phase of the event loop.
 */
export class LocalQueue {
  readonly #limitPackets: number
  readonly #deliver: Deliver
  #to: EndpointId[] = []
  #from: EndpointId[] = []
  #packets: Packet[] = []
  #stopped = false
  #immediate: NodeJS.Immediate | undefined
  readonly #run = () => this.drain()

  constructor(limitPackets: number, deliver: Deliver) {
    this.#limitPackets = limitPackets
    this.#deliver = deliver
  }

  /** Returns false when the queue is full. */
  add(to: EndpointId, from: EndpointId, packet: Packet): boolean {
    if (this.#stopped || this.#packets.length >= this.#limitPackets) return false
    this.#immediate ??= setImmediate(this.#run)
    this.#to.push(to)
    this.#from.push(from)
    this.#packets.push(packet)
    return true
  }

  /** Drops all queued packets. */
  stop(): void {
    this.#stopped = true
  }

  /**
   * Delivers the queued packets now instead of later. Returns false when there were none. Must not
   * be called during a delivery.
   */
  drain(): boolean {
    if (this.#immediate !== undefined) clearImmediate(this.#immediate)
    this.#immediate = undefined
    if (this.#packets.length === 0) return false
    const to = this.#to
    const from = this.#from
    const packets = this.#packets
    this.#to = []
    this.#from = []
    this.#packets = []
    for (let i = 0; i < packets.length && !this.#stopped; i++) {
      this.#deliver(to[i]!, from[i]!, packets[i]!)
    }
    return true
  }
}
