import { wholeClusterConfig } from '@ringset/operations/launch'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

// Node.js opens more than 100 files at once while it loads the program.
const descriptors = 180
const clientCount = 280

describe(`nodes that may open ${descriptors} files, with ${clientCount} clients`, () => {
  let cluster: TestCluster
  beforeAll(async () => {
    const { sets, nodes } = await wholeClusterConfig(['s1'])
    const settings = { sets, nodes, limits: { sendBytesPerSecondPerUser: 0 } }
    const enter = () => ['sh', '-c', `ulimit -n ${descriptors} && exec "$0" "$@"`]
    cluster = await TestCluster.start(settings, { enter })
  })
  afterAll(() => cluster.close())

  it('reject excess clients, and keep their databases, peers and control ports', async () => {
    const pids = cluster.pids()
    const refused = new Set<string>()
    const online = new Set<BasicClient>()
    const clients = Array.from({ length: clientCount }, (_, i) => {
      const client = cluster.client(`user-${i}`)
      client.on('state', ({ state, error }) => {
        if (state === 'connected') online.add(client)
        else online.delete(client)
        if (error?.code === 'TOO_MANY_CONNECTIONS') refused.add(client.uid)
      })
      client.connect().catch(() => {})
      return client
    })
    await eventually('all are online or refused', 60_000, () => {
      return clients.every(client => online.has(client) || refused.has(client.uid))
    })
    expect(online.size).toBeGreaterThan(20)
    expect(refused.size).toBeGreaterThan(20)

    const sender = [...online][0]!
    const text = 'x'.repeat(60_000)
    // More than a write buffer, so that LevelDB opens new files.
    for (let n = 1; n <= 160; n++) await sender.send({ to: 'somebody' }, text)
    expect((await cluster.status()).nodes.map(({ state }) => state)).toEqual(
      cluster.cluster.config.nodes.map(() => 'running')
    )
    expect(cluster.pids()).toEqual(pids)

    const waiting = clients.filter(client => !online.has(client))
    await Promise.all([...online].map(client => client.close()))
    await eventually('others take the places', 60_000, () => {
      return waiting.filter(client => online.has(client)).length > 20
    })
  })
})
