import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { RoutingTable } from '@ringset/routing-table'
import { MemoryRecords } from '@ringset/test/support/memory-records.ts'
import { expect, it, onTestFinished } from 'vitest'
import { FolderStore } from './folder-store.ts'
import { OwnedStore } from './owned-store.ts'

const id = 'f'.repeat(32)
const notOwned = { code: 'FILE_STORE_NOT_OWNED' }

/** Three production clusters that share a directory, which `original` used first. */
async function sharedFolder() {
  const root = mkdtempSync(join(tmpdir(), 'ringset-owner-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const directory = join(root, 'files')
  const raw = new FolderStore({ directory, settings: { reserveBytes: 0 } } as never)
  const replaced: string[] = []
  const cluster = (name: string, ...earlier: string[]) => {
    const lineage = { mode: 'production', ancestors: earlier.map(one => one.repeat(12)) }
    const table = () => ({ clusterId: name.repeat(12), lineage }) as unknown as RoutingTable
    const { records } = new MemoryRecords()
    return new OwnedStore(raw, true, { records, table, onTakenOver: () => replaced.push(name) })
  }
  const original = cluster('a')
  await original.check()
  return { directory, raw, replaced, original, copy: cluster('b', 'a'), stranger: cluster('c') }
}

it('a folder that is not mounted gets no file, and its deletions do not count as done', async () => {
  const { directory, original } = await sharedFolder()
  renameSync(directory, `${directory}-away`)
  await expect(original.put(id, Readable.from(['a']), 1)).rejects.toMatchObject(notOwned)
  await expect(original.remove(id)).rejects.toMatchObject(notOwned)
  expect(existsSync(directory)).toBe(false)
  renameSync(`${directory}-away`, directory)
  await original.remove(id)
})

it('an unrelated cluster neither changes nor takes the store', async () => {
  const { stranger, replaced } = await sharedFolder()
  await expect(stranger.remove(id)).rejects.toMatchObject(notOwned)
  await expect(stranger.take()).rejects.toMatchObject(notOwned)
  expect(replaced).toEqual([])
})

it('a takeover fails an upload in progress, and an old copy of the store is no takeover', async () => {
  const { raw, original, copy, replaced } = await sharedFolder()
  const oldMarker = await raw.readMarker()
  async function* content() {
    await copy.take()
    yield 'a'
  }
  await expect(original.put(id, Readable.from(content()), 1)).rejects.toMatchObject(notOwned)
  await raw.writeMarker(oldMarker!)
  await expect(copy.remove(id)).rejects.toMatchObject(notOwned)
  expect(replaced).toEqual(['a'])
})

/** A default folder that has had a file, and has then been emptied. */
async function emptiedDefaultFolder(listedIds: string[]) {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-owner-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const raw = new FolderStore({ directory, settings: { reserveBytes: 0 } } as never)
  const { records } = new MemoryRecords()
  const start = (name = 'a', entryHost = 'm1') => {
    const table = () => ({ clusterId: name.repeat(12) }) as RoutingTable
    const someFiles = async () => listedIds
    return new OwnedStore(raw, false, { records, table, entryHost, someFiles, onTakenOver() {} })
  }
  await start().put(id, Readable.from(['a']), 1)
  await start().checkRoom(1)
  rmSync(directory, { recursive: true })
  return { directory, start }
}

it('an emptied default folder gets no file until it is taken over', async () => {
  const { directory, start } = await emptiedDefaultFolder([id])
  await expect(start().put(id, Readable.from(['a']), 1)).rejects.toMatchObject(notOwned)
  expect(existsSync(directory)).toBe(false)
  await start().take()
  await start().check()
})

it.each([
  ['a restored cluster', [id], 'b', 'm1'],
  ['a new machine', [id], 'a', 'm2'],
  ['a cluster without attachments', [], 'a', 'm1']
])('%s claims an empty default folder', async (_, listedIds, name, host) => {
  const store = (await emptiedDefaultFolder(listedIds)).start(name, host)
  await store.check()
  expect(await store.ownership()).toMatchObject({ relation: 'own' })
})
