import { canTakeOver } from '@ringset/raft'
import { isDrained, type RouterEntry, type RoutingTable } from '@ringset/routing-table'
import { planLeaders } from './leader-plan.ts'
import type { Steps, Task } from './tasks.ts'
import type { KernelTerm } from './term.ts'

export interface BalanceOptions {
  /** How long an imbalance must last before leadership is transferred. 0 disables balancing. */
  readonly afterMs: number
  /** The known leaders of the sets that have a replica on this node. */
  leaders(): readonly { readonly setId: string; readonly replicaId: number }[]
  /** The preferred nodes for the leader, used if any of them can lead. Empty by default. */
  readonly homeNodes?: readonly string[]
}

const checkEveryMs = 300
/** The maximum backoff factor. Each leadership transfer doubles the wait before the next. */
const backoffMax = 32
/** The backoff resets after this multiple of `afterMs` passes without a leadership transfer. */
const forgetAfter = 4 * backoffMax

/** Outlives the term, because each transfer ends one. */
const newBackoff = () => ({ factor: 1, handedOverAtMs: Number.NEGATIVE_INFINITY })

/**
 * Spreads the leaders of sets that share nodes. A node transfers leadership of one set to another
 * node that leads at least two sets fewer. Each such step reduces the imbalance, so balancing
 * terminates. Sets that share only machines follow `planLeaders`. The home site of a set has
 * priority.
 */
export class LeaderBalancer implements Task {
  readonly #term: KernelTerm
  readonly #options: BalanceOptions | undefined
  #planned: { readonly epoch: number; readonly replicaId: number | undefined } | undefined

  constructor(term: KernelTerm, options: BalanceOptions | undefined) {
    this.#term = term
    this.#options = options
  }

  *run(): Steps {
    const { env, replica, setId } = this.#term
    const options = this.#options
    const backoff = this.#term.lasting(newBackoff)
    /** The replica that every check since `sinceMs` has chosen as the better leader. */
    let chosen: number | undefined
    for (let sinceMs = 0; ; yield checkEveryMs) {
      if (options === undefined || options.afterMs === 0) continue
      const nowMs = env.nowMs()
      const better = this.#choose(options)
      const target = better === undefined || replica.comparison().isDiffering ? undefined : better
      if (target !== chosen) sinceMs = nowMs
      chosen = target
      if (nowMs > backoff.handedOverAtMs + forgetAfter * options.afterMs) backoff.factor = 1
      if (target === undefined || nowMs < sinceMs + backoff.factor * options.afterMs) continue
      chosen = undefined
      backoff.factor = Math.min(2 * backoff.factor, backoffMax)
      backoff.handedOverAtMs = nowMs
      const refusal = replica.handOverLeadership(target)
      if (refusal === undefined) env.log.info('leader_balanced', { setId, to: target })
    }
  }

  /** The replica that should lead this set instead, if there is one. */
  #choose(options: BalanceOptions): number | undefined {
    const { env, replica, setId, replicaId } = this.#term
    const view = env.table()
    const atHome = view
      .set(setId)
      ?.routers.filter(({ nodeId }) => options.homeNodes?.includes(nodeId))
    if (atHome?.some(router => router.replicaId === replicaId)) return undefined
    const home = atHome?.find(router => canTakeOver(replica.status(), router.replicaId))
    if (home !== undefined) return home.replicaId
    if (this.#planned?.epoch !== view.epoch) {
      this.#planned = {
        epoch: view.epoch,
        replicaId: planLeaders(setsInService(view.table)).get(setId)
      }
    }
    const planned = this.#planned.replicaId
    if (planned === replicaId) return undefined
    if (planned !== undefined) return canTakeOver(replica.status(), planned) ? planned : undefined
    const leaders = options.leaders()
    const routersOf = (id: string): readonly RouterEntry[] => view.set(id)?.routers ?? []
    const nodeOf = (id: string, number: number): string | undefined =>
      routersOf(id).find(router => router.replicaId === number)?.nodeId
    const ledBy = (nodeId: string | undefined): string[] =>
      leaders
        .filter(leader => nodeOf(leader.setId, leader.replicaId) === nodeId)
        .map(leader => leader.setId)
    const ownNode = nodeOf(setId, replicaId)
    const own = ledBy(ownNode).sort()
    // A node transfers the leadership of only one set at a time.
    if (ownNode === undefined || own.length < 2 || own.at(-1) !== setId) return undefined
    const status = replica.status()
    let best: { replicaId: number; leads: number } | undefined
    for (const { replicaId, nodeId, state } of routersOf(setId)) {
      const leads = ledBy(nodeId).length
      if (leads >= (best?.leads ?? own.length - 1) || state !== 'up') continue
      if (canTakeOver(status, replicaId) && sharesAllSets(view.table!, nodeId, ownNode)) {
        best = { replicaId, leads }
      }
    }
    return best?.replicaId
  }
}

/** Returns the sets, with routers in drained zones marked as down. */
function setsInService(table: RoutingTable | undefined): Parameters<typeof planLeaders>[0] {
  return (table?.sets ?? []).map(({ id, routers }) => ({
    id,
    routers: routers.map(router =>
      isDrained(table, router.nodeId) ? { ...router, state: 'down' as const } : router
    )
  }))
}

/** Whether this node replicates every set that `other` does, and so knows which sets it leads. */
function sharesAllSets({ sets }: RoutingTable, other: string, ownNode: string): boolean {
  return sets.every(({ routers }) => {
    const isOn = (id: string): boolean => routers.some(({ nodeId }) => nodeId === id)
    return !isOn(other) || isOn(ownNode)
  })
}
