import { inspect } from 'node:util'
import { type ErrorCode, lacksDescriptors, RingsetError } from '@ringset/base'
import { Unreadable } from '@ringset/base/input'
import { diskFaultAt, diskFaultText, diskRemedy } from '@ringset/control/machine'
import { CommanderError } from 'commander'
import { withoutSecrets } from './input/secrets-in-text.ts'
import { clean, coloured, note, noteJson, paint } from './terminal.ts'

/** Exit codes of every command. */
export const exitCodes = {
  done: 0,
  refused: 1,
  usage: 2,
  /** Also used for interrupted commands. */
  unreachable: 3,
  inconclusive: 4,
  /** The command has done its work, but reports problems, as `status` of a degraded cluster. */
  degraded: 5
} as const

const unreachable: readonly ErrorCode[] = [
  'UNREACHABLE',
  'TIMEOUT',
  'CANCELLED',
  'NOT_RUNNING',
  'NO_GATEWAY',
  'NO_LEADER',
  'NO_TABLE',
  'WRONG_NODE',
  'SET_UNAVAILABLE'
]

/** Summaries for the errors whose lines are not a list of problems. */
const summaries: Partial<Record<ErrorCode, string>> = {
  MACHINE_FAILED: 'see the output of the machine above.',
  ACME_FAILED: 'see the output of the machine above.',
  COPY_UNCONFIRMED: 'see the differences above.'
}

export function exitCodeOf(code: ErrorCode): number {
  if (code === 'USAGE') return exitCodes.usage
  return unreachable.includes(code) ? exitCodes.unreachable : exitCodes.refused
}

/** Prints an error on stderr, as text or as one JSON object, and returns the exit code. */
export function reportFailure(error: unknown, json: boolean): number {
  if (error instanceof CommanderError && error.exitCode === 0) return exitCodes.done
  const failure = toRingsetError(error)
  const { code, outcome } = failure
  const message = withoutSecrets(failure.message)
  const facts = JSON.parse(JSON.stringify(failure.facts, withoutSecretValues))
  // The code that threw may supply a more specific remedy than the error code's default.
  const remedy = typeof facts.remedy === 'string' ? clean(facts.remedy) : failure.remedy
  if (json) noteJson({ error: { code, text: message, remedy, outcome, facts } })
  else {
    const lines = message.split('\n').map(clean)
    // Several problems are printed as a list, followed by a line with the code and the remedy.
    if (lines.length > 1) lines.forEach(note)
    const summary = summaries[code] ?? `${lines.length} problems.`
    const text = lines.length > 1 ? summary : sentence(lines[0]!)
    note(`${paint(`error ${code}`, 'red', coloured(process.stderr))}: ${text} ${remedy}`)
  }
  if (process.env.RINGSET_DEBUG === '1') note(inspect(error))
  return exitCodeOf(code)
}

const withoutSecretValues = (_key: string, value: unknown): unknown =>
  typeof value === 'string' ? withoutSecrets(value) : value

function toRingsetError(error: unknown): RingsetError {
  if (error instanceof RingsetError) return error
  // The work failed, and then so did the disposal of a resource. The first error is the cause.
  if (error instanceof SuppressedError) return toRingsetError(error.suppressed)
  if (error instanceof Unreadable) return new RingsetError('USAGE', error.message)
  if (error instanceof CommanderError) {
    if (error.code === 'commander.help') return new RingsetError('USAGE', 'a command is missing')
    const text = error.message.replace(/^error: /, '').replaceAll('\n', ' ')
    return new RingsetError('USAGE', text)
  }
  const text = error instanceof Error ? error.message : String(error)
  const code = lacksDescriptors(error) ? 'NO_DESCRIPTORS' : codeOfFileError(error)
  if (code === 'FOLDER_READ_ONLY') {
    return new RingsetError(
      code,
      `${(error as NodeJS.ErrnoException).path} is read-only`,
      {},
      error
    )
  }
  const failure = new RingsetError(code, text.split('\n', 1)[0], {}, error)
  const { path } = (error ?? {}) as Partial<NodeJS.ErrnoException>
  return code === 'DISK_FAILED' && path !== undefined ? withDiskFault(failure, path) : failure
}

/** The errors that an unusable disk can cause. */
const diskErrors: readonly ErrorCode[] = [
  'DISK_FAILED',
  'DATA_INACCESSIBLE',
  'FOLDER_READ_ONLY',
  'INTERNAL'
]

/** Replaces an error's text and remedy by the fault of the disk at `path`, if that explains it. */
export function withDiskFault(error: unknown, path: string): RingsetError {
  const failure = toRingsetError(error)
  const fault = diskErrors.includes(failure.code) ? diskFaultAt(path) : undefined
  if (fault === undefined) return failure
  const facts = { ...failure.facts, fault, remedy: diskRemedy(fault) }
  const code = failure.code === 'INTERNAL' ? 'DISK_FAILED' : failure.code
  return new RingsetError(code, diskFaultText(fault, path), facts, error)
}

/**
 * Maps a file system error to an error code. User-specified paths, such as `--data`, can be
 * unusable for many reasons.
 */
function codeOfFileError(error: unknown): ErrorCode {
  const { code = '', path, syscall } = (error ?? {}) as Partial<NodeJS.ErrnoException>
  // The error of a write has no path.
  if (['ENOSPC', 'EDQUOT'].includes(code)) return 'DISK_FAILED'
  if (path === undefined) return 'INTERNAL'
  // Node's recursive `mkdir` reports ENOENT on a read-only file system.
  if (code === 'EROFS' || (syscall === 'mkdir' && diskFaultAt(path) === 'DiskReadOnly'))
    return 'FOLDER_READ_ONLY'
  if (['EACCES', 'EPERM'].includes(code)) return 'DATA_INACCESSIBLE'
  if (code === 'EIO') return 'DISK_FAILED'
  return ['EEXIST', 'ENOTDIR', 'EISDIR', 'ENOENT'].includes(code) ? 'USAGE' : 'INTERNAL'
}

function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`
}
