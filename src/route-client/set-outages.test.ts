import { errorCodes } from '@ringset/base'
import { routerEndpoint } from '@ringset/protocol'
import { answer } from '@ringset/protocol/packets'
import { hint, RouteHarness } from '@ringset/test/support/route-harness.ts'
import { expect, it } from 'vitest'

/** Marks `count` of the three routers as down in the table. */
function markDown(harness: RouteHarness, count: number): RouteHarness {
  const table = harness.view.table!
  const sets = table.sets.map(set => ({
    ...set,
    routers: set.routers.map((router, i) => ({
      ...router,
      bootId: 1,
      state: i < count ? 'down' : 'up'
    }))
  }))
  const { view } = harness
  harness.view = new Proxy(view, {
    get: (_, name: 'table' | 'slotOf') =>
      name === 'table' ? changed : (view[name].bind?.(view) ?? view[name])
  })
  const changed = { ...table, sets }
  harness.client.onTable()
  return harness
}

it('refuses requests for a set that is down at once, and keeps a sent one in doubt', () => {
  const harness = markDown(new RouteHarness(), 2)
  harness.append()
  harness.pass(1_100)
  harness.take()
  harness.append()
  harness.pass(20)
  expect(harness.results).toMatchObject([{ code: 'TIMEOUT' }, { code: 'SET_UNAVAILABLE' }])
  expect(harness.take().filter(({ packet }) => packet.kind === 'APPEND')).toEqual([])
  expect(harness.client.counters.pending).toBe(0)
  expect(markDown(harness, 1).client.isDown('s1')).toBe(false)
})

it('uses a set that answers, whatever an outdated table says', () => {
  const harness = markDown(new RouteHarness(), 3)
  harness.pass(1_500)
  expect(harness.client.isDown('s1')).toBe(true)
  for (let i = 0; i < 30; i++) {
    for (const { to, packet } of harness.take()) {
      harness.client.onPacket(to, answer(packet, 'LOOKUP_OK', { users: [] }, 4))
    }
    harness.pass(100)
    expect(harness.client.isDown('s1')).toBe(false)
  }
})

it('a set is down even if its idle leader was lost, and the probes wait behind other requests', () => {
  const harness = new RouteHarness()
  harness.client.learn(hint(1, 4))
  harness.client.onPeer(routerEndpoint('s1', 1), false)
  for (let i = 0; i < 3; i++) harness.append()
  markDown(harness, 3).pass(1_100)
  expect(harness.client.isDown('s1')).toBe(true)
})

it('refuses requests at once while a set says that it is fenced', () => {
  const harness = new RouteHarness()
  const text = 'set s1 is fenced'
  const refusal = {
    code: errorCodes.SET_UNAVAILABLE.number,
    text,
    retryAfterMs: 250,
    hint: undefined
  }
  harness.append()
  for (const { to, packet } of harness.take()) {
    harness.client.onPacket(to, answer(packet, 'ERROR', refusal, 4))
  }
  harness.append()
  harness.pass(20)
  const error = { code: 'SET_UNAVAILABLE', message: text }
  expect(harness.results).toMatchObject([error, error])
  harness.pass(1_000)
  for (const { to, packet } of harness.take()) {
    harness.client.onPacket(to, answer(packet, 'LOOKUP_OK', { users: [] }, 4))
  }
  expect(harness.client.isDown('s1')).toBe(false)
})
