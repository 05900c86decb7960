import type { ClusterStatus } from '@ringset/control/interface'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { smallNodes, TestCluster, withEntryPoint } from '../support/test-cluster.ts'

it('a set that starts alone says why it waits, and serves at the command of an operator', async () => {
  const test = await TestCluster.start({ nodes: smallNodes(await withEntryPoint(['s1', 's2'])) })
  const cli = new CommandLine(test.directory, test.directory)
  onTestFinished(async () => {
    cli.close()
    await test.close()
  })
  const [uid, to] = (await test.usersOf('s1', 2)) as [string, string]
  expect(await cli.json('set', 'serve', 's1')).toEqual({ set: 's1', changed: false })
  for (const { id } of test.cluster.config.nodes) await test.cluster.killNode(id)
  await test.cluster.startNode(test.routerNodes('s1')[0]!)

  const state = async () => (await cli.status<ClusterStatus>()).sets[0]!.state
  await expect.poll(state, { timeout: hangTimeoutMs(30_000) }).toBe('waiting')
  expect((await cli.run('doctor')).stdout).toMatch(/ringset\s+set\s+serve\s+s1/)
  const client = test.logicClient()
  const send = () => client.append({ uid, to, body: Buffer.from('hello') }, { timeoutMs: 3_000 })
  await expect(send()).rejects.toMatchObject({ code: 'SET_UNAVAILABLE' })

  expect((await cli.run('set', 'serve', 's1')).stderr).toContain('PLAN_UNCONFIRMED')
  expect((await cli.run('set', 'serve', 's2', '--yes')).stderr).toContain('not waiting')
  expect(await cli.json('set', 'serve', 's1', '--yes')).toEqual({ set: 's1', changed: true })
  expect(await state()).toBe('active')
  await expect.poll(send, { timeout: hangTimeoutMs(30_000) }).toMatchObject({ msgid: 1 })
})
