import { packet } from '@ringset/protocol/packets'
import { highestLevel, servingLevel } from '@ringset/routing-table'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { expect, it } from 'vitest'
import { firstTable } from './first-table.ts'
import { LevelPoll } from './level-poll.ts'

it('a finalization that has failed has no effect when the missing node returns', () => {
  const env = new FakeRoleEnv('arbiter/1')
  const sets = [{ id: 's1', zone: 'a', weight: 1, routers: [] }]
  const table = firstTable({ clusterId: '0a0000000001', slotCount: 16, sets }, [])
  const level = table.level + 1
  const poll = new LevelPoll(env, {
    knownLevel: level,
    holdsLevel: true,
    nodes: ['n1'],
    roundMs: 500
  })
  const answerAfter = (ms: number) => {
    poll.permit(level)
    env.now += ms
    poll.poll(table, env.now)
    for (const { to, packet: probe } of env.sent.splice(0)) {
      const { bootId, sequence } = probe
      poll.onAnswer(to, packet('PROBE_OK', { bootId: 2, level }, { bootId, sequence }))
    }
    return poll.poll(table, env.now)
  }
  expect(answerAfter(60_000)).toBeUndefined()
  expect(answerAfter(1_000)).toBe(level)
})

it.each([
  [servingLevel - 1, undefined],
  [servingLevel, undefined],
  [highestLevel, servingLevel]
])('beside a node that knows level %i, an old cluster rises unasked to %s', (level, expected) => {
  const env = new FakeRoleEnv('arbiter/1')
  const sets = [{ id: 's1', zone: 'a', weight: 1, routers: [] }]
  const first = firstTable({ clusterId: '0a0000000001', slotCount: 16, sets }, [])
  const table = { ...first, level: servingLevel - 2 }
  const options = { knownLevel: highestLevel, holdsLevel: true, nodes: ['n1'], roundMs: 500 }
  const poll = new LevelPoll(env, options)
  poll.poll(table, env.now)
  const { to, packet: probe } = env.sent[0]!
  const { bootId, sequence } = probe
  poll.onAnswer(to, packet('PROBE_OK', { bootId: 2, level }, { bootId, sequence }))
  expect(poll.poll(table, env.now)).toBe(expected)
})
