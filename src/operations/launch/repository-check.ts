import { execFile } from 'node:child_process'
import { parseJson } from '@ringset/base/input'
import { terminateAtExit } from './at-exit.ts'
import { programArguments } from './entry.ts'

const timeoutMs = 25_000

/**
 * The last part found to be damaged. It is rechecked, because the next random sample might miss it
 * and report a good backup.
 */
let suspect: string | undefined

/**
 * Runs `ringset backup check` for a node, and resolves with the time of the backup. A repository in
 * a network folder can block the process that reads it, so the check runs in a separate process.
 */
export function checkRepository(
  configFile: string,
  dataDirectory: string,
  clusterId: string
): Promise<number> {
  const words = ['backup', 'check', '--json', '--config', configFile, '--cluster-id', clusterId]
  words.push(
    '--data',
    dataDirectory,
    '--quick',
    ...(suspect === undefined ? [] : ['--suspect', suspect])
  )
  return new Promise((resolve, reject) => {
    const child = execFile(
      process.execPath,
      [...programArguments(), ...words],
      (_, out, errors) => {
        clearTimeout(timer)
        const { atMs } = (parseJson(out) ?? {}) as { atMs?: number }
        const { error } = (parseJson(errors.trim().split('\n').at(-1)!) ?? {}) as {
          error?: { text: string }
        }
        suspect = /^backups\/\S+/.exec(error?.text ?? '')?.[0] ?? suspect
        if (atMs === undefined) reject(new Error(error?.text ?? '`ringset backup check` failed'))
        else resolve(atMs)
      }
    )
    terminateAtExit(child)
    const timer = setTimeout(() => {
      child.kill('SIGKILL')
      reject(new Error('the repository is not responding'))
    }, timeoutMs).unref()
  })
}
