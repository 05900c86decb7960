import { exactDuration, timeUnits } from '@ringset/core/base/units/units.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { type Finding, warn } from './finding.ts'

const pendingRemedy =
  'if that is a mistake, run `ringset config rollback`, or correct the configuration file and restart'
const clockRemedy =
  'check the clock. If all clocks are right, as after a long stop, deletion continues after `retention.graceMs`'

/** The subject and the text of each stricter limit that waits for its grace period. */
export function pendingDeletions({ nodes }: ClusterSample): [string, string][] {
  const all = nodes
    .flatMap(({ status }) => status?.routers ?? [])
    .flatMap(router => router.pendingDeletions)
  // The map keeps the last time of each, which is the shortest.
  const leftMs = new Map(all.sort((a, b) => b.leftMs - a.leftMs).map(one => [one.what, one.leftMs]))
  return [...leftMs].map(([what, ms]) => [what, `${what} will be deleted in ${roundedDown(ms)}`])
}

/** The same for each set whose leader does not trust its clock. */
export function untrustedClocks({ nodes }: ClusterSample): [string, string][] {
  return nodes.flatMap(({ id, status }) =>
    (status?.routers ?? [])
      .filter(({ clockAheadMs }) => clockAheadMs > 0)
      .map(({ set, clockAheadMs }): [string, string] => [
        set,
        `set ${set} postpones deletions: the clock of ${id} is ${roundedDown(clockAheadMs)} ahead of the last trusted time`
      ])
  )
}

export function deletionChecks(sample: ClusterSample): Finding[] {
  return [
    ...pendingDeletions(sample).map(([, text]) => warn('deletion', text, pendingRemedy)),
    ...untrustedClocks(sample).map(([, text]) => warn('deletion', text, clockRemedy))
  ]
}

function roundedDown(ms: number): string {
  const unitMs = [timeUnits.d, timeUnits.h, timeUnits.m].find(one => ms >= 2 * one) ?? timeUnits.s
  return exactDuration(Math.max(Math.floor(ms / unitMs), 1) * unitMs)
}
