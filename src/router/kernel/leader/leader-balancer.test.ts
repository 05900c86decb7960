import { getOrInsert } from '@ringset/base/collections'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'
import { LeaderBalancer } from './leader-balancer.ts'
import { Tasks } from './tasks.ts'

it('doubles its wait after each transfer, although each transfer ends the term', () => {
  const env = new FakeRoleEnv('router/s1/1')
  const table = twoSetTable()
  env.view = () => table
  const home = table.set('s1')!.routers.find(({ replicaId }) => replicaId === 2)!
  const options = { afterMs: 3_000, leaders: () => [], homeNodes: [home.nodeId] }
  const progress = [{ id: 2, match: 0, state: 'replicate', reachable: true, willing: true }]
  const membership = { voters: [1, 2, 3] }
  const status = () => ({ membership, progress, commit: 0, lastIndex: 0, handingOverTo: 0 })
  const kept = new Map<unknown, unknown>()
  const lasting = (create: () => unknown) => getOrInsert(kept, create, create)

  const termsMs = [1, 2, 3].map(() => {
    const startMs = env.now
    const tasks = new Tasks(env, () => true)
    let isLeading = true
    const handOverLeadership = (): void => {
      isLeading = false
    }
    const replica = { status, comparison: () => ({}), handOverLeadership }
    const term = { env, setId: 's1', replicaId: 1, replica, lasting }
    tasks.add(new LeaderBalancer(term as never, options))
    for (; isLeading && env.now < startMs + 60_000; env.now += 100) tasks.tick(env.now)
    return env.now - startMs - 100
  })
  expect(termsMs).toEqual([3_000, 6_000, 12_000])
})
