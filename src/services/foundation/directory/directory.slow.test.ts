import { RingsetError } from '@ringset/base'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { pngOf } from '@ringset/test/support/pictures.ts'
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { RecordPort } from '../records/collection.ts'
import { Records, taskRetryMs } from '../records/records.ts'
import { Directory } from './directory.ts'
import { checkedHandle, handlesFor } from './names.ts'
import { PeopleIndex } from './people-index.ts'
import { checkedPicture } from './pictures.ts'
import type { TermEra } from './term-migration.ts'

const tenants = [{ id: 'acme', prefix: 'acme-', first: 1_000, count: 24 }]
const withoutGuests = { isVisible: async () => true, guestContacts: async () => undefined }

function setUp(upgrade: { era: TermEra } = { era: 'new' }) {
  const clock = { wallMs: 1_000 }
  const store = new MemoryRecords(() => clock.wallMs)
  const cluster = { isolateTenants: false }
  const open = (records: Records) =>
    new Directory({
      ...withoutGuests,
      records,
      cluster,
      wallMs: store.wallMs,
      termEra: () => upgrade.era,
      tenants: () => ({ tenants })
    })
  const onLayout = vi.spyOn(store.records, 'onLayout')
  const directory = open(store.records)
  const startMigration = () => onLayout.mock.calls[0]![0](undefined as never)
  const find = async (text: string, prefix = '') =>
    (await directory.search(prefix, text)).profiles.map(({ uid }) => uid)
  const runTasks = () => {
    clock.wallMs += taskRetryMs
    return store.runDue()
  }
  return { store, cluster, directory, open, find, runTasks, startMigration }
}

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'OK',
    error => error.code
  )

describe('a handle', () => {
  it('is refused if it is, or looks like, that of another user', async () => {
    const { directory } = setUp()
    for (const uid of ['ann', 'mary', 'bob', 'poco', 'josé']) await directory.ensure({ uid })
    const tryAll = (...handles: string[]) =>
      Promise.all(handles.map(handle => codeOf(directory.update('eve', { handle }))))
    await directory.ensure({ uid: 'eve' })
    const taken = await tryAll('ANN', 'ａnn', '𝐚nn', 'rnary', 'b0b', 'росо', 'jose\u0301')
    expect(new Set(taken)).toEqual(new Set(['HANDLE_TAKEN']))
    const invalid = await tryAll('\u0430nn', 'an\u200bn', 'ann\u3164', 'a b', 'ann.', '', 'a@b')
    expect(new Set(invalid)).toEqual(new Set(['BAD_PROFILE']))
    expect(await directory.update('bob', { handle: '@B0b' })).toMatchObject({ handle: 'b0b' })
    expect((await directory.resolve('@Ｂ0B')).uid).toBe('bob')
    expect(await codeOf(directory.resolve('bob'))).toBe('USER_UNKNOWN')
    expect(await directory.ensure({ uid: 'ａnn' })).toMatchObject({ name: 'ann', handle: 'ann2' })
  })

  it('cannot differ from another one by marks that are not visible', async () => {
    const { directory } = setUp()
    for (const uid of ['jill', 'josé', '张三', 'eve']) await directory.ensure({ uid })
    const codeFor = (handle: string) => codeOf(directory.update('eve', { handle }))
    for (const handle of ['jİll', '\u0237\u0307ill', 'josé\u0301']) {
      expect(await codeFor(handle)).toBe('HANDLE_TAKEN')
    }
    for (const handle of ['jill\u2d7f', 'jill\u{13441}', '张三\u{16fe4}']) {
      expect(await codeFor(handle)).toBe('BAD_PROFILE')
    }
    for (const handle of ['ⴰⵣⵓⵍ2', 'ann.张', 'żal', 'हिन्दी'])
      expect(await codeFor(handle)).toBe('OK')
  })

  it('that is offered to a new user is valid', async () => {
    const text = fc.string({
      unit: fc.oneof(
        fc.constantFrom(...'._-@ a\u0301ßİ'),
        fc.string({ unit: 'binary', maxLength: 1 })
      ),
      maxLength: 60
    })
    await fc.assert(
      fc.property(text, text, (uid, userName) => {
        for (const handle of handlesFor({ uid, userName }))
          expect(checkedHandle(handle)).toBe(handle)
      })
    )
  })

  it.each(['all', 'Here', '@channel', 'ｅveryone', '所有人'])('cannot be %s', handle => {
    expect(() => checkedHandle(handle)).toThrow('mentions everyone')
    expect(handlesFor({ uid: 'u1', userName: handle })[0]).toBe('u1')
  })

  it('has one user, however the requests of several entry points are ordered', async () => {
    const property = fc.property(fc.scheduler(), async scheduler => {
      const { store, directory, open, find, runTasks } = setUp()
      const uids = ['u1', 'u2', 'u3']
      for (const uid of uids) await directory.ensure({ uid })
      const holders = () =>
        [...store.stored.values()].filter(
          ({ key, value }) => key === 'u/profile/' && value.includes('"handle":"ann"')
        )
      const call = (async (...request: Parameters<RecordPort['call']>) => {
        await scheduler.schedule(Promise.resolve())
        const answer = await store.call(...request)
        expect(holders().length).toBeLessThan(2)
        return answer
      }) as RecordPort['call']
      const change = async (uid: string, ...handles: string[]) => {
        const other = open(new Records({ call, wallMs: store.wallMs }))
        for (const handle of handles) {
          expect(await codeOf(other.update(uid, { handle }))).toMatch(/^(OK|HANDLE_TAKEN)$/)
        }
      }
      const changes = [change('u1', 'ann', 'other'), ...uids.map(uid => change(uid, 'ann'))]
      await scheduler.waitFor(Promise.all(changes))
      await runTasks()
      const expected = holders().map(({ owner }) => owner)
      expect(await find('ann')).toEqual(expected)
      for (const uid of expected) expect((await directory.resolve('ann')).uid).toBe(uid)
    })
    await fc.assert(property, { numRuns: 40 })
  })
})

