import type { Prng } from '@ringset/core/base/prng.ts'
import { eraMessages } from '@ringset/core/protocol/eras.ts'
import { Arbiter } from '@ringset/core/roles/arbiter'
import { Router } from '@ringset/core/roles/router'
import {
  arbiterOrderOf,
  type GroupPlan,
  planResume,
  resumeOrderOf
} from '@ringset/operations/operators/resume-plan.ts'
import { replicaStatus } from '@ringset/server/node/control/node-report.ts'
import type { NodeHistories } from '@ringset/server/services/control/histories.ts'
import { atArbiter } from '../faults/slot-operations.ts'
import { pick } from '../swarm.ts'
import { arbiterGroup } from '../topology.ts'
import type { World } from '../world.ts'
import { allSessions, contentKey, homeOf, newestView, sessionAt } from './history-check.ts'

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

/** The plan of `ringset resume`. Each decision that it needs is made at random. */
export function decidedPlan(world: World, random: Prng): GroupPlan[] {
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

/** Refounds the arbiters. `promoteArbiters` completes that. */
export function resumeArbiters(world: World, plan: GroupPlan): void {
  const node = world.node(plan.chosen!.node.nodeId)
  const { endpoint } = node.replicas.find(({ group }) => group === arbiterGroup)!
  const order = arbiterOrderOf(plan, newestView(world).table!)
  node.role(endpoint, role => (role as Arbiter).recover(order, () => {}))
  world.marks.hit('arbiters resumed')
}

/** Gives all arbiters their votes. @returns whether they have them. */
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
 * Orders the sets of a plan to resume.
 * @returns for each session whose home is resumed, the messages that must be kept: those of the
 * chosen histories, and those of the sets that serve.
 */
export function resumeSets(world: World, plans: readonly GroupPlan[]): Map<string, string[]> {
  const view = newestView(world)
  atArbiter(world, ({ changes }) => changes.resume(resumeOrderOf(plans, view.table!), () => {}))
  const sources = view.table!.sets.map(({ id }) => {
    const { chosen } = plans.find(({ group }) => group.set === id) ?? {}
    const replicas = chosen ? world.node(chosen.node.nodeId).replicas : world.leadersOf(id)
    return replicas.find(({ group }) => group === id)!.api
  })
  const kept = new Map<string, string[]>()
  for (const session of allSessions(world)) {
    if (!plans.some(({ group }) => group.set === homeOf(view, session))) continue
    const timelines = sources.map(api => sessionAt(api, view, session).messages)
    // A copy that lacks a break may have messages which that break has given up.
    const eras = timelines.map(messages => Math.floor((messages.at(-1)?.msgid ?? 0) / eraMessages))
    const current = timelines.filter((_, at) => eras[at] === Math.max(...eras))
    kept.set(
      session,
      current.flat().flatMap(message => contentKey(message) ?? [])
    )
  }
  return kept
}
