import type { ClientLimits } from './client-limits.ts'
import type { ClientLink } from './client-link.ts'

/** Room for the largest stored message in a push, and in each of a user's concurrent reads. */
const exemptBytesMax = 8 * 1024 * 1024

interface Measures {
  /** Called when a client reads too slowly. */
  onSlow(link: ClientLink): void
  /** Called when a connection must be closed to reclaim its backlog memory. */
  onCut(link: ClientLink): void
}

/** Limits the unsent data of each client connection, and the total across connections. */
export class ClientBacklogs {
  readonly #limits: ClientLimits
  readonly #measures: Measures
  /** Connections above the soft limit, and the time when they exceeded it. */
  readonly #slow = new Map<ClientLink, number>()
  /** Connections whose backlog was large enough to be checked, including closing ones. */
  readonly #behind = new Set<ClientLink>()

  constructor(limits: ClientLimits, measures: Measures) {
    this.#limits = limits
    this.#measures = measures
  }

  /**
   * The backlog size at which a connection starts being tracked. Untracked backlogs add up to at
   * most half of the total limit.
   */
  get #behindBytes(): number {
    return this.#limits.totalBacklogBytes / 2 / this.#limits.connections
  }

  /**
   * Decides what may be sent when a backlog is above the soft limit. `little`: only responses may
   * be sent. `none`: the connection must be closed.
   */
  roomFor(link: ClientLink, nowMs: number): 'little' | 'none' {
    if (link.stream.backlogBytes - link.exemptBytes > this.#limits.hardBacklogBytes) return 'none'
    if (!this.#slow.has(link)) this.#slow.set(link, nowMs)
    return 'little'
  }

  /**
   * Records a queued frame. One that takes half of the hard limit by itself is exempt from the
   * connection's limits until the backlog is small again. It holds a message that was stored under
   * higher limits, and would otherwise disconnect its reader at each attempt.
   * @param beforeBytes the size of the backlog without the frame.
   */
  sent(link: ClientLink, beforeBytes: number): void {
    const { backlogBytes } = link.stream
    if (backlogBytes > this.#behindBytes) this.#behind.add(link)
    if (beforeBytes <= this.#limits.softBacklogBytes) link.exemptBytes = 0
    const frameBytes = backlogBytes - beforeBytes
    if (frameBytes > this.#limits.hardBacklogBytes / 2) {
      link.exemptBytes = Math.min(link.exemptBytes + frameBytes, exemptBytesMax)
    }
  }

  closing(link: ClientLink): void {
    this.#slow.delete(link)
  }

  closed(link: ClientLink): void {
    this.#slow.delete(link)
    this.#behind.delete(link)
  }

  /** @param links all connections. */
  sweep(links: ReadonlyMap<number, ClientLink>, nowMs: number): void {
    const { softBacklogBytes, slowMs } = this.#limits
    for (const [link, sinceMs] of this.#slow) {
      if (link.stream.backlogBytes <= softBacklogBytes) this.#slow.delete(link)
      else if (nowMs - sinceMs > slowMs * (1 + link.exemptBytes / softBacklogBytes))
        this.#measures.onSlow(link)
    }
    this.#relieve(links)
  }

  /**
   * Enforces the limit on total backlog memory. Thousands of slow clients could otherwise exhaust
   * memory, even if each stays below its own limit.
   */
  #relieve(links: ReadonlyMap<number, ClientLink>): void {
    const { totalBacklogBytes } = this.#limits
    let unsentBytes = 0
    for (const link of this.#behind) {
      const { backlogBytes } = link.stream
      if (backlogBytes > this.#behindBytes) unsentBytes += backlogBytes
      else this.#behind.delete(link)
    }
    if (unsentBytes <= totalBacklogBytes / 2) return
    for (const link of links.values()) {
      if (!this.#behind.has(link)) unsentBytes += link.stream.backlogBytes
    }
    if (unsentBytes <= totalBacklogBytes) return
    const largestFirst = [...this.#behind].sort(
      (a, b) => b.stream.backlogBytes - a.stream.backlogBytes
    )
    for (const link of largestFirst) {
      if (unsentBytes <= totalBacklogBytes) return
      unsentBytes -= link.stream.backlogBytes
      this.#measures.onCut(link)
    }
  }
}
