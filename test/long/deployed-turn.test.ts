import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(150_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

it('the deployed coturn relays between devices, and not to services of its machine', {
  timeout
}, async () => {
  for (const name of ['coturn', 'nft'] as const) programPath(name)
  const folder = mkdtempSync(join(tmpdir(), 'ringset-deployed-turn-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  writeFileSync(join(folder, 'systemd'), '')
  const script = readText('test/support/machines/turn.sh')
  const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  expect(stdout.match(/(?<=^== ).*/gm), transcript).toEqual([
    'another device: 0% lost',
    'a local service: 100% lost',
    'without the table: 0% lost'
  ])
})
