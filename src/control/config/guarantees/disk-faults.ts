/*
 * Asks the file system why it refuses writes. An error does not always tell: a lack of space and a
 * lack of inodes are both ENOSPC, and a node on such a disk cannot even write it to its log.
 */

import { randomUUID } from 'node:crypto'
import { existsSync, rmdirSync, type StatsFs, statfsSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** What makes a disk unusable, by the code of its check. `words` follow "the disk". */
export const diskFaults = {
  DiskReadOnly: {
    gauge: 'disk_read_only',
    words: 'is mounted read-only',
    remedy:
      'read the kernel log, because a failing disk is often remounted read-only; then mount it read-write, or replace it'
  },
  DiskOutOfInodes: {
    gauge: 'disk_out_of_inodes',
    words: 'has no free inodes',
    remedy: 'delete files on it; `du --inodes` shows where they are'
  },
  DiskFull: {
    gauge: 'disk_full',
    words: 'is full',
    remedy: 'free some space on it, or enlarge it'
  }
} as const

export type DiskFault = keyof typeof diskFaults

export const diskFaultText = (fault: DiskFault, owner: string): string =>
  `the disk of ${owner} ${diskFaults[fault].words}`

/** The remedy as a sentence, for an error. */
export const diskRemedy = (fault: DiskFault): string =>
  `${diskFaults[fault].remedy.replace(/^./, first => first.toUpperCase())}.`

/** With less than this, the database can neither recover its log nor write a table. */
const neededBytes = 16 * 1024 * 1024
const neededInodes = 16

/** A file system without a fixed number of inodes or blocks reports 0 as their total. */
export function faultOf(stats: StatsFs, isReadOnly: boolean): DiskFault | undefined {
  if (isReadOnly) return 'DiskReadOnly'
  // Space comes first, because some file systems make their inodes from free space.
  if (stats.blocks > 0 && stats.bavail * stats.bsize < neededBytes) return 'DiskFull'
  return stats.files > 0 && stats.ffree < neededInodes ? 'DiskOutOfInodes' : undefined
}

/** The fault of the disk that holds a path, or would hold it. Blocks if that disk hangs. */
export function diskFaultAt(path: string): DiskFault | undefined {
  const existing = nearestExisting(path)
  try {
    return faultOf(statfsSync(existing), isReadOnly(existing))
  } catch {
    return undefined
  }
}

export function nearestExisting(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestExisting(dirname(path))
}

/** Removes a folder that does not exist, because `access` would report a permission error first. */
function isReadOnly(folder: string): boolean {
  try {
    rmdirSync(join(folder, randomUUID()))
    return false
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS'
  }
}
