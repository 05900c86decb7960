import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { MetaFile, type MetaState, readMetaFile } from './meta-file.ts'

const blockBytes = 64 * 1024

function state(): MetaState {
  return {
    identity: { node: 'cluster/node', incarnation: 12345 },
    watermark: 7,
    databaseDamaged: false,
    groups: new Map()
  }
}

describe('the meta file', () => {
  let folder: string
  let path: string
  let failures: Error[]

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ringset-meta-'))
    path = join(folder, 'meta')
    failures = []
  })
  afterEach(() => rmSync(folder, { recursive: true }))

  const create = (): MetaFile => new MetaFile(path, state(), 0, error => failures.push(error))
  const found = (): MetaState => {
    const meta = readMetaFile(path)
    if (typeof meta === 'string') throw new Error(meta)
    return meta.state
  }
  const written = (meta: MetaFile): Promise<void> => new Promise(resolve => meta.write(resolve))

  it('is refused, not repaired, if another version has written it', () => {
    const block = Buffer.from(`RSM1${'\0'.repeat(14)}{"identity":{}}`)
    block.writeUIntBE(1, 4, 6)
    block.writeUInt32BE(block.length, 10)
    block.writeUInt32BE(crc32(block), 14)
    writeFileSync(path, block)
    expect(() => readMetaFile(path)).toThrow(expect.objectContaining({ code: 'FORMAT_TOO_OLD' }))
  })

  it('is missing at first, then has the stored state', async () => {
    expect(readMetaFile(path)).toBe('absent')
    const meta = create()
    expect(meta.setVote('g', 3, 2)).toBe(true)
    expect(meta.setVote('g', 3, 2)).toBe(false)
    meta.state.watermark = 99
    await written(meta)
    expect(found()).toEqual({
      ...state(),
      watermark: 99,
      groups: new Map([['g', { term: 3, vote: 2, rowsDamaged: false, quarantined: false }]])
    })
    await meta.close()
    expect(failures).toEqual([])
  })

  it('returns the previous state when the newest block is torn', async () => {
    const meta = create()
    for (let term = 1; term <= 4; term++) {
      meta.setVote('g', term, 1)
      await written(meta)
    }
    await meta.close()
    const terms: number[] = []
    for (const block of [0, 1]) {
      const bytes = readFileSync(path)
      const torn = Buffer.from(bytes)
      torn.fill(0, block * blockBytes + 20, block * blockBytes + 40)
      writeFileSync(path, torn)
      terms.push(found().groups.get('g')!.term)
      writeFileSync(path, bytes)
    }
    expect(terms.sort()).toEqual([3, 4])
  })

  it('is damaged when neither block is valid', () => {
    create()
    writeFileSync(path, Buffer.alloc(2 * blockBytes))
    expect(readMetaFile(path)).toBe('damaged')
    writeFileSync(path, '')
    expect(readMetaFile(path)).toBe('damaged')
  })

  it('combines all waiting changes in one write, none later than its callback', async () => {
    const meta = create()
    const onDisk: [number, number][] = []
    const last = new Promise<void>(resolve => {
      for (let term = 1; term <= 5; term++) {
        meta.setVote('g', term, 1)
        meta.write(() => {
          onDisk.push([term, found().groups.get('g')!.term])
          if (term === 5) resolve()
        })
      }
    })
    await last
    expect(onDisk).toEqual([
      [1, 1],
      [2, 5],
      [3, 5],
      [4, 5],
      [5, 5]
    ])
    await meta.close()
  })

  it('closes after the current write', async () => {
    const meta = create()
    meta.setVote('g', 8, 1)
    let written = false
    meta.write(() => {
      written = true
    })
    await meta.close()
    expect(written).toBe(true)
    expect(found().groups.get('g')!.term).toBe(8)
  })

  it('records damage until it is cleared', async () => {
    const meta = create()
    meta.markRowsDamaged('g')
    meta.markDatabaseDamaged()
    expect(found().databaseDamaged).toBe(true)
    expect(found().groups.get('g')?.rowsDamaged).toBe(true)
    meta.clearDamaged()
    await written(meta)
    expect(found().databaseDamaged).toBe(false)
    expect(found().groups.get('g')?.rowsDamaged).toBe(false)
    await meta.close()
  })

  it('records which group waits for a leader, separately from the damage', async () => {
    const meta = create()
    meta.setQuarantined('g', true)
    meta.markRowsDamaged('g')
    meta.clearDamaged()
    await written(meta)
    expect(found().groups.get('g')).toMatchObject({ quarantined: true, rowsDamaged: false })
    meta.setQuarantined('g', false)
    await written(meta)
    expect(found().groups.get('g')).toMatchObject({ quarantined: false })
    await meta.close()
  })
})
