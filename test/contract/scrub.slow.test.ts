import { readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { type Metrics, noMetrics, type RingsetError } from '@ringset/base'
import type { Database } from '@ringset/raft/storage'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { TableWalk } from '../../src/raft/storage/reads/table-walk.ts'
import { eventually } from '../support/eventually.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { sample } from '../support/sample.ts'
import { damageRows, flipBit, levelFiles, newestLog, work } from './level-damage.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { rows } from './store-contract.ts'
import { runAsync } from './store-workload.ts'

const folder = new TestFolder()
afterAll(() => folder.remove())

const small = { writeBufferBytes: 64 * 1024 }
const fast = { ...small, scrubMs: 50 }

/** The last value of each gauge. */
class Gauges implements Metrics {
  readonly count = noMetrics.count
  readonly observe = noMetrics.observe
  readonly limited = noMetrics.limited
  readonly values = new Map<string, number>()

  gauge(name: string, value: number): void {
    this.values.set(name, value)
  }
}

async function found(database: Database): Promise<{ file: string; message: string }> {
  const damage = await eventually('the scrub has found it', 20_000, () => database.damage())
  expect(damage.code).toBe('DATA_DAMAGED')
  return { file: String(damage.facts.file), message: damage.message }
}

async function filled(): Promise<string> {
  const directory = folder.sub()
  for (const steps of [150, 10]) {
    const database = await openAt(directory, small)
    await work(database, steps, 100)
    await database.close()
  }
  return directory
}

async function write(database: Database, value: string, applied: number): Promise<void> {
  const store = await database.group('set-1')
  await runAsync<void>(done =>
    store.write({ rows: rows(['marked', value]), applied, sync: true }, done)
  )
}

describe('the scrub', () => {
  it(
    'finds five flipped bits anywhere in any table of a running database',
    async () => {
      const original = await filled()
      for (const at of [0, -1]) {
        for (const share of sample([0.5, 0, 0.97], 1)) {
          const directory = folder.copy(original)
          const gauges = new Gauges()
          // The deletion of obsolete rows, which begins when the store opens, may read the damage
          // first.
          const reported: RingsetError[] = []
          const onFatal = (error: RingsetError) => reported.push(error)
          const database = await openAt(directory, { ...fast, metrics: gauges, onFatal })
          await eventually('a pass', 20_000, () => gauges.values.get('storage_scrub_finished_ms'))
          const table = levelFiles(directory, '.ldb').at(at)!
          const from = Math.floor(statSync(table).size * share)
          for (let bit = 0; bit < 5; bit++) flipBit(table, from + bit * 7)
          const damage = await eventually(
            'it is found',
            20_000,
            () => reported[0] ?? database.damage()
          )
          expect(damage.code).toBe('DATA_DAMAGED')
          if (damage !== reported[0]) expect(damage.facts.file).toBe(table)
          await database.close()
        }
      }
    },
    hangTimeoutMs(60_000)
  )

  it('shows a share of a new database, which has no tables', async () => {
    const shares: number[] = []
    const metrics: Metrics = {
      ...noMetrics,
      gauge: (name, value) => {
        if (name === 'storage_scrub_share') shares.push(value)
      }
    }
    const database = await openAt(folder.sub(), { ...fast, metrics })
    await eventually('a pass', 20_000, () => shares.includes(1))
    await database.close()
    expect(shares.filter(share => !(share >= 0 && share <= 1))).toEqual([])
  })

  it('finds damage in the write-ahead log and in the manifest', async () => {
    const original = await filled()
    const files = [
      newestLog,
      (it: string) => levelFiles(it, '').find(name => /MANIFEST/.test(name))!
    ]
    for (const fileIn of files) {
      const directory = folder.copy(original)
      const database = await openAt(directory, fast)
      await work(database, 5)
      flipBit(fileIn(directory), 20)
      expect((await found(database)).file).toBe(fileIn(directory))
      await database.close()
    }
  })

  it('finds a damaged row to which a compaction has given a right checksum, unless it is obsolete', async () => {
    const directory = folder.sub()
    let database = await openAt(directory)
    await work(database, 3)
    await write(database, 'easy to find', 8)
    await database.close()
    await damageRows(directory, 'easy to find')

    database = await openAt(directory, fast)
    expect((await found(database)).message).toMatch(/damaged row/)
    await write(database, 'another value', 9)
    await database.close()

    const gauges = new Gauges()
    database = await openAt(directory, { ...fast, metrics: gauges })
    await eventually('a pass', 20_000, () => gauges.values.get('storage_scrub_finished_ms'))
    expect(database.damage()).toBeUndefined()
    await database.close()
  })

  it('counts damage once, whether the scrub, a read or the next start finds it', async () => {
    const original = await filled()
    const finds: ((directory: string, table: string) => Promise<void>)[] = [
      async (directory, table) => {
        const database = await openAt(directory, fast)
        flipBit(table, 100)
        await found(database)
        database.giveUp()
        await database.close()
      },
      async directory => {
        let database = await openAt(directory)
        const { applied } = (await database.group('set-1')).recovered
        await write(database, 'easy to find', applied)
        await database.close()
        await damageRows(directory, 'easy to find')
        database = await openAt(directory, { onFatal: () => {} })
        const store = await database.group('set-1')
        expect(() => store.getState('marked')).toThrow()
        await database.close()
      },
      async (_, table) => truncateSync(table, 10)
    ]
    for (const [i, find] of finds.entries()) {
      const directory = folder.copy(original)
      await find(directory, levelFiles(directory, '.ldb')[0]!)
      for (const start of ['repairing', 'next']) {
        const gauges = new Gauges()
        const database = await openAt(directory, { ...fast, metrics: gauges })
        const count = () => gauges.values.get('storage_damaged_files')
        await eventually('the scrub has begun', 20_000, () => count() !== undefined)
        expect(count(), `way ${i}, ${start} start`).toBe(1)
        await database.close()
      }
    }
  })

  it(
    'raises no false alarm while tables are written and compacted, and goes on where it was',
    async () => {
      const directory = await filled()
      const gauges = new Gauges()
      const options = { ...fast, metrics: gauges }
      let database = await openAt(directory, options)
      for (let i = 0; i < 12; i++) await work(database, 50, 100)
      await eventually('a pass', 20_000, () => gauges.values.get('storage_scrub_finished_ms'))
      expect(database.damage()).toBeUndefined()
      expect(gauges.values.get('storage_scrub_share')).toBeGreaterThan(0)
      await database.close()

      const statePath = join(directory, 'scrub.json')
      const state = JSON.parse(readFileSync(statePath, 'utf8'))
      const oldest = levelFiles(directory, '.ldb')[0]!
      const next = Number.parseInt(basename(oldest), 10) + 1
      writeFileSync(statePath, JSON.stringify({ ...state, next }))
      flipBit(oldest, 100)
      // The sweeps at startup would find it before the scrub.
      using _ = vi.spyOn(TableWalk.prototype, 'verify').mockResolvedValue()
      const seen: string[] = []
      const gauge = (name: string, value: number): void => {
        if (name === 'storage_scrub_finished_ms' && value > state.finishedAtMs) seen.push('passed')
        if (name === 'storage_damaged_files' && value > 0) seen.push('damage')
      }
      database = await openAt(directory, { ...fast, metrics: { ...noMetrics, gauge } })
      expect((await found(database)).file).toBe(oldest)
      expect(seen).toEqual(['passed', 'damage'])
      await database.close()
    },
    hangTimeoutMs(60_000)
  )
})
