import { type EndpointId, transferEndpoint } from '@ringset/protocol/endpoint.ts'
import type { Device, EvictionReason, Route } from '@ringset/protocol/packets/layouts.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import type { RoleEnv } from '@ringset/protocol/role.ts'
import { instanceId } from '../state/users/transfers.ts'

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
  readonly #env: RoleEnv
  /** The evictions that are still being retried, oldest first. */
  readonly #recent = new Map<string, Eviction>()

  constructor(env: RoleEnv) {
    this.#env = env
  }

  /**
   * Evicts the connections that a new route has replaced.
   * @param leads whether this replica is the leader, and so sends the packets.
   */
  registered(route: Route, replaced: readonly Route[], leads: boolean): void {
    this.unregistered(route)
    for (const old of replaced) {
      const reason = old.deviceId === route.deviceId ? 'same-device' : 'device-limit'
      this.#evict(old, reason, { deviceId: route.deviceId, class: route.class }, leads)
    }
    this.#prune()
  }

  /** Evicts connections that an operator has closed. */
  ended(routes: readonly Route[], reason: EvictionReason, leads: boolean): void {
    for (const route of routes) this.#evict(route, reason, undefined, leads)
    this.#prune()
  }

  #evict(route: Route, reason: EvictionReason, by: Device | undefined, leads: boolean): void {
    const { transferId, transferBootId, connId } = route
    const eviction = {
      to: transferEndpoint(transferId),
      evict: packet('EVICT', { transferBootId, connId, reason, by }),
      retriesLeft: retriesMax
    }
    this.#recent.set(connectionId(route), eviction)
    if (leads) this.#env.send(eviction.to, eviction.evict)
  }

  /** Stops retrying the eviction of a connection that has closed. */
  unregistered(route: Route): void {
    this.#recent.delete(connectionId(route))
  }

  /** Retries the evictions for a gateway that has renewed its lease, and so is reachable. */
  renewed(transfer: EndpointId): void {
    for (const [id, eviction] of this.#recent) {
      if (eviction.to !== transfer) continue
      this.#env.send(transfer, eviction.evict)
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
