import type { RoutingTable } from '@ringset/core/protocol/table'
import { expect, it } from 'vitest'
import { type NodeHistories, stoppedGroups } from './histories.ts'

const voters = [1, 2, 3, 4, 5]
const table = { arbiters: voters.map(replicaId => ({ replicaId })), sets: [] }

/** Why five arbiters have stopped, if the `lost` ones wait for a leader to heal them. */
function causeWith(lost: readonly number[], leader: number): string | undefined {
  const nodes = voters.map(replica => {
    const log = { commit: 9, lastIndex: 9 }
    const needsHealing = lost.includes(replica)
    const lineage = { ...log, needsHealing, refoundedAt: 0, rivals: [], branches: [] }
    const role = replica === leader ? 'leader' : 'follower'
    const peers = lost.map(peer => ({ replica: peer, quarantined: true }))
    const raft = { ...log, replica, role, peers, voters, outgoing: [], lineage }
    return { routers: [], arbiters: [{ raft }] } as unknown as NodeHistories
  })
  return stoppedGroups(nodes, table as unknown as RoutingTable)[0]?.cause
}

it.each([
  ['without a leader', 0],
  ['that has elected a leader', 1]
])('reports the loss of a majority in a group %s', (_, leader) => {
  expect(causeWith([4, 5], leader)).toBeUndefined()
  expect(causeWith([3, 4, 5], leader)).toBe('minority')
})
