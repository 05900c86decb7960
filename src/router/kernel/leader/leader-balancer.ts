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

interface Choice {
  /** The replicas that should rather lead the set, the best first. */
  readonly better: readonly number[]
  /** False while it is the turn of another set of this node. The wait runs meanwhile. */
  readonly mayMove: boolean
}

const noChoice: Choice = { better: [], mayMove: false }
const only = (replicaId: number): Choice => ({ better: [replicaId], mayMove: true })

/** Outlives the term, because each transfer ends one. */
const newBackoff = () => ({ factor: 1, handedOverAtMs: Number.NEGATIVE_INFINITY })

/**
 * Spreads the leaders of sets that share nodes. A node transfers leadership of one set to another
 * node that leads at least two sets fewer. Each such step reduces the imbalance, so balancing
 * terminates. All its sets wait at the same time, so a large imbalance takes one wait, too. Sets
 * that share only machines follow `planLeaders`. The home site of a set has priority.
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
    /** The better leaders, each with the time since which every check has found it so. */
    let candidates = new Map<number, number>()
    for (; ; yield checkEveryMs) {
      if (options === undefined || options.afterMs === 0) continue
      const nowMs = env.nowMs()
      const found = this.#choose(options)
      const { better, mayMove } =
        found.better.length > 0 && replica.comparison().isDiffering ? noChoice : found
      candidates = new Map(better.map(id => [id, candidates.get(id) ?? nowMs]))
      if (nowMs > backoff.handedOverAtMs + forgetAfter * options.afterMs) backoff.factor = 1
      const [target] = better
      if (!mayMove || target === undefined) continue
      if (nowMs < candidates.get(target)! + backoff.factor * options.afterMs) continue
      candidates.clear()
      backoff.factor = Math.min(2 * backoff.factor, backoffMax)
      backoff.handedOverAtMs = nowMs
      const refusal = replica.handOverLeadership(target)
      if (refusal === undefined) env.log.info('leader_balanced', { setId, to: target })
    }
  }

  #choose(options: BalanceOptions): Choice {
    const { env, replica, setId, replicaId } = this.#term
    const view = env.table()
    const atHome = view
      .set(setId)
      ?.routers.filter(({ nodeId }) => options.homeNodes?.includes(nodeId))
    if (atHome?.some(router => router.replicaId === replicaId)) return noChoice
    const home = atHome?.find(router => canTakeOver(replica.status(), router.replicaId))
    if (home !== undefined) return only(home.replicaId)
    if (this.#planned?.epoch !== view.epoch) {
      this.#planned = {
        epoch: view.epoch,
        replicaId: planLeaders(setsInService(view.table)).get(setId)
      }
    }
    const planned = this.#planned.replicaId
    if (planned === replicaId) return noChoice
    if (planned !== undefined)
      return canTakeOver(replica.status(), planned) ? only(planned) : noChoice
    return this.#chooseByCount(options)
  }

  #chooseByCount(options: BalanceOptions): Choice {
    const { env, replica, setId, replicaId } = this.#term
    const view = env.table()
    const routersOf = (id: string): readonly RouterEntry[] => view.set(id)?.routers ?? []
    const nodeOf = (id: string, number: number): string | undefined =>
      routersOf(id).find(router => router.replicaId === number)?.nodeId
    const led = Map.groupBy(options.leaders(), leader => nodeOf(leader.setId, leader.replicaId))
    const leadsOf = ({ nodeId }: RouterEntry): number => led.get(nodeId)?.length ?? 0
    const ownNode = nodeOf(setId, replicaId)
    const own = led.get(ownNode) ?? []
    if (ownNode === undefined) return noChoice
    const better = routersOf(setId)
      .filter(router => leadsOf(router) < own.length - 1 && router.state === 'up')
      .filter(router => canTakeOver(replica.status(), router.replicaId))
      .filter(router => sharesAllSets(view.table!, router.nodeId, ownNode))
      .sort((a, b) => leadsOf(a) - leadsOf(b))
    // A node transfers the leadership of only one set at a time.
    const mayMove = own.every(leader => leader.setId <= setId)
    return { better: better.map(router => router.replicaId), mayMove }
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
