import type { RoutingTable } from './table.ts'
import type { TableView } from './table-view.ts'

/** A link sends keepalives for this long after its last packet, and expects them half as long. */
export const idleAfterMs = 10_000

/** Caches, per table and node, the other nodes that share a set with it. */
const neighbours = new WeakMap<RoutingTable, Map<string, ReadonlySet<string>>>()

function neighboursOf(table: RoutingTable, own: string): ReadonlySet<string> {
  const known = neighbours.get(table) ?? new Map<string, ReadonlySet<string>>()
  if (known.has(own)) return known.get(own)!
  const nodeIds = table.sets.flatMap(({ routers, transfers, logics }) => {
    const ofSet = [...routers, ...transfers, ...logics].map(({ nodeId }) => nodeId)
    return ofSet.includes(own) ? ofSet : []
  })
  neighbours.set(table, known.set(own, new Set(nodeIds)))
  return known.get(own)!
}

/**
 * Decides when one end of a link between two nodes sends and expects keepalives. Within a set it
 * always does, because a gateway must notice that it is cut off. Other links are monitored only
 * while they carry packets; otherwise an idle node's work would grow with the cluster.
 */
export class LinkUse {
  readonly #own: string
  readonly #peer: string
  #usedAtMs: number
  #shownEpoch = 0

  constructor(ownNodeId: string, peerNodeId: string, nowMs: number) {
    this.#own = ownNodeId
    this.#peer = peerNodeId
    this.#usedAtMs = nowMs
  }

  /** Records that a packet other than LINK_PONG was sent or received. */
  used(nowMs: number): void {
    this.#usedAtMs = nowMs
  }

  /**
   * Records that a keepalive carried this epoch. Even an idle link sends one for each new table, so
   * that tables spread without the arbiters.
   */
  shown({ epoch }: TableView): void {
    this.#shownEpoch = epoch
  }

  sends(view: TableView, nowMs: number): boolean {
    const isUsed = nowMs - this.#usedAtMs < idleAfterMs
    return isUsed || view.epoch !== this.#shownEpoch || this.#isAlwaysWatched(view)
  }

  expects(view: TableView, nowMs: number): boolean {
    return nowMs - this.#usedAtMs < idleAfterMs / 2 || this.#isAlwaysWatched(view)
  }

  #isAlwaysWatched({ table }: TableView): boolean {
    return table === undefined || neighboursOf(table, this.#own).has(this.#peer)
  }
}
