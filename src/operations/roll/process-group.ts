import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { atExit } from '#launch/at-exit.ts'

/**
 * Waits for a detached child, and resolves with its exit code and signal. Its whole process group
 * is killed after the timeout or when this process exits, so that it cannot outlive the maintenance
 * lease.
 */
export async function superviseProcessGroup(
  child: ChildProcess,
  timeoutMs: number
): Promise<unknown[]> {
  const kill = (): void => void process.kill(-child.pid!, 'SIGKILL')
  const timer = setTimeout(kill, timeoutMs)
  const cancelKill = atExit(kill)
  try {
    return await once(child, 'exit')
  } finally {
    clearTimeout(timer)
    cancelKill()
  }
}
