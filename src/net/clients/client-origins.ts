import type { Clock } from '@ringset/core/base/ports.ts'
import { networkOf, RateLimit } from '@ringset/core/base/rate-limit.ts'
import type { ClientLimits } from './client-limits.ts'
import { NetworkBlock } from './network-block.ts'

/** Seconds whose connections may arrive at once. */
const burstSeconds = 2

export type OriginLimits = Pick<
  ClientLimits,
  'connectionsPerAddress' | 'connectionsPerSecondPerAddress' | 'exemptNetworks'
>

/** The open connections of one client address. */
export interface ClientOrigin {
  readonly network: string
  /** The limits do not apply. */
  readonly exempt: boolean
  connections: number
}

/**
 * Limits the connections of each client address, and how fast it opens them. An IPv6 network of 64
 * bits counts as one address.
 */
export class ClientOrigins {
  readonly #limits: OriginLimits
  readonly #exempt: readonly NetworkBlock[]
  readonly #openings: RateLimit
  readonly #origins = new Map<string, ClientOrigin>()

  constructor(limits: OriginLimits, clock: Clock) {
    const perSecond = () => limits.connectionsPerSecondPerAddress
    this.#limits = limits
    this.#exempt = limits.exemptNetworks.map(cidr => new NetworkBlock(cidr))
    this.#openings = new RateLimit(
      () => perSecond() * 60,
      () => clock.nowMs(),
      () => perSecond() * burstSeconds
    )
  }

  /** Counts a new connection; `leave` must follow. Undefined: it exceeds a limit. */
  enter(address: string): ClientOrigin | undefined {
    const network = networkOf(address)
    const exempt = this.#exempt.some(block => block.contains(address))
    const origin = this.#origins.get(network) ?? { network, exempt, connections: 0 }
    if (!exempt) {
      if (origin.connections >= this.#limits.connectionsPerAddress) return undefined
      if (this.#openings.tryTake(network) > 0) return undefined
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