it('a crash at any request leaves no handle taken and no wrong result', async () => {
  for (let limit = 0, hasCrashed = true; hasCrashed; limit++) {
    const { store, directory, find, runTasks } = setUp()
    await directory.ensure({ uid: 'u1', name: 'Old Name', userName: 'before' })
    let calls = 0
    store.onCall = () => {
      if (calls++ >= limit) throw new RingsetError('TIMEOUT')
    }
    await codeOf(directory.update('u1', { name: 'New Name', handle: 'after' }))
    hasCrashed = calls > limit
    store.onCall = () => {}
    const isChanged = (await directory.fullProfile('u1'))!.handle === 'after'
    const [present, free] = isChanged ? ['after', 'before'] : ['before', 'after']
    expect(await find(isChanged ? 'old' : 'new')).toEqual([])
    expect(await codeOf(directory.update('u2', { handle: free }))).toBe('OK')
    expect(await codeOf(directory.update('u2', { handle: present }))).toBe('HANDLE_TAKEN')
    await runTasks()
    expect([await find(present), await find('name')]).toEqual([['u1'], ['u1']])
    for (const uid of ['u1', 'u2']) await store.erase(uid)
    expect([...store.stored.keys()]).toEqual([])
  }
})

describe('a search', () => {
  it('finds the listed users of one tenant by the beginning of any word', async () => {
    const { directory, find } = setUp()
    await directory.ensure({ uid: 'a', name: 'Anna María Müller', userName: 'amm@example.org' })
    await directory.ensure({ uid: 'b', name: 'Bob Mull', userName: 'ann' })
    await directory.ensure({ uid: 'c', name: '张伟明' })
    await directory.ensure({ uid: 'acme-d', name: 'Anna Other' })
    expect(await find('ANN')).toEqual(['b', 'a'])
    expect(await find('mul')).toEqual(['b', 'a'])
    for (const text of ['maria', 'müller anna', 'mu an', '@am'])
      expect(await find(text)).toEqual(['a'])
    for (const text of ['ller', 'bob anna', '', '?']) expect(await find(text)).toEqual([])
    expect([await find('伟明'), await find('ann', 'acme-')]).toEqual([['c'], ['acme-d']])
    await directory.update('b', { isListed: false })
    expect([await find('ann'), (await directory.resolve('ann')).uid]).toEqual([['a'], 'b'])
  })

  it('is not needed to list the people of a tenant, by name and in pages', async () => {
    const { directory } = setUp()
    const names = Array.from({ length: 60 }, (_, i) => `Person ${100 + i}`)
    for (const [i, name] of names.toReversed().entries())
      await directory.ensure({ uid: `u${i}`, name })
    await directory.ensure({ uid: 'acme-d', name: 'Anna Other' })
    await directory.update('u0', { isListed: false })
    await directory.update('u1', { name: 'Émile' })
    const first = await directory.list('')
    const second = await directory.list('', first.next)
    const listed = [...first.profiles, ...second.profiles].map(({ name }) => name)
    expect([listed, second.next]).toEqual([['Émile', ...names.slice(0, 58)], undefined])
    expect((await directory.list('acme-')).profiles).toMatchObject([{ uid: 'acme-d' }])
  })

  it('makes as many requests among many users as among few', async () => {
    const { store, directory, find } = setUp()
    for (let i = 0; i < 300; i++) await directory.ensure({ uid: `u${i}`, name: `John Smith${i}` })
    let calls = 0
    store.onCall = () => void calls++
    expect([(await find('jo')).length, calls]).toEqual([20, 21])
    expect([await find('john smith299'), await find('smith299 j')]).toEqual([['u299'], ['u299']])
  })
})

