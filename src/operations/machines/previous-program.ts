import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { text as readAll } from 'node:stream/consumers'
import { RingsetError } from '@ringset/base'
import { terminateAtExit } from '#launch/at-exit.ts'

/** The exit code for a timeout or an unreachable node. */
const timeoutExitCode = 3

/**
 * The `ringset` of the version to which a cluster is rolled back. It installs itself,
 * because only it can generate the units and the proxy configuration that its nodes need.
 */
export class PreviousProgram {
  readonly version: string
  readonly path: string

  /**
   * Throws USAGE. @param path the path of the command, or of the unpacked archive that contains it.
   */
  constructor(path: string) {
    this.path = resolve(existsSync(join(path, 'archive.json')) ? join(path, 'ringset') : path)
    const { status, stdout } = spawnSync(this.path, ['--version'], { encoding: 'utf8' })
    if (status !== 0 || !/^\d+\.\d+\.\d+\S*\n$/.test(stdout)) {
      throw new RingsetError(
        'USAGE',
        `${path} is neither an unpacked archive nor a ringset command, such as dist/bin/ringset.js in a built clone`
      )
    }
    this.version = stdout.trim()
  }

  /**
   * Runs the previous version's `deploy install`, which locks the folder, and starts nodes that are
   * down. Running nodes are not restarted. Throws MACHINE_FAILED.
   * - `isQuiet`: show its progress only as part of an error.
   * - `isDamaged`: tolerate a timeout while it waits for a healthy cluster after the installation.
   */
  async install(
    directory: string,
    options: readonly string[],
    { isQuiet, isDamaged }: { readonly isQuiet: boolean; readonly isDamaged: boolean }
  ): Promise<void> {
    const words = ['deploy', 'install', directory, '--downgrade', ...options]
    const child = spawn(this.path, words, {
      stdio: ['inherit', 'ignore', isQuiet ? 'pipe' : 'inherit']
    })
    terminateAtExit(child)
    const [output, [code]] = await Promise.all([
      child.stderr ? readAll(child.stderr) : '',
      once(child, 'close')
    ])
    if (code === 0 || (isDamaged && code === timeoutExitCode)) return
    const text = `\`deploy install\` of version ${this.version} failed\n${output}`
    throw new RingsetError('MACHINE_FAILED', text.trim())
  }
}
