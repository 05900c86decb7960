import { join } from 'node:path'
import { dataFolder } from '@ringset/control/config'
import { wholeClusterConfig } from '@ringset/operations/launch'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { flipBit, levelFiles } from '../contract/level-damage.ts'
import { eventually } from '../support/eventually.ts'
import { TestCluster } from '../support/test-cluster.ts'

const mib = 1024 * 1024
const healedWithinMs = 120_000

describe('flipped bits on the disk of a running node', () => {
  let cluster: TestCluster

  beforeAll(async () => {
    const { sets, nodes } = await wholeClusterConfig(['s1'])
    // The scrubber reads all files within seconds.
    const storage = { scrubMs: 2_000 }
    // At the default rate of a user, filling the write buffer would take minutes.
    const limits = { sendBytesPerSecondPerUser: 0 }
    cluster = await TestCluster.start({ sets, nodes, storage, limits })
  })
  afterAll(() => cluster?.close())

  async function flipFiveBits(node: string): Promise<void> {
    const directory = join(dataFolder(cluster.directory).nodeFolder(node), 'db')
    const table = await eventually('a table', 20_000, () => levelFiles(directory, '.ldb')[0])
    for (let bit = 0; bit < 5; bit++) flipBit(table, 1_000 + 3 * bit)
  }

  /**
   * LevelDB aborts the process when a compaction parses a damaged block before the scrub or a read
   * finds it. The test then restarts the node, as a supervisor would.
   */
  async function healed(node: string): Promise<void> {
    const count = (event: string): number =>
      cluster.logs([node], 10 * mib).split(`"${event}"`).length - 1
    await eventually(`${node} is healed`, healedWithinMs, async () => {
      if (!cluster.cluster.isRunning(node)) await cluster.cluster.startNode(node)
      return count('replica_healed') > 0
    })
    expect(count('storage_set_aside')).toBe(1)
  }

  it('are detected, and repaired from other replicas without loss', async () => {
    const [ann, bob] = (await cluster.usersOf('s1', 2)) as [string, string]
    const client = cluster.client(ann)
    await client.connect()
    const receiver = cluster.client(bob)
    const received: string[] = []
    receiver.on('message', async ({ body }) => {
      received.push(Buffer.from(body).toString())
    })
    await receiver.connect()
    const sent: string[] = []
    let going = true
    const send = async (text: string): Promise<void> => {
      expect((await client.send({ to: bob }, text)).msgid).toBe(sent.length + 1)
      sent.push(text)
    }
    for (let i = 0; i < 170; i++) await send(`${i} ${'.'.repeat(60_000)}`)
    const sending = (async () => {
      while (going) {
        const before = sent.length
        await send(`${before}`)
        await eventually('bob has it', 60_000, () => received.length > before)
      }
    })()

    // An arbiter writes little data, which becomes a table file only at its next start.
    const arbiter = (await cluster.status()).arbiter.leader!
    await cluster.cluster.killNode(arbiter)
    await cluster.cluster.startNode(arbiter)
    const leader = await cluster.leader('s1')
    const follower = cluster.routerNodes('s1').find(id => id !== leader)!
    for (const nodes of [[follower, arbiter], [leader]]) {
      await Promise.all(nodes.map(flipFiveBits))
      await Promise.all(nodes.map(healed))
    }
    going = false
    await sending
    await eventually('bob has everything', 60_000, () => received.length >= sent.length)
    expect(received).toEqual(sent)
  })
})
