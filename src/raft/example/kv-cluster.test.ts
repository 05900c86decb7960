import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { KvCluster } from './kv-cluster.ts'

describe('the example key-value store', () => {
  let directory: string
  let cluster: KvCluster
  const statusOf = (id: number) => cluster.nodes.get(id)!.replica.status()

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'raft-example-'))
    cluster = new KvCluster(directory)
    await cluster.start(1, 2, 3)
    await cluster.put('a', '1')
  })

  afterEach(async () => {
    await cluster.kill(1, 2, 3)
    rmSync(directory, { recursive: true })
  })

  it('survives the loss of its leader, which then restarts from its disk', async () => {
    const killed = await cluster.leader()
    const { applied } = statusOf(killed)
    const interrupted = cluster.put('b', '2')
    await cluster.kill(killed)
    expect(await cluster.get('a')).toBe('1')
    await interrupted
    await cluster.put('a', '3')
    expect([await cluster.get('a'), await cluster.get('b')]).toEqual(['3', '2'])

    await cluster.start(killed)
    // No message has reached it yet, so these entries are from its disk.
    expect(statusOf(killed).lastIndex).toBeGreaterThanOrEqual(applied)
    await expect.poll(() => statusOf(killed).quarantined).toBe(false)

    // With another replica down, every quorum needs the restarted one.
    await cluster.kill((killed % 3) + 1)
    await cluster.put('c', '4')
    expect([await cluster.get('a'), await cluster.get('c')]).toEqual(['3', '4'])
  })

  it('keeps acknowledged writes when all replicas restart', async () => {
    await cluster.kill(1, 2, 3)
    await cluster.start(1, 2, 3)
    expect([await cluster.get('a'), await cluster.get('b')]).toEqual(['1', undefined])
  })

  it('serves no read from a leader that has lost its majority', async () => {
    const leader = await cluster.leader()
    await cluster.kill(...[1, 2, 3].filter(id => id !== leader))
    expect(await cluster.nodes.get(leader)!.get('a')).toBe(false)
  })

  it('applies a retried write once', async () => {
    const put = async () => {
      const leader = cluster.nodes.get(await cluster.leader())!
      return leader.put({ requestId: 'retried', key: 'a', value: '2' })
    }
    await expect.poll(put).toBe(true)
    await cluster.put('a', '3')
    await expect.poll(put).toBe(true)
    expect(await cluster.get('a')).toBe('3')
  })
})
