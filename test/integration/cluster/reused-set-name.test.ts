import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ClusterConfigInput, dataFolder } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const timeout = 60_000

it('a set serves under the name of a removed one that the recovered arbiters have forgotten', async () => {
  const [a, b, peerPort, controlPort, tcpPort, wsPort] = await freePorts(6)
  const roles = [
    { role: 'router', set: 's1', replica: 1 },
    { role: 'transfer', id: 's1-t1', set: 's1', tcpPort, wsPort },
    { role: 'logic', id: 's1-l1', set: 's1' }
  ]
  const nodes = [
    { id: 'a1', peerPort: a, controlPort: b, roles: [{ role: 'arbiter', replica: 1 }] },
    { id: 's1-a', peerPort, controlPort, roles }
  ]
  const config = { cluster: { name: 'reuse', slotCount: 64 }, sets: [{ id: 's1' }], nodes }
  const directory = mkdtempSync(join(tmpdir(), 'ringset-reuse-'))
  const test = await TestCluster.startIn(directory, config as ClusterConfigInput)
  const ringset = new CommandLine(directory, directory, timeout)
  onTestFinished(async () => {
    await ringset.run('down')
    await test.close()
  })
  const { nodeFolder } = dataFolder(directory)
  const copyArbiter = async (from: string, to: string): Promise<void> => {
    await ringset.json('node', 'stop', 'a1')
    rmSync(to, { recursive: true, force: true })
    cpSync(from, to, { recursive: true })
    await ringset.json('node', 'start', 'a1')
  }
  /** Adds s2, and sends messages through its channels in both directions. */
  const addAndUse = async (text: string): Promise<void> => {
    await ringset.json('set', 'add', 's2')
    const [[ann], peers] = await Promise.all([test.usersOf('s1', 1), test.usersOf('s2', 8)])
    const { api } = test.cluster.control
    for (const from of peers) await api.sendMessage({ from, to: ann!, text })
    const homes = await Promise.all(peers.map(peer => test.homeOf(ann!, peer)))
    expect(new Set(homes).size).toBe(2)
    for (const uid of [ann!, ...peers]) {
      const count = async () =>
        JSON.stringify(await api.listConversations({ uid })).split(`"${text}"`).length - 1
      await expect.poll(count, { timeout }).toBe(uid === ann ? peers.length : 1)
    }
  }

  await copyArbiter(nodeFolder('a1'), join(directory, 'snapshot'))
  await addAndUse('predecessor')
  await ringset.json('set', 'remove', '--yes', 's2')
  rmSync(nodeFolder('s2-a'), { recursive: true, force: true })
  await copyArbiter(join(directory, 'snapshot'), nodeFolder('a1'))
  await eventually('the arbiters report their loss', timeout, async () =>
    (await ringset.run('status')).stdout.includes('newer routing table')
  )
  await ringset.json('recover', '--yes')
  await addAndUse('successor')
}, 240_000)
