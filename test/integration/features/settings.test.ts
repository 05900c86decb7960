import type { ClusterConfigInput } from '@ringset/control/config'
import { freePorts } from '@ringset/operations/launch'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

let cluster: TestCluster
let cli: CommandLine

beforeAll(async () => {
  const ports = await freePorts(8)
  const node = (id: string, ...roles: ClusterConfigInput['nodes'][number]['roles']) => {
    return { id, peerPort: ports.pop()!, controlPort: ports.pop()!, roles }
  }
  const set = 's1'
  const gateway = (id: string) => ({ role: 'transfer', id, set, tcpPort: ports.pop()! }) as const
  const logic = { role: 'logic', id: 'l1', set } as const
  const nodes = [
    node('arbiter', { role: 'arbiter', replica: 1 }),
    node('router', { role: 'router', set, replica: 1 }, logic, gateway('t1')),
    node('gateway', gateway('t2'))
  ]
  // The count of a deletion becomes an estimate if the scan of all slots takes too long.
  cluster = await TestCluster.start({
    cluster: { name: 'settings', slotCount: 64 },
    sets: [{ id: set }],
    nodes,
    entry: {}
  })
  cli = new CommandLine(cluster.directory, cluster.directory)
})
afterAll(() => cluster?.close())

const clientAt = (gateway: number, uid: string) =>
  cluster.client(uid, { addresses: [cluster.gateways()[gateway]!] })

it('a limit changes on running nodes, in both directions, and invalid values do not', async () => {
  const ann = clientAt(0, 'ann')
  await ann.connect()
  const send = (bytes: number) => ann.send({ to: 'bob' }, 'x'.repeat(bytes))
  expect(
    await cli.json('config', 'set', 'limits.bodyBytes', '100', '--force', '--comment', 'why')
  ).toEqual({
    version: 1,
    changed: true,
    pending: [],
    refused: [],
    applied: ['arbiter', 'router', 'gateway']
  })
  await expect(send(101)).rejects.toMatchObject({ code: 'BODY_TOO_LARGE' })

  const unusual = await cli.run('config', 'set', 'storage.searchIndexBytes', '2')
  expect(unusual.code).toBe(1)
  expect(unusual.stderr).toMatch(/is 2 bytes, .* if you mean 2GiB, write the unit\. .* --force/)
  const invalid = await cli.run('config', 'set', 'devices.web', '2', 'limits.bodyBytes', '1048576')
  expect(invalid).toMatchObject({ code: 1, stderr: expect.stringContaining('SETTING_INVALID') })
  expect(await cli.json('config', 'rollback')).toMatchObject({ version: 2, changed: true })
  await send(101)
  expect((await cli.run('config', 'history')).stdout).toMatch(
    /^version 2 .* rollback to 0\n {2}limits.bodyBytes unset \(was 100\)\nversion 1 .* why\n/
  )
})

it('a change that deletes shows how much, needs --yes, and can be undone', async () => {
  const change = ['config', 'set', 'retention.maxAgeMs', '90', '--force']
  const refused = await cli.run(...change)
  expect(refused.code).toBe(1)
  expect(refused.stderr.replaceAll(/\s+/g, ' ')).toContain(
    'messages older than 90ms: 1 message in 1 conversation'
  )
  expect(await cli.json(...change, '--yes')).toMatchObject({ version: 3 })
  await eventually('the status shows the deletion', 20_000, async () =>
    (await cli.run('status', '--json')).stdout.includes('older than 90ms will be deleted in')
  )
  await cli.json('config', 'rollback')
  expect((await cli.run('config', 'rollback')).stderr).toContain('DELETION_UNCONFIRMED')
  const bob = clientAt(0, 'bob')
  await bob.connect()
  expect((await bob.history('p2p/ann/bob')).messages).toHaveLength(1)
})

it('a duration without a unit is shown as it was read', async () => {
  const { code, stderr } = await cli.run('config', 'set', 'entry.tokenMs', '86400')
  expect(code).toBe(0)
  expect(stderr).toContain('entry.tokenMs is now 86 s')
})

it('a node that was down gets the settings while the arbiters are down', async () => {
  await cluster.cluster.killNode('gateway')
  const report = await cli.json('config', 'set', 'limits.bodyBytes', '100kB')
  expect(report).toMatchObject({ version: 6, pending: ['gateway'] })
  await cluster.cluster.killNode('arbiter')
  await cluster.cluster.startNode('gateway')
  await eventually('the gateway has the settings', 20_000, async () => {
    return (await cluster.cluster.control.node('gateway').calls.getSettings({})).version === 6
  })
  const cat = clientAt(1, 'cat')
  await cat.connect()
  // Exceeds the limit in the gateway, logic and router configuration files.
  await cat.send({ to: 'bob' }, 'x'.repeat(100_000))
})

it('a node that starts alone has the settings', async () => {
  await cluster.cluster.stopNode('router')
  await cluster.cluster.killNode('gateway')
  await cluster.cluster.startNode('router')
  expect((await cli.run('config', 'get', 'limits.bodyBytes')).stdout).toBe('100000\n')
})
