import { RingsetError } from '@ringset/base'
import { describe, expect, it } from 'vitest'
import { superKey } from './keys.ts'
import type { Level } from './level.ts'
import { readRecord } from './recovery/recover-group.ts'
import { storageError } from './storage-errors.ts'

/** Builds an error as classic-level reports it on open, with the reason nested in its causes. */
function atOpening(code: string, message: string): Error {
  const cause = Object.assign(new Error(message), { code })
  const error = new Error('Database failed to open', { cause })
  return Object.assign(error, { code: 'LEVEL_DATABASE_NOT_OPEN' })
}

/** Builds an error as a synchronous read reports it, without a code. */
const atRead = (message: string): Error => new Error(message)

const atFile = (code: string, message: string): Error =>
  Object.assign(new Error(`${code}: ${message}, open '/data/db/meta'`), { code })

const meanings: [Error, string][] = [
  [atOpening('LEVEL_CORRUPTION', 'Corruption: 1 missing files; e.g.: 000005.ldb'), 'DATA_DAMAGED'],
  [
    atOpening('LEVEL_IO_ERROR', 'IO error: /d/MANIFEST-1: No such file or directory'),
    'DATA_DAMAGED'
  ],
  [atOpening('LEVEL_IO_ERROR', 'IO error: /d/000005.ldb: Invalid argument'), 'DATA_DAMAGED'],
  [atRead('IO error: /d/000005.ldb: Invalid argument'), 'DATA_DAMAGED'],
  [Object.assign(atRead('Corruption: bad entry'), { code: 'LEVEL_CORRUPTION' }), 'DATA_DAMAGED'],
  // A failed read of a file, during any operation.
  [atRead('IO error: /proc/self/mem: Input/output error'), 'DATA_DAMAGED'],
  [atRead('IO error: /dev/null: Input/output error'), 'DISK_FAILED'],
  [atRead('IO error: /d/000007.log: Invalid argument'), 'DISK_FAILED'],
  [atOpening('LEVEL_IO_ERROR', 'IO error: /d/000007.log: No space left on device'), 'DISK_FAILED'],
  [atRead('IO error: /d/000007.log: Disk quota exceeded'), 'DISK_FAILED'],
  [atFile('ENOSPC', 'no space left on device'), 'DISK_FAILED'],
  [atOpening('LEVEL_IO_ERROR', 'IO error: /d/LOCK: Too many open files'), 'NO_DESCRIPTORS'],
  [atRead('IO error: /d/000005.ldb: Too many open files in system'), 'NO_DESCRIPTORS'],
  [atRead('IO error: /d/000005.ldb: No file descriptors available'), 'NO_DESCRIPTORS'],
  [atFile('EMFILE', 'too many open files'), 'NO_DESCRIPTORS'],
  [atOpening('LEVEL_IO_ERROR', 'IO error: /d/LOCK: Permission denied'), 'DATA_INACCESSIBLE'],
  [atRead('IO error: /d/000007.log: Read-only file system'), 'DATA_INACCESSIBLE'],
  [atFile('EACCES', 'permission denied'), 'DATA_INACCESSIBLE'],
  [atOpening('LEVEL_LOCKED', 'IO error: lock /d/LOCK: already held by process'), 'DATA_LOCKED'],
  [
    atOpening('LEVEL_LOCKED', 'IO error: lock /d/LOCK: Resource temporarily unavailable'),
    'DATA_LOCKED'
  ],
  [atOpening('LEVEL_LOCKED', 'IO error: lock /d/LOCK: No locks available'), 'DISK_FAILED'],
  [new TypeError('x is not a function'), 'INTERNAL'],
  [new RingsetError('WRONG_CLUSTER'), 'WRONG_CLUSTER']
]

describe('an error of the storage', () => {
  it('gets the code whose remedy fits', () => {
    const found = meanings.map(([error]) => [error, storageError(error).code])
    expect(found).toEqual(meanings)
  })

  it('reports a full disk, and keeps the text of the system', () => {
    const text = 'IO error: /d/000007.log: No space left on device'
    expect(storageError(atRead(text)).facts).toEqual({ full: true, detail: text })
    expect(storageError(atRead('IO error: /d/7.log: Bad address')).facts.full).toBe(false)
  })

  it('is no damage when a row cannot be read only at the moment', () => {
    const read = (message: string): unknown => {
      const getSync = (): never => {
        throw new Error(message)
      }
      return readRecord({ getSync } as unknown as Level, superKey(1))
    }
    expect(read('IO error: /d/000005.ldb: Invalid argument')).toMatchObject({ bad: true })
    expect(() => read('IO error: /d/000005.ldb: Too many open files')).toThrow(
      expect.objectContaining({ code: 'NO_DESCRIPTORS' })
    )
  })
})
