import { writeFile } from 'node:fs/promises'
import { getPriority, setPriority } from 'node:os'
import pRetry from 'p-retry'

/** The retry interval. Linux accepts only one unprivileged autogroup change per 100 ms. */
const againMs = 110
const attemptsMax = 30
const nicenessMax = 19

/**
 * Lowers a process's priority. Needs no privileges. Has no effect where the system does not allow
 * it.
 * @param niceness the increment over this process's niceness. It is also applied to the target's
 * session. Each step reduces the share of a contended CPU by about a fifth.
 */
export async function lowerPriority(pid: number, niceness: number): Promise<void> {
  // Guard against process id 0, which would mean this process.
  if (pid <= 0) return
  try {
    setPriority(pid, Math.min(getPriority() + niceness, nicenessMax))
  } catch {
    // The process has exited or has another owner.
    return
  }
  // Set the session's niceness too. With autogroup, Linux divides CPU time between sessions first,
  // so only that value counts.
  await pRetry(() => writeFile(`/proc/${pid}/autogroup`, `${niceness}\n`), {
    retries: attemptsMax,
    minTimeout: againMs,
    factor: 1,
    unref: true,
    shouldRetry: ({ error }) => (error as NodeJS.ErrnoException).code === 'EAGAIN'
  }).catch(() => {})
}
