import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Run } from '@ringset/test/support/hostile-runs.ts'
import { root } from '@ringset/test/tidy/files.ts'
import { expect, it } from 'vitest'
import { createProgram, leavesOf } from './program.ts'

const value = "two words'\u001b[2J\u009b\u202e$(end)"

it('each command shows a hostile value as text, and quotes it in the commands that it prints', async ({
  signal
}) => {
  using folder = mkdtempDisposableSync(join(realpathSync(tmpdir()), 'ringset-hostile-'))
  const home = join(folder.path, value)
  mkdirSync(home)
  // The commands really run, so the process gets no network, no children and no other folder.
  const sandbox = ['--permission', `--allow-fs-read=${root}`]
  sandbox.push(`--allow-fs-read=${folder.path}`, `--allow-fs-write=${folder.path}`)
  // LevelDB is an addon, whose loader looks for this file.
  sandbox.push('--allow-addons', '--allow-fs-read=/etc/alpine-release')
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [...sandbox, join(root, 'test/support/hostile-runs.ts'), value],
    {
      cwd: home,
      env: { HOME: home, TMPDIR: folder.path, COLUMNS: '2000' },
      maxBuffer: 2 ** 26,
      signal,
      killSignal: 'SIGKILL'
    }
  )
  const runs: Run[] = JSON.parse(stdout)

  const names = leavesOf(await createProgram()).map(([name]) => name)
  expect(new Set(runs.map(({ name }) => name))).toEqual(new Set(names))
  expect(runs.filter(({ output }) => output.includes('two words')).length).toBeGreaterThan(300)
  expect(runs.filter(({ output }) => /(?![\n\t])\p{Cc}|\u202e/u.test(output))).toEqual([])
  const printed = runs
    .flatMap(({ output }) => output.match(/`[^`\n]*`|^ *(?:ringset|sudo|chmod|docker) .*/gm) ?? [])
    .filter(command => / .*two words/.test(command))
  expect(printed).not.toEqual([])
  expect([...new Set(printed)].filter(command => /two words(?!'\\'')/.test(command))).toEqual([])
}, 120_000)
