import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseConfig, readSecrets } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { clusterStatus, pendingLevel } from '@ringset/control/status'
import { nodeFeatures } from '@ringset/features/node'
import { runNode } from '@ringset/node/run'
import { freePorts } from '@ringset/operations/launch'
import { finalizeUpgrade } from '@ringset/operations/roll'
import { highestLevel, servingLevel } from '@ringset/routing-table'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { RunningNode } from '../../src/node/node.ts'
import { LineWriter } from '../../src/node/observe/line-writer.ts'
import { releaseConfig, releaseFolder } from '../releases/release-cluster.ts'
import { eventually } from '../support/eventually.ts'

it('the level rises with the last upgraded node, which then cannot be downgraded', async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'ringset-level-'))
  const [a, b, c, d, tcpPort] = await freePorts(5)
  const set = 's1'
  const roles = [
    { role: 'arbiter', replica: 1 },
    { role: 'router', set, replica: 1 },
    { role: 'transfer', id: 't1', set, tcpPort }
  ]
  const nodes = [
    { id: 'n1', peerPort: a, controlPort: b, roles },
    { id: 'n2', peerPort: c, controlPort: d, roles: [{ role: 'logic', id: 'l1', set }] }
  ]
  const settings = { cluster: { name: 'levels' }, log: { level: 'error' }, sets: [{ id: set }] }
  const config = parseConfig({ ...settings, nodes })
  const running: RunningNode[] = []
  const run = async (nodeId: string, knownLevel: number): Promise<RunningNode> => {
    running.push(
      await runNode({ config, features: nodeFeatures, nodeId, dataDirectory, knownLevel })
    )
    return running.at(-1)!
  }
  const later = highestLevel + 1
  await run('n1', later)
  const older = await run('n2', highestLevel)
  const { credential } = readSecrets(dataDirectory)
  const control = await ClusterControl.discover(`127.0.0.1:${b}`, credential)
  onTestFinished(async () => {
    control.close()
    for (const node of running) await node.stop(false)
    rmSync(dataDirectory, { recursive: true, force: true })
  })
  const status = async () => clusterStatus(await control.sample())

  await eventually('the cluster has a table', 20_000, async () => (await status()).level > 0)
  expect(pendingLevel(await status())).toEqual({ level: later, waitsFor: ['n2'] })

  await older.stop(false)
  const backUp = vi.fn(async () => {})
  await expect(finalizeUpgrade(control, backUp)).rejects.toThrow('first upgrade and start n2')

  // While the level is held, a node can be upgraded and rolled back.
  const hasAnnounced = async () => (await status()).sets[0]!.logics[0]?.state === 'up'
  const tried = await run('n2', later)
  await eventually('the upgraded node serves', 20_000, hasAnnounced)
  const failed = finalizeUpgrade(control, () => Promise.reject(new Error('no backup')))
  await expect(failed).rejects.toThrow('no backup')
  await tried.stop(false)
  const rolledBack = await run('n2', highestLevel)
  await eventually('the older node serves', 20_000, hasAnnounced)
  await rolledBack.stop(false)
  expect([(await status()).level, backUp.mock.calls]).toEqual([highestLevel, []])

  const upgraded = await run('n2', later)
  await eventually('both nodes respond', 20_000, async () => {
    return pendingLevel(await status())?.waitsFor.length === 0
  })
  const waitedMs = async () =>
    (await control.sample()).nodes.map(node => node.status?.metrics.upgrade_unfinalized_ms ?? 0)
  await eventually('both nodes count the wait', 20_000, async () => !(await waitedMs()).includes(0))
  expect(await finalizeUpgrade(control, backUp)).toBe(later)
  expect(backUp).toHaveBeenCalledOnce()
  await eventually('both nodes have the new level', 20_000, async () => {
    const { level, epoch, nodes } = await status()
    return level === later && nodes.every(node => node.epoch === epoch)
  })

  await upgraded.stop(false)
  const tooOld = { code: 'VERSION_TOO_OLD' }
  await expect(run('n2', highestLevel)).rejects.toMatchObject(tooOld)
  // Without its cached table, the node learns the level from its peers.
  rmSync(join(dataDirectory, 'nodes', 'n2', 'table.bin'))
  const log = vi.spyOn(LineWriter.prototype, 'write').mockImplementation(console.log)
  await expect((await run('n2', highestLevel)).stopped).rejects.toMatchObject(tooOld)
  expect(log).toHaveBeenCalledWith(expect.stringContaining(tooOld.code))
})

it('the nodes of an old cluster serve only when all of them run this version', async () => {
  const { config: recorded } = await releaseConfig()
  const [peerPort, controlPort] = await freePorts(2)
  const n2 = { id: 'n2', peerPort, controlPort, roles: [{ role: 'logic', id: 'l2', set: 's1' }] }
  const input = { ...recorded, nodes: [...recorded.nodes, n2] } as typeof recorded
  const config = parseConfig(input)
  const dataDirectory = await releaseFolder(input, '4.0.0')
  const running: RunningNode[] = []
  onTestFinished(async () => {
    for (const node of running) await node.stop(false)
    rmSync(dataDirectory, { recursive: true, force: true })
  })
  const run = async (nodeId: string, knownLevel: number) =>
    running.push(
      await runNode({ config, features: nodeFeatures, nodeId, dataDirectory, knownLevel })
    )
  const log = vi.spyOn(LineWriter.prototype, 'write').mockImplementation(() => {})
  const hasLogged = (pattern: RegExp) => () => pattern.test(log.mock.calls.join('\n'))

  await run('n1', highestLevel)
  await run('n2', servingLevel)
  await eventually('n2 waits', 20_000, hasLogged(/^(?=.*node_awaits_upgrade).*"node":"n2"/m))
  await eventually('n1 waits for n2', 20_000, hasLogged(/^(?=.*finalization_waits).*"n2"/m))
  const n1 = config.nodes[0]!
  const gateways = n1.roles.flatMap(role => (role.role === 'transfer' ? role.tcpPort! : []))
  for (const port of [n1.controlPort, ...gateways])
    await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toThrow('ECONNREFUSED')

  await running.pop()!.stop(false)
  await run('n2', highestLevel)
  const { credential } = readSecrets(dataDirectory)
  await eventually('both nodes serve', 20_000, async () => {
    const address = `127.0.0.1:${controlPort}`
    const control = await ClusterControl.discover(address, credential).catch(() => undefined)
    const sample = await control?.sample().finally(() => control.close())
    return sample?.table?.level === servingLevel && sample.nodes.every(({ status }) => status)
  })
})
