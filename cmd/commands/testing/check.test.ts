import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { makeHistory } from '@ringset/test/support/history-maker.ts'
import type { HistoryLine } from '@ringset/verify/check'
import { formatLine } from '@ringset/verify/testing'
import { Command } from 'commander'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { configureCheck } from './check.ts'

let folder: string
let printed: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ringset-check-'))
  printed = ''
  vi.spyOn(process.stdout, 'write').mockImplementation(text => {
    printed += text
    return true
  })
})

afterEach(() => {
  vi.restoreAllMocks()
  process.exitCode = undefined
  rmSync(folder, { recursive: true })
})

function check(lines: readonly HistoryLine[], ...options: string[]): void {
  const file = join(folder, 'history.jsonl')
  writeFileSync(file, lines.map(formatLine).join(''))
  run(file, ...options)
}

function run(...words: string[]): void {
  const command = new Command('check').exitOverride().configureOutput({ writeErr: () => {} })
  configureCheck(command)
  command.parse(words, { from: 'user' })
}

/** A history that is longer than one read chunk. */
const good = makeHistory({ seed: 1, operations: 3_000, users: 6, sessions: 6 })

describe('ringset chaos check', () => {
  it('passes a good history of several megabytes', () => {
    check(good, '--json')
    expect(JSON.parse(printed)).toMatchObject({ verdict: 'pass', lines: good.length })
    expect(process.exitCode).toBeUndefined()
  })

  it('exits with 1 and shows examples when a check fails', () => {
    check(good.filter(line => line.f !== 'receive'))
    expect(printed).toMatch(/^FAILED {3}loss/)
    expect(printed).toContain('never received')
    expect(process.exitCode).toBe(1)
  })

  it('skips checks with --skip', () => {
    const silent = good.filter(line => line.f !== 'receive')
    check(silent, '--json', '--skip', 'loss', '--skip', 'order')
    expect(JSON.parse(printed).verdict).toBe('pass')
    expect(printed).not.toContain('"order"')
  })

  it('exits with 1 when no check has a result', () => {
    check([])
    expect(printed).toContain('unknown: 0 lines')
    expect(process.exitCode).toBe(1)
  })

  it('rejects unreadable files and unknown checks', () => {
    const usage = expect.objectContaining({ code: 'USAGE' })
    expect(() => run(join(folder, 'none'))).toThrow(usage)
    expect(() => run(folder)).toThrow(usage)
    expect(() => run(folder, '--skip', 'truth')).toThrow(/Valid checks are loss/)
  })
})
