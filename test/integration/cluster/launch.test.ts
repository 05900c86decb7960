import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { RingsetError } from '@ringset/base'
import { type ClusterConfigInput, dataFolder } from '@ringset/control/config'
import {
  freePorts,
  openCluster,
  type RunningCluster,
  startCluster
} from '@ringset/operations/launch'
import { afterEach, describe, expect, it } from 'vitest'
import { bundledScript } from '../../support/bundled-script.ts'
import { builtProgram } from '../../support/test-cluster.ts'

const program = [await bundledScript('test/support/fake-node.ts')]

const folders: string[] = []
const clusters: RunningCluster[] = []

afterEach(async () => {
  for (const cluster of clusters.splice(0)) {
    await cluster.stopAll({ timeoutMs: 0 })
    cluster.close()
  }
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true })
})

function freshFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-launch-'))
  folders.push(folder)
  return folder
}

/** Two nodes: all roles on the first one, and a second router replica on the other. */
async function twoNodes(first: string, second: string): Promise<ClusterConfigInput> {
  const [a, b, c, d, e] = (await freePorts(5)) as [number, number, number, number, number]
  return {
    cluster: { name: 'fake' },
    sets: [{ id: 's1' }],
    nodes: [
      {
        id: first,
        peerPort: a,
        controlPort: b,
        roles: [
          { role: 'arbiter', replica: 1 },
          { role: 'router', set: 's1', replica: 1 },
          { role: 'transfer', id: 't1', set: 's1', tcpPort: e },
          { role: 'logic', id: 'l1', set: 's1' }
        ]
      },
      {
        id: second,
        peerPort: c,
        controlPort: d,
        roles: [{ role: 'router', set: 's1', replica: 2 }]
      }
    ]
  }
}

async function start(config: ClusterConfigInput, dataDirectory: string, timeoutMs = 30_000) {
  const cluster = await startCluster({ config, dataDirectory, program, timeoutMs })
  clusters.push(cluster)
  return cluster
}

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'no error',
    (error: RingsetError) => error.code
  )

