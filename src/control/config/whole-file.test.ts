import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { makeFile, replaceFile } from './whole-file.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-whole-file-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

it('creates a file once and replaces it, readable by the owner only', () => {
  const path = join(folder, 'file')
  makeFile(path, 'one')
  makeFile(path, 'two')
  expect(readFileSync(path, 'utf8')).toBe('one')
  replaceFile(path, 'three')
  expect(readFileSync(path, 'utf8')).toBe('three')
  expect(statSync(path).mode & 0o777).toBe(0o600)
  expect(readdirSync(folder)).toEqual(['file'])
})

it('leaves no temporary file after a failure', () => {
  const path = join(folder, 'taken')
  mkdirSync(path)
  expect(() => replaceFile(path, 'text')).toThrow()
  expect(readdirSync(folder)).toEqual(['file', 'taken'])
})
