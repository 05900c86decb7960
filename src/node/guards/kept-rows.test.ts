import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog, timeUnits } from '@ringset/base'
import { expect, it, onTestFinished } from 'vitest'
import { KeptRows } from './kept-rows.ts'

it('keeps every version of a row privately for 30 days, unless the disk is nearly full', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kept-rows-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const now = { wallMs: Date.now(), spareBytes: 0 }
  const clock = { wallMs: () => now.wallMs }
  const kept = new KeptRows(folder, () => ({ log: silentLog, clock, disk: now }))
  const values = new Map([
    [1, Buffer.from('a')],
    [2, undefined]
  ])
  const difference = { pass: 3, index: 9, rows: [{ key: 'k\n', values, outvoted: [2] }] }
  expect(await kept.keep('s1', difference)).toBe(false)

  now.spareBytes = 1_000
  expect(await kept.keep('s1', difference)).toBe(true)
  const path = join(folder, 'differing-rows/s1-3.jsonl')
  const line = { index: 9, key: 'k\n', outvoted: [2], values: { 1: 'YQ==', 2: null } }
  expect(JSON.parse(readFileSync(path, 'utf8'))).toEqual(line)
  expect(statSync(path).mode & 0o077).toBe(0)

  for (const left of [['s1-3.jsonl'], []]) {
    now.wallMs += 16 * timeUnits.d
    await kept.prune()
    expect(readdirSync(join(folder, 'differing-rows'))).toEqual(left)
  }
})
