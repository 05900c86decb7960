import { readFileSync } from 'node:fs'
import { type ErrorCode, RingsetError } from '@ringset/base'

interface Reason {
  readonly code: ErrorCode
  readonly text: string
  /**
   * Matches the error or one of its causes: a Node or binding error code, or an OS error message.
   */
  readonly pattern: RegExp
}

/**
 * What LevelDB and the file system can report, most specific first. LevelDB has only two kinds of
 * its own, corruption and I/O error; the reason for an I/O error is in the text, as `strerror` of
 * glibc, musl or macOS gives it.
 */
const reasons: readonly Reason[] = [
  {
    code: 'DISK_FAILED',
    text: 'the data disk is full',
    pattern: /ENOSPC|EDQUOT|no space left|quota exceeded/i
  },
  {
    code: 'NO_DESCRIPTORS',
    text: 'the database cannot open a file: out of file descriptors',
    pattern: /EMFILE|ENFILE|too many open files|no file descriptors/i
  },
  {
    code: 'DATA_INACCESSIBLE',
    text: 'the operating system denied access to the data directory',
    pattern: /EACCES|EPERM|EROFS|permission denied|not permitted|read-only file system/i
  },
  {
    code: 'DATA_LOCKED',
    text: 'another process has the database open',
    pattern: /LEVEL_LOCKED.*(already held|temporarily unavailable)/i
  },
  {
    code: 'DATA_DAMAGED',
    text: 'the database is damaged',
    pattern: /LEVEL_CORRUPTION/
  },
  {
    code: 'DATA_DAMAGED',
    text: 'a database file is missing',
    pattern: /ENOENT|ENOTDIR|EISDIR|no such file|not a directory|is a directory/i
  },
  {
    // LevelDB memory-maps tables, and this is how it reports a read past the end of a truncated
    // table.
    code: 'DATA_DAMAGED',
    text: 'a database file is truncated',
    pattern: /\.(ldb|sst): invalid argument/i
  },
  {
    code: 'DATA_DAMAGED',
    text: 'a database file cannot be read from disk',
    pattern: /EIO: i\/o error, read/
  }
]

/** Matches system errors. Any other error is a bug in this program. */
const systemError = /IO error: |\bLEVEL_|\bE[A-Z]+\b/

/** Maps a LevelDB or file system error to an error code with a suitable remedy. */
export function storageError(error: unknown): RingsetError {
  if (error instanceof RingsetError) return error
  const detail = textOf(error)
  const reason = reasons.find(({ pattern }) => pattern.test(detail))
  if (reason !== undefined) {
    const full = reason.code === 'DISK_FAILED' ? { full: true } : {}
    return new RingsetError(reason.code, reason.text, { ...full, detail }, error)
  }
  if (namesUnreadableFile(detail)) {
    const text = 'a database file cannot be read from disk'
    return new RingsetError('DATA_DAMAGED', text, { detail }, error)
  }
  if (!systemError.test(detail)) return new RingsetError('INTERNAL', detail, {}, error)
  const text = 'reading or writing the data directory failed'
  return new RingsetError('DISK_FAILED', text, { full: false, detail }, error)
}

/** Whether the data is corrupt rather than temporarily unreadable. */
export function isDamage(error: unknown): boolean {
  return storageError(error).code === 'DATA_DAMAGED'
}

/** Rethrows any error that does not indicate corruption, since a retry may succeed. */
export function mustBeDamage(error: unknown): RingsetError {
  const meant = storageError(error)
  if (meant.code !== 'DATA_DAMAGED') throw meant
  return meant
}

/**
 * The messages of an error and its causes, each prefixed with its code unless it already starts
 * with it.
 */
function textOf(error: unknown): string {
  const texts: string[] = []
  for (let at = error; at instanceof Error; at = at.cause) {
    const { code } = at as NodeJS.ErrnoException
    const named = code === undefined || at.message.startsWith(code)
    texts.push(named ? at.message : `${code} ${at.message}`)
  }
  return texts.join(': ')
}

/**
 * Read errors and write errors have the same text. A file that cannot be read is as good as
 * damaged: the other replicas can replace what it held, and the disk may have healthy sectors left.
 */
function namesUnreadableFile(detail: string): boolean {
  const path = /IO error: (\S.*): (?:input\/output error|i\/o error)/i.exec(detail)?.[1]
  if (path === undefined) return false
  try {
    readFileSync(path)
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EIO'
  }
}
