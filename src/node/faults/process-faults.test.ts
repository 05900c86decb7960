import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { stayDown } from './process-faults.ts'

it.each([
  ['a time far ahead', '9e15', [60_000]],
  ['a time in the past', '1', []],
  ['a damaged file', 'x', []]
])('a crashed node waits once and for a limited time, with %s', async (_, text, expected) => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-down-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'down-until'), text)
  const waits: number[] = []
  for (let start = 0; start < 2; start++) await stayDown(folder, async ms => waits.push(ms))
  expect(waits).toEqual(expected)
})
