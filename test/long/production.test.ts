import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runOnMachines } from '../support/machines.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = 280

it(
  'production loses nothing while a machine is replaced, a backup is restored, and nodes restart',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-production-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const [restore] = /^ringset deploy init spare[^`]*/m.exec(readText('docs/operate/backup.md'))!
    writeFileSync(join(folder, 'restore.sh'), restore)
    const script = readText('test/support/machines/production.sh')
    const spares = ['d', 'x', 'y', 'z']
    const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds, spares)
    expect(code, transcript).toBe(0)

    const output = (name: string) => readFileSync(join(folder, name), 'utf8')
    const messages = (name: string) => output(name).match(/(?<=ann: ).*/g)
    expect(messages('production.txt')).toEqual(['before the loss', 'after the backup'])
    expect(messages('restored.txt')).toEqual(['before the loss', 'on the spare machines'])
    const { sent, acked } = JSON.parse(output('traffic.txt').split('\n')[1]!)
    expect(sent).toBeGreaterThan(500)
    expect(acked).toBe(sent)
    expect(stdout).toMatch(/^pass: /m)
    console.log(stdout.slice(stdout.indexOf('== Check')))
  },
  (runSeconds + 20) * 1_000
)
