import { type EndpointId, routerEndpoint } from '@ringset/protocol'
import type { LeaderHint } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'

/** Caches the leaders of other sets, as learned from their responses. */
export class LeaderHints {
  readonly #known = new Map<string, LeaderHint>()
  readonly #probes = new Map<string, number>()

  get(setId: string): LeaderHint | undefined {
    return this.#known.get(setId)
  }

  /** Stores a leader hint, unless a hint with a newer term is already known. */
  note(table: TableView, hint: LeaderHint): void {
    if (table.set(hint.setId) === undefined) return
    const known = this.#known.get(hint.setId)
    if (known === undefined || hint.term >= known.term) this.#known.set(hint.setId, hint)
  }

  /**
   * Records that `to` did not respond, so that `endpoint` returns the next replica. Does nothing if
   * another replica is already selected, so that concurrent failures do not skip replicas.
   */
  failed(table: TableView, to: EndpointId): void {
    const setId = to.slice(to.indexOf('/') + 1, to.lastIndexOf('/'))
    if (this.endpoint(table, setId) !== to) return
    this.#known.delete(setId)
    this.#probes.set(setId, (this.#probes.get(setId) ?? 0) + 1)
  }

  /**
   * Returns the known leader, or else each replica in turn. Undefined if the set has no routers.
   */
  endpoint(table: TableView, setId: string): EndpointId | undefined {
    const routers = table.set(setId)?.routers ?? []
    if (routers.length === 0) return undefined
    const hint = this.#known.get(setId)
    if (hint !== undefined && routers.some(router => router.replicaId === hint.replicaId)) {
      return routerEndpoint(setId, hint.replicaId)
    }
    const probe = (this.#probes.get(setId) ?? 0) % routers.length
    return routerEndpoint(setId, routers[probe]!.replicaId)
  }

  /** Removes sets that are no longer in the table. */
  prune(table: TableView): void {
    for (const setId of this.#known.keys()) {
      if (table.set(setId) === undefined) this.#known.delete(setId)
    }
    for (const setId of this.#probes.keys()) {
      if (table.set(setId) === undefined) this.#probes.delete(setId)
    }
  }
}
