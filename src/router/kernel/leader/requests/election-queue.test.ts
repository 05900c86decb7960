import { codeOf } from '@ringset/test/support/codes.ts'
import { oneSetTable } from '@ringset/test/support/router-table.ts'
import { appendPayload, RouterWorld } from '@ringset/test/support/router-world.ts'
import { beforeEach, describe, expect, it } from 'vitest'

const first = 'router/s1/1'
const second = 'router/s1/2'

describe('Requests that arrive during an election', () => {
  let world: RouterWorld

  beforeEach(() => {
    world = new RouterWorld(oneSetTable(), ['s1'])
  })

  function post(to: string, clientMsgId: number, text = 'hi'): number {
    const payload = appendPayload('ann', 'bob', clientMsgId, text)
    const sequence = world.post(to, 'APPEND', payload, world.sessionHeader('ann', 'bob'))
    world.settle()
    return sequence
  }

  function silent(sequence: number): boolean {
    return !world.outside.some(({ packet }) => packet.sequence === sequence)
  }

  it('are executed by the replica that wins, in their order', () => {
    world.lead('s1', 0)
    const sequences = [1, 2, 3].map(clientMsgId => post(second, clientMsgId))
    world.pass(100)
    expect(sequences.every(silent)).toBe(true)
    world.lead('s1', 2)
    expect(sequences.map(sequence => world.answer(sequence).payload)).toMatchObject([
      { msgid: 1 },
      { msgid: 2 },
      { msgid: 3 }
    ])
  })

  it('are forwarded by one that loses, as soon as it knows the leader', () => {
    world.lead('s1', 0)
    const sequence = post(first, 1)
    world.lead('s1', 2)
    const refused = world.answer(sequence)
    expect(codeOf(refused)).toBe('NOT_LEADER')
    expect(refused.payload).toMatchObject({ hint: { replicaId: 2 } })
  })

  it('are refused when it takes long', () => {
    world.lead('s1', 0)
    const sequence = post(first, 1)
    world.pass(190)
    expect(silent(sequence)).toBe(true)
    world.pass(20)
    expect(codeOf(world.answer(sequence))).toBe('NO_LEADER')
  })

  it('wait up to a total size of their messages', () => {
    world.lead('s1', 0)
    const large = 'x'.repeat(1024 * 1024)
    const waiting = Array.from({ length: 8 }, (_, i) => post(first, i + 1, large))
    expect(waiting.every(silent)).toBe(true)
    expect(codeOf(world.answer(post(first, 9)))).toBe('NO_LEADER')
    world.pass(210)
    expect(silent(post(first, 10))).toBe(true)
  })

  it('are refused immediately when there has been no leader for long, and above a limit', () => {
    world.lead('s1', 0)
    const waiting = Array.from({ length: 1_024 }, (_, i) => post(first, i + 1))
    expect(waiting.every(silent)).toBe(true)
    expect(codeOf(world.answer(post(first, 2_000)))).toBe('NO_LEADER')
    world.pass(510)
    expect(codeOf(world.answer(post(first, 2_001)))).toBe('NO_LEADER')
  })
})
