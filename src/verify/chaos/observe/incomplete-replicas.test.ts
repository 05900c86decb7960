import type { ClusterStatus, RaftGroupView, ReplicaView } from '@ringset/control/status'
import { describe, expect, it } from 'vitest'
import { commitsOf, incompleteReplicas } from './incomplete-replicas.ts'

const replica = (id: number, change: Partial<ReplicaView> = {}): ReplicaView => {
  return { id, node: `n${id}`, role: 'follower', voter: true, match: 9, applied: 9, ...change }
}
const group = (...replicas: ReplicaView[]): RaftGroupView => {
  return { leader: 'n1', term: 1, commit: 9, joint: false, replicas }
}
const status = (router: RaftGroupView, state = 'active', arbiter = group(replica(1))) => {
  return { arbiter, sets: [{ id: 's1', state, router }] } as unknown as ClusterStatus
}

describe('replicas', () => {
  const whole = status(group(replica(1, { role: 'leader' }), replica(2)))

  it('are up to date when all voters have applied all committed entries', () => {
    expect(incompleteReplicas(whole, commitsOf(whole))).toEqual([])
  })

  it('are not if one is behind, quarantined or unreachable', () => {
    const behind = replica(1, { applied: 8 })
    const rest = [replica(2, { role: 'quarantined' }), replica(3, { role: 'unreachable' })]
    expect(incompleteReplicas(status(group(behind, ...rest)), commitsOf(whole))).toEqual([
      'replica 1 of s1 at n1 has 8 of 9 entries',
      'replica 2 of s1 at n2 is quarantined',
      'replica 3 of s1 at n3 is unreachable'
    ])
    expect(incompleteReplicas(status(group(), 'active', group(behind)), commitsOf(whole))).toEqual([
      'replica 1 of arbiter at n1 has 8 of 9 entries'
    ])
  })

  it('need not be if they have no vote, or their set is lost', () => {
    const learner = replica(1, { applied: 0, voter: false })
    expect(incompleteReplicas(status(group(learner)), commitsOf(whole))).toEqual([])
    const lost = status(group(replica(1, { role: 'unreachable' })), 'lost')
    expect(incompleteReplicas(lost, commitsOf(lost))).toEqual([])
  })
})
