/**
 * Needs root, and a Debian mirror unless RINGSET_DEBIAN_ROOT names a folder
 * in which an earlier run has left its root.
 */
import { execFile } from 'node:child_process'
import {
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText, root } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(1_800_000) / 1_000
const timeout = (runSeconds + 20) * 1_000
const work = mkdtempSync(join(tmpdir(), 'ringset-debian-'))
const debian = resolve(process.env.RINGSET_DEBIAN_ROOT ?? join(work, 'root'))
let archive: string

beforeAll(async () => {
  const run = promisify(execFile)
  const pack = ['cmd/packaging/pack-archive.ts', work]
  archive = (await run(process.execPath, pack, { cwd: root })).stdout.trim()
  if (existsSync(debian)) return
  await run(programPath('mmdebstrap'), [
    '--variant=minbase',
    '--include=systemd,systemd-sysv,dbus,openssh-server,openssh-client,sudo',
    // The machines have no network, so apt-get must find these packages in its cache.
    '--skip=cleanup/apt',
    '--customize-hook=chroot "$1" apt-get -qq install --download-only --no-install-recommends nginx libnginx-mod-stream iproute2 caddy curl prometheus-node-exporter libatomic1',
    'bookworm',
    debian
  ])
}, timeout)
afterAll(() => rmSync(work, { recursive: true, force: true }), timeout)

/** Returns a reader of the files that the script has written. */
async function run(name: string): Promise<(file: string) => string> {
  const folder = join(work, name, 'operator')
  mkdirSync(join(folder, 'programs'), { recursive: true })
  symlinkSync(programPath('SeaweedFS'), join(folder, 'programs', 'weed'))
  symlinkSync(programPath('Pebble'), join(folder, 'programs', 'pebble'))
  symlinkSync(debian, join(folder, 'debian'))
  linkSync(archive, join(folder, basename(archive)))
  const script = readText(`test/support/machines/${name}.sh`)
  const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  console.log(stdout)
  return file => readFileSync(join(folder, file), 'utf8')
}

it('a server is installed from the archive, grows, moves, is upgraded, restored and removed', {
  timeout
}, async () => {
  const output = await run('debian')
  expect(output('restored.txt').match(/(?<=ann: ).*/g)).toEqual(['before the backup'])
})

it('a server runs behind the nginx or the Caddy of a website', { timeout }, async () => {
  await run('websites')
})
