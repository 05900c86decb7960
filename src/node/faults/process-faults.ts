import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { processFaultMaxMs } from '@ringset/control/interface'
import { textOf } from '@ringset/control/machine'

/** The exit code that a shell reports after SIGKILL. */
const killedExitCode = 137

const fileIn = (nodeFolder: string): string => join(nodeFolder, 'down-until')

/** Terminates this process without any cleanup. See `stayDown`. */
export function crash(nodeFolder: string, downMs: number): void {
  writeFileSync(fileIn(nodeFolder), `${Date.now() + downMs}`)
  process.kill(process.pid, 'SIGKILL')
  // Exit explicitly, because Linux ignores the signal if a container's first process sends it to
  // itself.
  process.exit(killedExitCode)
}

/**
 * Waits until the outage started by `crash` is over. Only the first restart waits, so an operator
 * can end the outage by restarting again.
 */
export async function stayDown(
  nodeFolder: string,
  wait: (ms: number) => Promise<unknown> = pause
): Promise<void> {
  const until = textOf(fileIn(nodeFolder))
  if (until === undefined) return
  rmSync(fileIn(nodeFolder), { force: true })
  const leftMs = Math.min(Number(until) - Date.now(), processFaultMaxMs)
  if (leftMs > 0) await wait(leftMs)
}
