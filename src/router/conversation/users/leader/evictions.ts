import { type EndpointId, transferEndpoint } from '@ringset/protocol'
import {
  type Device,
  type EvictionReason,
  type Packet,
  packet,
  type Route
} from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { instanceId } from '../state/transfers.ts'

interface Eviction {
  readonly to: EndpointId
  readonly evict: Packet<'EVICT'>
  retriesLeft: number
}

/** Maximum number of evictions that are retried; the oldest are dropped first. */
const evictionsMax = 4_096
/**
 * The maximum retries per eviction. A timeout would not work, because leases do not expire while
 * the set has no leader.
 */
const retriesMax = 3

/**
 * Tells gateways which of their connections were replaced. An EVICT may be lost when a link fails,
 * so it is sent again whenever the gateway renews its lease, until the connection is unregistered
 * or no retry is left. All replicas store evictions, because each may become the leader.
 */
export class Evictions {
  readonly #host: Host
  /** The evictions that are still being retried, oldest first. */
  readonly #recent = new Map<string, Eviction>()

  constructor(host: Host) {
    this.#host = host
  }

  /** Evicts the connections that a new route has replaced. */
  registered(route: Route, replaced: readonly Route[]): void {
    this.unregistered(route)
    for (const old of replaced) {
      const reason = old.deviceId === route.deviceId ? 'same-device' : 'device-limit'
      this.#evict(old, reason, { deviceId: route.deviceId, class: route.class })
    }
    this.#prune()
  }

  /** Evicts connections that an operator has closed. */
  ended(routes: readonly Route[], reason: EvictionReason): void {
    for (const route of routes) this.#evict(route, reason, undefined)
    this.#prune()
  }

  #evict(route: Route, reason: EvictionReason, by: Device | undefined): void {
    const { transferId, transferBootId, connId } = route
    const eviction = {
      to: transferEndpoint(transferId),
      evict: packet('EVICT', { transferBootId, connId, reason, by }),
      retriesLeft: retriesMax
    }
    this.#recent.set(connectionId(route), eviction)
    // A new leader sends even before it serves, while it applies the entries of earlier terms.
    const { env, replica, replicaId } = this.#host
    if (replica.leader() === replicaId) env.send(eviction.to, eviction.evict)
  }

  /** Stops retrying the eviction of a connection that has closed. */
  unregistered(route: Route): void {
    this.#recent.delete(connectionId(route))
  }

  /** Retries the evictions for a gateway that has renewed its lease, and so is reachable. */
  renewed(transfer: EndpointId): void {
    for (const [id, eviction] of this.#recent) {
      if (eviction.to !== transfer) continue
      this.#host.env.send(transfer, eviction.evict)
      if (--eviction.retriesLeft === 0) this.#recent.delete(id)
    }
  }

  #prune(): void {
    for (const id of this.#recent.keys()) {
      if (this.#recent.size <= evictionsMax) return
      this.#recent.delete(id)
    }
  }
}

const connectionId = ({ transferId, transferBootId, connId }: Route): string =>
  `${connId}/${instanceId(transferId, transferBootId)}`
