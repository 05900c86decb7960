import { Arbiter } from '@ringset/arbiter'
import type { Prng } from '@ringset/base'
import type { NodeHistories } from '@ringset/control/status'
import { replicaStatus } from '@ringset/node'
import {
  arbiterCommandOf,
  planResume,
  type ResumePlan,
  resumeCommandOf,
  SessionComparison
} from '@ringset/operations/repair-steps'
import { isBreak, parseSession } from '@ringset/protocol'
import { isContent } from '@ringset/protocol/packets'
import { Router } from '@ringset/router'
import { inRepairOrder } from '@ringset/routing-table'
import { atArbiter } from '../faults/slot-operations.ts'
import { pick } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'
import { allSessions, homeOf, newestView, sessionAt, shown } from './history-check.ts'

/** What the running nodes would report to `ringset status`. */
export function reportsOf({ nodes }: World): NodeHistories[] {
  return nodes
    .filter(({ alive }) => alive)
    .map(({ nodeId, bootId, replicas, roles }) => {
      const hosted = replicas.map(({ group, api, endpoint }) => {
        const role = roles.get(endpoint) as Router | Arbiter
        return { set: group, role, raft: replicaStatus(api, role.listed()) }
      })
      return {
        nodeId,
        bootId,
        peerAddress: `${nodeId}:7100`,
        routers: hosted.flatMap(({ role, ...rest }) =>
          role instanceof Router
            ? { ...rest, fence: role.status().fence, history: role.history() }
            : []
        ),
        arbiters: hosted.flatMap(({ role, raft }) =>
          role instanceof Arbiter
            ? { raft, stateLost: role.stateLost, history: role.history() }
            : []
        )
      }
    })
}

/** Returns the plan of `ringset recover`, making each required decision at random. */
export function decidedPlan(world: World, random: Prng): ResumePlan[] {
  const reports = reportsOf(world)
  const table = newestView(world).table!
  const plans = planResume(reports, table)
  const open = plans.filter(({ chosen }) => chosen === undefined)
  if (open.length === 0) return plans
  world.marks.hit('history chosen by the operator')
  const from = open.map(
    ({ group }) => `${group.set || 'arbiters'}=${pick(random, group.heads).node.nodeId}`
  )
  return planResume(reports, table, from)
}

/** Recreates the arbiter group. Call `promoteArbiters` afterwards to finish. */
export function resumeArbiters(world: World, plan: ResumePlan): void {
  const node = world.node(plan.chosen!.node.nodeId)
  const { endpoint } = node.replicas.find(({ group }) => group === arbiterGroup)!
  const request = arbiterCommandOf(plan, newestView(world).table!)
  node.role(endpoint, role => (role as Arbiter).recover(request, () => {}))
  world.marks.hit('arbiters resumed')
}

/** Promotes all arbiters to voters. @returns whether they are all voters. */
export function promoteArbiters(world: World): boolean {
  const [leader] = world.leadersOf(arbiterGroup)
  if (leader === undefined) return false
  const { progress, membership, changing } = leader.api.status()
  if (progress.every(({ match, quarantined }) => match > 0 && !quarantined)) {
    atArbiter(world, () =>
      leader.api.changeMembers({ voters: progress.map(({ id }) => id), learners: [] })
    )
  }
  return membership.learners.length === 0 && !changing
}

/**
 * Tells the sets of a plan to resume.
 * @returns for each session whose home is resumed, the messages that must keep their msgids: those
 * of the chosen history, and those of other sets that the operator's export omits.
 */
export function resumeSets(world: World, plans: readonly ResumePlan[]): Map<string, string[]> {
  const view = newestView(world)
  atArbiter(world, ({ changes }) => changes.resume(resumeCommandOf(plans, view.table!), () => {}))
  const chosenOf = (set: string) => plans.find(({ group }) => group.set === set)?.chosen
  const sources = inRepairOrder(view.table!, set => chosenOf(set) !== undefined).map(set => {
    const chosen = chosenOf(set)
    const replicas = chosen ? world.node(chosen.node.nodeId).replicas : world.leadersOf(set)
    const { api } = replicas.find(({ group }) => group === set)!
    return { set, fate: chosen ? 'chosen' : 'serving', api } as const
  })
  // Unlike the real export, this one cannot read entries that are not applied.
  const isExact = plans.every(({ chosen }) => chosen!.raft.applied === chosen!.raft.lastIndex)
  const kept = new Map<string, string[]>()
  for (const session of allSessions(world)) {
    const slot = view.slotOf(parseSession(session).routingKey)
    const home =
      plans.find(it => it.returningSlots.includes(slot))?.group.set ?? homeOf(view, session)
    if (chosenOf(home) === undefined) continue
    const timelines = sources.map(({ api }) => sessionAt(api, view, session).messages)
    const byMsgid = timelines.map(messages => new Map(messages.map(it => [it.msgid, it])))
    const comparison = new SessionComparison(session, sources, home)
    for (const msgid of new Set(
      timelines
        .flat()
        .map(it => it.msgid)
        .sort((a, b) => a - b)
    )) {
      comparison.add(byMsgid.map(messages => messages.get(msgid)))
    }
    const exported = new Set([...comparison.dropped()].map(({ message }) => shown(message)))
    const others = isExact ? timelines.flat().filter(it => isContent(it) && !isBreak(it)) : []
    const own = timelines[sources.findIndex(({ set }) => set === home)]!
    kept.set(session, [...own.map(shown), ...others.map(shown).filter(it => !exported.has(it))])
  }
  return kept
}
