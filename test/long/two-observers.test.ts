import { setTimeout as pause } from 'node:timers/promises'
import { dataFolder } from '@ringset/control/config'
import { logTail } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

/** Longer than any stall of a busy machine. The scenario tests use the default, in virtual time. */
const downAfterMs = 15_000
const cutMs = 3 * downAfterMs
const sampleMs = 100
const unseen = { flapMs: 0, delayMs: 0, jitterMs: 0, lossShare: 0, bytesPerSecond: 0 }
const noOther = { isolatedGroups: [], disk: undefined, clockOffsetMs: 0, pressure: undefined }

let cluster: TestCluster

beforeAll(async () => {
  cluster = await TestCluster.start({
    cluster: { name: 'observers', faultControl: true },
    // The observers' answers need a detour, which must be found within `downAfterMs`.
    arbiter: { announceMs: 200, downAfterMs },
    // The leader must not change, even on a busy machine.
    raft: { electionMinMs: 5_000 },
    presence: { transferLeaseMs: 20_000 }
  })
})
afterAll(() => cluster?.close())

/** The states of all processes of a node in the newest table. */
async function statesOf(nodeId: string): Promise<string[]> {
  const { table } = await cluster.cluster.control.sample()
  return (table?.sets ?? [])
    .flatMap(({ transfers, logics, routers }) => [...transfers, ...logics, ...routers])
    .filter(entry => entry.nodeId === nodeId)
    .map(({ state }) => state)
}

const leadingArbiter = async (): Promise<string | null> => (await cluster.status()).arbiter.leader

it('a node without a path to the leading arbiter stays in the table until it ends', async () => {
  const leader = await eventually('the arbiters have a leader', 20_000, leadingArbiter)
  const ids = cluster.cluster.config.nodes.map(({ id }) => id)
  const cut = (node: string, peers: string[]) => {
    const links = peers.map(peer => ({
      ...unseen,
      peer,
      address: cluster.peerAddress(peer),
      direction: 'both',
      cut: true
    }))
    return cluster.cluster.control
      .node(node)
      .calls.setFaults({ links, leaseMs: 60_000, ...noOther })
  }
  // No node reaches both directly, so there is no detour.
  await cut(
    's1-a',
    ids.filter(id => !id.startsWith('s1-'))
  )
  await cut(leader, ['s1-b', 's1-c'])
  const endMs = performance.now() + cutMs
  const seen = new Set<string>()
  for (; performance.now() < endMs; await pause(sampleMs)) {
    for (const state of await statesOf('s1-a')) seen.add(state)
  }
  const log = logTail(leader, dataFolder(cluster.directory), 20_000).join('\n')
  expect([...seen]).toEqual(['up'])
  expect(log).toContain('arbiter.node_heard_by_others')

  await cluster.cluster.killNode('s1-a')
  await eventually('the table calls all of it down', 2 * downAfterMs, async () =>
    (await statesOf('s1-a')).every(state => state === 'down')
  )
  expect(await leadingArbiter()).toBe(leader)
})
