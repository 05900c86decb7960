import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { noMetrics, Prng, type RingsetError } from '@ringset/base'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { HeldFiles } from '../../src/raft/storage/held-files.ts'
import { superKey } from '../../src/raft/storage/keys.ts'
import { createLevel, type Level } from '../../src/raft/storage/level.ts'
import { PointReads } from '../../src/raft/storage/reads/point-reads.ts'
import { hashOf } from '../../src/raft/storage/reads/table-search.ts'
import { ManifestReader, readManifest } from '../../src/raft/storage/recovery/level-manifest.ts'
import { isExploring, repetitions, testSeed } from '../support/seed.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { runAsync } from './store-workload.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const writeBufferBytes = 64 * 1024
const noKey = Buffer.of(0xff, 0xff)

/**
 * A LevelDB that is written the way `DiskWriter` writes it. Its reader is updated only on request.
 */
class Rig {
  readonly counts = new Map<string, number>()
  readonly damages: RingsetError[] = []
  readonly model = new Map<string, Buffer>()
  readonly directory = folder.sub()
  level!: Level
  reads!: PointReads
  batch = 0
  readsDamagedBlocks = false

  async open(indexCacheBytes = 1 << 20): Promise<this> {
    const { directory, counts } = this
    this.level = createLevel(directory, { writeBufferSize: writeBufferBytes })
    await this.level.open()
    const count = (name: string, amount = 1) => counts.set(name, (counts.get(name) ?? 0) + amount)
    this.reads = new PointReads({
      level: this.level,
      directory,
      heldFiles: new HeldFiles(directory, 0),
      writeBufferBytes,
      indexCacheBytes,
      metrics: { ...noMetrics, count },
      readsDamagedBlocks: this.readsDamagedBlocks,
      onDamage: damage => this.damages.push(damage)
    })
    await this.reads.start()
    return this
  }

  async write(rows: readonly (readonly [Buffer, Buffer | undefined])[]): Promise<void> {
    const batch = this.level.batch().put(superKey(++this.batch), Buffer.of(1))
    let sizeBytes = 0
    for (const [key, value] of rows) {
      sizeBytes += key.length + (value?.length ?? 0)
      if (value === undefined) batch.del(key) && this.model.delete(key.toString('latin1'))
      else batch.put(key, value) && this.model.set(key.toString('latin1'), value)
    }
    const hashes = rows.map(([key]) => hashOf(key))
    this.reads.willWrite(this.batch, hashes, sizeBytes)
    await batch.write()
  }

  /** Writes the buffer to a table. */
  flush(): Promise<void> {
    return this.level.compactRange(noKey, noKey)
  }

  async expectModel(keys: readonly Buffer[]): Promise<void> {
    const hex = (value: Buffer | undefined) => value?.toString('latin1')
    const expected = keys.map(key => hex(this.model.get(key.toString('latin1'))))
    expect(keys.filter((key, i) => this.reads.isAbsent(key) && expected[i])).toEqual([])
    expect((await this.reads.getMany(keys)).map(hex)).toEqual(expected)
    expect(keys.map(key => hex(this.reads.get(key)))).toEqual(expected)
  }

  async close(): Promise<void> {
    await this.level.close()
    await this.reads.close()
  }
}

/** Keys that are prefixes of each other, have the lowest and highest bytes, or are long. */
function keyOf(random: Prng): Buffer {
  const length = random.below(7)
  const bytes = Array.from({ length }, () => [0, 0x2f, 0x80, 0xfe, 0xff][random.below(5)]!)
  const padding = random.below(50) === 0 ? 1_500 : 0
  return Buffer.concat([Buffer.of(0x30), Buffer.from(bytes), Buffer.alloc(padding, 'k')])
}

const numbered = (i: number): Buffer => Buffer.from(`0row/${i}`)
const rowsOf = (count: number, text: string) =>
  Array.from({ length: count }, (_, i) => [numbered(i), Buffer.from(`${text} ${i}`)] as const)

