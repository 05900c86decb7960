import { mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { exactChangesMax } from '@ringset/protocol/records'
import { expect, it, onTestFinished } from 'vitest'
import { BoundedLog, exactRecordsMax } from '../../src/operations/backup/revocations/bounded-log.ts'
import type { History } from '../../src/operations/backup/revocations/history.ts'
import { missedRevocations } from '../../src/operations/backup/revocations/missed-revocations.ts'
import { saveReplay } from '../../src/operations/backup/revocations/saved-replay.ts'
import { floods, LoggedSet } from '../support/revocations/logged-set.ts'

/** An odd number, so that the last change is a block. */
const count = 200_001
const changeOf = floods['blocks one user']!
/** Two changes a second take 28 hours, which is more than one window of exact records. */
const timeOf = (i: number): number => 1e12 + 500 * i

it('the changes of one user over 28 hours leave a small log, which ends with the last one', () => {
  const set = new LoggedSet(true)
  for (let i = 0; i < count; i++) set.add(changeOf(i), timeOf(i))
  const log = set.read()
  expect(log.length).toBeLessThanOrEqual(2 * (exactChangesMax + 1))
  expect(missedRevocations([], [log], { sinceMs: 0 }).due).toMatchObject([{ kind: 'block' }])
})

it('a restore keeps little of a flood of records that version 4.0 has logged', () => {
  const bounded = new BoundedLog()
  for (let i = 0; i < count; i++) {
    bounded.add({ ...changeOf(i), atMs: timeOf(i), sequence: timeOf(i), branch: 0 })
  }
  const log = bounded.finish()
  expect(log).toHaveLength(exactRecordsMax + 1)
  expect(missedRevocations([], [log], { sinceMs: 0 }).due).toMatchObject([{ kind: 'block' }])
  const folder = mkdtempSync(join(tmpdir(), 'ringset-flood-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [file, sources] = [join(folder, 'saved'), [{ logs: [log] }] as unknown as History[]]
  saveReplay(file, { clusterId: '', choices: {}, decided: [], sources })
  expect(statSync(file).size).toBeLessThan(2e6)
})
