/*
 * Asks the file system why it refuses writes. An error does not always tell: a lack of space and a
 * lack of inodes are both ENOSPC, and a node on such a disk cannot even write it to its log.
 */

import { randomUUID } from 'node:crypto'
import { existsSync, rmdirSync, type StatsFs, statfsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { DiskFault } from '#services/health/machine-checks.ts'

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
