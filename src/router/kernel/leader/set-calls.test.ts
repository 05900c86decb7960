import type { ErrorCode } from '@ringset/base'
import { answer, errorPayload, type LeaderHint } from '@ringset/protocol/packets'
import type { TableView } from '@ringset/routing-table'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { describe, expect, it } from 'vitest'
import { LeaderHints } from './leader-hints.ts'
import { SetCalls, SetLinks } from './set-calls.ts'

const routers = [1, 2, 3].map(replicaId => ({ replicaId, nodeId: `n${replicaId}` }))
const leader = 'router/s2/1'

function calling({ isLinked = true, nodeId = 'own' } = {}) {
  const env = new FakeRoleEnv('router/s1/1')
  env.view = () => ({ epoch: 1, set: () => ({ routers }) }) as unknown as TableView
  const calls = new SetCalls(env, new LeaderHints(), nodeId, new SetLinks())
  calls.onPeer(leader, isLinked)
  const results: unknown[] = []
  const call = () => {
    calls.send('s2', 'LOOKUP', { uids: [] }, {}, result => results.push(result))
    return env.take()[0]!
  }
  const wait = (forMs: number) => {
    for (const untilMs = env.now + forMs; env.now < untilMs;) {
      env.now += 100
      calls.tick(env.now)
    }
    return env.take()
  }
  const refuseInquiry = (code: ErrorCode, hint?: LeaderHint) => {
    const { to, packet } = wait(1_000)[0]!
    calls.onAnswer(to, { ...answer(packet, 'ERROR', { ...errorPayload(code), hint }), term: 2 })
  }
  return { calls, results, call, wait, refuseInquiry }
}

describe('a call to another set that is late', () => {
  it('is not repeated while its replica leads, and its answer counts', () => {
    const { calls, results, call, wait, refuseInquiry } = calling()
    const { packet } = call()
    refuseInquiry('NOT_LEADER', { setId: 's2', replicaId: 1, term: 1 })
    expect(wait(3_000).map(({ to }) => to)).toEqual(['router/s2/3', 'router/s2/2', 'router/s2/3'])
    calls.onAnswer(leader, answer(packet, 'LOOKUP_OK', { users: [] }))
    expect(results).toEqual([{ users: [] }])
  })

  it.each([
    { code: 'NOT_LEADER', hint: { setId: 's2', replicaId: 3, term: 2 }, next: 'router/s2/3' },
    { code: 'MOVED', hint: undefined, next: 'router/s2/2' }
  ] as const)('ends when another replica leads: $code', ({ code, hint, next }) => {
    const { results, call, refuseInquiry } = calling()
    call()
    refuseInquiry(code, hint)
    expect(results).toEqual(['redirected'])
    expect(call().to).toBe(next)
  })

  it('fails when its link breaks, or has not opened within a second', () => {
    const linked = calling()
    linked.call()
    linked.calls.onPeer(leader, false)
    expect(linked.results).toEqual(['failed'])
    const unlinked = calling({ isLinked: false })
    unlinked.call()
    unlinked.wait(1_000)
    expect(unlinked.results).toEqual(['failed'])
  })

  it('gets the full time from a router in the same process, to which no link opens', () => {
    const { call, wait, results } = calling({ isLinked: false, nodeId: 'n1' })
    call()
    wait(9_000)
    expect(results).toEqual([])
  })

  it('fails after 10 s, and the next one has twice the time', () => {
    const { results, call, wait } = calling()
    call()
    wait(9_900)
    expect(results).toEqual([])
    wait(100)
    expect(results).toEqual(['failed'])
    expect(call().packet.deadlineMs).toBe(20_000)
  })
})
