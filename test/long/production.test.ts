import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { benchmark } from '../support/benchmark.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(1_500_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

/** Returns a reader of the files that the script has written. */
async function run(name: string, spares: string[]): Promise<(file: string) => string> {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-production-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  mkdirSync(join(folder, 'programs'))
  symlinkSync(programPath('SeaweedFS'), join(folder, 'programs', 'weed'))
  symlinkSync(programPath('Pebble'), join(folder, 'programs', 'pebble'))
  const script = readText(`test/support/machines/${name}.sh`)
  const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds, spares)
  expect(code, transcript).toBe(0)
  console.log(stdout.slice(stdout.indexOf('== Check')))
  return file => readFileSync(join(folder, file), 'utf8')
}

function expectAllAcknowledged(output: (file: string) => string): void {
  const { sent, acked } = JSON.parse(output('traffic.txt').split('\n')[1]!)
  expect(sent).toBeGreaterThan(100)
  expect(acked).toBe(sent)
  expect(output('check.txt')).toMatch(/^pass: /m)
}

it('one server grows to three, loses a machine and is restored, without loss', {
  timeout
}, async () => {
  const output = await run('production', ['d', 'x', 'y', 'z'])
  expectAllAcknowledged(output)
  const messages = (name: string) => output(name).match(/(?<=ann: ).*/g)
  expect(messages('production.txt')).toEqual(['before the loss', 'after the backup'])
  expect(messages('restored.txt')).toEqual(['before the loss', 'on the spare machines'])
})

it('machines with several processes are added and removed, without loss', { timeout }, async () => {
  const output = await run('processes', ['e', 'r'])
  expectAllAcknowledged(output)
  expect(output('deploy/cluster.yaml')).toContain('id: m4-r5')
})

it('SeaweedFS serves without the first machine, and repairs a filer', { timeout }, async () => {
  const output = await run('store', [])
  expect(output('files.txt')).toContain('without-a')
  expect(output('restarts.txt')).toContain('a.example.com:7063')
})

it('SeaweedFS tolerates another loss after its first member is replaced', { timeout }, async () => {
  const output = await run('store-member', ['d'])
  expect(output('files.txt')).toContain('without-b')
  benchmark('seconds of the slowest upload', Number(output('slowest.txt')), 90)
})

it('a restore replaces the keys and lost machines, in spite of an interruption', {
  timeout
}, async () => {
  expect((await run('break-in', ['d', 'e']))('restored.txt')).not.toContain('after the backup')
})
