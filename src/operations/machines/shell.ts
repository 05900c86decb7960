import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text as readAll } from 'node:stream/consumers'
import { RingsetError } from '../../base/errors.ts'
import { quoted } from '../deploy/templates.ts'
import { isHere } from '../doctor/port-checks.ts'

/** Runs a script as root on a machine, and returns its output. Throws MACHINE_FAILED. */
export type Shell = (host: string, script: string, input?: string | Buffer) => Promise<string>

export const defaultSsh = 'ssh -o ConnectTimeout=10 -o ServerAliveInterval=10'
const errorLinesMax = 25

/**
 * @param ssh a shell command that takes a host and a command. This machine does not need it.
 * @param onWarning gets the warnings of scripts that succeed.
 */
export function openShell(ssh: string, onWarning: (text: string) => void): Shell {
  return async (host, script, input = '') => {
    const whole = quoted(`PATH=$PATH:/usr/local/bin; cd /; ${script}`)
    const command = `$([ "$(id -u)" = 0 ] || echo sudo) sh -ec ${whole}`
    const line = isHere(host) ? command : `${ssh} ${quoted(host)} ${quoted(command)}`
    const child = spawn(line, { shell: true })
    child.stdin.on('error', () => {}).end(input)
    const [output, errors, [code]] = await Promise.all([
      readAll(child.stdout),
      readAll(child.stderr),
      once(child, 'close')
    ])
    if (code !== 0) {
      const reason = errors.trim().split('\n').slice(-errorLinesMax).join('\n')
      throw new RingsetError('MACHINE_FAILED', `${host}: ${reason || `exit code ${code}`}`, {
        host
      })
    }
    for (const warning of errors.match(/(?<=^warning: ).*/gm) ?? [])
      onWarning(`${host}: ${warning}`)
    return output
  }
}
