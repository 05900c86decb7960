import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import type { ReplicaWrite } from '@ringset/raft'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { RaftGroupKeys } from '../../src/raft/storage/keys.ts'
import { createLevel } from '../../src/raft/storage/level.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { sample } from '../support/sample.ts'
import { flipBit, judge, newestLog, work, zeroPage } from './level-damage.ts'
import { openAt, TestFolder } from './level-harness.ts'
import { rows } from './store-contract.ts'
import { liesOf, runAsync, workloadEntry, workloadHardState } from './store-workload.ts'

/** The number of concurrent cases. They spend most of their time in fsync. */
const atOnce = 4
const damagedPercents = sample([...Array(100).keys()], 10)

const soleGroups = new Map([['set-1', 'set s1']])

const folder = new TestFolder()
afterAll(() => folder.remove())

describe('a damaged write-ahead log', () => {
  let original: string
  let end: number

  beforeAll(async () => {
    original = folder.sub()
    const database = await openAt(original)
    end = await work(database, 120)
    await database.close()
  })

  it('is whole when nothing is damaged', async () => {
    expect(await judge(folder.copy(original), end)).toBe('whole')
  })

  const damages: [string, (file: string, offset: number) => void][] = [
    ['a flipped bit', flipBit],
    ['a zeroed page', zeroPage],
    ['a lost tail', truncateSync]
  ]
  for (const [what, damage] of damages) {
    it(
      `${what} anywhere quarantines`,
      async () => {
        const sizeBytes = statSync(newestLog(original)).size
        const outcomes = new Map<number, string>()
        const percents = [...damagedPercents]
        const hurt = async (percent: number): Promise<void> => {
          const directory = folder.copy(original)
          damage(newestLog(directory), Math.floor((sizeBytes * percent) / 100))
          outcomes.set(percent, await judge(directory, end))
          rmSync(directory, { recursive: true })
        }
        const worker = async (): Promise<void> => {
          for (let next = percents.shift(); next !== undefined; next = percents.shift()) {
            await hurt(next)
          }
        }
        await Promise.all(Array.from({ length: atOnce }, worker))
        expect(outcomes.size).toBe(damagedPercents.length)
        expect([...outcomes].filter(([, outcome]) => outcome !== 'quarantined')).toEqual([])
      },
      hangTimeoutMs(120_000)
    )
  }

  it('a flipped bit anywhere keeps the only replica from starting, and nothing changes on disk', async () => {
    const sizeBytes = statSync(newestLog(original)).size
    for (let percent = 0; percent < 100; percent += 9) {
      const directory = folder.copy(original)
      const file = newestLog(directory)
      flipBit(file, Math.floor((sizeBytes * percent) / 100))
      const before = contentOf(directory)
      await expect(openAt(directory, { soleGroups })).rejects.toMatchObject({
        code: 'DATA_DAMAGED',
        message: expect.stringMatching(/\.log .*no other replica of set s1/),
        facts: { file }
      })
      expect(contentOf(directory)).toEqual(before)
      rmSync(directory, { recursive: true })
    }
  })

  it('a short log that is lost keeps the only replica from starting, also where tables hold what came before', async () => {
    const directory = folder.copy(original)
    await (await openAt(directory, { soleGroups })).close()
    for (const sizeBytes of [10, 3, 0]) {
      truncateSync(newestLog(directory), sizeBytes)
      const before = contentOf(directory)
      await expect(openAt(directory, { soleGroups })).rejects.toMatchObject({
        code: 'DATA_DAMAGED',
        message: expect.stringMatching(/ends at batch \d+, but \d+ was durable/)
      })
      expect(contentOf(directory)).toEqual(before)
    }
  })

  it('an end that a crash has torn does not keep the only replica from starting', async () => {
    const directory = folder.sub()
    await (await openAt(directory, { soleGroups })).close()
    const database = await openAt(directory, { soleGroups, watermarkIntervalMs: 3_600_000 })
    const durableBytes = statSync(newestLog(directory)).size
    await work(database, 40)
    const sizeBytes = statSync(newestLog(directory)).size
    expect(sizeBytes).toBeGreaterThan(durableBytes)
    const zeroRest = (file: string, at: number): void => {
      truncateSync(file, at)
      truncateSync(file, sizeBytes)
    }
    for (const tear of [truncateSync, zeroRest]) {
      for (const share of [0.1, 0.5, 0.99]) {
        const crashed = folder.copy(directory)
        const at = Math.ceil(durableBytes + (sizeBytes - durableBytes) * share)
        tear(newestLog(crashed), at)
        const again = await openAt(crashed, { soleGroups })
        const store = await again.group('set-1')
        expect(store.recovered.quarantine).toBeUndefined()
        expect(liesOf('set-1', store)).toEqual([])
        await again.close()
      }
    }
    await database.close()
  })

  it('a hole where there are rows only does not go unnoticed', async () => {
    const directory = folder.sub()
    const database = await openAt(directory)
    const store = await database.group('set-1')
    const count = 1000
    const log = Array.from({ length: count }, (_, i) => workloadEntry('set-1', i + 1))
    const hardState = workloadHardState(count, 0)
    const write = (it: ReplicaWrite): Promise<unknown> =>
      runAsync(done => store.write(it, () => done(true)))
    await write({ hardState, entries: log, sync: true })
    const rowsFrom = statSync(newestLog(directory)).size
    for (let index = 1; index <= count; index++) {
      const row = `row ${index % 7}`
      await write({ rows: rows([row, `as of ${index}`]), applied: index, sync: false })
    }
    await database.close()
    const rowsTo = statSync(newestLog(directory)).size
    expect(rowsTo - rowsFrom).toBeGreaterThan(3 * 32 * 1024)
    flipBit(newestLog(directory), Math.floor((rowsFrom + rowsTo) / 2))
    const again = await openAt(directory)
    const damaged = await again.group('set-1')
    expect(damaged.recovered.quarantine).toMatch(/missing/)
    expect(damaged.recovered.applied).toBe(0)
    expect(damaged.lastIndex()).toBe(count)
    expect(liesOf('set-1', damaged)).toEqual([])
    await again.close()
  })

  it('an unapplied log record that vanished without a trace shows in the state checksum', async () => {
    const directory = folder.copy(original)
    let database = await openAt(directory)
    const store = await database.group('set-1')
    const log = [workloadEntry('set-1', end + 1)]
    await runAsync(done => store.write({ entries: log, sync: true }, () => done(true)))
    await database.close()
    const level = createLevel(join(directory, 'level'))
    await level.del(new RaftGroupKeys('set-1').log(end + 1), { sync: true })
    await level.close()
    database = await openAt(directory)
    const damaged = await database.group('set-1')
    expect(damaged.lastIndex()).toBe(end)
    expect(damaged.recovered.quarantine).toMatch(/do not match the state checksum/)
    expect(liesOf('set-1', damaged)).toEqual([])
    await database.close()
  })

  it('a lost newest log file quarantines', async () => {
    const directory = folder.copy(original)
    rmSync(newestLog(directory))
    expect(await judge(directory, end)).toBe('quarantined')
  })

  it('a lost last byte quarantines', async () => {
    const directory = folder.copy(original)
    const log = newestLog(directory)
    truncateSync(log, statSync(log).size - 1)
    expect(await judge(directory, end)).toBe('quarantined')
  })
})

function contentOf(directory: string): Map<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()
  const files = names.filter(name => statSync(join(directory, name)).isFile())
  return new Map(files.map(name => [name, readFileSync(join(directory, name), 'base64')]))
}
