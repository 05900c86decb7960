import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { backup } from '@ringset/control/config'
import { fileLimits } from '@ringset/protocol'
import { expect, it, onTestFinished } from 'vitest'
import { findBackup } from './fetch-backup.ts'
import { openObjectStore } from './object-store.ts'
import { keptOf, prune } from './prune.ts'
import { type BackupPosition, backupName, Repository } from './repository.ts'

it('keeps the newest backup of each period, even after one with a wrong time', () => {
  const days = Array.from({ length: 60 }, (_, i) => ({ atMs: Date.UTC(2026, 2, 4 - i) }))
  const policy = { keepLast: 1, keepDaily: 3, keepWeekly: 4, keepMonthly: 3 }
  const kept = [...keptOf([{ atMs: Date.UTC(2099, 0) }, ...days], policy)]
  const dates = kept.map(({ atMs }) => new Date(atMs).toISOString().slice(5, 10))
  expect(dates).toEqual(['01-01', '03-04', '03-03', '03-01', '02-22', '02-28'])
})

it('spares other clusters, and all files while another run is unfinished', async () => {
  const to = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
  onTestFinished(() => rmSync(to, { recursive: true }))
  if (process.getuid!() === 0) chownSync(to, 65_534, 65_534)
  const settings = backup.parse({ to, keepLast: 1, keepDaily: 0, keepWeekly: 0 })
  const repository = new Repository(openObjectStore(settings))
  const file = 'files/aa/plain/unused.0'
  const add = async (day: number, clusterId: string) => {
    const atMs = Date.UTC(2026, 0, day)
    const name = backupName(atMs, clusterId)
    await repository.complete(name, { format: 1, recipients: [], entries: [], files: [] })
    return (await prune(repository, { name, atMs, clusterId }, [file], settings)).length
  }
  await add(1, 'bb')
  expect(statSync(join(to, 'backups')).uid).toBe(statSync(to).uid)
  await repository.store.put(file, Buffer.alloc(1))
  await repository.store.put(
    `backups/${backupName(Date.UTC(2026, 0, 1), 'aa')}/started`,
    Buffer.alloc(1)
  )
  expect([await add(2, 'aa'), await repository.store.get(file)]).toEqual([0, Buffer.alloc(1)])
  expect([await add(9, 'aa'), await repository.store.get(file)]).toEqual([2, undefined])
  expect((await repository.backups()).map(({ clusterId }) => clusterId)).toEqual(['aa', 'bb'])
})

it('orders and prunes by the position of the cluster, whatever the clock said', async () => {
  const to = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
  onTestFinished(() => rmSync(to, { recursive: true }))
  const settings = backup.parse({ to, keepLast: 2, keepDaily: 0, keepWeekly: 0 })
  const repository = new Repository(openObjectStore(settings))
  const add = async (year: number, position?: BackupPosition) => {
    const own = {
      atMs: Date.UTC(year, 0),
      clusterId: 'aa',
      name: backupName(Date.UTC(year, 0), 'aa')
    }
    await repository.complete(
      own.name,
      { format: 1, recipients: [], entries: [], files: [] },
      position
    )
    await prune(repository, own, [], settings)
    expect((await findBackup(repository, 'latest')).name).toBe(own.name)
    return (await repository.backups()).map(({ name }) => name.slice(0, 4)).join()
  }
  await add(2098)
  expect(await add(2020)).toBe('2020,2098')
  expect(await add(2099, { epoch: 5, entries: 90 })).toBe('2099,2020')
  expect(await add(2021, { epoch: 5, entries: 90 })).toBe('2021,2099')
  expect(await add(1980, { epoch: 5, entries: 91 })).toBe('1980,2021')
  // A set was removed.
  expect(await add(1979, { epoch: 6, entries: 40 })).toBe('1979,1980')
})

it('keeps the last backup that the previous version can restore, with its files', async () => {
  const to = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
  onTestFinished(() => rmSync(to, { recursive: true }))
  const settings = backup.parse({ to, keepLast: 1 })
  const repository = new Repository(openObjectStore(settings))
  const add = async (hour: number, fields: Partial<BackupPosition>) => {
    const atMs = Date.UTC(2026, 0, 1, hour)
    const own = { atMs, clusterId: 'aa', name: backupName(atMs, 'aa') }
    const id = `${hour}`.repeat(fileLimits.idBytes)
    const earlier = await repository.store.list('files/')
    await repository.store.put(`files/aa/plain/${id}.0`, Buffer.alloc(1))
    const position = { epoch: 1, entries: hour, ...fields }
    await repository.complete(
      own.name,
      { format: 1, recipients: [], entries: [], files: [[id, 1]] },
      position
    )
    await prune(repository, own, earlier, settings)
    const hours = (await repository.backups()).map(({ atMs }) => new Date(atMs).getUTCHours())
    expect(await repository.store.list('files/')).toHaveLength(hours.length)
    return hours
  }
  // Version 3.0.0 recorded no ancestors, and 4.0.0 no level.
  await add(1, {})
  expect(await add(2, { ancestors: [] })).toEqual([2, 1])
  expect(await add(3, { ancestors: [], level: 9 })).toEqual([3, 1])
  expect(await add(4, { ancestors: [], level: 10 })).toEqual([4, 3])
  expect(await add(5, { ancestors: [], level: 10 })).toEqual([5, 3])
})

it('follows no symbolic link that someone has planted in the repository', async () => {
  const above = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
  onTestFinished(() => rmSync(above, { recursive: true }))
  const [to, outside] = [join(above, 'repository'), join(above, 'outside')]
  for (const path of [join(to, 'files/aa'), outside]) mkdirSync(path, { recursive: true })
  writeFileSync(join(outside, 'data.0'), 'data')
  symlinkSync(outside, join(to, 'files/aa/plain'))
  symlinkSync(join(outside, 'data.0'), join(to, 'files/aa/link.0'))
  const store = openObjectStore(backup.parse({ to }))
  expect(await store.list('files/aa/')).toEqual([])
  expect(await store.get('files/aa/link.0')).toBeUndefined()
  await expect(store.remove('files/aa/plain/data.0')).rejects.toThrow('symbolic link')
  await expect(store.put('files/aa/plain/new.0', Buffer.alloc(1))).rejects.toThrow('symbolic link')
  expect(readdirSync(outside)).toEqual(['data.0'])
})

it('does not call a repository missing that this user may not read', () => {
  const above = mkdtempSync(join(tmpdir(), 'ringset-repository-'))
  onTestFinished(() => rmSync(above, { recursive: true }))
  const isRoot = process.getuid!() === 0
  chmodSync(above, 0)
  if (isRoot) process.seteuid!(65_534)
  try {
    expect(() => openObjectStore(backup.parse({ to: join(above, 'own') }))).toThrow('cannot read')
  } finally {
    if (isRoot) process.seteuid!(0)
    chmodSync(above, 0o700)
  }
})

it('refuses a mistyped recipient before the first backup', () => {
  expect(backup.safeParse({ recipients: [`age1${'q'.repeat(58)}`] }).success).toBe(false)
})
