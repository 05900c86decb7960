import { exactDuration, timeUnits } from '@ringset/core/base/units/units.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'
import { type Finding, warn } from './finding.ts'

const pendingRemedy =
  'if that is a mistake, run `ringset config rollback`, or correct the configuration file and restart'
const clockRemedy = 'correct the clock before `retention.graceMs` has passed, and use NTP'
const gapRemedy =
  'nothing, if the clocks show the right time: deletions catch up after `retention.graceMs`'

/** A leader reports its clock from one minute on. Half of that is no error of measurement. */
export const wrongClockMs = 30_000

/** The subject and the text of each stricter limit that waits for its grace period. */
export function pendingDeletions({ nodes }: ClusterSample): [string, string][] {
  const all = nodes
    .flatMap(({ status }) => status?.routers ?? [])
    .flatMap(router => router.pendingDeletions)
  // The map keeps the last time of each, which is the shortest.
  const leftMs = new Map(all.sort((a, b) => b.leftMs - a.leftMs).map(one => [one.what, one.leftMs]))
  return [...leftMs].map(([what, ms]) => [what, `${what} will be deleted in ${roundedDown(ms)}`])
}

/** A set whose leader deletes by an earlier time than that of its clock. */
interface PostponedDeletion {
  readonly set: string
  readonly text: string
  readonly remedy: string
}

/**
 * A leader cannot tell an outage from a wrong clock. This function blames its clock only if that
 * is ahead of another node or of this computer, as the check `clocks` would also report.
 */
export function postponedDeletions({ nodes }: ClusterSample): PostponedDeletion[] {
  const clocks = nodes.flatMap(({ id, status, receivedAtMs }) =>
    status?.wallMs && receivedAtMs ? { id, aheadMs: status.wallMs - receivedAtMs } : []
  )
  return nodes.flatMap(({ id, status }) => {
    const ownMs = clocks.find(clock => clock.id === id)?.aheadMs ?? 0
    const behind = [
      ...clocks.map(({ id, aheadMs }) => ({ name: `node ${id}`, byMs: ownMs - aheadMs })),
      { name: 'this computer', byMs: ownMs }
    ].find(({ byMs }) => byMs >= wrongClockMs)
    return (status?.routers ?? []).flatMap(({ set, clockAheadMs }) => {
      if (clockAheadMs <= 0) return []
      const effect = `set ${set} deletes expired data ${roundedDown(clockAheadMs)} late`
      const cause = behind
        ? `the clock of node ${id} is ${roundedDown(behind.byMs)} ahead of ${behind.name}`
        : 'it was stopped or restored, or all clocks were corrected'
      return { set, text: `${effect}, because ${cause}`, remedy: behind ? clockRemedy : gapRemedy }
    })
  })
}

export function deletionChecks(sample: ClusterSample): Finding[] {
  return [
    ...pendingDeletions(sample).map(([, text]) => warn('deletion', text, pendingRemedy)),
    ...postponedDeletions(sample).map(({ text, remedy }) => warn('deletion', text, remedy))
  ]
}

function roundedDown(ms: number): string {
  const unitMs = [timeUnits.d, timeUnits.h, timeUnits.m].find(one => ms >= 2 * one) ?? timeUnits.s
  return exactDuration(Math.max(Math.floor(ms / unitMs), 1) * unitMs)
}
