import { isLoopback } from '@ringset/base'
import { installed } from '../data-folder.ts'
import type { ClusterConfig } from '../schema/schema.ts'
import { broken, type Judgement, kept, lacking } from './judgement.ts'
import { advice } from './supervisors.ts'

/* The backup guarantee: a recent, restorable backup exists off the machines. */

/**
 * The location of the backup repository. Whether a `folder` is mounted can be determined only on
 * the machine that uses it.
 */
export type BackupPlace = 'none' | 'machine' | 'folder' | 'remote'

/** What the nodes know about the backups that were made. Times are in ms since 1970. */
export interface BackupHistory {
  readonly nowMs: number
  /** When the cluster started running. */
  readonly sinceMs: number
  /** The time of the newest complete backup; 0 if there is none. */
  readonly lastMs: number
  readonly hasFailed: boolean
  /** The result of `backup check`, if it has run since the last backup. */
  readonly stored?: { readonly atMs: number; readonly fault: string } | undefined
  readonly isProduction: boolean
  readonly supervisor: string
}

export interface BackupFacts {
  readonly place: BackupPlace
  /** The backups that were made. Undefined in a plan. */
  readonly history?: BackupHistory | undefined
}

/**
 * The maximum age of a recent backup: one day, plus slack for a late start and for the backup's
 * duration.
 */
export const ageMaxMs = 26 * 3_600_000
/** Ranks the locations. A folder ranks below a bucket, as a plan cannot tell if it is mounted. */
const strengths = { none: 0, machine: 1, folder: 2, remote: 3 }
const placeRemedy =
  'set `backup.to` to an S3 bucket or a network folder; see docs/operate/backup.md#backup-health'

export function backupPlaceOf({ backup, nodes, entry }: ClusterConfig): BackupPlace {
  const { to, isOffMachine } = backup
  if (to === undefined) return 'none'
  if (isOffMachine) return 'remote'
  if (to.startsWith('/')) return `${to}/`.startsWith(`${installed.data}/`) ? 'machine' : 'folder'
  const own = nodes.map(({ host }) => host.toLowerCase())
  if (entry.publicUrl !== undefined) own.push(hostOf(entry.publicUrl))
  return isLoopback(hostOf(to)) || own.includes(hostOf(to)) ? 'machine' : 'remote'
}

const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '')

export function judgeBackups({ place, history }: BackupFacts): Judgement[] {
  const strength = strengths[place]
  const fault = history && historyFault(history, place)
  if (fault) return [fault]
  const last = history?.lastMs ? `; the last is from ${new Date(history.lastMs).toISOString()}` : ''
  if (place === 'none') {
    // Accept any recent backup, because an operator may run `backup create` from their own
    // scheduler.
    if (history && isRecent(history.lastMs, history))
      return [kept(`backups are managed externally${last}`)]
    return [lacking(`no backups are scheduled${last}`, placeRemedy, strength)]
  }
  if (place === 'machine') {
    const text = `the daily backups are stored on the cluster's machines and would be lost with them${last}`
    return [lacking(text, placeRemedy, strength)]
  }
  const where =
    place === 'folder'
      ? 'in a directory that survives the machines only if it is a network mount'
      : 'off the machines'
  return [kept(`the daily backups are kept ${where}${last}`, strength)]
}

/** Whether a backup is recent. A timestamp in the future indicates an incorrect clock. */
const isRecent = (atMs: number, { nowMs }: BackupHistory): boolean =>
  Math.abs(nowMs - atMs) < ageMaxMs

function historyFault(history: BackupHistory, place: BackupPlace): Judgement | undefined {
  const { lastMs, sinceMs, stored, hasFailed, isProduction } = history
  const { backupLog, ringset } = advice(history.supervisor)
  const run = `run \`${ringset} backup run\``
  if (hasFailed) return broken('the last backup failed', `read ${backupLog}, or ${run}`)
  if (place === 'none') return undefined
  if (!isProduction) {
    return lacking('only a production cluster takes backups', 'see docs/operate/backup.md')
  }
  if (!isRecent(lastMs || sinceMs, history)) {
    return broken('there is no backup from the last 26 hours', `read ${backupLog}, or ${run}`)
  }
  if (lastMs === 0) return lacking('there is no backup yet', `wait for the daily backup, or ${run}`)
  if (stored === undefined || isRecent(stored.atMs, history)) return undefined
  const reason = stored.fault || 'the newest backup in the repository is over 26 hours old'
  return broken(`no recent backup can be restored: ${reason}`, `check the repository, and ${run}`)
}
