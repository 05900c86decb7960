import { spawn } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { PassThrough, type Readable, type Writable } from 'node:stream'
import { text as readAll } from 'node:stream/consumers'
import { isLoopback, RingsetError } from '@ringset/base'
import { terminateAtExit } from '#launch/at-exit.ts'
import { quoted } from '../deploy/templates.ts'
import { isHere } from '../doctor/port-checks.ts'

/**
 * Runs a script as root on a machine. Returns its output, unless that goes to `output`. Throws
 * MACHINE_FAILED.
 */
export type Shell = (
  host: string,
  script: string,
  input?: string | Readable,
  output?: Writable
) => Promise<string>

export const defaultSsh = 'ssh -o ConnectTimeout=10 -o ServerAliveInterval=10'
/** The command prefix that runs ringset on a machine as the nodes' user. */
export const asNodeUser = 'setpriv --reuid ringset --regid ringset --init-groups ringset'
const errorLinesMax = 25

/**
 * @param ssh a shell command that takes a host and a command. It is not used for the local machine.
 * @param onWarning receives the warnings of scripts that succeed.
 */
export function openShell(ssh: string, onWarning: (text: string) => void): Shell {
  return async (host, script, input = '', sink) => {
    const whole = quoted(`PATH=/usr/local/bin:$PATH; cd /; ${script}`)
    const command = `$([ "$(id -u)" = 0 ] || echo sudo) sh -ec ${whole}`
    const line = (await isThisMachine(host)) ? command : `${ssh} ${quoted(host)} ${quoted(command)}`
    const child = spawn(line, { shell: true })
    terminateAtExit(child)
    child.stdin.on('error', () => {})
    if (typeof input === 'string') child.stdin.end(input)
    else input.pipe(child.stdin)
    if (sink) child.stdout.pipe(sink).on('error', () => child.stdout.destroy())
    const [output, errors, [code, signal]] = await Promise.all([
      sink ? '' : readAll(child.stdout),
      readAll(child.stderr),
      once(child, 'close')
    ])
    if (code !== 0) {
      const reason = errors.trim().split('\n').slice(-errorLinesMax).join('\n')
      const exit = signal ? `interrupted by ${signal}; run the command again` : `exit code ${code}`
      // ssh exits with 255 if it fails itself, and a shell with 127 if a program is missing.
      const isLogin = code === 255 || code === 127 || /\bsudo\b/.test(reason)
      const facts = isLogin
        ? { host }
        : { host, remedy: 'Fix the problem, then rerun the command.' }
      throw new RingsetError('MACHINE_FAILED', `${host}: ${reason || exit}`, facts)
    }
    for (const warning of errors.match(/(?<=^warning: ).*/gm) ?? [])
      onWarning(`${host}: ${warning}`)
    return output
  }
}

export async function isThisMachine(host: string): Promise<boolean> {
  const found = await lookup(host, { all: true }).catch(() => [])
  return found.length > 0 && found.every(({ address }) => isLoopback(address) || isHere(address))
}

/** Runs the local `tar`; `use` connects its streams. Throws MACHINE_FAILED. */
export async function withTar(
  words: readonly string[],
  use: (tar: { readonly stdin: Writable; readonly stdout: Readable }) => Promise<unknown>
): Promise<void> {
  // Set COPYFILE_DISABLE to keep macOS file attributes out of the archive.
  const child = spawn('tar', words, { env: { ...process.env, COPYFILE_DISABLE: '1' } })
  const ended = Promise.all([readAll(child.stderr), once(child, 'close')])
  // Start reading now, because Node discards unread output when a child exits.
  const stdout = child.stdout.pipe(new PassThrough())
  await use({ stdin: child.stdin, stdout }).catch(async error => {
    child.kill()
    child.stdout.destroy()
    await ended
    throw error
  })
  const [errors, [code]] = await ended
  if (code !== 0) throw new RingsetError('MACHINE_FAILED', `this computer: ${errors.trim()}`)
}

/** Unpacks these paths of a folder into the folder `$d` of a machine, and runs a script there. */
export function send(
  shell: Shell,
  host: string,
  { folder, paths = ['.'], below = '/tmp' }: { folder: string; paths?: string[]; below?: string },
  script: string
): Promise<void> {
  const unpack = `mkdir -p ${below}; private=$(mktemp -d -p ${below})
    trap 'rm -rf "$private"' EXIT; d=$private/new; mkdir "$d"; tar -x -z -o -C "$d"`
  return withTar(['-c', '-z', '-f', '-', '-C', folder, ...paths], ({ stdout }) =>
    shell(host, `${unpack}\n${script}`, stdout)
  )
}
