import { RingsetError } from '@ringset/core/base/errors.ts'
import { waitUntil } from '@ringset/core/base/wait.ts'
import type { RoutingTable } from '@ringset/core/protocol/table/table.ts'
import { ArbiterCalls } from '@ringset/server/services/control/arbiter-calls.ts'
import type { ClusterControl } from '@ringset/server/services/control/cluster-control.ts'
import { clusterStatus, listedSets } from '@ringset/server/services/control/cluster-status.ts'
import { recoverArbiters } from './arbiter-recovery.ts'
import { arbiterOrderOf, type GroupPlan, planResume, resumeOrderOf } from './resume-plan.ts'

/** The plans of all stopped groups, and the table on which they are based. */
export interface ResumePlan {
  readonly groups: readonly GroupPlan[]
  readonly table: RoutingTable
}

const pollMs = 200
/** Replicas have elected a leader, and that has asked its witnesses, within this time. */
const settleMs = 5_000

/** Carries out `ringset resume`. All progress is in the cluster, so each step may be repeated. */
export class ResumeOperator {
  readonly #cluster: ClusterControl

  constructor(cluster: ClusterControl) {
    this.#cluster = cluster
  }

  /**
   * Waits briefly until each group has a leader or has stopped, and makes the plan. Throws
   * NO_TABLE, and the errors of `planResume`.
   */
  async plan(from: readonly string[]): Promise<ResumePlan> {
    const look = async (isLast: boolean) => {
      const sample = await this.#cluster.sample({ isFresh: true, isBrief: true })
      const status = clusterStatus(sample)
      const views = [status.arbiter, ...listedSets(status).map(({ router }) => router)]
      return isLast || views.every(view => view.leader !== null || view.stopped)
        ? sample
        : undefined
    }
    const sample = (await waitUntil(look, { timeoutMs: settleMs, intervalMs: pollMs }))!
    const { nodes, table } = sample
    if (table === undefined) throw new RingsetError('NO_TABLE', 'no node that responds has a table')
    const reports = nodes.flatMap(({ status }) => status ?? [])
    const groups = planResume(reports, table, from)
    return { table, groups }
  }

  /** Continues the arbiters. @returns those that have not got their votes back. */
  async resumeArbiters(plan: GroupPlan, table: RoutingTable): Promise<readonly number[]> {
    const { kept, ...order } = arbiterOrderOf(plan, table)
    const arbiters = table.arbiters.map(({ replicaId: replica, nodeId }) => {
      const fate = kept.includes(replica) ? 'kept' : 'continues'
      return {
        replica,
        node: fate === 'kept' ? nodeId : plan.chosen!.node.nodeId,
        fate,
        epoch: null
      } as const
    })
    const { learners } = await recoverArbiters(this.#cluster, { ...order, arbiters })
    // The abandoned table may have revoked API keys, or signed all users out.
    if (!plan.isComplete && plan.group.heads.length > 1) await this.#close([])
    return learners
  }

  async #close(sets: string[]): Promise<void> {
    const arbiters = new ArbiterCalls(this.#cluster, settleMs)
    await arbiters.ask(({ calls }) => calls.changeAccess({ change: 'close', sets }))
  }

  /**
   * Puts the choice for the sets into the routing table. Throws NO_LEADER, and the refusals of the
   * arbiters.
   */
  async resumeSets({ groups, table }: ResumePlan): Promise<void> {
    const sets = resumeOrderOf(groups, table)
    const arbiters = new ArbiterCalls(this.#cluster, settleMs)
    // The abandoned histories may have revocations. Slots can pass between the resumed sets.
    if (groups.some(({ isComplete }) => !isComplete)) {
      await this.#close(sets.map(({ setId }) => setId))
    }
    const { epoch } = await arbiters.ask(({ calls }) => calls.resumeSets({ sets }))
    await arbiters.table(epoch)
  }

  /**
   * Waits until these sets, and all others that are resuming, serve. There is no timeout, because
   * the time grows with the data.
   * @returns false if a group has stopped in the meantime, so that a new plan is needed.
   */
  async untilServing(setIds: readonly string[], onWait: (text: string) => void): Promise<boolean> {
    let stoppedPolls = 0
    const look = async (): Promise<boolean | undefined> => {
      const status = clusterStatus(await this.#cluster.sample({ isFresh: true, isBrief: true }))
      const sets = listedSets(status)
      // The nodes answer at slightly different times, so one sample can show a passing state.
      stoppedPolls = sets.some(({ router }) => router.stopped) ? stoppedPolls + 1 : 0
      if (stoppedPolls * pollMs > 1_000) return false
      const open = sets.filter(({ id, state }) =>
        setIds.includes(id) ? state !== 'active' && state !== 'draining' : state === 'resuming'
      )
      if (open.length === 0) return stoppedPolls === 0 || undefined
      const down = status.nodes.flatMap(({ id, state }) => (state === 'running' ? [] : id))
      const hint = down.length === 0 ? '' : `; these nodes do not respond: ${down.join(', ')}`
      onWait(`waiting for ${open.map(({ id }) => `set ${id}`).join(', ')}${hint}`)
      return undefined
    }
    return (await waitUntil(look, { intervalMs: pollMs }))!
  }
}
