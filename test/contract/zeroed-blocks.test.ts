/*
 * A sector of a table is zeroed while the database is open. LevelDB would abort this process, or
 * skip rows, if one of its iterators reached the sector.
 */

import { readFileSync, statSync } from 'node:fs'
import type { RingsetError } from '@ringset/base'
import type { ReplicaStore } from '@ringset/raft'
import type { Database } from '@ringset/raft/storage'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { levelFiles, zeroPage } from './level-damage.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { runAsync } from './store-workload.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const rowCount = 3_000
const keyOf = (n: number): string => `row/${String(n).padStart(5, '0')}`
const textOf = (n: number): string => `value of ${n}.`
const membership = { voters: [1, 2, 3], outgoing: [], learners: [] }

function write(store: ReplicaStore, from: number, to: number, isDeleted = false): Promise<void> {
  const rows = new Map<string, Buffer | undefined>()
  for (let n = from; n < to; n++) {
    rows.set(keyOf(n), isDeleted ? undefined : Buffer.from(textOf(n).padEnd(200)))
  }
  const index = store.lastIndex() + 1
  const entries = [{ index, term: 1, kind: 'normal', data: Buffer.of(1) }] as const
  const hardState = { ...store.recovered.hardState, term: 1, commit: index }
  return runAsync(done =>
    store.write({ entries, hardState, membership, rows, applied: index, sync: true }, done)
  )
}

/** An open database with the rows in a table, and with what `change` wrote in a second table. */
async function opened(change?: (store: ReplicaStore) => Promise<void>) {
  const directory = folder.sub()
  for (const step of [(store: ReplicaStore) => write(store, 0, rowCount), change]) {
    await using database = await openAt(directory)
    await step?.(await database.group('g'))
  }
  const fatal = Promise.withResolvers<RingsetError>()
  const database: Database = await openAt(directory, { onFatal: fatal.resolve, scrubMs: 0 })
  onTestFinished(() => database.close())
  const table = levelFiles(directory, '.ldb').find(it => readFileSync(it).includes(textOf(0)))!
  const zeroRow = (n: number): void => zeroPage(table, readFileSync(table).indexOf(textOf(n)))
  const store = await database.group('g')
  // LevelDB aborts when it compares a zeroed key with one of another table or of the write buffer.
  await write(store, rowCount, rowCount + 1)
  /** The number of rows that a range read returns, or the code with which it fails. */
  const scan = (from: number, to: number, maxBytes = 1e9): Promise<number | string> =>
    Promise.race([
      fatal.promise.then(({ code }) => code),
      new Promise<number>(resolve =>
        store.readRange({ after: keyOf(from), before: keyOf(to), maxBytes }, ({ rows }) =>
          resolve(rows.length)
        )
      )
    ])
  return { database, store, table, zeroRow, scan, fatal: fatal.promise }
}

describe('a range read', () => {
  it.each([1_000, 1_001, 1_255, 1_258, 1_999, 2_000])('fails at row %i', async n => {
    const { zeroRow, scan } = await opened()
    expect(await scan(1_000, 2_000)).toBe(999)
    zeroRow(n)
    expect(await scan(1_000, 2_000)).toBe('DATA_DAMAGED')
  })

  it('is served if it ends before the damage, or begins after it', async () => {
    const { zeroRow, scan } = await opened()
    zeroRow(1_500)
    expect(await scan(0, 1_000)).toBe(999)
    expect(await scan(1_600, rowCount)).toBe(1_399)
    expect(await scan(1_000, rowCount, 2_100)).toBe(10)
  })

  it.each(['a table', 'the write buffer'])('fails among rows deleted in %s', async place => {
    const remove = (store: ReplicaStore) => write(store, 500, 2_500, true)
    const { store, zeroRow, scan } = await opened(place === 'a table' ? remove : undefined)
    if (place !== 'a table') await remove(store)
    zeroRow(2_400)
    // LevelDB looks for the next row, even beyond the range.
    expect(await scan(490, 510)).toBe('DATA_DAMAGED')
  })

  it('fails at an index that was whole when a point read cached it', async () => {
    const { store, table, scan } = await opened()
    expect(store.getState(keyOf(1))).toBeDefined()
    const bytes = readFileSync(table)
    zeroPage(table, Math.min(bytes.lastIndexOf('row/02'), statSync(table).size - 4_200))
    expect(await scan(0, rowCount)).toBe('DATA_DAMAGED')
  })
})

it.each([
  [1_490, 'DATA_DAMAGED'],
  [2_900, 'DATA_DAMAGED'],
  [1_200, 4]
])('probes fail only if they need the sector at row %i', async (n, outcome) => {
  const { store, zeroRow, fatal } = await opened(store => write(store, 500, 1_000, true))
  zeroRow(n)
  const probes = [5, 600, 1_500, 2_000, 2_900].map(n => ({ after: keyOf(n), before: keyOf(n + 2) }))
  const found = runAsync<number>(done =>
    store.readRange({ after: '', before: 's', maxBytes: 1, probes }, page => done(page.rows.length))
  )
  expect(await Promise.race([found, fatal.then(({ code }) => code)])).toBe(outcome)
})

it('a snapshot fails before it ends', async () => {
  const { store, zeroRow, fatal } = await opened()
  const source = store.openSnapshot()
  await runAsync(done => source.next(10_000, done))
  zeroRow(2_500)
  source.next(1e9, () => expect.unreachable())
  expect((await fatal).code).toBe('DATA_DAMAGED')
})

it('a sweep that a write waits for fails', async () => {
  const { database, store, zeroRow, fatal } = await opened()
  zeroRow(1_500)
  await database.erase('g')
  // An install at an earlier index waits for all sweeps.
  for (const index of [5, 1]) {
    store.beginInstall({ index, term: 1, membership }, index)
    const hardState = { ...store.recovered.hardState, commit: index }
    await Promise.race([fatal, runAsync(done => store.finishInstall(hardState, done))])
  }
  expect((await fatal).code).toBe('DATA_DAMAGED')
})
