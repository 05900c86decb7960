import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { previousRelease } from '../support/previous-release.ts'
import { readText, root } from '../tidy/files.ts'

const previous = await previousRelease()
const runSeconds = hangTimeoutMs(2_400_000) / 1_000

/** Packs the archive of a built clone with its own script, and unpacks it into `target`. */
function unpackArchive(clone: string, target: string): void {
  mkdirSync(target, { recursive: true })
  const pack = ['cmd/packaging/pack-archive.ts', target]
  const env = { ...process.env, GZIP: '-1' }
  const file = execFileSync(process.execPath, pack, { cwd: clone, env, encoding: 'utf8' }).trim()
  execFileSync('tar', ['-x', '-z', '-f', file, '-C', target, '--strip-components=1'])
  rmSync(file)
}

it('three machines are upgraded, rolled back and upgraded again, without loss', {
  timeout: (runSeconds + 120) * 1_000
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-upgrade-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  unpackArchive(previous, join(folder, 'archives/previous'))
  unpackArchive(root, join(folder, 'archives/next'))
  const script = readText('test/support/machines/upgrade.sh')
  const { code, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  console.log(
    transcript.match(/^(== |\d+ nodes? restarted|.* longest gap |\{"sent).*/gm)!.join('\n')
  )
  const { sent, acked } = JSON.parse(
    readFileSync(join(folder, 'traffic.txt'), 'utf8').split('\n')[1]!
  )
  expect(sent).toBeGreaterThan(100)
  expect(acked).toBe(sent)
  expect(readFileSync(join(folder, 'check.txt'), 'utf8')).toMatch(/^pass: /m)
})
