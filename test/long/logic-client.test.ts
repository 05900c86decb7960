import { p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { defaultRouteOptions } from '../../src/route-client/route-types.ts'
import { benchmark } from '../support/benchmark.ts'
import { eventually } from '../support/eventually.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { TestCluster } from '../support/test-cluster.ts'

const deadlineMs = hangTimeoutMs(30_000)

// Stalled leaders and outdated tables cause hops too. The tests of `RouteClient` and the scenario
// `routing-cases` count those in virtual time.
describe('a logic client', () => {
  let cluster: TestCluster
  /** A conversation with its home in each set. */
  let sessions: Record<string, { session: string; uid: string }>
  let clientMsgId = 0

  beforeAll(async () => {
    // No leader may change, even on a busy machine.
    cluster = await TestCluster.startWithOneArbiter({
      raft: { electionMinMs: 5_000, balanceAfterMs: 0 },
      presence: { transferLeaseMs: 20_000 }
    })
    sessions = {}
    for (const set of ['s1', 's2']) {
      const [uid, other] = await cluster.usersOf(set, 2)
      sessions[set] = { session: p2pSession(uid!, other!), uid: uid! }
    }
  })
  afterAll(() => cluster?.close())

  /**
   * Sends one append to the set. Returns the number of packets beyond one, or undefined if the call
   * took so long that a timeout may have caused some.
   */
  async function extraHops(client: LogicClient, set: string): Promise<number | undefined> {
    await client.ready()
    const startMs = performance.now()
    const before = client.counters.extraHops
    const message = {
      deviceId: 'logic',
      clientMsgId: ++clientMsgId,
      body: Buffer.from('x')
    }
    await client.append({ ...sessions[set]!, ...message })
    if (performance.now() - startMs >= defaultRouteOptions.firstAttemptMs) return undefined
    return client.counters.extraHops - before
  }

  it('without a table needs at most one hop more, whatever node it is pointed at', async () => {
    for (const { id } of cluster.cluster.config.nodes) {
      for (const set of ['s1', 's2']) {
        const [first, second] = await eventually('two calls are fast', 30_000, async () => {
          const client = cluster.logicClient({ addresses: [cluster.peerAddress(id)], deadlineMs })
          const hops = [await extraHops(client, set), await extraHops(client, set)]
          await client.close()
          return !hops.includes(undefined) && hops
        })
        expect(first, `${set} through ${id}`).toBeLessThanOrEqual(1)
        expect(second, `${set} again`).toBe(0)
      }
    }
  })

  it('accepts 5,000 simultaneous calls without a table', async () => {
    const client = cluster.logicClient({ deadlineMs })
    const calls = Array.from({ length: 5_000 }, (_, i) =>
      client.append({ ...sessions[i % 2 === 0 ? 's1' : 's2']!, body: 'x' })
    )
    const msgids = (await Promise.all(calls)).map(({ msgid }) => msgid)
    expect(new Set(msgids).size).toBeGreaterThanOrEqual(2_500)
    benchmark('extra hops of 5,000 calls', client.counters.extraHops, 100)
  })
})
