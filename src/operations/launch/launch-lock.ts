import { randomBytes } from 'node:crypto'
import { linkSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { RingsetError } from '@ringset/base'
import { waitUntil } from '@ringset/base/async'
import type { DataFolder } from '@ringset/control/config'
import { bootId, statOf, textOf } from '@ringset/control/machine'

const waitMs = 30_000
const pollMs = 50

/**
 * Runs `work` while no other process starts or stops nodes of the folder. Takes over a dead
 * process's lock. Throws ALREADY_RUNNING when the lock is not free within 30 s.
 */
export async function withLaunchLock<T>(folder: DataFolder, work: () => Promise<T>): Promise<T> {
  if (
    !(await waitUntil(() => tryLock(folder.lockFile), { timeoutMs: waitMs, intervalMs: pollMs }))
  ) {
    const text = `another process is working on ${folder.root} (${folder.lockFile})`
    throw new RingsetError('ALREADY_RUNNING', text, { folder: folder.root })
  }
  using _lock = removal(folder.lockFile)
  return await work()
}

/**
 * Runs `work` while no other command changes the folder's files or restarts its processes. Commands
 * in other folders are excluded by the maintenance lease. Unlike that lease, the lock does not
 * expire, because nothing could fence a suspended holder's writes to the folder. Throws
 * ALREADY_RUNNING immediately.
 */
export async function withFolderLock<T>(folder: DataFolder, work: () => Promise<T>): Promise<T> {
  const { rollLockFile } = folder
  // Try twice, because the first attempt may only remove a dead process's lock.
  if (!tryLock(rollLockFile) && !tryLock(rollLockFile)) {
    const pid = textOf(rollLockFile)?.split(' ')[0] ?? 'unknown'
    const text = `another \`ringset node restart\`, \`ringset set\` or drill is working on ${folder.root} (pid ${pid})`
    throw new RingsetError('ALREADY_RUNNING', text, {
      remedy: 'Wait for it to finish, and then retry. If it is suspended, resume or end it.'
    })
  }
  using _lock = removal(rollLockFile)
  return await work()
}

/**
 * Makes one attempt to create the lock file atomically, with this process's identity as its
 * content. The caller must remove the file. A dead process's lock is removed, so that the next
 * attempt succeeds.
 */
export function tryLock(path: string): boolean {
  const draft = draftOf(path)
  writeFileSync(draft, ownHolder(), { flag: 'wx', mode: 0o600 })
  using _draft = removal(draft)
  try {
    linkSync(draft, path)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
  const holder = textOf(path)
  if (holder !== undefined && !holderLives(holder)) clear(path, holder)
  return false
}

/** The identity of this process in a lock file. */
export function ownHolder(): string {
  return `${process.pid} ${birthOf(process.pid)}`.trim()
}

/**
 * Whether the process in a lock file is running. The process id alone is not sufficient: ids are
 * reused, in particular after a restart of the machine or container.
 */
export function holderLives(text: string): boolean {
  const [number, ...birth] = text.trim().split(' ')
  const pid = Number(number)
  if (!Number.isSafeInteger(pid) || pid <= 0) return false
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false
  }
  const born = birthOf(pid)
  return birth.length === 0 || born === '' || born === birth.join(' ')
}

/**
 * Returns the machine's boot id and the process's start time, which distinguish processes with the
 * same pid. Returns an empty string if the system does not provide them.
 */
function birthOf(pid: number): string {
  const boot = bootId()
  const since = statOf(pid)?.startTicks
  return boot === undefined || since === undefined ? '' : `${boot} ${since}`
}

/** Removes a lock with the content `holder`, but not a newer lock at the same path. */
function clear(path: string, holder: string): void {
  const aside = draftOf(path)
  using _aside = removal(aside)
  try {
    renameSync(path, aside)
    if (textOf(aside) !== holder) linkSync(aside, path)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' && code !== 'EEXIST') throw error
  }
}

/** Deletes a file on disposal. */
function removal(path: string): Disposable {
  return { [Symbol.dispose]: () => rmSync(path, { force: true }) }
}

function draftOf(path: string): string {
  return `${path}.${process.pid}.${randomBytes(4).toString('hex')}`
}
