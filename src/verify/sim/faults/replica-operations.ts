import { arbiterGroupId } from '@ringset/arbiter'
import type { Prng } from '@ringset/base'
import { type RaftStatus, withLearner, without, withVoter } from '@ringset/raft'
import type { ReplicaEntry, RouterEntry } from '@ringset/routing-table'
import { isMember } from '../invariants/member-watch.ts'
import { pick } from '../swarm.ts'
import { arbiterGroup, type ReplicaPlace } from '../topology.ts'
import type { World } from '../world.ts'
import { askFor, type Leader, leaderOf } from './operations.ts'
import { atArbiter } from './slot-operations.ts'

/**
 * Performs the next step of replacing a replica by a new one, as `ringset set replica` and `ringset
 * arbiter` do: add it to the routing table, to its group as a learner, then as a voter; then remove
 * another one from the group and the table. Steps that fail are retried.
 */
export function addReplica(world: World, random: Prng): void {
  const { topology, memberWatch } = world
  const group = pick(random, [...topology.firstSets, arbiterGroup])
  const newcomers = topology.replicasOf(group).filter(({ founder }) => !founder)
  const leader = leaderOf(world, group, random)
  if (leader === undefined || newcomers.length === 0) return
  const status = leader.replica.api.status()
  const { membership } = status
  const gone = ({ replicaId }: { readonly replicaId: number }): boolean =>
    memberWatch.joined(group, replicaId) && !isMember(membership, replicaId)
  // Replica ids are assigned in ascending order and never reused.
  const next = newcomers.find(it => !membership.voters.includes(it.replicaId) && !gone(it))
  const leaves = random.below(3) === 0 ? pick(random, membership.voters) : undefined
  atArbiter(world, (_, view) => {
    const routers = view.set(group)?.routers ?? []
    const listed = group === arbiterGroup ? (view.table?.arbiters ?? []) : routers
    const left = listed.find(gone)
    const promoted = routers.find(
      ({ role, replicaId }) => role === 'learner' && membership.voters.includes(replicaId)
    )
    if (left !== undefined && !status.changing) place(world, group, left, 'none')
    else if (promoted !== undefined) place(world, group, promoted, 'voter')
    else if (next !== undefined) admit(world, { group, leader, status, next, listed })
    else if (leaves !== undefined) replace(world, leader, leaves)
  })
}

interface Admission {
  readonly group: string
  readonly leader: Leader
  readonly status: RaftStatus
  readonly next: ReplicaPlace
  readonly listed: readonly ReplicaEntry[]
}

/** Adds the replica to the table first, because the leader finds its address there. */
function admit(world: World, { group, leader, status, next, listed }: Admission): void {
  const { replicaId } = next
  if (!listed.some(entry => entry.replicaId === replicaId)) {
    place(world, group, next, 'learner')
  } else if (!status.membership.learners.includes(replicaId)) {
    askFor(world, leader, () => withLearner(status, replicaId))
  } else {
    askFor(world, leader, () => withVoter(status, replicaId))
  }
}

/** Removes a replica from a group that has grown beyond its initial size. */
function replace(world: World, leader: Leader, replicaId: number): void {
  const { api, group } = leader.replica
  const status = api.status()
  if (status.membership.voters.length <= world.topology.foundersOf(group).length) return
  askFor(world, leader, () => without(status, replicaId))
}

function place(
  world: World,
  group: string,
  { replicaId, nodeId, address }: ReplicaEntry,
  role: RouterEntry['role'] | 'none'
): void {
  const setId = group === arbiterGroup ? arbiterGroupId : group
  const router = { setId, replicaId, role, nodeId, address }
  atArbiter(world, ({ changes }) =>
    changes.place(router, refusal => {
      world.counted(`place_${group === arbiterGroup ? 'arbiter_' : ''}${role}_${refusal ?? 'done'}`)
      if (role === 'none' && refusal === undefined) world.marks.hit('replica left the table')
    })
  )
}
