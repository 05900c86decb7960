import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { lock } from '../../cmd/packaging/process-lock.ts'
import { readText, root } from '../tidy/files.ts'
import { registryVariables } from './extra-certificates.ts'
import { stateFolder } from './runner/durations.ts'

/**
 * Returns the folder of a built clone of the previous release: RINGSET_PREVIOUS_RELEASE, or else
 * the commit in .ci/previous-release, which is built from the history on first use.
 */
export async function previousRelease(): Promise<string> {
  const chosen = process.env.RINGSET_PREVIOUS_RELEASE
  if (chosen) return resolve(chosen)
  const commit = readText('.ci/previous-release').trim()
  const folder = join(stateFolder, `release-${commit}-node-${process.versions.modules}`)
  await using _lock = await lock(join(stateFolder, 'release-lock'))
  if (existsSync(join(folder, '.built'))) return folder
  console.log(`Building the previous release (${commit}) in ${folder}`)
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  // In a container, the clone belongs to another user.
  const script = `git -C "$1" -c "safe.directory=$1" archive "$2" | tar -x
    npm ci --prefix . --no-progress
    touch .built`
  const words = ['-eo', 'pipefail', '-c', script, 'bash', resolve(root), commit]
  await promisify(execFile)('bash', words, { cwd: folder, env: registryVariables() })
  return folder
}