it('name and picture follow the provider until the user changes them', async () => {
  const { store, directory } = setUp()
  const first = pngOf(96, 20_000)
  const second = pngOf(96)
  const own = pngOf(128, 7_000)
  const signIn = async (name: string, picture: Buffer) => {
    await directory.ensure({ uid: 'u', name })
    await directory.providePicture('u', name, async () => checkedPicture(picture))
    return [await directory.displayName('u'), (await directory.picture('u'))?.bytes]
  }
  expect(await signIn('Ann', first)).toEqual(['Ann', first])
  expect(await signIn('Ann\u202e Lee', second)).toEqual(['Ann Lee', second])
  await directory.update('u', { name: 'Annie', picture: own })
  expect(await signIn('Ann Kim', first)).toEqual(['Annie', own])
  await directory.update('u', { picture: new Uint8Array() })
  expect([...store.stored.keys()].filter(key => key.includes('picture'))).toEqual([])
  const pictures = [
    Buffer.from('<svg/>'),
    pngOf(30_000),
    pngOf(96, 40_000),
    pngOf(96).subarray(0, 9)
  ]
  for (const change of [
    { name: 'Bob ＠bob' },
    { name: '\u200b' },
    ...pictures.map(picture => ({ picture }))
  ]) {
    expect(await codeOf(directory.update('u', change))).toBe('BAD_PROFILE')
  }
})

it('the size of a picture is the one that a browser reads', () => {
  const frame = (side: string) => `ffc0000b08${side}${side}01011100`
  const jpeg = (...segments: string[]) => Buffer.from(`ffd8${segments.join('')}0000`, 'hex')
  const comment = 'fffe0002'
  expect(checkedPicture(jpeg(comment, 'ff', frame('0400'))).type).toBe('image/jpeg')
  const hidden = [
    jpeg(frame('4000'), comment, 'ffd90002', frame('0001')),
    jpeg(comment, 'ff01000f', frame('4000'), frame('0001')),
    Buffer.from('RIFF0000WEBP<svg width="1" height="1"></svg>')
  ]
  for (const picture of hidden) expect(() => checkedPicture(picture)).toThrow('a picture')
})

it('other tenants see a handle with its tenant, or nothing if they are isolated', async () => {
  const { directory, cluster } = setUp()
  for (const uid of ['ann', 'acme-1'])
    await directory.update(uid, { handle: 'ann', picture: pngOf(9) })
  expect((await directory.profile('acme-1', 'ann'))!.handle).toBe('ann@acme')
  expect((await directory.resolve('@ann@none', 'acme-2')).uid).toBe('ann')
  cluster.isolateTenants = true
  expect(await directory.profile('acme-1', 'ann')).toBeUndefined()
  expect(await directory.picture('acme-1', 'ann')).toBeUndefined()
  expect(await codeOf(directory.resolve('ann@acme', 'ann'))).toBe('USER_UNKNOWN')
  expect((await directory.resolve('ann', 'acme-2')).uid).toBe('acme-1')
})

it.each([
  ['Søren Holm', ['soren', 'SØREN']],
  ['Đức', ['duc']],
  ['陈美玲', ['chen', 'meiling', 'chen mei', 'chenmeiling', '美玲']],
  ['曾伟', ['zeng']],
  ['Иван', ['ivan', 'иван']]
])('%s is found by %j', async (name, queries) => {
  const { directory } = setUp()
  const profile = { name, handle: 'x' }
  await directory.update('u1', profile)
  for (const query of queries)
    expect((await directory.search('', query)).profiles, query).toMatchObject([profile])
  expect((await directory.list('')).profiles).toHaveLength(1)
})

