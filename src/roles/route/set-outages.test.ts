import { expect, it } from 'vitest'
import { hint, RouteBench } from '../../../test/support/route-bench.ts'
import { routerEndpoint } from '../../protocol/endpoint.ts'
import { answer } from '../../protocol/packets/packet.ts'

/** Makes the table show this number of the three routers as down. */
function markDown(bench: RouteBench, count: number): RouteBench {
  const table = bench.view.table!
  const sets = table.sets.map(set => ({
    ...set,
    routers: set.routers.map((router, i) => ({
      ...router,
      bootId: 1,
      state: i < count ? 'down' : 'up'
    }))
  }))
  const { view } = bench
  bench.view = new Proxy(view, {
    get: (_, name: 'table' | 'slotOf') =>
      name === 'table' ? changed : (view[name].bind?.(view) ?? view[name])
  })
  const changed = { ...table, sets }
  bench.client.onTable()
  return bench
}

it('refuses requests for a set that is down at once, and keeps a sent one in doubt', () => {
  const bench = markDown(new RouteBench(), 2)
  bench.append()
  bench.pass(1_100)
  bench.take()
  bench.append()
  bench.pass(20)
  expect(bench.results).toMatchObject([{ code: 'TIMEOUT' }, { code: 'SET_UNAVAILABLE' }])
  expect(bench.take().filter(({ packet }) => packet.kind === 'APPEND')).toEqual([])
  expect(bench.client.counters.pending).toBe(0)
  expect(markDown(bench, 1).client.isDown('s1')).toBe(false)
})

it('uses a set that answers, whatever an outdated table says', () => {
  const bench = markDown(new RouteBench(), 3)
  bench.pass(1_500)
  expect(bench.client.isDown('s1')).toBe(true)
  for (let i = 0; i < 30; i++) {
    for (const { to, packet } of bench.take()) {
      bench.client.onPacket(to, answer(packet, 'LOOKUP_OK', { users: [] }, 4))
    }
    bench.pass(100)
    expect(bench.client.isDown('s1')).toBe(false)
  }
})

it('a set is down also if its idle leader was lost, and the probes wait behind other requests', () => {
  const bench = new RouteBench()
  bench.client.learn(hint(1, 4))
  bench.client.onPeer(routerEndpoint('s1', 1), false)
  for (let i = 0; i < 3; i++) bench.append()
  markDown(bench, 3).pass(1_100)
  expect(bench.client.isDown('s1')).toBe(true)
})
