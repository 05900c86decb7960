import { silentLog } from '@ringset/base'
import { observerEndpoint } from '@ringset/protocol'
import type { TableView } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { IsolationGuard } from './isolation-guard.ts'

/** The letter in a node id identifies its machine. The guard runs on a1. */
it.each([
  ['no node', 'a1 b1 c1', '', true],
  ['only its own machine', 'a2 b1 c1', 'a2', true],
  ['another machine, even without a majority', 'a1 b1 c1 d1 e1', 'c1', false],
  ['no other machine, but has a majority', 'a1 a2 b1', 'a2', false],
  ['nobody, as the only node', 'a1', '', false]
])('a node that reaches %s', (_, voters, reached, isIsolated) => {
  const routers = voters
    .split(' ')
    .map(nodeId => ({ nodeId, address: [...nodeId].join(':'), role: 'voter' }))
  const view = { table: { arbiters: [], sets: [{ routers, transfers: [], logics: [] }] } }
  let nowMs = 0
  const network = {
    nodeId: 'a1',
    view: () => view as unknown as TableView,
    reaches: (endpoint: string) => endpoint === observerEndpoint(reached),
    interest: () => {},
    nowMs: () => nowMs,
    lagMs: () => 0
  }
  const guard = new IsolationGuard(network, 'a:1', silentLog)
  expect(guard.check()).toBe(false)
  nowMs = 1_000
  expect(guard.check()).toBe(isIsolated)
  network.reaches = () => true
  expect(guard.check()).toBe(false)

  // Links that open and close again do not end the isolation.
  const states = [false, true, false, true, true, true, true, true, true].map(isOpen => {
    nowMs += 1_000
    network.reaches = endpoint => isOpen || endpoint === observerEndpoint(reached)
    return guard.check()
  })
  expect(states).toEqual([false, ...Array(7).fill(isIsolated), false])
})
