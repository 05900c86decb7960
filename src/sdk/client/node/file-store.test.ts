import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { type ClientStore, MemoryStore } from '../store/store.ts'
import { FileStore } from './file-store.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-store-'))
})
afterEach(() => rmSync(folder, { recursive: true, force: true }))

const changes = (values: Record<string, string | undefined>) => new Map(Object.entries(values))

describe.each([
  [
    'MemoryStore',
    () => {
      const store = new MemoryStore()
      return () => store
    }
  ],
  ['FileStore', () => () => new FileStore(join(folder, 'deep', 'device.json'))]
] as [string, () => () => ClientStore][])('%s', (_, make) => {
  it('starts empty', async () => {
    expect(await make()().load()).toEqual(new Map())
  })

  it('loads the saved values', async () => {
    const reopen = make()
    const store = reopen()
    await store.load()
    await store.save(changes({ a: '1', b: '2' }))
    await store.save(new Map([...changes({ a: '3', b: undefined }), ['__proto__', '4']]))
    await store.close?.()
    expect([...(await reopen().load())]).toEqual([
      ['a', '3'],
      ['__proto__', '4']
    ])
  })
})

describe('FileStore', () => {
  it('also syncs the folder before the values count as saved', async () => {
    const path = join(folder, 'device.json')
    const handle = await open(folder)
    const sync = vi.spyOn(Object.getPrototypeOf(handle), 'sync')
    const namesSynced: string[][] = []
    sync.mockImplementation(async function (this: FileHandle) {
      if ((await this.stat()).isDirectory()) namesSynced.push(readdirSync(folder))
    })
    await new FileStore(path).save(changes({ a: '1' }))
    sync.mockRestore()
    await handle.close()
    expect(namesSynced).toEqual([['device.json']])
  })

  it('keeps the old values after an interrupted write', async () => {
    const path = join(folder, 'device.json')
    await new FileStore(path).save(changes({ a: '1' }))
    writeFileSync(`${path}.new`, '{"format":2,')
    expect(await new FileStore(path).load()).toEqual(changes({ a: '1' }))
  })

  it.each(['', '{', '[]', '{"format":1}', '{"format":2,"values":{"s":1}}'])(
    'refuses a damaged file: %s',
    async text => {
      const path = join(folder, 'device.json')
      writeFileSync(path, text)
      await expect(new FileStore(path).load()).rejects.toMatchObject({ code: 'STORE_DAMAGED' })
      expect(readFileSync(path, 'utf8')).toBe(text)
    }
  )

  it.each(['a'.repeat(68), 'a'.repeat(200), '界'.repeat(60)])(
    'locks the long name %#',
    async name => {
      const stores = ['', '2'].map(end => new FileStore(join(folder, name + end)))
      for (const store of stores) await store.load()
      const second = new FileStore(join(folder, name))
      await expect(second.load()).rejects.toMatchObject({ code: 'DATA_LOCKED' })
      for (const store of stores) await store.close()
      await second.load()
      await second.close()
    }
  )

  it.each([true, false])('has one lock for a symbolic link and its target: %s', async exists => {
    const path = join(folder, 'device.json')
    if (exists) await new FileStore(path).save(changes({ a: '1' }))
    const link = join(folder, 'link.json')
    symlinkSync('device.json', link)
    const store = new FileStore(link)
    await store.load()
    await store.save(changes({ a: '2' }))
    await expect(new FileStore(path).load()).rejects.toMatchObject({ code: 'DATA_LOCKED' })
    await store.close()
    expect(await new FileStore(path).load()).toEqual(changes({ a: '2' }))
  })

  it('reports failed writes', async () => {
    writeFileSync(join(folder, 'file'), '')
    const store = new FileStore(join(folder, 'file', 'device.json'))
    await expect(store.save(changes({ a: '1' }))).rejects.toMatchObject({ code: 'STORE_FAILED' })
  })
})
