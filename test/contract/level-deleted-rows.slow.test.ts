import { join } from 'node:path'
import { Prng } from '@ringset/base'
import type { ReplicaStore } from '@ringset/raft'
import { afterAll, describe, expect, it, vi } from 'vitest'
import type { RowPage } from '../../src/raft/replica/store.ts'
import { RaftGroupKeys } from '../../src/raft/storage/keys.ts'
import { createLevel, type Level } from '../../src/raft/storage/level.ts'
import { ManifestReader } from '../../src/raft/storage/recovery/level-manifest.ts'
import { seal } from '../../src/raft/storage/seal.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { members, runAsync } from './store-workload.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const prefix = new RaftGroupKeys('set').rowPrefix(0)
const [lowest, highest] = [Buffer.of(0), Buffer.of(0xff)]
const keyOf = (name: string): Buffer => Buffer.concat([prefix, Buffer.from(name)])

/** Enough names for several tables of 2 MiB. Their lengths vary, and so do the tables' ends. */
function namesFor(keyBytes: number, valueBytes: number): string[] {
  const random = new Prng(1, 'names')
  const letter = (): number => 97 + random.below(26)
  const count = Math.ceil((9 << 20) / (keyBytes + valueBytes + 20))
  return Array.from({ length: count }, () =>
    String.fromCharCode(...Array.from({ length: keyBytes / 2 + random.below(keyBytes) }, letter))
  )
}

/** Writes rows past the store, and compacts everything. */
async function writeAll(level: Level, names: string[], value: Buffer | undefined): Promise<void> {
  const batch = level.batch()
  for (const key of names.map(keyOf)) {
    if (value === undefined) batch.del(key)
    else batch.put(key, seal(key, value))
  }
  await batch.write()
  await level.compactRange(lowest, highest)
}

/** The keys at which a compaction has ended a table between two versions. */
async function splitKeysIn(directory: string): Promise<Buffer[]> {
  return (await new ManifestReader(directory).read()).flatMap(({ added }) =>
    added
      .filter((it, i) => it.level > 0 && added[i - 1]?.largest.equals(it.smallest))
      .map(({ smallest }) => smallest)
  )
}

async function rowsOf(store: ReplicaStore): Promise<(readonly [string, Buffer])[]> {
  const range = { after: '', before: '~', maxBytes: 1 << 30 }
  return [...(await runAsync<RowPage>(done => store.readRange(range, done))).rows]
}

describe.each([
  ['deleted', 400, 16, undefined],
  ['deleted', 900, 2_000, undefined],
  ['overwritten', 300, 120, Buffer.alloc(700, 'new')]
])('rows that are %s, with keys of %i and values of %i bytes', (_, keyBytes, valueBytes, value) => {
  const old = Buffer.alloc(valueBytes, 'old')
  const names = namesFor(keyBytes, valueBytes)

  it('keep one version while an iterator is open, which still reads the old ones', async () => {
    const directory = folder.sub()
    const level = createLevel(directory)
    await level.open()
    await writeAll(level, names, old)
    const iterator = level.iterator()
    await writeAll(level, names, value)
    expect((await splitKeysIn(directory)).length).toBe(0)
    const sizeBytes = value ? 1.2 * names.length * (keyBytes + value.length + 20) : 0
    expect(await level.approximateSize(lowest, highest)).toBeLessThanOrEqual(sizeBytes)
    const seen = await iterator.all()
    expect(seen.filter(([key, row]) => row.equals(seal(key, old))).length).toBe(names.length)
    await level.close()
  })

  it('do not return in a database that an earlier release has split between them', async () => {
    const directory = folder.sub()
    const levelDirectory = join(directory, 'level')
    let database = await openAt(directory)
    const first = await database.group('set')
    await runAsync(done => first.write({ membership: members, sync: true }, () => done(true)))
    await database.close()
    const earlier = createLevel(levelDirectory, { maxFileSize: 1 << 20 } as object)
    await earlier.open()
    await writeAll(earlier, names, old)
    ;(earlier as unknown as { snapshot(): void }).snapshot()
    await writeAll(earlier, names, value)
    await earlier.close()
    const splitKeys = await splitKeysIn(levelDirectory)
    expect(splitKeys.length).toBeGreaterThan(0)

    await (await openAt(directory)).close()
    // Compact each table that ends with a newer version, without the table that follows it.
    const level = createLevel(levelDirectory)
    await level.open()
    const sorted = names.toSorted()
    for (const key of splitKeys) {
      const neighbour = keyOf(sorted[sorted.indexOf(key.toString('utf8', prefix.length)) - 1]!)
      const below = Buffer.concat([neighbour, Buffer.of(0)])
      await level.del(below)
      await level.compactRange(below, below)
    }
    await level.close()
    database = await openAt(directory)
    const rows = await rowsOf(await database.group('set'))
    expect(rows.filter(([, row]) => row.equals(old)).length).toBe(0)
    expect(rows.length).toBe(value ? names.length : 0)
    await database.close()
  })
})

it('the store uses no read that holds a LevelDB snapshot', async () => {
  const level = createLevel(folder.sub())
  await level.close()
  const holders = ['_get', '_getMany', '_has', '_hasMany'].map(name =>
    vi.spyOn(Object.getPrototypeOf(level) as Record<string, () => void>, name)
  )
  const database = await openAt(folder.sub())
  const store = await database.group('set')
  const rows = new Map([['row', Buffer.from('value')]])
  await runAsync(done => store.write({ rows, applied: 0, sync: true }, () => done(true)))
  expect(String(await runAsync(done => store.readStates(['row'], done)))).toBe('value')
  await database.close()
  for (const holder of holders) expect(holder).not.toHaveBeenCalled()
  vi.restoreAllMocks()
})
