import { type Random, RingsetError } from '@ringset/base'
import {
  type MembershipTarget,
  type RaftStatus,
  type ReplicaId,
  successorOf,
  without,
  withVoter
} from '@ringset/raft'
import type { HostedReplica, SimProcess } from '../cluster/sim-process.ts'
import { isQuorum } from '../invariants/member-watch.ts'
import { pick, shuffled } from '../swarm.ts'
import type { World } from '../world.ts'

export interface Leader {
  readonly process: SimProcess
  readonly replica: HostedReplica
}

/** Errors that reject a change because the group could lose its majority. */
const unsafe = ['QUORUM_AT_RISK', 'REPLICA_DOWN', 'REPLICA_QUARANTINED', 'REPLICA_BEHIND']

/**
 * An operator requests a random membership change from a group's leader.
 * @returns the leader, if it has accepted the change.
 */
export function changeMembers(world: World, random: Random): SimProcess | undefined {
  const leader = leaderOfSome(world, random)
  if (leader === undefined) return undefined
  const { process, replica } = leader
  const begun = askFor(world, leader, () => drawTarget(replica.api.status(), random))
  return begun ? process : undefined
}

/**
 * @param draw returns the membership to request, or undefined. It throws if the change is refused.
 * @returns whether the leader has accepted the change.
 */
export function askFor(
  world: World,
  { process, replica }: Leader,
  draw: () => MembershipTarget | undefined
): boolean {
  const { group, api, endpoint } = replica
  const status = api.status()
  const target = allowed(world, draw)
  if (target === undefined || !recoverable(world, group, target, status)) return false
  const refusal = api.changeMembers(target)
  world.counted(`change_${refusal ?? 'begun'}`)
  if (refusal !== undefined) return false
  world.memberWatch.asked(group, target, status, api.status().lastIndex)
  const { voters, learners } = target
  world.trace.tell(world.kernel.nowMs(), process.nodeId, () => {
    return `asked for voters ${voters.join(' ')} and learners ${learners.join(' ') || 'none'}`
  })
  process.wake(endpoint)
  return true
}

/** An operator transfers a group's leadership to another voter. */
export function handOver(world: World, random: Random): void {
  const leader = leaderOfSome(world, random)
  if (leader === undefined) return
  const { process, replica } = leader
  const status = replica.api.status()
  const to = allowed(world, () => successorOf(status, pick(random, status.membership.voters)))
  if (to === undefined || replica.api.handOverLeadership(to) !== undefined) return
  process.wake(replica.endpoint)
}

/** The leader of a random group with three or more replicas. */
function leaderOfSome(world: World, random: Random): Leader | undefined {
  const { topology } = world
  const large = topology.groups.filter(group => topology.replicasOf(group).length >= 3)
  if (large.length === 0) return undefined
  return leaderOf(world, pick(random, large), random)
}

/** Returns a group's leader, chosen at random if several replicas believe that they lead. */
export function leaderOf(world: World, group: string, random: Random): Leader | undefined {
  const leaders = world.nodes.flatMap(process =>
    process.replicas.flatMap(replica =>
      replica.group === group && replica.api.leading() && !process.paused
        ? [{ process, replica }]
        : []
    )
  )
  return leaders.length === 0 ? undefined : pick(random, leaders)
}

/** Runs `rule` and returns its result, or undefined if it refuses the change. */
function allowed<T>(world: World, rule: () => T): T | undefined {
  try {
    return rule()
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    world.counted(`refused_${error.code}`)
    if (unsafe.includes(error.code)) world.marks.hit('change refused as unsafe')
    return undefined
  }
}

/**
 * Picks a target membership with two of three voters, or three of five. A removed replica never
 * comes back, so groups of three keep all replicas.
 */
function drawTarget(status: RaftStatus, random: Random): MembershipTarget | undefined {
  const { voters, learners } = status.membership
  const members = [...voters, ...learners]
  const votersMin = Math.min(members.length, members.length > 3 ? 3 : 2)
  const someLearner = learners.length > 0 ? pick(random, learners) : undefined
  const choice = random.below(20)
  if (choice < 2 && members.length > 3) {
    const spare = voters.length > votersMin ? members : learners
    const silent = spare.filter(id => status.progress.some(it => it.id === id && !it.reachable))
    const removable = silent.length > 0 ? silent : spare
    return removable.length === 0 ? undefined : without(status, pick(random, removable))
  }
  if (choice < 8 && someLearner !== undefined) return withVoter(status, someLearner)
  if (choice < 14 && voters.length > votersMin) return demoted(status, pick(random, voters))
  const count = votersMin + random.below(members.length - votersMin + 1)
  return swapped(status, shuffled(members, random).slice(0, count))
}

function demoted(status: RaftStatus, id: ReplicaId): MembershipTarget {
  const { voters, learners } = without(status, id)!
  return { voters, learners: [...learners, id] }
}

/**
 * Replaces several voters at once, possibly including the leader. Each new voter must be ready to
 * vote.
 */
function swapped(status: RaftStatus, next: readonly ReplicaId[]): MembershipTarget {
  const { voters, learners } = status.membership
  for (const id of next) withVoter(status, id)
  for (const id of voters) if (!next.includes(id) && id !== status.id) without(status, id)
  const rest = [...voters, ...learners].filter(id => !next.includes(id))
  return { voters: next, learners: rest }
}

/**
 * Whether the group would survive if all data losses up to now were permanent. A leader notices
 * late that a voter has lost its disk. If an operator reduced the number of voters at that time,
 * the group would be lost.
 */
function recoverable(
  world: World,
  group: string,
  { voters }: MembershipTarget,
  { membership }: RaftStatus
): boolean {
  const target = { voters, outgoing: membership.voters, learners: [] }
  return isQuorum(target, world.memberWatch.sound(group))
}
