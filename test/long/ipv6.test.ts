import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(480_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

it('serves TCP and files without IPv4, also without the first machine', { timeout }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-ipv6-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  writeFileSync(join(folder, 'ipv6'), '')
  mkdirSync(join(folder, 'programs'))
  symlinkSync(programPath('SeaweedFS'), join(folder, 'programs', 'weed'))
  const script = readText('test/support/machines/ipv6.sh')
  const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  expect(stdout).toMatch(/before[\s\S]*after/)
})
