import { lstatSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { waitUntil } from '@ringset/base/wait.ts'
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
  return `${pid}-${startOf(pid) ?? 0}`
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
  const names = entriesOf(tmpdir()).filter(name => {
    const [, there, stem] = /^ringset-chaos-(\d+)-(\d+-\d+)-\w+$/.exec(name) ?? []
    return stem !== undefined && there === space && isOwnerDead(stem)
  })
  const folders = names.map(name => join(tmpdir(), name)).filter(isOwnFolder)
  if (folders.length === 0) return
  await killAll(pids().filter(pid => folders.includes(dataFolderOf(pid) ?? '')))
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
  await waitUntil(() => !pids.some(runs), { timeoutMs: killedWithinMs, intervalMs: 20 })
}

function isOwnFolder(path: string): boolean {
  const stat = lstatSync(path, { throwIfNoEntry: false })
  return stat?.isDirectory() === true && stat.uid === process.getuid?.()
}

function pids(): number[] {
  return entriesOf('/proc')
    .filter(name => /^\d+$/.test(name))
    .map(Number)
}

/** The value of `--data` on the command line of a process. */
function dataFolderOf(pid: number): string | undefined {
  try {
    const words = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
    const at = words.indexOf('--data')
    return at < 0 ? undefined : words[at + 1]
  } catch {
    return undefined
  }
}

/** The pid namespace of this process; undefined if the system does not report it. */
function processSpace(): string | undefined {
  try {
    return /\d+/.exec(basename(readlinkSync('/proc/self/ns/pid')))?.[0]
  } catch {
    return undefined
  }
}

/** Start time of a process by the system clock; undefined if it does not exist. */
function startOf(pid: number): string | undefined {
  return statOf(pid)?.[19]
}

/** Whether the process exists and is not a zombie. Its main thread may exit before the others. */
function runs(pid: number): boolean {
  const state = statOf(pid)?.[0]
  return state !== undefined && (state !== 'Z' || threadsOf(pid) > 1)
}

function threadsOf(pid: number): number {
  return entriesOf(`/proc/${pid}/task`).length
}

/** Lists a folder's entries, or returns none if it is unreadable. */
function entriesOf(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

/**
 * Returns the `/proc/PID/stat` fields starting at the state, or undefined if there is no process.
 */
function statOf(pid: number): string[] | undefined {
  try {
    // The program name is in parentheses and may contain any character, including parentheses.
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return text.slice(text.lastIndexOf(')') + 2).split(' ')
  } catch {
    return undefined
  }
}
