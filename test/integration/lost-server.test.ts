import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { readText, root } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(600_000) / 1_000

it('the lost-server runbook works as written, with a changed address', {
  timeout: (runSeconds + 200) * 1_000
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-lost-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const pack = ['cmd/packaging/pack-archive.ts', join(folder, 'archives')]
  await promisify(execFile)(process.execPath, pack, { cwd: root })
  const page = readText('docs/operate/lost-server.md')
  expect(page.split('\n').length, 'it fits on one screen').toBeLessThan(30)
  writeFileSync(join(folder, 'runbook.sh'), page.match(/(?<=^```sh\n)[^`]*/gm)!.join(''))
  const script = readText('test/support/machines/lost-server.sh')
  const { code, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
})
