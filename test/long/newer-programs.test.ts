/* Repeats integration tests with builds of their programs that are newer than Debian's. */

import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { newerBuilds } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const timeout = hangTimeoutMs(600_000)
const run = promisify(execFile)
/** Not in the clone, which the user that runs PostgreSQL may be unable to read. */
const prefix = join(tmpdir(), 'newer-programs')
const packages = [...new Set(newerBuilds().map(({ condaPackage }) => condaPackage))]
const nameOf = (condaPackage: string): string => condaPackage.split('=')[0]!

/** A package, a test file, and a pattern for the names of its tests. */
const cases = [
  // This build has neither `stream_ssl` nor `slice`, so it cannot load the other configurations.
  ['nginx', 'test/integration/perimeter.test.ts', 'behind nginx'],
  ['nginx', 'test/integration/deployment-files.test.ts', 'EventSource'],
  ['curl', 'test/integration/deployment-files.test.ts', 'a machine avoids drained nodes'],
  ['postgresql', 'test/integration/search.test.ts', '.'],
  ['postgresql', 'test/integration/archive-tls.test.ts', '.'],
  ['mosquitto', 'src/features/mqtt/other-clients.integration.test.ts', 'Mosquitto']
] as const

beforeAll(async () => {
  const options = ['--yes', '--quiet', '--override-channels', '--channel', 'conda-forge']
  await run('micromamba', ['create', '--prefix', prefix, ...options, ...packages])
}, timeout)
afterAll(() => rmSync(prefix, { recursive: true, force: true }))

it.for(cases)('%s passes %s', { timeout }, async ([name, file, pattern]) => {
  const env = Object.fromEntries([
    // The inner run must not write to the counts of this one.
    ...Object.entries(process.env).filter(([key]) => !/^(VITEST|RINGSET_TEST_)/.test(key)),
    ...newerBuilds()
      .filter(({ condaPackage }) => nameOf(condaPackage) === name)
      .map(({ variable, path }) => [variable, join(prefix, path)])
  ])
  const words = ['node_modules/vitest/vitest.mjs', 'run', file, '--testNamePattern', pattern]
  const output = await run(process.execPath, words, { env, timeout }).catch(error => error)
  expect(output.stdout, output.stderr).toMatch(/^[1-9]\d* passed, 0 failed/m)
})

it('each newer build has a test, and its version in the manual', () => {
  expect(new Set(cases.map(([name]) => name))).toEqual(new Set(packages.map(nameOf)))
  const manual = readText('docs/internals/testing.md')
  const rows = [...manual.matchAll(/^\| (\w+) \| [\d.]+ \| ([\d.]+) \|$/gm)]
  const named = rows.map(([, name, version]) => `${name!.toLowerCase()}=${version}`)
  expect(named.sort()).toEqual(packages.toSorted())
})
