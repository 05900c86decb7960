import type { RingsetError } from '@ringset/base'
import type { Hop, TableArrival } from '@ringset/net'
import { wholeClusterConfig } from '@ringset/operations/launch'
import {
  CanaryOperator,
  type CanaryReport,
  PinOperator,
  type PinReport,
  type PinView,
  SlotOperator
} from '@ringset/operations/operators'
import { p2pSession, parseSession } from '@ringset/protocol'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { eventually } from '../../support/eventually.ts'
import { TestCluster } from '../../support/test-cluster.ts'

const canary = '0.2.0-grey'

describe('the placement of users by an operator', () => {
  let cluster: TestCluster
  let ringset: CommandLine
  let ann: BasicClient
  let bob: BasicClient
  const received: string[] = []
  let sent = 0

  beforeAll(async () => {
    const { nodes } = await wholeClusterConfig(['s1', 's2'])
    const labelled = nodes.map(node =>
      node.id.endsWith('-b') ? { ...node, version: canary } : node
    )
    const tenants = [{ id: 'acme', prefix: 'acme-', slots: 16 }]
    cluster = await TestCluster.start({ nodes: labelled, cluster: { name: 'pins', tenants } })
    ringset = new CommandLine(cluster.directory, cluster.directory)
    const [first, second] = await cluster.usersOf('s1', 2)
    ann = cluster.client(first!)
    bob = cluster.client(second!)
    bob.on('message', message => {
      received.push(message.text)
    })
    await Promise.all([ann.connect(), bob.connect()])
  })
  afterAll(async () => {
    ringset?.close()
    await cluster?.close()
  })

  /** Messages of ann or another user, each of which must arrive once. */
  async function chat(count: number, from = ann): Promise<void> {
    const texts = Array.from({ length: count }, () => `hello ${++sent}`)
    for (const text of texts) await from.send({ to: bob.uid }, text)
    await eventually('bob has all of them', 15_000, () =>
      texts.every(text => received.includes(text))
    )
    expect(new Set(received).size).toBe(received.length)
  }

  /** Number of requests to each logic service of s1. */
  async function requests(): Promise<{ plain: number; grey: number }> {
    const { sets } = await cluster.status()
    const of = (id: string) => sets[0]!.logics.find(logic => logic.id === id)!.requests
    return { plain: of('s1-l1'), grey: of('s1-l2') }
  }

  const route = (uid = ann.uid) => cluster.cluster.control.any(({ calls }) => calls.route({ uid }))
  async function expectEverywhere(expected: object, uid = ann.uid): Promise<void> {
    const { nodes } = cluster.cluster.config
    const routes = await Promise.all(
      nodes.map(({ id }) => cluster.cluster.node(id).calls.route({ uid }))
    )
    expect(routes).toMatchObject(nodes.map(() => expected))
  }
  const refusalOf = (work: Promise<unknown>) =>
    work.then(
      () => 'none',
      ({ code, message }: RingsetError) => `${code} ${message}`
    )

  it('pins the slot of a user to a set until the pin is removed', async () => {
    const pins = new PinOperator(cluster.cluster.control)
    const slots = new SlotOperator(cluster.cluster.control)
    const { slot } = await route()
    expect(await refusalOf(pins.add({ uid: ann.uid }, 's9'))).toMatch(/^SET_UNKNOWN/)
    const pinned = await ringset.json<PinReport>('set', 'pin', 'add', ann.uid, '--set', 's2')
    expect(pinned).toMatchObject({ first: slot, owners: { s2: 1 }, total: 1, changed: true })
    await expectEverywhere({ set: 's2', pinnedTo: 's2', pinnedBy: [ann.uid] })
    await chat(3)
    const view = { uid: ann.uid, first: slot, slots: 1, set: 's2', owners: { s2: 1 }, moving: 0 }
    const tenant = { tenant: 'acme', set: '' }
    expect(await pins.list()).toMatchObject({ slotCount: 1_024, pins: [tenant, view] })

    const held = `slot ${slot} is pinned to set s2 by "${ann.uid}"`
    const { code, stderr } = await ringset.run('set', 'slot', 'move', String(slot), 's1')
    expect([code, stderr.split('.')[0]]).toEqual([1, `error SLOT_PINNED: ${held}`])
    const past = slots.carry([{ slot, from: 's2', to: 's1' }])
    expect(await refusalOf(past)).toBe(`SLOT_PINNED ${held}`)
    expect(await refusalOf(pins.add({ uid: ann.uid }, 's1'))).toBe(`SLOT_PINNED ${held}`)
    expect(await slots.planRebalance()).toEqual([])

    const freed = await pins.remove({ uid: ann.uid }, true)
    expect(freed).toMatchObject({ set: '', owners: { s1: 1 }, changed: true })
    expect(await cluster.cluster.control.awaitChanges()).toEqual([])
    await expectEverywhere({ set: 's1', pinnedTo: '', pinnedBy: [] })
    await chat(3)
  })

  it('pins all users of a tenant to a set, and no others', async () => {
    const pins = new PinOperator(cluster.cluster.control)
    const slots = new SlotOperator(cluster.cluster.control)
    const users = Array.from({ length: 8 }, (_, i) => `acme-${i}`)
    const [moving] = await cluster.usersOf('s1', 1, 'acme')
    const member = cluster.client(moving!)
    await member.connect()
    await chat(3, member)
    const [before] = (await pins.list()).pins
    expect(before).toMatchObject({ tenant: 'acme', first: 1_008, slots: 16, set: '', moving: 0 })
    const neighbours = await ringset.run(
      'set',
      'pin',
      'add',
      '--prefix',
      'vip-',
      '--set',
      's2',
      '--json'
    )
    expect(neighbours.code).toBe(1)
    expect(JSON.parse(neighbours.stderr).error).toMatchObject({ code: 'TENANT_UNKNOWN' })

    const pinned = await ringset.json<PinReport>(
      'set',
      'pin',
      'add',
      '--tenant',
      'acme',
      '--set',
      's2'
    )
    const owners = { s2: 16 }
    expect(pinned).toMatchObject({ set: 's2', owners, moving: 0, aborted: [], changed: true })
    expect(pinned.total).toBe(before!.owners.s1)
    for (const uid of [moving, ...users]) await expectEverywhere({ set: 's2' }, uid)
    const { set, why, tenantPinned } = await route(moving)
    expect([set, tenantPinned]).toEqual(['s2', true])
    expect(why).toMatch(/1 of 16 of tenant acme, .* pinned to set s2 by tenant acme$/)
    await chat(3, member)
    expect((await route()).set).toBe('s1')
    const held = 'SLOT_PINNED slot 1010 is pinned to set s2 by tenant acme'
    expect(await refusalOf(slots.plan([1_010], 's1'))).toBe(held)
    const away = await slots.planRebalance()
    expect(away).toEqual([])
    const listed = await ringset.json<{ pins: PinView[] }>('set', 'pin', 'list')
    expect(listed.pins).toMatchObject([{ tenant: 'acme', prefix: 'acme-', set: 's2', owners }])

    const freed = await pins.remove({ prefix: 'acme-' }, true)
    expect(freed).toMatchObject({ set: '', owners: before!.owners, changed: true })
    await chat(3, member)
  })

  it('routes only selected users to a version of the logic service, until undone', async () => {
    const { rules } = await ringset.json<CanaryReport>(
      'app',
      'canary',
      'set',
      canary,
      '--uids',
      ann.uid
    )
    expect(rules.map(({ logics }) => logics.map(({ id }) => id))).toEqual([['s1-l2', 's2-l2']])
    await expectEverywhere({ version: canary })
    const operator = new CanaryOperator(cluster.cluster.control)
    await operator.set({ version: '9.9.9', percent: 0, uids: [], prefixes: [] })
    const ruled = { version: canary, asRuled: true, logics: [{ id: 's1-l2', version: canary }] }
    expect(await ringset.json('route', ann.uid)).toMatchObject(ruled)
    expect((await route(bob.uid)).logics).toMatchObject([{ id: 's1-l1' }])
    const before = await requests()
    await chat(20)
    const after = await requests()
    expect(after.grey - before.grey).toBeGreaterThanOrEqual(20)
    expect(after.plain - before.plain).toBeLessThan(20)

    await cluster.cluster.killNode('s1-b')
    await chat(3)
    const standIn = { version: canary, asRuled: false, logics: [{ id: 's1-l1' }] }
    await eventually('the table has it down', 15_000, async () => (await route()).asRuled === false)
    expect(await route()).toMatchObject(standIn)
    await cluster.startAll()

    expect((await ringset.run('app', 'canary', 'undo')).stderr).toContain('specify the version')
    await ringset.json('app', 'canary', 'undo', '9.9.9')
    expect(await ringset.json('app', 'canary', 'undo')).toMatchObject({ changed: true, rules: [] })
    expect(await operator.undo('')).toMatchObject({ changed: false })
    await expectEverywhere({ version: '', asRuled: true })
    await chat(3)
  })

  it('shows how a table spreads, and that it corrects a stale caller without arbiters', async () => {
    const session = p2pSession('carl', 'dora')
    const { routingKey } = parseSession(session)
    const logic = cluster.logicClient()
    const before = await logic.route(routingKey)
    const to = before.set === 's1' ? 's2' : 's1'
    const arrivals: TableArrival[] = []
    logic.on('table', arrival => arrivals.push(arrival))
    const watch = ringset.start('route', 'table', '--watch')
    await expect.poll(() => watch.stderr).toContain('watching')
    // An operation begins once the table has been unchanged for five seconds.
    await eventually('the table is stable', 30_000, async () => {
      const { calls } = cluster.cluster.node('a1')
      return Date.now() - (await calls.listTables({ newerThan: 0 })).tables.at(-1)!.atMs > 5_500
    })
    await ringset.json('set', 'slot', 'move', String(before.slot), to)
    const { epoch } = await cluster.newestTable()
    await expect.poll(() => arrivals.at(-1)?.epoch).toBe(epoch)
    expect(await logic.route(routingKey)).toMatchObject({ epoch, slot: before.slot, set: to })
    await expect
      .poll(() => watch.stdout)
      .toMatch(new RegExp(`${epoch} reached s2-c after .* from \\S+ with `))
    watch.signal('SIGINT')
    expect((await watch.finished).stdout).toContain('from its own arbiter')
    const moved = `slot ${before.slot}: set ${before.set} → ${to}`
    expect(await ringset.json('route', 'table', '--diff')).toMatchObject({ changes: [moved] })
    expect((await ringset.run('route', 'table', '--diff', '9999')).stderr).toContain(
      'EPOCH_NOT_KEPT'
    )

    for (const id of ['a1', 'a2', 'a3']) await cluster.cluster.killNode(id)
    const hopsOf = async (option: string) => {
      const words = ['send', '--as', 'carl', '--to', 'dora', option, 'hi']
      return (await ringset.json<{ hops: Hop[] }>(...words)).hops
    }
    const kinds = (await hopsOf('--trace')).map(({ kind }) => kind)
    expect(kinds).toEqual(expect.arrayContaining(['APPEND', 'APPEND_OK', 'DELIVER']))
    const stale = await hopsOf('--stale')
    expect(stale.flatMap(({ table }) => table ?? [])).toHaveLength(1)
    expect(stale.find(({ kind }) => kind === 'APPEND_OK')?.from).toContain(`router/${to}/`)
  })
})