describe('reads of single keys', () => {
  const seeds = Array.from(
    { length: repetitions({ usual: 2, explore: 40 }) },
    (_, i) => testSeed() + i
  )

  it.each(seeds)('agree with a map during flushes, compactions and restarts: %i', async seed => {
    const random = new Prng(seed, 'reads')
    const indexCacheBytes = seed % 2 === 0 ? 1 << 20 : 2_000
    const rig = await new Rig().open(indexCacheBytes)
    let written = 0
    const nextValue = (): Buffer | undefined => {
      const sizeBytes = [0, 20, 200, 200, 2_000][random.below(5)]! * (random.below(99) ? 1 : 40)
      return random.below(5) === 0 ? undefined : Buffer.alloc(sizeBytes, `${++written} `)
    }
    for (let step = 0; step < (isExploring ? 400 : 80); step++) {
      await rig.write(Array.from({ length: random.below(60) }, () => [keyOf(random), nextValue()]))
      const choice = random.below(40)
      if (choice < 12) await rig.reads.update()
      else if (choice < 14) await rig.level.compactRange(keyOf(random), noKey)
      // Earlier releases held snapshots, so their tables have several versions of a key.
      else if (choice < 16) (rig.level as unknown as { snapshot(): void }).snapshot()
      else if (choice === 16) await rig.close().then(() => rig.open(indexCacheBytes))
      await rig.expectModel(Array.from({ length: 30 }, () => keyOf(random)))
    }
    await rig.flush()
    await rig.reads.update()
    await rig.expectModel([...rig.model.keys()].map(key => Buffer.from(key, 'latin1')))
    expect(rig.damages).toEqual([])
    await rig.close()
  })

  it('leave LevelDB alone once the rows are in tables, and know most absent keys', async () => {
    const rig = await new Rig().open()
    await rig.write(rowsOf(2_000, 'old'))
    await rig.flush()
    await rig.write(rowsOf(500, 'new'))
    await rig.flush()
    await rig.reads.update()
    const asked = vi.spyOn(rig.level, 'getSync')
    await rig.expectModel(Array.from({ length: 2_000 }, (_, i) => numbered(i)))
    const absent = Array.from({ length: 2_000 }, (_, i) => numbered(10_000 + i))
    expect(absent.filter(key => rig.reads.isAbsent(key)).length).toBeGreaterThan(1_900)
    // The list of tables is outdated now.
    await rig.level.compactRange(numbered(0), noKey)
    expect((await rig.reads.getMany([numbered(7)])).map(String)).toEqual(['new 7'])
    expect(asked).not.toHaveBeenCalled()
    expect(rig.counts.get('storage_compacted_bytes_total')).toBeGreaterThan(20_000)
    await rig.close()
  })

  it('are right while the manifest is not followed for many write buffers', async () => {
    const rig = await new Rig().open()
    await rig.write(rowsOf(100, 'old'))
    await rig.flush()
    await rig.reads.update()
    await rig.write(rowsOf(100, 'new'))
    for (let i = 0; i < 100; i++) await rig.write([[numbered(-i - 1), Buffer.alloc(20_000)]])
    await rig.expectModel([numbered(1), numbered(-1), numbered(500)])
    // Afterwards no compaction is due, which could delete a table during the update.
    await rig.level.compactRange(Buffer.of(0), noKey)
    await rig.reads.update()
    const asked = vi.spyOn(rig.level, 'getSync')
    await rig.expectModel([numbered(1)])
    expect(asked).not.toHaveBeenCalled()
    await rig.close()
  })

  it('do not take a batch from before a loss of data for one with the same number', async () => {
    const rig = await new Rig().open()
    await rig.write(rowsOf(1, 'old'))
    await rig.write([[numbered(1), Buffer.of(1)]])
    await rig.close()
    await rig.open()
    rig.batch = 0
    await rig.write([[numbered(2), Buffer.of(2)]])
    await rig.flush()
    await rig.write(rowsOf(1, 'new'))
    await rig.reads.update()
    await rig.expectModel([numbered(0)])
    await rig.close()
  })

  it.for([false, true])('report a damaged block; LevelDB answers: %s', async readsDamagedBlocks => {
    const rig = await Object.assign(new Rig(), { readsDamagedBlocks }).open()
    await rig.write(rowsOf(1_000, 'row'))
    await rig.flush()
    await rig.reads.update()
    const [{ path } = { path: '' }] = (await readManifest(rig.directory)).tables.values()
    const file = readFileSync(path)
    file[file.indexOf('row 500')] = 0x78
    writeFileSync(path, file, { flag: 'r+' })
    await rig.expectModel([numbered(1)])
    expect(rig.damages).toEqual([])
    if (readsDamagedBlocks) await rig.expectModel([numbered(501)])
    else {
      expect(() => rig.reads.get(numbered(501))).toThrow(/fails its checksum/)
      await expect(rig.reads.getMany([numbered(501)])).rejects.toThrow(/fails its checksum/)
    }
    expect(rig.damages[0]).toMatchObject({ code: 'DATA_DAMAGED', facts: { file: path } })
    await rig.close()
  })
})

it('a manifest is followed across its blocks, and never across a gap', async () => {
  const rig = await new Rig().open()
  const reader = new ManifestReader(rig.directory)
  const late = new ManifestReader(rig.directory)
  const live = new Set<number>()
  await late.read()
  for (let i = 0; i < 12; i++) {
    // A manifest edit contains its table's last key.
    await rig.write([[Buffer.alloc(7_000, 0x30 + i), Buffer.of(i)]])
    await rig.flush()
    for (const { deleted, added } of await reader.read()) {
      for (const { number } of deleted) live.delete(number)
      for (const { number } of added) live.add(number)
    }
  }
  await rig.close()
  const { tables } = await readManifest(rig.directory)
  for (const { deleted, added } of await reader.read()) {
    for (const { number } of deleted) live.delete(number)
    for (const { number } of added) live.add(number)
  }
  expect(live).toEqual(new Set(tables.keys()))
  const path = join(rig.directory, readdirSync(rig.directory).find(it => /^MANIFEST/.test(it))!)
  expect(statSync(path).size).toBeGreaterThan(64 * 1024)
  writeFileSync(path, Buffer.alloc(16), { flag: 'r+' })
  await expect(late.read()).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
})

it('reading the rows of a store rewrites none of its tables', async () => {
  const directory = folder.sub()
  // Each start writes one table, and the tables overlap.
  for (const text of ['old', 'new']) {
    const database = await openAt(directory)
    const store = await database.group('g')
    const rows = new Map(rowsOf(2_000, text).map(([, row]) => [`${row}`.slice(4) + text, row]))
    await runAsync<void>(done => store.write({ rows, applied: 0, sync: true }, done))
    await database.close()
  }
  const database = await openAt(directory)
  const store = await database.group('g')
  const tables = async () => [...(await readManifest(join(directory, 'level'))).tables.keys()]
  const before = await tables()
  expect(before.length).toBeGreaterThan(1)
  const keys = Array.from({ length: 2_000 }, (_, i) => `${i}old`)
  for (const key of keys) expect(store.getState(key)).toBeDefined()
  const values = await runAsync<unknown>(done => store.readStates(keys, done))
  expect(values).toEqual(keys.map(key => store.getState(key)))
  await database.close()
  expect(await tables()).toEqual(before)
})
