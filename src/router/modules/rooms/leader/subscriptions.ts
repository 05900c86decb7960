import type { EndpointId, RoleEnv } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'

/** A gateway loses all its subscriptions after this time without a request. */
const leaseMs = 5_000
/** Gateway subscriptions per leader. At the limit: the join fails with `SET_UNAVAILABLE`. */
const subscriptionsMax = 500_000

interface Lease {
  readonly id: number
  readonly bootId: number
  readonly audiences: Set<Audience>
  untilMs: number
}

/** The gateways that have listeners in one room. */
export interface Audience {
  readonly room: string
  /** The number of listeners at all gateways. */
  listeners: number
  /**
   * The number of listeners at each gateway, and the `sequence` of the request that has reported
   * it.
   */
  readonly gateways: Map<EndpointId, { readonly listeners: number; readonly sequence: number }>
}

/**
 * Tracks which gateways subscribe to which rooms. This state is kept only in the leader's memory.
 * Each gateway has one lease for all its rooms, so a quiet room costs nothing.
 */
export class Subscriptions {
  /** Rooms whose listener count has changed. The caller is responsible for clearing this set. */
  readonly recounted = new Set<Audience>()
  readonly #env: RoleEnv
  readonly #audiences = new Map<string, Audience>()
  readonly #leases = new Map<EndpointId, Lease>()
  #count = 0

  constructor(env: RoleEnv) {
    this.#env = env
  }

  of(room: string): Audience | undefined {
    return this.#audiences.get(room)
  }

  /** Returns the id of the gateway's lease, or undefined if there are too many subscriptions. */
  report(gateway: EndpointId, request: Packet<'ROOM_LEASE'>): number | undefined {
    const { sequence, bootId, payload } = request
    const { room, listeners } = payload
    const lease = this.#renew(gateway, bootId)
    const audience = this.#audiences.get(room) ?? { room, listeners: 0, gateways: new Map() }
    const known = audience.gateways.get(gateway)
    if (known !== undefined && sequence < known.sequence) return lease.id
    if (listeners === 0) this.#remove(gateway, audience)
    else {
      if (known === undefined && this.#count >= subscriptionsMax) return undefined
      if (known === undefined) this.#count++
      if (known?.listeners !== listeners) this.recounted.add(audience)
      audience.listeners += listeners - (known?.listeners ?? 0)
      audience.gateways.set(gateway, { listeners, sequence })
      this.#audiences.set(room, audience)
      lease.audiences.add(audience)
    }
    return lease.id
  }

  expire(): void {
    const nowMs = this.#env.nowMs()
    for (const [gateway, { untilMs }] of this.#leases) if (untilMs <= nowMs) this.#end(gateway)
  }

  /** Drops the rooms whose slots have moved away. Gateways learn of the move from the table. */
  retain(isOwn: (room: string) => boolean): void {
    for (const audience of this.#audiences.values()) {
      if (isOwn(audience.room)) continue
      for (const gateway of audience.gateways.keys()) this.#remove(gateway, audience)
    }
  }

  #renew(gateway: EndpointId, bootId: number): Lease {
    let lease = this.#leases.get(gateway)
    if (lease?.bootId !== bootId) {
      this.#end(gateway)
      lease = { id: this.#env.random.id48(), bootId, audiences: new Set(), untilMs: 0 }
      this.#leases.set(gateway, lease)
    }
    lease.untilMs = this.#env.nowMs() + leaseMs
    return lease
  }

  #end(gateway: EndpointId): void {
    const audiences = this.#leases.get(gateway)?.audiences ?? []
    for (const audience of audiences) this.#remove(gateway, audience)
    this.#leases.delete(gateway)
  }

  #remove(gateway: EndpointId, audience: Audience): void {
    const known = audience.gateways.get(gateway)
    if (known === undefined) return
    this.#count--
    this.#leases.get(gateway)!.audiences.delete(audience)
    audience.gateways.delete(gateway)
    audience.listeners -= known.listeners
    if (audience.gateways.size > 0) this.recounted.add(audience)
    else {
      this.recounted.delete(audience)
      this.#audiences.delete(audience.room)
    }
  }
}
