import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { Gate } from './gate.ts'
import { GateLog, type GateLogOptions } from './gate-log.ts'

const files = ['test/long/a.test.ts', 'test/long/b.test.ts', 'test/long/c.test.ts'] as const
const [a, b, c] = files
let root: string

function write(file: string, text: string): void {
  mkdirSync(dirname(join(root, file)), { recursive: true })
  writeFileSync(join(root, file), text)
}

/** The log as a new run of the gate finds it. */
function open(options: Partial<GateLogOptions> = {}): GateLog {
  const path = join(root, 'gate.jsonl')
  return new GateLog({ root, path, settings: 'v24', environment: 'root', ...options }, files)
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ringset-gate-'))
  for (const file of [...files, 'src/router.ts', 'package-lock.json']) write(file, 'first')
  execFileSync('git', ['init', '--quiet'], { cwd: root })
  execFileSync('git', ['add', '.'], { cwd: root })
})
afterEach(() => rmSync(root, { recursive: true }))

it('continues with the files that have no result, and then runs the failed ones', () => {
  open().record(a, 'passed')
  open().record(b, 'failed')
  const resumed = new Gate(open(), files)
  expect(resumed.remaining()).toEqual([c])
  expect(resumed.report()).toMatch(/^to run +\S+c.test.*\nFAILED +\S+b.test.*\nGate: 1 of 3 files/)
  open().record(c, 'passed')
  expect(new Gate(open(), files).remaining()).toEqual([b])
  expect(new Gate(open(), files).hasPassed()).toBe(false)

  write(b, 'fixed')
  open().record(b, 'passed')
  expect(new Gate(open(), files).remaining()).toEqual([])
  expect(new Gate(open(), files).hasPassed()).toBe(true)
})

it.each([
  'src/router.ts',
  'src/untracked.ts',
  'test/support/helper.ts',
  'test/media/run-by-another.test.ts',
  'docs/architecture.md',
  'package-lock.json',
  'node_modules/.package-lock.json',
  a
])('a pass does not count after a change of %s', file => {
  open().record(a, 'passed')
  write(file, 'second')
  expect(open().status(a)).toBe('pending')
  expect(new Gate(open(), files).report()).toContain('1 files are for other code')
})

it('a pass does not count without a source file, or for another Node', () => {
  open().record(a, 'passed')
  expect(open({ settings: 'v26' }).status(a)).toBe('pending')
  rmSync(join(root, 'src/router.ts'))
  expect(open().status(a)).toBe('pending')
})

it.each([b, 'src/router.test.ts', 'test/durations.json', 'output.txt'])(
  'a pass still counts after a change of %s',
  file => {
    open().record(a, 'passed')
    write(file, 'second')
    expect(open().status(a)).toBe('passed')
  }
)

it.each(['src/router.ts', a])('records nothing if %s changed and changed back meanwhile', file => {
  utimesSync(join(root, file), 1, 1)
  const log = open()
  write(file, 'second')
  write(file, 'first')
  expect(log.record(a, 'passed')).toBe(false)
  expect(open().status(a)).toBe('pending')
})

it('a pass after a failure of the same code is flaky, however often it is repeated', () => {
  open().record(a, 'failed')
  open().record(a, 'passed')
  open().record(a, 'passed')
  const gate = new Gate(open(), [a])
  expect(gate.report()).toContain(`FLAKY    ${a}`)
  expect(gate.hasPassed()).toBe(false)
})

it('a pass is not flaky if a program was missing at the failure', () => {
  open({ environment: 'missing: nginx' }).record(a, 'failed')
  open().record(a, 'passed')
  expect(open().status(a)).toBe('passed')
})

it('a skipped file has not passed', () => {
  open().record(a, 'skipped')
  const gate = new Gate(open(), [a])
  expect([gate.hasPassed(), gate.remaining()]).toEqual([false, [a]])
})

it('survives a line that was cut off', () => {
  open().record(a, 'passed')
  appendFileSync(join(root, 'gate.jsonl'), '\n{"file":"test/lo')
  open().record(b, 'passed')
  expect(files.map(file => open().status(file))).toEqual(['passed', 'passed', 'pending'])
})
