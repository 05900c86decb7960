import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import { type Clock, networkOf, noMetrics } from '@ringset/base'
import { Limiter, limiterEnv } from '@ringset/limits'
import type { ClientLimits } from './client-limits.ts'
import { NetworkBlock } from './network-block.ts'
import { canonicalAddress } from './proxy-protocol.ts'

export type OriginLimits = Pick<
  ClientLimits,
  'connectionsPerAddress' | 'connectionsPerSecondPerAddress' | 'exemptNetworks'
>

/**
 * Each signed-in long-polling client lets its address open this many more connections per second,
 * because some proxies open one for each request.
 */
const openingsPerPoller = 5
/** How many trailing `X-Forwarded-For` entries are examined. */
const forwardedHopsMax = 8

/** The open connections of one client address. */
export interface ClientOrigin {
  readonly network: string
  /** Whether the address is exempt from the limits. */
  readonly exempt: boolean
  connections: number
  /** How many of the connections are signed in and use long polling. */
  pollers: number
}

/**
 * Limits the connections of each client address, and how fast it opens them. An IPv6 /64 network
 * counts as one address.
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

  /** Whether the address is exempt from limits because it belongs to a proxy or this machine. */
  isExempt(address: string): boolean {
    return this.#exempt.some(block => block.contains(address))
  }

  /**
   * Returns the address to charge for a request. A proxy is exempt, but its clients are not, so
   * this is the last entry of `X-Forwarded-For` that is not a proxy. Earlier entries may be forged.
   * @param peer the address that the request came from.
   */
  clientOf(peer: string, { headers }: Pick<IncomingMessage, 'headers'>): string {
    const hops = headers['x-forwarded-for']?.toString().split(',').slice(-forwardedHopsMax) ?? []
    let client = peer
    while (hops.length > 0 && this.isExempt(client)) {
      const hop = withoutPort(hops.pop()!)
      if (isIP(hop) === 0) break
      client = canonicalAddress(hop)
    }
    return client
  }

  /**
   * Counts a new connection, or returns undefined if it would exceed a limit. The caller must call
   * `leave` when a counted connection closes.
   */
  enter(address: string): ClientOrigin | undefined {
    const network = networkOf(address)
    const exempt = this.isExempt(address)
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

/** Strips the client's port, which some proxies add, from an `X-Forwarded-For` entry. */
export function withoutPort(entry: string): string {
  const text = entry.trim()
  const match = /^(?:\[([\da-f:.]+)\]|([\d.]+))(?::\d{1,5})?$/i.exec(text)
  return match?.[1] ?? match?.[2] ?? text
}
