import { type EndpointId, routerEndpoint } from '#protocol/endpoint.ts'
import type { LeaderHint } from '#protocol/packets/layouts.ts'
import type { TableView } from '#protocol/table/table-view.ts'

/** The leaders of other sets, as far as known from answers. */
export class LeaderHints {
  readonly #known = new Map<string, LeaderHint>()
  readonly #probes = new Map<string, number>()

  get(setId: string): LeaderHint | undefined {
    return this.#known.get(setId)
  }

  /** Stores a hint about the leader of a set, unless one with a newer term is known. */
  note(table: TableView, hint: LeaderHint): void {
    if (table.set(hint.setId) === undefined) return
    const known = this.#known.get(hint.setId)
    if (known === undefined || hint.term >= known.term) this.#known.set(hint.setId, hint)
  }

  /**
   * The set did not answer at `to`: the next `endpoint` tries another replica. Does nothing when
   * another one is already selected, so that several simultaneous failures skip no replica.
   */
  failed(table: TableView, to: EndpointId): void {
    const setId = to.slice(to.indexOf('/') + 1, to.lastIndexOf('/'))
    if (this.endpoint(table, setId) !== to) return
    this.#known.delete(setId)
    this.#probes.set(setId, (this.#probes.get(setId) ?? 0) + 1)
  }

  /** The leader if known, otherwise each replica in turn. Undefined when the table has none. */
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
