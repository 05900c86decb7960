import { packet } from '@ringset/protocol/packets'
import { encodeRaftMessage } from '@ringset/raft'
import type { RoutingTable } from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import { ArbiterLog } from '@ringset/test/support/arbiter-log.ts'
import { ArbiterNode, bootstrap, leading, peers } from '@ringset/test/support/arbiter-node.ts'
import { FakeRaftGroup } from '@ringset/test/support/fake-replica.ts'
import { describe, expect, it } from 'vitest'
import type { ArbiterCommand, PlacedReplica, SetChange } from './arbiter-commands.ts'
import { firstTable } from './first-table.ts'
import { judgeRecovery, skippedEpochs } from './recovery.ts'

const first = firstTable(bootstrap, peers)
const place = (replicaId: number, role: PlacedReplica['role']): ArbiterCommand => {
  return { type: 'place', router: { setId: '', replicaId, role, nodeId: 'n9', address: 'h:1' } }
}
const set = (step: SetChange['step'], setId: string, epoch = 0): ArbiterCommand => {
  return { type: 'set', change: { step, setId, epoch, zone: 'z', weight: 100, routers: peers } }
}
const recover = (table: RoutingTable): ArbiterCommand => {
  return { type: 'recover', table: encodeTable(table), arbiters: [peers[0]!] }
}

describe('the arbiters in the table', () => {
  it('are added and removed, and their numbers are never used again', () => {
    const log = new ArbiterLog(first)
    expect(log.apply(place(4, 'learner'), place(4, 'voter'))).toEqual(['done', 'done'])
    log.apply(...[4, 1, 2].map(id => place(id, 'none')))
    expect(log.table.arbiters).toEqual([peers[2]])
    expect(log.apply(place(4, 'learner'), place(3, 'none'))).toEqual(['usedReplica', 'lastReplica'])
  })

  it('announce a new address until the table has it', () => {
    const { node } = leading()
    const follower = new ArbiterNode(new FakeRaftGroup(), 2)
    const arbiters = peers.with(1, { ...peers[1]!, address: 'former:7000' })
    follower.keeper.adopt(encodeTable({ ...first, arbiters }))
    follower.run(10)
    expect(follower.env.take()).toMatchObject([
      { packet: { kind: 'ANNOUNCE', payload: { role: 'arbiter', address: peers[1]!.address } } }
    ])
    follower.keeper.adopt(encodeTable({ ...first, epoch: 2 }))
    follower.run(5_000)
    expect(follower.env.take()).toEqual([])
    node.announce({ role: 'arbiter', id: '2', nodeId: 'n2', address: 'new:7000' })
    node.run(10)
    expect(node.keeper.view().table!.arbiters[1]!.address).toBe('new:7000')
  })

  it('stop leading when a newer table omits them, even if they have a quorum', () => {
    const { group, node } = leading()
    node.keeper.adopt(encodeTable({ ...first, epoch: 9, arbiters: [peers[2]!] }))
    node.run(20)
    expect(group.leader).toBe(0)
  })

  it('ignore arbiters that it does not list, which in turn do nothing', () => {
    const nodes = [1, 2].map(id => new ArbiterNode(new FakeRaftGroup(), id))
    for (const [i, node] of nodes.entries()) {
      node.keeper.adopt(encodeTable({ ...first, arbiters: [peers[0]!] }))
      const to = i + 1
      const from = 2 - i
      const data = encodeRaftMessage({ type: 'timeoutNow', from, to, term: 9 })
      node.arbiter.onPacket(`arbiter/${from}`, packet('RAFT', { data }))
      node.run(10)
    }
    expect(nodes.map(({ replica }) => [replica.stepped, replica.ticks])).toEqual([
      [[], 1],
      [[], 0]
    ])
  })
})

describe('a recovery of the arbiters', () => {
  it('continues far beyond the newest table, whether the log or a node has it', () => {
    const log = new ArbiterLog(first)
    log.apply(recover({ ...first, epoch: 7 }))
    expect(log.table).toEqual({ ...first, epoch: 7 + skippedEpochs, arbiters: [peers[0]] })
    log.apply(recover({ ...first, epoch: 9 }))
    expect(log.table.epoch).toBe(7 + 2 * skippedEpochs)
    expect(log.apply(place(3, 'learner'))).toEqual(['usedReplica'])
  })

  it('takes over the changes of sets that the log has missed', () => {
    const log = new ArbiterLog(first)
    const lost = new ArbiterLog(first)
    for (const other of [log, lost]) other.apply(set('add', 's3'), set('add', 's4'))
    lost.apply(set('drain', 's3'), set('drain', 's4'))
    lost.apply(set('clean', 's3', lost.table.epoch), set('remove', 's3'))
    log.apply(recover(lost.table))
    const steps = [set('add', 's3'), set('clean', 's4', log.table.epoch), set('remove', 's4')]
    expect(log.apply(...steps)).toEqual(['usedSet', 'done', 'done'])
  })

  it.each([
    ['WRONG_CLUSTER', [], { ...first, clusterId: '0b0000000002' }],
    ['REPLICA_UNKNOWN', [4], first],
    ['REPLICA_USED', [], { ...first, epoch: 2, arbiters: peers.slice(1) }]
  ])('is refused with %s', (code, kept, known) => {
    expect(() =>
      judgeRecovery({ table: first, kept, term: 0, lastIndex: 0 }, peers[0]!, known)
    ).toThrow(expect.objectContaining({ code }))
  })
})
