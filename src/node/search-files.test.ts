import { existsSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { SearchFile } from '@ringset/router'
import { expect, onTestFinished, test } from 'vitest'
import { SearchFolder } from './search-files.ts'

test('reads back what it wrote, and never a damaged or older file', async () => {
  const root = mkdtempSync(join(tmpdir(), 'ringset-search-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const folder = join(root, 's1')
  mkdirSync(folder)
  writeFileSync(join(folder, '7'), 'from an earlier process')
  const files = new SearchFolder(folder, event => event())
  const bytes = Buffer.from(Array.from({ length: 10_000 }, (_, i) => i % 251))
  const write = () => new Promise<SearchFile | undefined>(done => files.write(bytes, done))

  const file = (await write())!
  expect(existsSync(join(folder, '7'))).toBe(false)
  expect(file.read(4_000, 6_000)).toEqual(bytes.subarray(4_000))
  writeFileSync(join(folder, '1'), Buffer.from(bytes).fill(0, 9_000, 9_001))
  expect([file.read(5, 2), file.read(8_999, 2)]).toEqual([bytes.subarray(5, 7), undefined])
  truncateSync(join(folder, '1'), 4_096)
  expect(file.read(4_000, 200)).toBeUndefined()
  rmSync(folder, { recursive: true })
  expect(file.read(5, 2)).toBeUndefined()
  expect((await write())!.read(5, 2)).toEqual(bytes.subarray(5, 7))

  rmSync(folder, { recursive: true })
  writeFileSync(folder, 'not a folder')
  expect(await write()).toBeUndefined()
})