describe('launch', () => {
  it('starts, shows, kills, restarts, pauses and stops real processes', async () => {
    const data = freshFolder()
    const config = await twoNodes('n1', 'n2')
    const seen: number[] = []
    const cluster = await startCluster({
      config,
      dataDirectory: data,
      program,
      onProgress: ({ done }) => seen.push(done)
    })
    clusters.push(cluster)
    expect(seen.at(-1)).toBeGreaterThan(seen[0]!)
    expect(statSync(dataFolder(data).secretFile).mode & 0o777).toBe(0o600)
    expect(statSync(dataFolder(data).credentialFile).mode & 0o777).toBe(0o600)

    const status = await cluster.status()
    expect(status.sets[0]).toMatchObject({ id: 's1', state: 'active', router: { leader: 'n1' } })
    expect(await codeOf(start(config, data))).toBe('ALREADY_RUNNING')

    // Another command finds the same processes through the data directory.
    const other = openCluster(data)
    expect(other.processes()).toEqual(cluster.processes())
    expect(await other.killNode('n2')).toMatchObject({ id: 'n2', how: 'killed' })
    other.close()
    expect([cluster.isRunning('n1'), cluster.isRunning('n2')]).toEqual([true, false])
    expect(await codeOf(cluster.stopNode('n2'))).toBe('NOT_RUNNING')
    expect(await codeOf(cluster.stopNode('n9'))).toBe('NODE_UNKNOWN')

    const before = cluster.processes().find(({ id }) => id === 'n2')!.pid
    await cluster.startNode('n2')
    expect(cluster.processes().find(({ id }) => id === 'n2')!.pid).not.toBe(before)
    expect(await codeOf(cluster.startNode('n2'))).toBe('ALREADY_RUNNING')

    cluster.pauseNode('n2')
    const paused = (await cluster.status()).nodes.find(({ id }) => id === 'n2')
    expect(paused?.state).toBe('unreachable')
    cluster.resumeNode('n2')
    expect((await cluster.node('n2').status()).nodeId).toBe('n2')

    cluster.pauseNode('n2')
    const reports = await cluster.stopAll()
    expect(reports.map(({ id, how }) => [id, how])).toEqual([
      ['n2', 'stopped'],
      ['n1', 'stopped']
    ])
    expect(() => openCluster(data)).toThrow(/no cluster is running/)
  })

  it('reports the failed node and the reason, and stops all processes', async () => {
    const data = freshFolder()
    const config = await twoNodes('n1', 'crash')
    const started: RunningCluster[] = []
    const failure = await startCluster({
      config,
      dataDirectory: data,
      program,
      onStarted: cluster => started.push(cluster)
    }).catch((error: RingsetError) => error)
    expect(failure).toMatchObject({ code: 'NODE_FAILED', facts: { id: 'crash' } })
    expect((failure as RingsetError).message).toContain('exit code 3')
    expect((failure as RingsetError).message).toContain('the disk is on fire')
    expect(started[0]!.isRunning('n1')).toBe(false)
  })

  it('times out when the cluster does not become ready, with the missing conditions', async () => {
    const failure = await start(await twoNodes('lonely1', 'n2'), freshFolder(), 8_000).catch(
      (error: RingsetError) => error
    )
    expect(failure).toMatchObject({ code: 'TIMEOUT' })
    expect((failure as RingsetError).message).toContain('has a leader')
  })

  it('fails immediately when the arbiters did not issue the routing table', async () => {
    const started = start(await twoNodes('foreign1', 'n2'), freshFolder())
    await expect(started).rejects.toMatchObject({
      code: 'EPOCH_CONFLICT',
      message: expect.stringContaining('foreign1 (epoch ')
    })
  })

  it('does not wait for a set with an interrupted `set add` or `set remove`', async () => {
    const { cluster, sets, nodes } = await twoNodes('n1', 'n2')
    const [peerPort, controlPort, tcpPort] = (await freePorts(3)) as [number, number, number]
    const set = 'unlisted'
    const roles: (typeof nodes)[number]['roles'] = [
      { role: 'router', set, replica: 1 },
      { role: 'transfer', id: 't2', set, tcpPort },
      { role: 'logic', id: 'l2', set }
    ]
    const node = { id: 'n3', peerPort, controlPort, roles }
    const config = { cluster, sets: [...sets, { id: set }], nodes: [...nodes, node] }
    const started = await start(config, freshFolder())
    expect(started.isRunning('n3')).toBe(true)
  })

  it('kills processes that do not stop in time', async () => {
    const cluster = await start(await twoNodes('n1', 'stubborn'), freshFolder())
    const reports = await cluster.stopAll({ timeoutMs: 300 })
    expect(reports.find(({ id }) => id === 'stubborn')?.how).toBe('killed')
    expect(cluster.isRunning('stubborn')).toBe(false)
  })

  it('is stopped completely by `ringset down` with a closed output pipe', async () => {
    const [a, b, c, d, e, f, g] = (await freePorts(7)) as [number, ...number[]] & number[]
    const set = 's1'
    const nodes: ClusterConfigInput['nodes'] = [
      { id: 'n1', peerPort: a, controlPort: b!, roles: [{ role: 'arbiter', replica: 1 }] },
      { id: 'n2', peerPort: c!, controlPort: d!, roles: [{ role: 'router', set, replica: 1 }] },
      {
        id: 'n3',
        peerPort: e!,
        controlPort: f!,
        roles: [
          { role: 'transfer', id: 't1', set, tcpPort: g! },
          { role: 'logic', id: 'l1', set }
        ]
      }
    ]
    const cluster = await start(
      { cluster: { name: 'fake' }, sets: [{ id: set }], nodes },
      freshFolder()
    )
    const words = [builtProgram, 'down', '--data', cluster.dataDirectory]
    const down = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] })
    down.stdout.destroy()
    expect(await once(down, 'exit')).toEqual([0, null])
    expect(nodes.filter(({ id }) => cluster.isRunning(id))).toEqual([])
    expect(cluster.processes()).toEqual([])
  })

  it('ignores a record from before a restart of the machine', async () => {
    const data = freshFolder()
    const { clusterFile } = dataFolder(data)
    // A process running another program, an exited process, and an invalid id.
    const nodes = [process.pid, 2 ** 22 + 1, -1].map((pid, i) => ({
      id: `n${i}`,
      pid,
      startedAtMs: 1
    }))
    writeFileSync(clusterFile, JSON.stringify({ version: 1, cluster: 'fake', nodes }))
    expect(() => openCluster(data)).toThrow(/no cluster is running/)
    const cluster = await start(await twoNodes('n1', 'n2'), data)
    expect(JSON.parse(readFileSync(clusterFile, 'utf8')).nodes).toHaveLength(2)
    await cluster.stopAll()
    writeFileSync(clusterFile, '{')
    expect(() => openCluster(data)).toThrow(/malformed/)
    rmSync(clusterFile)
  })
})
