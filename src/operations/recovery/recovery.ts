/*
 * Repairs a cluster whose groups have diverged, rolled back or lost their majority. This is
 * `ringset recover` without its last step, revocation replay.
 *
 * `plan` changes nothing. `repair` first recovers the arbiters, because the decisions about sets
 * are entries in the routing table, and then the sets.
 *
 * Invariants:
 * - Only the plan that the operator has seen is executed. If the cluster changes, `repair` stops.
 * - Data that may lack revocations is closed to users before it is served.
 * - All progress is stored in the cluster, so after an interruption a new plan continues the work.
 */

import { ignoring, RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { ArbiterCalls, type ClusterControl } from '@ringset/control/interface'
import { clusterStatus, listedSets, nodesWith } from '@ringset/control/status'
import { mustBeCurrent } from '@ringset/routing-table'
import { SetOperator, type SetWork } from '#operators/set-operator.ts'
import { promoteArbiters, recoverArbiters } from './arbiter-recovery.ts'
import {
  type Choices,
  closedGroupsOf,
  type Diagnosis,
  diagnose,
  groupName,
  isDamaged,
  settledSample,
  survivorsOf
} from './diagnosis.ts'
import { type DroppedMessage, findDropped, hasText } from './dropped-messages.ts'
import { arbiterCommandOf, type ResumePlan, resumeCommandOf } from './resume-plan.ts'

/** The planned repairs for a cluster, and the data that they would lose. */
export interface RepairPlan extends Diagnosis {
  /** The groups for which the operator must still choose a history. */
  readonly undecided: readonly string[]
  /** The messages with text that the repair deletes. Empty while a group is undecided. */
  readonly dropped: readonly DroppedMessage[]
  /** The time of the newest message in each chosen replica, by set. */
  readonly newestAtMs: ReadonlyMap<string, number>
}

const pollMs = 200
/** The timeout for finding a leader during a repair. It is long enough for slow machines. */
const leaderTimeoutMs = 30_000

/** Plans and executes the repair of one cluster. */
export class Recovery {
  readonly #control: ClusterControl
  readonly #choices: Choices
  readonly #work: SetWork
  readonly #arbiters: ArbiterCalls<ReturnType<ClusterControl['node']>>

  /** @param work the rate limits for slot moves, and the progress callbacks. */
  constructor(control: ClusterControl, choices: Choices = {}, work: SetWork = {}) {
    this.#control = control
    this.#choices = choices
    this.#work = work
    this.#arbiters = new ArbiterCalls(control, leaderTimeoutMs)
  }

  /**
   * Diagnoses the cluster. If the only problem is an earlier repair that is still running, waits
   * for that repair. Throws FEATURE_DISABLED, SET_UNKNOWN, SET_ALIVE, ARBITERS_ALIVE, and the
   * errors of `diagnose` and `findDropped`.
   */
  async plan(): Promise<RepairPlan> {
    let found = await this.#diagnose()
    const known = ['arbiters', ...found.table.sets.map(({ id }) => id)]
    const { from = [], only = [] } = this.#choices
    const named = [...only, ...from.flatMap(choice => choice.split('=').slice(0, -1))]
    const unknown = named.find(name => !known.includes(name))
    if (unknown !== undefined) throw new RingsetError('SET_UNKNOWN', `there is no set ${unknown}`)
    const { sets } = clusterStatus(found.sample)
    if (!isDamaged(found) && sets.some(({ state }) => state === 'resuming')) {
      await this.#untilServing([])
      found = await this.#diagnose()
    }
    if (!isDamaged(found)) this.#mustHaveLeaders(found)
    else mustBeCurrent(found.table)
    const undecided = found.resumed.flatMap(({ group, chosen }) => (chosen ? [] : group.set))
    const newestAtMs = new Map<string, number>()
    if (undecided.length > 0) return { ...found, undecided, dropped: [], newestAtMs }
    const dropped = await findDropped(this.#control, found, this.#work.onWait, (set, { atMs }) => {
      if (atMs > (newestAtMs.get(set) ?? 0)) newestAtMs.set(set, atMs)
    })
    // Only a set that resumes in place can make other sets drop their copies.
    if (dropped.length > 0) found = diagnose(found.sample, this.#choices, false)
    return { ...found, undecided, dropped: dropped.filter(hasText), newestAtMs }
  }

  /**
   * Executes a plan without undecided groups. The caller must have exported its dropped messages.
   * @returns false if the cluster has changed, so that it needs a new plan.
   */
  async repair(plan: RepairPlan): Promise<boolean> {
    const mayRetire = plan.resumed.every(({ group }) => group.set === '')
    const sample = await this.#control.sample({ isFresh: true, isBrief: true })
    let present = diagnose(sample, this.#choices, mayRetire)
    const survivor = survivorsOf(plan).get('')
    if (decisionsOf(present) !== decisionsOf(plan) || survivorsOf(present).get('') !== survivor) {
      return false
    }
    if (survivor === undefined) await promoteArbiters(this.#control, plan.learners)
    else await this.#repairArbiters(present)
    // Diagnose again, because the chosen arbiter's routing table may differ from the table that the
    // plan was based on.
    if (survivor !== undefined) present = await this.#diagnose(mayRetire)
    if (decisionsOf(present) !== decisionsOf(plan)) return false
    for (const retired of present.retired) await this.#retire(retired, present.avoided)
    await this.#untilServing(await this.#resumeSets(present))
    return !isDamaged(await this.#diagnose())
  }

  /** Ends the findings about a plan's abandoned copies. Call it after the revocation replay. */
  async recordExports({ abandoned }: RepairPlan): Promise<void> {
    for (const { set, node } of abandoned)
      await this.#control.node(node).calls.recordExport({ set })
  }

  async #diagnose(mayRetire = true): Promise<Diagnosis> {
    return diagnose(await settledSample(this.#control), this.#choices, mayRetire)
  }

  #mustHaveLeaders({ sample }: Diagnosis): void {
    const status = clusterStatus(sample)
    for (const { id, router } of [{ id: '', router: status.arbiter }, ...listedSets(status)]) {
      if (router.leader !== null || this.#choices.only?.includes(id || 'arbiters') === false)
        continue
      const text = `no leader of ${groupName(id)} is responding, but its majority is not known to be lost: check the network with \`ringset doctor\``
      throw new RingsetError(id === '' ? 'ARBITERS_ALIVE' : 'SET_ALIVE', text)
    }
  }

  async #repairArbiters(diagnosis: Diagnosis): Promise<void> {
    const { arbiters, resumed, table } = diagnosis
    const stopped = resumed.find(({ group }) => group.set === '')
    if (arbiters !== undefined) await recoverArbiters(this.#control, arbiters)
    else if (stopped !== undefined) {
      const { kept, ...request } = arbiterCommandOf(stopped, table)
      // Close the cluster, because the abandoned table may have revoked API keys or signed all
      // users out.
      const closed = closedGroupsOf(diagnosis).includes('') && { closure: { epoch: table.epoch } }
      const { calls } = this.#control.node(stopped.chosen!.node.nodeId)
      await calls.recoverArbiters({
        ...request,
        kept,
        table: JSON.stringify({ ...table, ...closed })
      })
      await promoteArbiters(this.#control, kept)
    }
  }

  async #retire(
    { group: { set, copies }, chosen }: ResumePlan,
    avoided: readonly string[]
  ): Promise<void> {
    const { raft, node, router } = chosen!
    const survivor = { replica: raft.replica, node: node.nodeId, appliedAtMs: router?.appliedAtMs }
    const operator = new SetOperator(this.#control, leaderTimeoutMs)
    const { moved, total } = await operator.retire(set, survivor, avoided, this.#work)
    if (moved < total) {
      const text = `only ${moved} of the ${total} slots of set ${set} have moved: check \`ringset status\`, and run \`ringset recover\` again`
      throw new RingsetError('SET_UNAVAILABLE', text, { set })
    }
    // The repair has read or exported all that these replicas have.
    for (const { node } of copies) {
      await this.#control
        .node(node.nodeId)
        .calls.recordExport({ set })
        .catch(ignoring('UNREACHABLE', 'TIMEOUT'))
    }
    await operator.drainGateways(set, this.#work)
    await operator.remove(set, this.#work)
  }

  /** Puts the chosen histories into the routing table. @returns the ids of their sets. */
  async #resumeSets(diagnosis: Diagnosis): Promise<string[]> {
    const { resumed, table } = diagnosis
    const plans = resumed.filter(({ group }) => group.set !== '')
    const ids = plans.map(({ group }) => group.set)
    if (ids.length === 0) return ids
    if (closedGroupsOf(diagnosis).some(id => ids.includes(id))) {
      await this.#arbiters.ask(({ calls }) => calls.changeAccess({ change: 'close', sets: ids }))
    }
    for (const { group, removed } of plans) {
      for (const replica of removed) {
        const place = { set: group.set, replica, role: 'none', node: '', address: '' }
        await this.#arbiters.ask(({ calls }) => calls.placeReplica(place))
      }
    }
    const sets = resumeCommandOf(plans, table)
    const { epoch } = await this.#arbiters.ask(({ calls }) => calls.resumeSets({ sets }))
    await this.#arbiters.table(epoch)
    return ids
  }

  /**
   * Waits until these sets and all others that are resuming are serving, or until a set stops.
   * There is no timeout, because the time grows with the data.
   */
  async #untilServing(setIds: readonly string[]): Promise<void> {
    let stoppedPolls = 0
    const look = async (): Promise<true | undefined> => {
      const sample = await this.#control.sample({ isFresh: true, isBrief: true })
      const status = clusterStatus(sample)
      const sets = listedSets(status)
      // Require several consecutive samples. Nodes respond at slightly different times, so one
      // sample can show a transient state.
      stoppedPolls = sets.some(({ router }) => router.stopped) ? stoppedPolls + 1 : 0
      if (stoppedPolls * pollMs > 1_000) return true
      // Recovered slots may lack blocks until the sets have relisted, which needs all leaders.
      const mayRelist = sets.every(
        ({ state, router }) => state !== 'lost' && router.leader !== null
      )
      const routers = mayRelist ? sample.nodes.flatMap(node => node.status?.routers ?? []) : []
      const open = sets.filter(
        ({ id, state }) =>
          routers.some(({ set, history }) => set === id && history?.isRelisting) ||
          (setIds.includes(id) ? state !== 'active' && state !== 'draining' : state === 'resuming')
      )
      if (open.length === 0) return stoppedPolls === 0 || undefined
      const down = status.nodes.flatMap(({ id, state }) => (state === 'running' ? [] : id))
      const hint = down.length === 0 ? '' : `; these nodes are not responding: ${down.join(', ')}`
      this.#work.onWait?.(`waiting for ${open.map(({ id }) => `set ${id}`).join(', ')}${hint}`)
      return undefined
    }
    await waitUntil(look, { intervalMs: pollMs })
  }
}

/** Serializes the per-set decisions that the operator approved, so that plans can be compared. */
function decisionsOf({ resumed, retired }: Diagnosis): string {
  const sets = resumed.filter(({ group }) => group.set !== '')
  return JSON.stringify([
    sets.map(({ group, chosen, silent, missingSlots }) => {
      return [group.set, chosen && nodesWith(group, chosen), silent, missingSlots]
    }),
    retired.map(({ group, chosen }) => [group.set, chosen!.raft.replica])
  ])
}
