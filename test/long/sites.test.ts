import { expect, it, onTestFinished } from 'vitest'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { TestCluster } from '../support/test-cluster.ts'

it('leaders stay in their home site, and return after its loss', async () => {
  const config = await layoutConfig({ layout: 'three-machines' })
  const cluster = await TestCluster.start({
    ...config,
    nodes: config.nodes.map(node => ({ ...node, zone: node.id })),
    sets: config.sets.map(set => ({ ...set, zone: set.id === 's3' ? 'm1' : 'm2' })),
    entry: {},
    raft: { balanceAfterMs: 500 }
  })
  onTestFinished(() => cluster.close())
  const leaders = async () => (await cluster.status()).sets.map(({ router }) => router.leader)
  await expect.poll(leaders, { timeout: 60_000 }).toEqual(['m2', 'm2', 'm1'])
  await cluster.killLeader('s1')
  await cluster.leader('s1', 'm2')
  await cluster.startAll()
  await expect.poll(leaders, { timeout: 60_000 }).toEqual(['m2', 'm2', 'm1'])
})
