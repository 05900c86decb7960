import type { EndpointId } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { TurnEnd } from '../packet-stream.ts'

type Places = (EndpointId | Packet)[]
type Deliver = (to: EndpointId, from: EndpointId, packet: Packet) => void

/**
 * Packets between endpoints of one process. They are delivered without encoding, in order, at the
 * end of the turn.
 */
export class LocalQueue {
  readonly #limitPackets: number
  readonly #deliver: Deliver
  readonly #schedule: TurnEnd
  /** A flat array with the receiver, sender and packet of `#count` entries. Arrays are reused. */
  #places: Places = []
  #sparePlaces: Places = []
  #count = 0
  #stopped = false
  #isScheduled = false
  readonly #run = (): void => {
    this.#isScheduled = false
    this.drain()
  }

  constructor(limitPackets: number, schedule: TurnEnd, deliver: Deliver) {
    this.#limitPackets = limitPackets
    this.#schedule = schedule
    this.#deliver = deliver
  }

  /** Returns false when the queue is full. */
  add(to: EndpointId, from: EndpointId, packet: Packet): boolean {
    if (this.#stopped || this.#count >= this.#limitPackets) return false
    if (!this.#isScheduled) this.#schedule(this.#run)
    this.#isScheduled = true
    const at = 3 * this.#count++
    this.#places[at] = to
    this.#places[at + 1] = from
    this.#places[at + 2] = packet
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
    const places = this.#places
    const end = 3 * this.#count
    this.#places = this.#sparePlaces
    this.#sparePlaces = places
    this.#count = 0
    for (let at = 0; at < end && !this.#stopped; at += 3) {
      const packet = places[at + 2] as Packet
      places[at + 2] = ''
      this.#deliver(places[at] as EndpointId, places[at + 1] as EndpointId, packet)
    }
    return end > 0
  }
}
