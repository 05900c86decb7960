import { counted } from '@ringset/core/base/counted.ts'
import type { ClusterStatus } from '@ringset/server/services/control/cluster-status.ts'
import { type Finding, fail, warn } from './finding.ts'

const check = 'archive'
/** A refill can end before anyone looks, so its cause is reported for this time. */
export const reportsRefillMs = 3_600_000

/** No finding for a healthy archive, or without one. */
export function archiveChecks({ archive }: ClusterStatus): Finding[] {
  if (archive === undefined) return []
  const { error, refilling, behindAtMs, missing, isRemoved } = archive
  const found: Finding[] = []
  if (isRemoved) {
    const text = 'the configuration lacks the archive: its messages cannot be read, and none expire'
    found.push(
      warn(
        check,
        text,
        'put its sink back, or see "Moving or removing the archive" in docs/operate/archive.md'
      )
    )
  }
  if (error !== '') {
    const remedy =
      'check the address of the sink, and then the database; `ringset archive status` names the remedy'
    found.push(warn(check, `the archive cannot be used: ${error}`, remedy))
  }
  if ((refilling > 0 && behindAtMs > 0) || Date.now() - behindAtMs < reportsRefillMs) {
    const refill =
      refilling > 0 ? `${counted(refilling, 'slot')} left to refill` : 'it has what the routers had'
    const text = `the archive had lost rows at ${new Date(behindAtMs).toISOString()}; ${refill}`
    found.push(
      warn(
        check,
        text,
        'run `ringset archive status`. Expected after taking the archive back; otherwise find the cause'
      )
    )
  }
  if (missing > 0) {
    const remedy =
      'check that the sink has the right address. `ringset archive status` names them, and `ringset archive refill BACKUP` puts them back'
    found.push(
      fail(
        check,
        `the archive lacks ${counted(missing, 'message')} that the routers no longer have, so expiry has stopped`,
        remedy
      )
    )
  }
  return found
}
