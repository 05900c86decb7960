import { spawnSync } from 'node:child_process'
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/**
 * Gives a run of the tests its own temporary folder. Tests that fail, are interrupted or are
 * filtered out may skip their cleanup, so the folder and its processes are removed after the run.
 */
export function setup(): void {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-'))
  // PostgreSQL runs as another user.
  chmodSync(folder, 0o711)
  process.env.TMPDIR = folder
  process.once('exit', () => {
    const { stdout } = spawnSync('ps', ['-A', '-ww', '-o', 'pid=,command='], { encoding: 'utf8' })
    for (const line of stdout?.split('\n') ?? []) {
      if (line.includes(`${folder}/`)) kill(Number.parseInt(line, 10))
    }
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  })
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch {
    // The process has already exited.
  }
}
