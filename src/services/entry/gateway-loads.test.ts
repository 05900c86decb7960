import { answer, packet } from '@ringset/protocol/packets'
import { compileTable } from '@ringset/routing-table/codec'
import { imTable } from '@ringset/test/support/fake-im-table.ts'
import { FakeRoleEnv } from '@ringset/test/support/fake-role-env.ts'
import { expect, it } from 'vitest'
import { GatewayLoads } from './gateway-loads.ts'

function harness() {
  const env = new FakeRoleEnv('balancer/n1')
  env.view = () => imTable(1)
  const loads = new GatewayLoads(env)
  const load = { connections: 10, capacity: 50 }
  return {
    env,
    loads,
    load,
    /** Answers all load queries and returns the gateways that were queried. */
    reply: () =>
      env.sent.splice(0).map(({ to, packet }) => {
        loads.onPacket(to, answer(packet, 'LOAD_OK', load))
        return to
      })
  }
}

it('asks the gateways of the set when a user signs in, but not for each user', async () => {
  const { env, loads, load, reply } = harness()
  const refreshed = Promise.all([loads.refresh('ann'), loads.refresh('ann')])
  const [gateway, ...others] = reply()
  expect(others).toEqual([])
  await refreshed
  const id = gateway!.slice('transfer/'.length)
  expect(loads.of(id)).toEqual(load)
  env.now += 1_999
  await loads.refresh('ann')
  expect(reply()).toEqual([])
  env.now += 1
  const again = loads.refresh('ann')
  expect(reply()).toEqual([gateway])
  await again
})

it('does not wait for a gateway without an answer, whose load is then unknown', async () => {
  const { env, loads, reply } = harness()
  const refreshed = loads.refresh('ann')
  const id = reply()[0]!.slice('transfer/'.length)
  await refreshed
  env.now += 10_000
  await loads.refresh('ann')
  expect(env.sent).toHaveLength(1)
  expect(loads.of(id)).toBeDefined()
  env.now += 1
  expect(loads.of(id)).toBeUndefined()
})

it('forgets a gateway that was removed, and ignores answers that it did not request', async () => {
  const { env, loads, load, reply } = harness()
  const refreshed = loads.refresh('ann')
  const [gateway] = reply()
  await refreshed
  const { table } = imTable(1)
  const sets = table!.sets.map(set => ({ ...set, transfers: [] }))
  env.view = () => compileTable({ ...table!, sets })
  loads.onTable()
  loads.onPacket(gateway!, answer(packet('LOAD', {}), 'LOAD_OK', load))
  expect(loads.of(gateway!.slice('transfer/'.length))).toBeUndefined()
})
