import { type Clock, networkOf, noMetrics } from '@ringset/core/base'
import { Limiter, limiterEnv } from '@ringset/core/limits'
import type { ClientLimits } from './client-limits.ts'
import { NetworkBlock } from './network-block.ts'

export type OriginLimits = Pick<
  ClientLimits,
  'connectionsPerAddress' | 'connectionsPerSecondPerAddress' | 'exemptNetworks'
>

/**
 * Each signed-in client by long polling lets its address open this many more connections per
 * second, because some proxies open one for each request.
 */
const openingsPerPoller = 5

/** The open connections of one client address. */
export interface ClientOrigin {
  readonly network: string
  /** The limits do not apply. */
  readonly exempt: boolean
  connections: number
  /** The number of the connections that are signed in and use long polling. */
  pollers: number
}

/**
 * Limits the connections of each client address, and how fast it opens them. An IPv6 network of 64
 * bits counts as one address.
 */
export class ClientOrigins {
  readonly #limits: OriginLimits
  readonly #exempt: readonly NetworkBlock[]
  readonly #openings: Limiter
  readonly #origins = new Map<string, ClientOrigin>()

  constructor(limits: OriginLimits, clock: Clock, metrics = noMetrics) {
    const perSecond = () => limits.connectionsPerSecondPerAddress
    this.#limits = limits
    this.#exempt = limits.exemptNetworks.map(cidr => new NetworkBlock(cidr))
    this.#openings = new Limiter('newConnections', limiterEnv({ clock, metrics }), perSecond)
  }

  /** Counts a new connection; `leave` must follow. Undefined: it exceeds a limit. */
  enter(address: string): ClientOrigin | undefined {
    const network = networkOf(address)
    const exempt = this.#exempt.some(block => block.contains(address))
    const origin = this.#origins.get(network) ?? { network, exempt, connections: 0, pollers: 0 }
    if (!exempt) {
      if (origin.connections >= this.#limits.connectionsPerAddress) return undefined
      const perSecond = this.#limits.connectionsPerSecondPerAddress
      const raised = perSecond && perSecond + openingsPerPoller * origin.pollers
      if (this.#openings.of(network, raised).tryTake() > 0) return undefined
    }
    origin.connections++
    this.#origins.set(network, origin)
    return origin
  }

  leave(origin: ClientOrigin): void {
    origin.connections--
    if (origin.connections === 0) this.#origins.delete(origin.network)
  }
}
