import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { packagePath } from '@ringset/control/machine'
import { expect, it, onTestFinished } from 'vitest'

it('a failing seed is kept with its reduced world and its trace', {
  timeout: 300_000
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-seeds-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const world = JSON.stringify({ users: 2, diskMinMs: 60_000, diskMeanMs: 60_000 })
  const words = [
    'chaos',
    'sim',
    '--seed=1',
    '--seconds=1',
    `--world=${world}`,
    `--report=${folder}`
  ]
  const run = promisify(execFile)(process.execPath, [
    packagePath('dist', 'bin', 'ringset.js'),
    ...words
  ])
  await expect(run).rejects.toMatchObject({ code: 1 })
  const [reason, replay, ...trace] = readFileSync(join(folder, 'seed-1.txt'), 'utf8').split('\n')
  expect(reason).toMatch(/^liveness: /)
  expect(replay).toMatch(/^ringset chaos sim --seed 1 --seconds 0\.\d+ --faults none/)
  expect(trace.join('\n')).toContain('router_started')
})
