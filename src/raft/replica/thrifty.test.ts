import { describe, expect, it } from 'vitest'
import { ReplicaGroup } from '../testing/replica-group.ts'

/** A group just after a heartbeat, in which the spare follower lacks the last entries. */
function steadyGroup(seed: number) {
  const group = new ReplicaGroup({ seed, thrifty: true })
  group.pass(2_000)
  const leader = group.replica(1).leader()
  const status = (id: number) => group.replica(id).status()
  const propose = (): void => {
    group.replica(leader).propose(Buffer.from('x'), () => {})
    group.settle()
  }
  for (let i = 0; i < 3; i++) propose()
  const [spare = 0, needed = 0] = [1, 2, 3]
    .filter(id => id !== leader)
    .sort((a, b) => status(a).lastIndex - status(b).lastIndex)
  expect(status(spare).lastIndex).toBeLessThan(status(leader).commit)
  return { group, leader, spare, needed, status, propose }
}

describe.each([1, 2, 3])('a thrifty leader, seed %i', seed => {
  it('commits with two packets, and completes the others with its heartbeat', () => {
    const { group, leader, spare, needed, status, propose } = steadyGroup(seed)
    const sent: string[] = []
    group.lose = ({ type, to }) => sent.push(`${type} ${to}`) < 0
    propose()
    expect(sent).toEqual([`append ${needed}`, `appendAnswer ${leader}`])
    const { commit, lastIndex } = status(leader)
    expect(commit).toBe(lastIndex)
    group.pass(50)
    expect([status(spare).applied, status(needed).applied]).toEqual([commit, commit])
  })

  it('uses the spare follower in the next tick if the other one is silent, and stays with it', () => {
    const { group, leader, needed, status, propose } = steadyGroup(seed)
    group.cut(needed)
    propose()
    group.pass(10)
    expect(status(leader).commit).toBe(status(leader).lastIndex)
    propose()
    expect(status(leader).commit).toBe(status(leader).lastIndex)
  })

  it('is replaced without a tick, even if the spare follower campaigns first', () => {
    const { group, leader, spare, needed, status, propose } = steadyGroup(seed)
    if (spare > needed) {
      group.cut(needed)
      propose()
      group.pass(10)
      propose()
      group.heal()
    }
    const { commit } = status(leader)
    group.crash(leader)
    for (const id of [spare, needed]) group.replica(id).peer(leader, false, true)
    group.settle()
    const successor = Math.max(spare, needed)
    expect(group.replica(successor).leading()).toBe(true)
    expect(status(successor).commit).toBe(commit + 1)
  })

  it('hands over to the spare follower without a tick', () => {
    const { group, leader, spare } = steadyGroup(seed)
    group.replica(leader).handOverLeadership(spare)
    group.settle()
    expect(group.replica(spare).leading()).toBe(true)
  })
})
