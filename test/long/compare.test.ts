import { execFile } from 'node:child_process'
import { chmodSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { promisify } from 'node:util'
import { textOf } from '@ringset/control/machine'
import { expect, it, onTestFinished } from 'vitest'
import { root } from '../tidy/files.ts'

/** Runs the command. Debian 12 has no supported NATS version, so these tests leave NATS out. */
function compare(words: string) {
  // The command refuses a memory-backed directory, which /tmp may be.
  const folder = mkdtempSync('/var/tmp/ringset-')
  chmodSync(folder, 0o755)
  const command = `test/compare/compare.ts --any-node --rounds 1 --users 20 ${words}`
  const env = { ...process.env, TMPDIR: folder, TSX_DISABLE_CACHE: '1' }
  const running = promisify(execFile)(process.execPath, command.split(' '), { cwd: root, env })
  onTestFinished(async () => {
    running.child.kill()
    await running.catch(() => {})
    rmSync(folder, { recursive: true })
  })
  const leftovers = () => [
    ...readdirSync(folder),
    ...readdirSync('/proc').flatMap(pid =>
      textOf(`/proc/${pid}/environ`)?.includes(folder) ? textOf(`/proc/${pid}/cmdline`) : []
    )
  ]
  return { running, leftovers }
}

it('the comparison measures real servers, and leaves nothing behind', async () => {
  const { running, leftovers } = compare(
    '--seconds 1 --steady-seconds 1 --warm-up 0 --only ringset ejabberd'
  )
  const { stdout } = await running
  expect(stdout).toMatch(/^\| ringset [^|]+\| [1-9].*\n\| ejabberd [^|]+\| [1-9]/m)
  expect(stdout).toContain('messages arrived; none arrived twice')
  await expect.poll(leftovers).toEqual([])
})

it.each([
  ['ringset', 'm3'],
  ['ejabberd', 'try_register']
])('Ctrl-C during the start of %s leaves nothing behind', async (name, argument) => {
  const { running, leftovers } = compare(`--only ${name}`)
  await expect.poll(() => leftovers().join(), { timeout: 60_000 }).toContain(argument)
  running.child.kill('SIGINT')
  await expect(running).rejects.toThrow('Interrupted.')
  await expect.poll(leftovers).toEqual([])
})
