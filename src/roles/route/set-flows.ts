import type { EndpointId } from '../../protocol/endpoint.ts'
import type { LeaderHint } from '../../protocol/packets/layouts.ts'
import type { TableView } from '../../protocol/table/table-view.ts'
import type { RouteOptions } from './route-types.ts'
import { SetFlow } from './set-flow.ts'

/** Limit of sets that are known only from leader hints; further hints are dropped. */
const maxHintedSets = 1_000

/** The flows of all sets, and the available routers according to the table and the links. */
export class SetFlows {
  readonly #bySet = new Map<string, SetFlow>()
  readonly #down = new Set<EndpointId>()
  readonly #options: RouteOptions
  readonly #table: () => TableView

  constructor(options: RouteOptions, table: () => TableView) {
    this.#options = options
    this.#table = table
  }

  all(): Iterable<SetFlow> {
    return this.#bySet.values()
  }

  of(setId: string): SetFlow {
    let flow = this.#bySet.get(setId)
    if (flow === undefined) {
      flow = new SetFlow(setId, this.#options)
      this.#bySet.set(setId, flow)
    }
    return flow
  }

  leaderOf(setId: string): number {
    return this.#bySet.get(setId)?.leader ?? 0
  }

  /** The set's flow when the hint is new. */
  learn(hint: LeaderHint): SetFlow | undefined {
    const { setId, replicaId, term } = hint
    if (!this.#bySet.has(setId) && this.#bySet.size >= maxHintedSets) return undefined
    const flow = this.of(setId)
    if (!this.isUp(flow, replicaId) && term <= flow.term) return undefined
    return flow.learn(hint) ? flow : undefined
  }

  /** The link to a router was lost or restored. */
  onPeer(peer: EndpointId, up: boolean): void {
    if (up) this.#down.delete(peer)
    else this.#down.add(peer)
  }

  /** False when the link to the replica was lost; true also when there never was one. */
  isUp(flow: SetFlow, replicaId: number): boolean {
    return !this.#down.has(flow.endpoint(replicaId))
  }

  voters(setId: string): number[] {
    const routers = this.#table().set(setId)?.routers ?? []
    return routers.filter(({ role }) => role === 'voter').map(({ replicaId }) => replicaId)
  }

  /** How many requests may search for the set's leader at a time; undefined when it is known. */
  probes(flow: SetFlow): number | undefined {
    const known = flow.leader !== 0 && this.isUp(flow, flow.leader)
    return known ? undefined : this.voters(flow.setId).length
  }

  /**
   * The voters in the order in which a probe tries them: each probe begins with another one. The
   * replica to avoid comes late, and those without a link last.
   */
  turn(flow: SetFlow, avoid: number): number[] {
    const voters = this.voters(flow.setId)
    const start = flow.probed++ % Math.max(voters.length, 1)
    const rank = (replicaId: number): number => {
      if (!this.isUp(flow, replicaId)) return 2
      return replicaId === avoid ? 1 : 0
    }
    return [...voters.slice(start), ...voters.slice(0, start)].sort((a, b) => rank(a) - rank(b))
  }
}
