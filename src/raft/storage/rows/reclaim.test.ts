import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openAt } from '@ringset/test/contract/level-harness.ts'
import { runAsync } from '@ringset/test/contract/store-workload.ts'
import { expect, it, onTestFinished } from 'vitest'
import { createLevel } from '../level.ts'
import { Sweeper } from './sweeper.ts'

it('frees the space of deleted rows although nothing more is written', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-reclaim-'))
  const level = createLevel(directory)
  const sweeper = new Sweeper(
    level,
    error => expect.unreachable(error.message),
    async () => {}
  )
  onTestFinished(async () => {
    await sweeper.stop()
    await level.close()
    rmSync(directory, { recursive: true })
  })
  const range = { gte: Buffer.from('a'), lt: Buffer.from('b') }
  const keys = Array.from({ length: 1_000 }, (_, i) => Buffer.from(`a${i}`))
  const value = Buffer.alloc(10_000)
  await level.batch(keys.map(key => ({ type: 'put', key, value })))
  await level.compactRange(range.gte, range.lt)
  await level.batch(keys.slice(100).map(key => ({ type: 'del', key })))
  const sizeMB = async () => Math.round((await level.approximateSize(range.gte, range.lt)) / 1e6)
  expect(await sizeMB()).toBe(10)
  sweeper.rowsDeleted(range, 900 * value.length)
  await expect.poll(sizeMB, { timeout: 10_000 }).toBe(1)
})

it('frees the space of deleted records of the Raft log, and keeps the others', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-reclaim-'))
  const database = await openAt(directory, { writeBufferBytes: 1 << 20, tailLimitBytes: 300 })
  onTestFinished(async () => {
    await database.close()
    rmSync(directory, { recursive: true })
  })
  const store = await database.group('g')
  const data = Buffer.alloc(20_000, 'x')
  for (let first = 1; first <= 2_000; first += 5) {
    const entries = Array.from({ length: 5 }, (_, i) => {
      return { index: first + i, term: 1, kind: 0 as const, data }
    })
    const hardState = { term: 1, vote: 1, commit: first + 4 }
    await runAsync<void>(done => store.write({ hardState, entries, sync: false }, done))
  }
  const sizeMB = (): number =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .map(name => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, sizeBytes) => sum + sizeBytes / 1e6, 0)
  expect(sizeMB()).toBeGreaterThan(40)

  await runAsync<void>(done => store.write({ applied: 2_000, compactTo: 1_951, sync: true }, done))
  await expect.poll(sizeMB, { timeout: 10_000 }).toBeLessThan(10)
  expect(store.entries(1_951, 2_001, 1 << 21)).toHaveLength(50)
})