it('a search says when more people match than it returns', async () => {
  const { directory } = setUp()
  for (let i = 0; i < 30; i++) await directory.ensure({ uid: `u${i}`, name: `Ann ${100 + i}` })
  const found = await Promise.all(
    [undefined, 29, 30].map(limit => directory.search('', 'ann', limit))
  )
  expect(found.map(({ profiles, hasMore }) => [profiles.length, hasMore])).toEqual([
    [20, true],
    [29, true],
    [30, undefined]
  ])
})

describe('while a set is down', () => {
  it('the people of the others are found', async () => {
    const { store, directory, runTasks } = setUp()
    for (let i = 0; i < 90; i++) {
      await directory.ensure({ uid: `${i < 30 ? 'down' : 'up'}${i}`, name: `Ann ${100 + i}` })
    }
    await runTasks()
    for (const down of [/^down/, /^down|#/]) {
      store.isDown = owner => down.test(owner)
      const found = await directory.search('', 'ann')
      expect([found.profiles.length, found.isPartial]).toEqual([20, true])
      const first = await directory.list('')
      const second = await directory.list('', first.next)
      expect([first.profiles.length + second.profiles.length, first.isPartial]).toEqual([60, true])
      expect((await directory.resolve('ann.130')).uid).toBe('up30')
      expect(await codeOf(directory.resolve('ann.100'))).toBe('SET_UNAVAILABLE')
    }
  })

  it.each([
    ['ann', 'ann2'],
    ['other', 'ann']
  ])('no one gets a handle that may be taken: its holder has %s', async (handle, last) => {
    const { store, directory, runTasks } = setUp()
    await directory.ensure({ uid: 'old', userName: 'ann' })
    const claim = [...store.stored.values()].find(({ key }) => key === 's/handle/')!
    await directory.update('old', { handle })
    store.isDown = owner => owner === 'old' || owner === claim.owner
    expect((await directory.ensure({ uid: 'new', userName: 'ann' })).handle).toBe('ann2')
    expect(await codeOf(directory.update('new', { handle: 'ann' }))).toBe('SET_UNAVAILABLE')
    store.isDown = undefined
    await runTasks()
    expect((await directory.fullProfile('new'))!.handle).toBe(last)
  })
})

describe('a tenant that is added or removed', () => {
  function changing() {
    const { store, cluster } = setUp()
    const split = { prefix: 'acme-', epoch: 2, tenant: 'acme', changedEpoch: 0 }
    const table = { tenants: [] as typeof tenants, splits: [split] }
    const directory = new Directory({
      ...withoutGuests,
      records: store.records,
      cluster,
      wallMs: store.wallMs,
      tenants: () => table,
      splits: () => table.splits
    })
    const change = (exists: boolean, changedEpoch: number): void => {
      Object.assign(table, { tenants: exists ? tenants : [], splits: [{ ...split, changedEpoch }] })
    }
    const find = async (text: string, prefix: string) =>
      (await directory.search(prefix, text)).profiles.map(({ uid }) => uid)
    return { store, directory, change, find }
  }

  it('keeps the handles of its users, also before they are stored again', async () => {
    const { directory, change, find } = changing()
    await directory.update('acme-ann', { handle: 'ann', name: 'Ann Lee' })
    change(true, 3)
    expect((await directory.resolve('ann@acme')).uid).toBe('acme-ann')
    expect(await codeOf(directory.resolve('ann'))).toBe('USER_UNKNOWN')
    expect(await codeOf(directory.update('acme-bob', { handle: 'ann' }))).toBe('HANDLE_TAKEN')
    expect(await find('lee', '')).toEqual([])
    expect((await directory.search('acme-', 'lee')).isPartial).toBe(true)
    expect(await directory.reindex('acme-ann')).toBeUndefined()
    change(true, 0)
    expect(await find('lee', 'acme-')).toEqual(['acme-ann'])
    expect(await codeOf(directory.update('acme-bob', { handle: 'ann' }))).toBe('HANDLE_TAKEN')
    await directory.update('zoe', { handle: 'ann' })
    change(false, 4)
    expect(await directory.reindex('acme-ann')).toMatch(/^ann.+/)
    change(false, 0)
    expect((await directory.resolve('ann')).uid).toBe('zoe')
    expect(await find('lee', '')).toEqual(['acme-ann'])
  })

  it.each([true, false])(
    'keeps no name of a removed profile (stored again: %s)',
    async isStored => {
      const { store, directory, change } = changing()
      await directory.update('acme-ann', { handle: 'ann', name: 'Ann Lee' })
      change(true, 3)
      if (isStored) await directory.reindex('acme-ann')
      if (isStored) change(true, 0)
      await directory.remove('acme-ann')
      expect(
        [...store.stored.values()].filter(record => JSON.stringify(record).includes('acme-ann'))
      ).toEqual([])
    }
  )
})

describe('the search terms of version 5.0.0', () => {
  const people = { ali: 'علي رضا', sara: 'سارا کریمی', 'acme-007': 'Agent A007', ann: 'Ann Lee' }
  const entriesOf = ({ store }: ReturnType<typeof setUp>): string[] =>
    [...store.stored.values()]
      .map(({ owner, key }) => `${owner} ${key}`)
      .filter(entry => entry.includes('person/'))
      .sort()
  async function filled(upgrade: { era: TermEra }) {
    const world = setUp(upgrade)
    for (const [uid, name] of Object.entries(people)) await world.directory.ensure({ uid, name })
    return world
  }

  it('are migrated after the finalization, and all people are found meanwhile', async () => {
    const upgrade = { era: 'upgrading' as TermEra }
    const [world, fresh] = [await filled(upgrade), await filled({ era: 'new' })]
    const expectAllFound = async (): Promise<void> => {
      for (const text of ['علی', 'علي']) expect(await world.find(text)).toEqual(['ali'])
      for (const text of ['کریمی', 'كريمي']) expect(await world.find(text)).toEqual(['sara'])
      for (const text of ['7', '٠٠٧']) expect(await world.find(text, 'acme-')).toEqual(['acme-007'])
    }
    await expectAllFound()
    await expect(world.startMigration()).rejects.toThrow('not finalized')
    upgrade.era = 'upgraded'
    await world.startMigration()
    await expectAllFound()
    expect(entriesOf(world)).not.toEqual(entriesOf(fresh))
    await world.runTasks()
    expect(entriesOf(world)).toEqual(entriesOf(fresh))
    await expectAllFound()
    await world.startMigration()
    expect([...world.store.stored.values()].filter(({ dueAtMs }) => dueAtMs > 0)).toEqual([])
  })

  it.each([
    ['Team 🚀', '🚀'],
    ['Team 🚀', 'team 🚀'],
    ['Auf\u200clage Nord', 'auflage'],
    ['Auf\u200clage Nord', 'nord aufl'],
    ['علی\u200cرضا', 'عليرضا'],
    ['Oʻzbek Teatri', "o'zbek"],
    ['Zz 𝟎𝟎𝟒𝟕', '47'],
    [`${'z'.repeat(58)} A047`, '047']
  ])('hide nobody: %s is found by %s', async (name, text) => {
    const upgrade = { era: 'upgrading' as TermEra }
    const { directory } = await filled(upgrade)
    await directory.ensure({ uid: 'wanted' })
    await directory.update('wanted', { name })
    for (upgrade.era of ['upgrading', 'upgraded'] as const) {
      const found = await directory.search('', text)
      expect(found).toMatchObject({ profiles: [{ uid: 'wanted' }], isPartial: false })
    }
  })

  it('hide nobody among many people, whose list is read once for many searches', async () => {
    const { directory } = setUp({ era: 'upgrading' })
    for (let n = 0; n < 1_100; n++) await directory.ensure({ uid: `u${n}`, name: 'Ann Lee' })
    await directory.ensure({ uid: 'bond', name: 'Zulu X09907' })
    const search = () => directory.search('', '9907')
    const expected = { profiles: [{ uid: 'bond' }], isPartial: false }
    expect(await search()).toMatchObject(expected)
    const reads = vi.spyOn(PeopleIndex.prototype, 'list')
    onTestFinished(() => reads.mockRestore())
    expect(await Promise.all([search(), search()])).toMatchObject([expected, expected])
    expect(reads).not.toHaveBeenCalled()
  })

  it('are deleted with their profile, even before their migration', async () => {
    const upgrade = { era: 'upgrading' as TermEra }
    const world = await filled(upgrade)
    upgrade.era = 'upgraded'
    for (const uid of Object.keys(people)) await world.directory.remove(uid)
    expect(entriesOf(world)).toEqual([])
  })
})
