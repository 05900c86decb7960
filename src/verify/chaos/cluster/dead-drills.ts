import { lstatSync, mkdtempSync, rmSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { waitUntil } from '@ringset/base/async'
import { allPids, commandLineOf, isRunning, pidNamespace, statOf } from '@ringset/control/machine'
import { detachDisks } from './node-disks.ts'

const folderPrefix = 'ringset-chaos-'
/** How long to wait for a process to exit after SIGKILL, which usually takes a few milliseconds. */
const killedWithinMs = 5_000

/**
 * Creates a temporary folder. Its name identifies this process, so that other drills can tell
 * whether it still runs.
 */
export function drillFolder(): string {
  return mkdtempSync(
    join(tmpdir(), `${folderPrefix}${processSpace() ?? 0}-${ownerStem(process.pid)}-`)
  )
}

/**
 * Pid and start time of a process, used to name its resources. The start time is missing if the
 * system does not report it.
 */
export function ownerStem(pid: number): string {
  return `${pid}-${statOf(pid)?.startTicks ?? 0}`
}

/** @param stem a result of `ownerStem` from this machine and this pid namespace. */
export function isOwnerDead(stem: string): boolean {
  return ownerStem(Number.parseInt(stem, 10)) !== stem
}

/**
 * Kills the nodes left behind by this user's killed drills, and deletes their directories. Does
 * nothing except on Linux: elsewhere, or in another pid namespace, it cannot tell whether a drill
 * is dead.
 */
export async function sweepFolders(): Promise<void> {
  const space = processSpace()
  if (space === undefined) return
  const entries = await readdir(tmpdir()).catch(() => [])
  const names = entries.filter(name => {
    const [, there, stem] = /^ringset-chaos-(\d+)-(\d+-\d+)-\w+$/.exec(name) ?? []
    return stem !== undefined && there === space && isOwnerDead(stem)
  })
  const folders = names.map(name => join(tmpdir(), name)).filter(isOwnFolder)
  if (folders.length === 0) return
  await killAll(allPids().filter(pid => folders.includes(dataFolderOf(pid) ?? '')))
  for (const folder of folders) {
    await detachDisks(folder)
    try {
      rmSync(folder, { recursive: true, force: true })
    } catch {
      // A failed cleanup must not fail this drill. The next drill tries again.
    }
  }
}

/**
 * Kills the processes and waits for them to exit, because a live process still writes. The wait has
 * a timeout: a process may hang on disk I/O.
 */
export async function killAll(pids: readonly number[]): Promise<void> {
  for (const pid of pids) {
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // The process has exited, or belongs to another user.
    }
  }
  await waitUntil(() => !pids.map(statOf).some(isRunning), {
    timeoutMs: killedWithinMs,
    intervalMs: 20
  })
}

function isOwnFolder(path: string): boolean {
  const stat = lstatSync(path, { throwIfNoEntry: false })
  return stat?.isDirectory() === true && stat.uid === process.getuid?.()
}

/** The value of `--data` on the command line of a process. */
function dataFolderOf(pid: number): string | undefined {
  return commandLineOf(pid)?.find((_, i, words) => words[i - 1] === '--data')
}

const processSpace = (): string | undefined => pidNamespace()?.match(/\d+/)?.[0]
