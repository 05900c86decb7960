import type { RingsetError } from '@ringset/base'
import { ReplicaGroup } from '@ringset/raft/testing'
import { describe, expect, it } from 'vitest'
import { RaftGroupOperator } from './raft-group-operator.ts'

/** A group in virtual time. Time advances while an operation waits. */
function operated(): { group: ReplicaGroup; at: (id: number) => RaftGroupOperator } {
  const group = new ReplicaGroup()
  const at = (id: number) =>
    new RaftGroupOperator(group.replica(id), {
      nowMs: () => group.nowMs,
      wake: () => {},
      pause: async () => group.pass(10)
    })
  return { group, at }
}

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'no error',
    (error: RingsetError) => error.code
  )

const words = (count: number, prefix: string) => Array.from({ length: count }, (_, i) => prefix + i)

/** Adds a fourth replica, makes it a voter, and returns its number. */
async function grown(group: ReplicaGroup, at: (id: number) => RaftGroupOperator): Promise<number> {
  const id = group.addNode()
  await at(group.leader().id).change('add', id)
  group.pass(500)
  await at(group.leader().id).change('promote', id)
  return id
}

describe('handing leadership over', () => {
  it('ends when the new leader is ready, and reports the time without a leader', async () => {
    const { group, at } = operated()
    group.write(['a'])
    const before = group.leader()
    const to = group.follower().id
    const report = await at(before.id).handOver(to)
    expect(report).toMatchObject({ from: before.id, to, term: group.replica(to).term() })
    expect(report.gapMs).toBeGreaterThan(0)
    expect(report.gapMs).toBeLessThan(100)
    expect(group.leader().id).toBe(to)
    group.write(['b'])
  })

  it('does not end before the new leader can commit', async () => {
    const { group, at } = operated()
    group.write(['a'])
    const { id } = group.leader()
    const to = group.follower().id
    group.lose = message => message.type === 'appendAnswer' && message.to === to
    expect(await codeOf(at(id).handOver(to))).toBe('HAND_OVER_FAILED')
    expect(group.replica(id).leader()).toBe(to)
  })

  it('to the leader itself changes nothing', async () => {
    const { group, at } = operated()
    const { id, replica } = group.leader()
    const term = replica!.term()
    expect(await at(id).handOver(id)).toEqual({ from: id, to: id, term, gapMs: 0 })
    expect(group.leader().id).toBe(id)
  })

  it('keeps the leader after a failure', async () => {
    const { group, at } = operated()
    group.write(['a'])
    const { id } = group.leader()
    group.lose = ({ type }) => type === 'timeoutNow'
    expect(await codeOf(at(id).handOver(undefined))).toBe('HAND_OVER_FAILED')
    group.heal()
    expect(group.leader().id).toBe(id)
    group.write(['b'])
  })
})

describe('a fourth replica', () => {
  it('becomes a learner, a voter and the leader, and replaces an old one', async () => {
    const { group, at } = operated()
    group.write(words(50, 'a'))
    const old = group.leader().id
    const id = group.addNode()
    expect(await at(old).change('add', id)).toEqual({
      changed: true,
      voters: [1, 2, 3],
      learners: [id]
    })
    expect(await at(old).change('add', id)).toMatchObject({ changed: false, learners: [id] })
    group.pass(500)
    expect(await at(old).change('promote', id)).toMatchObject({ voters: [1, 2, 3, id] })
    expect(await at(old).handOver(id)).toMatchObject({ to: id })
    group.write(words(50, 'b'))
    expect(await at(id).change('remove', old)).toMatchObject({ changed: true, learners: [] })
    expect(group.replica(id).status().membership.voters).not.toContain(old)
    expect(await at(id).change('remove', old)).toMatchObject({ changed: false })
    // The group again tolerates one failure in three, without the removed replica.
    group.crash(group.nodes.find(node => node.id !== id && node.id !== old)!.id)
    group.cut(old)
    group.write(['after'])
  })

  it('becomes a voter only after it has caught up', async () => {
    const { group, at } = operated()
    const { id } = group.leader()
    const fourth = group.addNode()
    group.cut(fourth)
    for (let i = 0; i < 5; i++) group.write(words(50, `x${i}-`))
    await at(id).change('add', fourth)
    expect(await codeOf(at(id).change('promote', fourth))).toBe('REPLICA_BEHIND')
    group.pass(1_000)
    expect(await codeOf(at(id).change('promote', fourth))).toBe('REPLICA_DOWN')
    group.heal()
    group.pass(1_000)
    expect(await at(id).change('promote', fourth)).toMatchObject({ changed: true })
  })

  it('does not disturb the others after its removal', async () => {
    const { group, at } = operated()
    const id = await grown(group, at)
    const { id: leader, replica } = group.leader()
    // The replica does not receive the log entry that removes it.
    group.cut(id)
    await at(leader).change('remove', id)
    group.heal()
    const term = replica!.term()
    group.pass(5_000)
    expect(group.leader().id).toBe(leader)
    expect(replica!.term()).toBe(term)
    expect(group.replica(id).leading()).toBe(false)
  })
})

describe('a change', () => {
  it('without a majority fails, and completes when the majority is back', async () => {
    const { group, at } = operated()
    const { id } = group.leader()
    const fourth = group.addNode()
    const others = [1, 2, 3].filter(other => other !== id)
    group.lose = ({ from, to }) => others.includes(from) || others.includes(to)
    const code = await codeOf(at(id).change('add', fourth))
    // A leader that gets no responses steps down.
    expect(code).toBe('PROPOSAL_DROPPED')
    group.heal()
    const next = group.leader().id
    await at(next).change('add', fourth)
    expect(group.replica(next).status().membership.learners).toEqual([fourth])
  })

  it('is rejected by followers', async () => {
    const { group, at } = operated()
    group.leader()
    expect(await codeOf(at(group.follower().id).change('remove', 1))).toBe('NOT_LEADER')
    expect(await codeOf(at(group.follower().id).handOver(undefined))).toBe('NOT_LEADER')
  })
})
