import type { ClientLimits } from './client-limits.ts'
import type { ClientLink } from './client-link.ts'

interface Share {
  connections: number
  /** The connections that are not authenticated yet, or are closing. */
  readonly transient: Set<ClientLink>
}

/**
 * Limits the connections of each relay at a gateway. Per-address limits are not enough, because a
 * relay can claim any client address.
 */
export class RelayShares {
  readonly #limits: ClientLimits
  readonly #byRelay = new Map<string, Share>()
  readonly #byLink = new Map<ClientLink, Share>()

  constructor(limits: ClientLimits) {
    this.#limits = limits
  }

  /**
   * Whether a relay may open another connection. Its limit is the number of connections that are
   * still free (Choudhury, Hahne 1998).
   * @param used the gateway's total number of connections.
   */
  hasRoom(relay: string, used: number): boolean {
    const share = this.#byRelay.get(relay)
    if (share === undefined) return true
    const { connections, greetings } = this.#limits
    return share.connections < connections - used && share.transient.size < greetings / 2
  }

  enter(relay: string, link: ClientLink): void {
    const share = this.#byRelay.get(relay) ?? { connections: 0, transient: new Set() }
    share.connections++
    this.#byRelay.set(relay, share)
    this.#byLink.set(link, share)
    this.onState(link)
  }

  onState(link: ClientLink): void {
    const transient = this.#byLink.get(link)?.transient
    if (link.state === 'authenticated') transient?.delete(link)
    else transient?.add(link)
  }

  leave(link: ClientLink): void {
    const share = this.#byLink.get(link)
    if (share === undefined) return
    share.connections--
    share.transient.delete(link)
    this.#byLink.delete(link)
  }
}
