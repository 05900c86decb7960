import type { RoutingTable } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { type Copy, messagesLacking, type NodeHistories, stoppedRaftGroups } from './histories.ts'

const voters = [1, 2, 3, 4, 5]
const table = { arbiters: voters.map(replicaId => ({ replicaId })), sets: [] }

/** Why five arbiters have stopped, if the `lost` replicas wait for a leader to heal them. */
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
  return stoppedRaftGroups(nodes, table as unknown as RoutingTable)[0]?.cause
}

it.each([
  ['without a leader', 0],
  ['that has elected a leader', 1]
])('reports the loss of a majority in a group %s', (_, leader) => {
  expect(causeWith([4, 5], leader)).toBeUndefined()
  expect(causeWith([3, 4, 5], leader)).toBe('minority')
})

it('counts the messages of a history that began before a resumption', () => {
  /** Both logs contain the same two messages up to index 5, and then diverge. */
  const forked = (id: number, messages: number, refoundedAt: number) => {
    const branches = [
      { id: 1, term: 1, firstIndex: 1 },
      { id, term: 2, firstIndex: 6 }
    ]
    const lastIndex = refoundedAt + 20
    return {
      lineage: { branches, commit: lastIndex, lastIndex, refoundedAt },
      router: { history: { messages, counts: [{ index: 7, messages: 2 }] } }
    } as unknown as Copy
  }
  const [resumed, older] = [forked(2, 6, 2e9), forked(3, 7, 0)]
  expect(messagesLacking(resumed, older)).toBe(5)
  expect(messagesLacking(older, resumed)).toBe(4)
})
