import { wholeClusterConfig } from '@ringset/operations/launch'
import type { TenantReport } from '@ringset/operations/operators'
import { compileTable } from '@ringset/routing-table/codec'
import { type BasicClient, Files } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { TenantView } from '../../src/operations/operators/tenant-operator.ts'
import { Directory } from '../../src/sdk/client/directory/directory.ts'
import { CommandLine } from '../support/command-line.ts'
import { TestCluster, threeNodes, withEntryPoint } from '../support/test-cluster.ts'

const members = ['acme-ann', 'acme-bob', 'acme-cid', 'acme-dan']
const others = ['eve', 'fay', 'gus']
const uids = [...members, ...others]
const groups = { 'acme-team': members, everyone: uids }
const patiently = { timeout: 60_000, interval: 100 }
const slotCount = 256
const sites = ['frankfurt', 'paris', 'warsaw']

describe('a tenant for users who exist', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  const clients = new Map<string, BasicClient>()
  /** Uid → the texts that it must receive, and those that it has received. */
  const expected = new Map(uids.map(uid => [uid, [] as string[]]))
  const received = new Map(uids.map(uid => [uid, [] as string[]]))
  let traffic: Promise<unknown>
  let isRunning = true
  let file: Awaited<ReturnType<Files['upload']>>

  const clientOf = (uid: string): BasicClient => clients.get(uid)!
  const found = async (uid: string, text: string): Promise<string[]> =>
    (await new Directory(clientOf(uid)).search(text)).map(profile => profile.uid)
  const list = async (): Promise<TenantView> =>
    (await ringset.json<{ tenants: TenantView[] }>('tenant', 'list')).tenants[0]!

  /** Writes to all users and groups in turn. No message may fail. */
  async function keepSending(uid: string): Promise<void> {
    const targets = [
      ...uids.filter(to => to !== uid).map(to => [{ to }, [to]] as const),
      ...Object.entries(groups).flatMap(([group, all]) =>
        all.includes(uid) ? [[`group/${group}`, all.filter(to => to !== uid)] as const] : []
      )
    ]
    for (let i = 0; isRunning; i++) {
      const [target, readers] = targets[i % targets.length]!
      await clientOf(uid).send(target, `${uid} ${i}`)
      for (const reader of readers) expected.get(reader)!.push(`${uid} ${i}`)
      await new Promise(resume => setTimeout(resume, 200))
    }
  }

  async function expectData(): Promise<void> {
    const download = new Files(clientOf('acme-bob')).download({ to: 'acme-ann' }, file)
    expect(await (await download).text()).toBe('notes')
    expect((await clientOf('acme-bob').search('egrets')).messages).toHaveLength(1)
    expect(await clientOf('eve').group('everyone').members()).toHaveLength(uids.length)
  }

  beforeAll(async () => {
    const { sets } = await wholeClusterConfig(['s1', 's2', 's3'])
    const config = await withEntryPoint(['s1', 's2', 's3'])
    const { httpPort } = config.nodes
      .flatMap(({ roles }) => roles)
      .find(one => one.role === 'entry')!
    cluster = await TestCluster.start({
      cluster: { name: 'tenants', slotCount, isolateTenants: false },
      sets: sets.map(set => ({ ...set, zone: set.id === 's3' ? 'warsaw' : 'paris' })),
      nodes: threeNodes(config).map((node, i) => ({ ...node, zone: sites[i] }))
    })
    ringset = new CommandLine(cluster.directory, cluster.directory, 200_000)
    for (const uid of uids) {
      const client = cluster.client(uid, { entry: `http://127.0.0.1:${httpPort}` })
      client.on('message', ({ from, text }) => {
        if (from !== uid && /^\S+ \d+$/.test(text)) received.get(uid)!.push(text)
      })
      await client.connect()
      clients.set(uid, client)
      await new Directory(client).update({ name: `Person ${uid.slice(-3)}`, handle: uid.slice(-3) })
    }
    const ann = clientOf('acme-ann')
    for (const [name, all] of Object.entries(groups)) {
      await ann.group(name).create({ members: all.slice(1) })
    }
    file = await new Files(ann).upload({ to: 'acme-bob' }, new Blob(['notes']), { name: 'a.txt' })
    await ann.send({ to: 'acme-bob' }, { text: 'egrets', files: [file] })
    traffic = Promise.all(uids.map(keepSending))
    traffic.catch(() => {})
  })

  afterAll(async () => {
    isRunning = false
    ringset?.close()
    await cluster?.close()
  })

  const add = ['tenant', 'add', 'acme', '--prefix', 'acme-', '--set', 's3', '--own']

  it('has a plan that changes nothing', async () => {
    const { stdout } = await ringset.run(...add, '--dry-run')
    expect(stdout).toContain('4 users and 1 group with the prefix "acme-" join tenant acme')
    expect(stdout).toContain('tenants are not isolated')
    expect((await cluster.newestTable()).splits).toBeUndefined()
  })

  it('is added and moved to a set of its own by a command that is killed and repeated', async () => {
    // The arbiters finish all moves that have begun, so most must not have begun at the kill.
    const first = ringset.start(...add, '--per-second', '1')
    const arrived = async () => (await cluster.newestTable()).runs.length
    await expect
      .poll(async () => (await cluster.newestTable()).placements, patiently)
      .toHaveLength(1)
    const before = await arrived()
    await expect.poll(arrived, patiently).not.toBe(before)
    first.signal('SIGKILL')
    await first.finished
    expect((await list()).misplaced).toBeGreaterThan(0)

    expect(await ringset.json<TenantReport>(...add)).toMatchObject({ isComplete: true })
    expect(await list()).toMatchObject({ state: 'added', owners: { s3: slotCount }, misplaced: 0 })
    const view = compileTable(await cluster.newestTable())
    const isInOwnSet = (name: string) => view.owner(view.slotOf(name))!.setId === 's3'
    expect([...uids, ...Object.keys(groups)].filter(isInOwnSet)).toEqual([...members, 'acme-team'])
    expect((await ringset.run('set', 'slot', 'move', '0', 's3')).stderr).toContain(
      'has exclusive use of s3'
    )
    await expectData()
  })

  it('has its own handles and search', async () => {
    expect((await found('acme-ann', 'Person')).sort()).toEqual(members)
    expect((await found('eve', 'Person')).sort()).toEqual(others)
    expect((await new Directory(clientOf('eve')).resolve('ann@acme')).uid).toBe('acme-ann')
    await new Directory(clientOf('acme-dan')).update({ handle: 'eve' })
  })

  it('is moved to the sets of a site', async () => {
    const move = ['tenant', 'move', 'acme', '--site']
    expect((await ringset.run(...move, 'frankfurt')).stderr).toContain('no set has its home in')
    expect(await ringset.json<TenantReport>(...move, 'paris')).toMatchObject({ isComplete: true })
    const { owners, misplaced } = await list()
    expect([Object.keys(owners).sort(), misplaced]).toEqual([['s1', 's2'], 0])
    await expectData()
  })

  it('is not removed without consent if that deletes messages', async () => {
    const policies = JSON.stringify([{ tenant: 'acme', maxCount: 0, maxAgeMs: 0 }])
    await ringset.json('config', 'set', 'retention.tenants', policies)
    await ringset.json('config', 'set', 'retention.maxCount', '100000', '--yes')
    const { code, stdout, stderr } = await ringset.run('tenant', 'remove', 'acme')
    expect(stdout).toContain('unless you first change the conflicting handles: acme-dan (@eve)\n')
    expect(stderr).toContain('this deletes messages of tenant acme before the newest 100000')
    expect([code === 0, (await list()).state]).toEqual([false, 'added'])
  })

  it('is undone', async () => {
    const report = await ringset.json<TenantReport>('tenant', 'remove', 'acme', '--yes')
    expect([report.isComplete, Object.keys(report.newHandles)]).toEqual([true, ['acme-dan']])
    const view = compileTable(await cluster.newestTable())
    for (let slot = 0; slot < slotCount; slot++) {
      expect(view.owner(slot + slotCount)!.setId).toBe(view.owner(slot)!.setId)
    }
    expect((await found('eve', 'Person')).sort()).toEqual(uids)
    expect((await new Directory(clientOf('acme-bob')).resolve('eve')).uid).toBe('eve')
    await expectData()
  })

  it('has lost, repeated and refused no message meanwhile', async () => {
    isRunning = false
    await traffic
    for (const uid of uids) {
      const wanted = expected.get(uid)!.sort()
      await expect.poll(() => received.get(uid)!.toSorted(), patiently).toEqual(wanted)
    }
  })

  it('names the groups that isolation would separate from their owners', async () => {
    await clientOf('eve').group('acme-fans').create({ members: [] })
    expect((await ringset.run('tenant', 'add', 'none', '--prefix', 'x-')).stderr).toMatch(
      /reserved/
    )
    await ringset.json('tenant', 'add', 'other', '--prefix', 'other-')
    await ringset.json('config', 'set', 'cluster.isolateTenants', 'true')
    const { stdout } = await ringset.run(...add, '--dry-run')
    expect(stdout).toContain('transfer them first: acme-fans, everyone\n')
  })
})
