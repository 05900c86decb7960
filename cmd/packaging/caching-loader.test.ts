import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { CachingLoader } from './caching-loader.ts'

let folder: string
let cached: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-loader-'))
  cached = join(folder, 'cache/part.cjs.v8')
  writeFileSync(join(folder, 'main.cjs'), "module.exports = require('./part.cjs').value")
  writeFileSync(join(folder, 'part.cjs'), "exports.value = 'alpha-1'")
  return () => rmSync(folder, { recursive: true })
})

function run(cache = 'cache'): unknown {
  const loader = new CachingLoader(folder, join(folder, cache))
  const value = loader.load('main.cjs')
  loader.save()
  return value
}

it('keeps its cache until the source changes, also to one of the same length', () => {
  run()
  utimesSync(cached, 1, 1)
  expect([run(), statSync(cached).mtimeMs]).toEqual(['alpha-1', 1_000])
  writeFileSync(join(folder, 'part.cjs'), "exports.value = 'alpha-2'")
  expect(run()).toBe('alpha-2')
})

it('replaces a damaged cache', () => {
  run()
  for (const damaged of ['', readFileSync(cached, 'latin1').replace('alpha-1', 'alpha-3')]) {
    writeFileSync(cached, damaged, 'latin1')
    expect(run()).toBe('alpha-1')
    expect(readFileSync(cached, 'latin1')).toContain('alpha-1')
  }
})

it('works without a writable cache', () => {
  expect(run('main.cjs/cache')).toBe('alpha-1')
})
