import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { AccessChange } from '@ringset/protocol/records'
import { floods, LoggedSet } from '@ringset/test/support/revocations/logged-set.ts'
import { expect, it, onTestFinished } from 'vitest'
import { BoundedLog, exactRecordsMax } from './bounded-log.ts'
import type { History } from './history.ts'
import { missedRevocations } from './missed-revocations.ts'
import { readSavedReplay, saveReplay } from './saved-replay.ts'

const count = exactRecordsMax + 2_000
const stamped = (change: AccessChange, atMs: number) => ({
  ...change,
  atMs,
  sequence: atMs,
  branch: 0
})

it.each(Object.entries(floods))('bounds a log of version 4.0 in which a user %s', (_, changeOf) => {
  const log = new BoundedLog()
  for (let i = 0; i < count; i++) log.add(stamped(changeOf(i), i))
  expect(log.finish().length).toBeLessThanOrEqual(exactRecordsMax + 1)
})

it.each([0, 1])('finds the last of very many stored changes: %i more', more => {
  const set = new LoggedSet(false)
  for (let i = 0; i < count + more; i++) set.add(floods['blocks one user']!(i), 1e12 + i)
  const log = set.read()
  expect(log.length).toBeLessThanOrEqual(exactRecordsMax + 1)
  expect(missedRevocations([], [log], { sinceMs: 0 }).due).toHaveLength(more)
})

it('beyond the bound, keeps only the recalls of messages that the backup may have', () => {
  const backupAtMs = 1e9
  const log = new BoundedLog(backupAtMs)
  const recall = (subject: string, createdAtMs: number, atMs: number) =>
    log.add(stamped({ kind: 'recall', name: 'eve', subject, createdAtMs, from: 1, to: 0 }, atMs))
  for (let i = 0; i < count; i++) recall('later', 2e9, 2e9)
  recall('earlier', 1, 2)
  recall('in the backup', 1, 2e9)
  expect(log.finish().slice(exactRecordsMax)).toMatchObject([{ subject: 'in the backup' }])
})

it('saves the records of a replay line by line, and reads the file of version 4.0.0', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-replay-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'revocations.json')
  const record = (i: number) => stamped(floods['signs out']!(i), i)
  const logs = [[record(1), record(2)], [], [record(3)]]
  const sources = [{ logs: [[]] }, { source: 'a\nb', logs }] as unknown as History[]
  const saved = { clusterId: 'c', choices: { untilMs: 5 }, decided: ['d'], sources }
  expect(readSavedReplay(file)).toBeUndefined()
  saveReplay(file, saved)
  expect(readSavedReplay(file)).toEqual(saved)
  writeFileSync(file, JSON.stringify(saved))
  expect(readSavedReplay(file)).toEqual(saved)
})
