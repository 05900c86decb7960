import { describe, expect, it } from 'vitest'
import { MemoryDisk } from '../storage/memory/memory-store.ts'
import { ReplicaGroup } from '../testing/replica-group.ts'

/** Leaves a single replica, which has an entry that it does not know to be committed. */
function leftAlone() {
  const group = new ReplicaGroup()
  group.write(['known to all'])
  const first = group.leader().id
  const [second, third] = [1, 2, 3].filter(id => id !== first) as [number, number]
  const next = group.replica(first).status().lastIndex + 1
  group.lose = message => {
    if (message.from === third || message.to === third) return true
    return 'commit' in message && message.commit >= next
  }
  let acknowledged = false
  group.propose(first, 'acknowledged', () => {
    acknowledged = true
  })
  group.passUntil(() => acknowledged)
  group.crash(first)
  group.crash(third)
  group.heal()
  const { commit, lastIndex } = group.replica(second).status()
  return { group, first, second, third, commit, lastIndex }
}

describe('a replica whose group is abandoned', () => {
  it('applies everything in its log, whether it knows the entries to be committed or not', () => {
    const { group, second, commit, lastIndex } = leftAlone()
    expect(lastIndex).toBeGreaterThan(commit)
    expect(group.replica(second).getRow(`entry/${lastIndex}`)).toBeUndefined()
    expect(group.replica(second).abandon()).toBe(false)
    group.settle()
    expect(group.replica(second).abandon()).toBe(true)
    expect(group.replica(second).getRow(`entry/${lastIndex}`)?.toString()).toBe('acknowledged')
  })

  it('takes no part in the group, and never changes again', () => {
    const { group, first, second, third, lastIndex } = leftAlone()
    group.replica(second).abandon()
    group.settle()
    const said: number[] = []
    group.lose = ({ from }) => {
      if (from === second) said.push(from)
      return false
    }
    group.start(first)
    group.start(third)
    group.passUntil(() => [first, third].some(id => group.replica(id).leading()))
    group.write(['without it'])
    group.pass(3_000)
    expect(said).toEqual([])
    expect(group.replica(second).status().lastIndex).toBe(lastIndex)
    expect(group.propose(second, 'no', () => {})).toBe('notLeader')
    expect(group.replica(second).read(() => {})).toBe('notLeader')
  })

  it('stops leading', () => {
    const group = new ReplicaGroup()
    group.write(['a'])
    const { id } = group.leader()
    group.replica(id).abandon()
    group.settle()
    expect(group.replica(id).leading()).toBe(false)
    expect(group.leader(id).id).not.toBe(id)
  })

  it('provides no data when its database is lost, and waits for it', () => {
    const { group, second } = leftAlone()
    group.crash(second)
    group.replaceDisk(second, group.node(second).disk.wipe('gone'))
    group.start(second)
    group.replica(second).abandon()
    group.settle()
    expect(group.replica(second).abandon()).toBe(false)
  })

  it('does the same after a restart and another call', () => {
    const { group, second, lastIndex } = leftAlone()
    group.replica(second).abandon()
    group.settle()
    group.crash(second)
    group.start(second)
    group.replica(second).abandon()
    group.settle()
    expect(group.replica(second).abandon()).toBe(true)
    expect(group.replica(second).getRow(`entry/${lastIndex}`)?.toString()).toBe('acknowledged')
  })
})

describe('a replica that continues its group alone', () => {
  it('replaces its uncommitted entries, survives a restart, and heals a kept replica', () => {
    const { group, second, third } = leftAlone()
    group.crash(second)
    group.start(second)
    let durable = false
    const refounding = {
      learners: [third],
      term: 40,
      index: 1_000,
      keepsTail: false,
      data: () => Buffer.from('again')
    }
    group.replica(second).refound(refounding, () => {
      durable = true
    })
    expect(group.replica(second).refound(refounding, () => {})).toBe(false)
    group.passUntil(() => durable)
    group.crash(second)
    group.start(second)
    group.start(third)
    group.write(['after'])
    const { term, membership, lastIndex } = group.replica(second).status()
    expect(term).toBeGreaterThan(40)
    expect(membership).toEqual({ voters: [second], outgoing: [], learners: [third] })
    group.passUntil(() => group.replica(third).status().applied === lastIndex)
    expect(group.replica(third).getRow('entry/1002')?.toString()).toBe('again')
    expect(group.rows(third, lastIndex)).toEqual(group.rows(second, lastIndex))
  })

  it('is not a sole founder that has lost its disk after the group has grown', () => {
    const group = new ReplicaGroup({ founders: [1] })
    group.write(['first'])
    for (const target of [
      { voters: [1], learners: [2, 3] },
      { voters: [1, 2, 3], learners: [] }
    ]) {
      group.replica(1).changeMembers(target)
      group.pass(1_000)
    }
    group.crash(1)
    group.replaceDisk(1, new MemoryDisk())
    group.cut(1)
    group.start(1)
    group.pass(2_000)
    expect(group.replica(1).status()).toMatchObject({ role: 'follower', lastIndex: 0 })
    group.heal()
    group.passUntil(() => group.replica(1).getRow('entry/2')?.toString() === 'first')
  })
})
