import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, readSync, statSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import { type DataFolder, dataFolder } from '@ringset/control/config'
import {
  allPids,
  commandLineOf,
  isRunning as hasThreads,
  openFile,
  statOf
} from '@ringset/control/machine'
import { launchedVariable } from './supervised.ts'

export interface NodeProcess {
  readonly id: string
  readonly pid: number
  /** Wall clock, milliseconds since 1970. */
  readonly startedAtMs: number
  /** The data directory at startup. Its `id` survives a rename, but changes if it is copied. */
  readonly folder?: { readonly path: string; readonly id: string }
}

/** The exit code or signal of a child process. */
export interface ExitStatus {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

const pollMs = 20
/**
 * The Linux `PF_KTHREAD` flag. A kernel thread has no command line, and may reuse the pid of an
 * exited node.
 */
const kernelThreadFlag = 0x20_0000

/**
 * Starts one node in a separate session, so that it survives Ctrl-C and the exit of this process.
 * Its output goes to its log file.
 * @param program the executable, and its arguments before the command.
 * @param onEnd called when the node exits while this process is running.
 * @param enter a command prefix that must replace itself with the node (exec), so that the process
 * id stays the same.
 */
export function spawnNode(
  id: string,
  folder: DataFolder,
  program: readonly string[],
  onEnd: (exit: ExitStatus) => void,
  enter: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {}
): NodeProcess {
  refuseOtherOwner(folder)
  mkdirSync(folder.nodeFolder(id), { recursive: true, mode: 0o700 })
  using output = openFile(folder.nodeLogFile(id), 'a')
  const run = ['node', 'run', id, '-c', folder.configFile, '--data', folder.root]
  const [command, ...words] = [...enter, ...program, ...run]
  const env = { ...process.env, ...variables, [launchedVariable]: '1' }
  const child = spawn(command!, words, {
    detached: true,
    env,
    stdio: ['ignore', output.descriptor, output.descriptor]
  })
  child.once('error', () => onEnd({ code: null, signal: null }))
  child.once('exit', (code, signal) => onEnd({ code, signal }))
  child.unref()
  return {
    id,
    pid: child.pid ?? 0,
    startedAtMs: Date.now(),
    folder: { path: folder.root, id: folderIdOf(folder) }
  }
}

/**
 * Whether the process is running and is still this data directory's node. The pid alone is not
 * enough, because pids are reused.
 */
export function isRunning({ id, pid, folder: atStart }: NodeProcess, folder: DataFolder): boolean {
  if (pid <= 0 || !exists(pid)) return false
  const words = commandLine(pid)
  if (words === undefined) return true
  const joined = ` ${words.join(' ')} `
  if (!joined.includes(` node run ${id} `)) return false
  if (joined.includes(` --data ${folder.root} `)) return true
  if (atStart?.id === folderIdOf(folder) && joined.includes(` --data ${atStart.path} `)) return true
  // Compare resolved paths, because the node may have been started with a different path to the
  // same folder.
  const data = words[words.indexOf('--data') + 1]
  return data !== undefined && words.includes('--data') && dataFolder(data).root === folder.root
}

/**
 * Throws USAGE if another user owns the directory. A node started with `sudo` would leave files
 * that the owner cannot open.
 */
export function refuseOtherOwner({ root, nodesFolder }: DataFolder): void {
  const uid = statSync(nodesFolder, { throwIfNoEntry: false })?.uid ?? 0
  if (uid === 0 || process.getuid?.() !== 0) return
  throw new RingsetError(
    'USAGE',
    `${root} belongs to the user with id ${uid}: start its nodes as that user, not as root`
  )
}

function folderIdOf({ root }: DataFolder): string {
  const stats = statSync(root, { bigint: true, throwIfNoEntry: false })
  return `${stats?.dev}:${stats?.ino}`
}

/** Sends a signal if the process is still this node. Returns whether it was sent. */
export function signalNode(node: NodeProcess, folder: DataFolder, signal: NodeJS.Signals): boolean {
  if (!isRunning(node, folder)) return false
  try {
    process.kill(node.pid, signal)
    return true
  } catch {
    return false
  }
}

/**
 * Waits until the process has exited.
 * @returns false after `timeoutMs` or when `hurry` is aborted.
 */
export async function waitGone(
  node: NodeProcess,
  folder: DataFolder,
  timeoutMs: number,
  hurry?: AbortSignal
): Promise<boolean> {
  const hasEnded = () => !isRunning(node, folder)
  return (await waitUntil(hasEnded, { timeoutMs, intervalMs: pollMs, signal: hurry })) ?? false
}

/** The last lines of a node's log, at most `maxBytes`; empty when there is no log. */
export function logTail(id: string, folder: DataFolder, maxBytes = 4096): string[] {
  try {
    const path = folder.nodeLogFile(id)
    const size = statSync(path).size
    const bytes = Buffer.alloc(Math.min(size, maxBytes))
    using file = openFile(path, 'r')
    readSync(file.descriptor, bytes, 0, bytes.length, size - bytes.length)
    return bytes
      .toString('utf8')
      .split('\n')
      .filter(line => line.trim() !== '')
  } catch {
    return []
  }
}

function exists(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/**
 * The command line of a process. Undefined where the system does not provide it, and while the
 * process is in exec or exit.
 */
function commandLine(pid: number): string[] | undefined {
  if (process.platform === 'linux') {
    const words = commandLineOf(pid)
    // The mount option `hidepid` lists other users' processes, but denies their files.
    if (words === undefined) return allPids().includes(pid) ? undefined : []
    return words.join('') === '' && hasResources(pid) ? undefined : words
  }
  try {
    const line = execFileSync('ps', ['-ww', '-o', 'command=', '-p', String(pid)], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore']
    })
    return [line.trim()]
  } catch {
    return undefined
  }
}

/**
 * Whether a process with an empty command line still holds its ports and the lock of its database:
 * it is in the middle of exec, or some of its threads have not exited yet. See proc_pid_stat(5).
 */
function hasResources(pid: number): boolean {
  const stat = statOf(pid)
  return hasThreads(stat) && (stat!.flags & kernelThreadFlag) === 0
}
