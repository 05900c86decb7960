import {
  closeSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
  writeSync
} from 'node:fs'
import { join } from 'node:path'
import type { Database } from '@ringset/raft/storage'
import { expect } from 'vitest'
import { createLevel } from '../../src/raft/storage/level.ts'
import { openAt } from './level-harness.ts'
import {
  liesOf,
  runAsync,
  Workload,
  workloadEntry,
  workloadGroups,
  workloadHardState
} from './store-workload.ts'

/** Returns the last index, which is the same in both groups. */
export async function work(database: Database, steps: number, keep?: number): Promise<number> {
  const [last] = await (await Workload.on(database, keep)).run(steps)
  return last!
}

/** Files of the LevelDB directory, the newest last. */
export function levelFiles(directory: string, suffix: string): string[] {
  const level = join(directory, 'level')
  const names = readdirSync(level).filter(name => name.endsWith(suffix))
  return names.sort().map(name => join(level, name))
}

export function newestLog(directory: string): string {
  return levelFiles(directory, '.log').at(-1)!
}

/**
 * Modifies the file in place: a running database memory-maps its tables, and crashes if one is
 * truncated.
 */
export function flipBit(file: string, offset: number): void {
  const byte = readFileSync(file).subarray(offset, offset + 1)
  byte[0] = byte[0]! ^ 0x10
  const handle = openSync(file, 'r+')
  writeSync(handle, byte, 0, byte.length, offset)
  closeSync(handle)
}

export function zeroPage(file: string, offset: number): void {
  const handle = openSync(file, 'r+')
  writeSync(handle, Buffer.alloc(Math.min(4096, statSync(file).size - offset)), 0, null, offset)
  closeSync(handle)
}

/**
 * Flips a bit in each row value that contains `text`, bypassing LevelDB's own checksums. The
 * database must be closed.
 */
export async function damageRows(directory: string, text: string): Promise<void> {
  const level = createLevel(join(directory, 'level'))
  const rows = { gte: Buffer.from([0x30]), lt: Buffer.from([0x31]) }
  for (const [key, value] of await level.iterator(rows).all()) {
    const at = value.indexOf(text)
    if (at < 0) continue
    value[at] = value[at]! ^ 0x10
    await level.put(key, value, { sync: true })
  }
  await level.close()
}

/** Corrupts the LevelDB block that holds the row with `text`. The database must be closed. */
export async function damageBlock(directory: string, text: string): Promise<void> {
  // Opening the database flushes LevelDB's write-ahead log to a table.
  const level = createLevel(join(directory, 'level'))
  await level.open()
  await level.close()
  const table = levelFiles(directory, '.ldb').findLast(file => readFileSync(file).includes(text))!
  const bytes = readFileSync(table)
  // The log comes before the rows. LevelDB's row header precedes the value and encodes its length.
  const at = bytes.lastIndexOf(text)
  writeFileSync(table, bytes.fill(0xff, at - 11, at + 200))
}

export type Outcome = 'whole' | 'quarantined'

/**
 * Opens the store, and asserts that every group is either intact or quarantined until it is
 * released.
 */
export async function judge(directory: string, end: number): Promise<Outcome> {
  const quarantined: string[] = []
  let database = await openAt(directory)
  for (const name of workloadGroups) {
    const store = await database.group(name)
    expect(liesOf(name, store)).toEqual([])
    const { hardState, quarantine, applied } = store.recovered
    const expected = workloadHardState(end, 0)
    expect(hardState.term).toBe(expected.term)
    if (quarantine === undefined) {
      expect(store.lastIndex()).toBe(end)
      expect(applied).toBe(end - 2)
      expect(hardState.vote).toBe(expected.vote)
    }
    if (quarantine !== undefined) quarantined.push(name)
  }
  await database.close()
  if (quarantined.length === 0) return 'whole'
  await heal(directory, quarantined)
  database = await openAt(directory)
  for (const name of workloadGroups) {
    const store = await database.group(name)
    expect(store.recovered.quarantine).toBeUndefined()
    expect(liesOf(name, store)).toEqual([])
  }
  await database.close()
  return 'quarantined'
}

/** Reopens the store, asserts the same quarantines, and lifts them as a leader would. */
async function heal(directory: string, quarantined: readonly string[]): Promise<void> {
  const database = await openAt(directory)
  for (const name of workloadGroups) {
    const store = await database.group(name)
    expect(liesOf(name, store)).toEqual([])
    expect(store.recovered.quarantine !== undefined).toBe(quarantined.includes(name))
    if (!quarantined.includes(name)) continue
    const entries = [workloadEntry(name, store.lastIndex() + 1)]
    const hardState = { ...store.recovered.hardState, term: 99 }
    await runAsync<void>(done =>
      store.write({ hardState, entries, healed: true, sync: true }, done)
    )
  }
  await database.close()
}
