import { list, struct, u8, uint, type ValueOf } from '@ringset/base/encoding'

/** Maximum runs per session. Messages in older runs count as unread again. */
const erasedRunsMax = 256

/**
 * A run of consecutive content messages from erased users, which the stored unread counters still
 * include. `viewers` are the members for whom they were unread; see `viewerBit`.
 */
const erasedRun = struct({ first: uint(), last: uint(), viewers: u8() })
export type ErasedRun = ValueOf<typeof erasedRun>
export const erasedRuns = list(erasedRun)

/**
 * Adds a message to the runs.
 * @param runs the existing runs, in ascending order. The result keeps that order.
 */
export function withErased(runs: ErasedRun[], msgid: number, viewers: number): ErasedRun[] {
  const at = runs.findLastIndex(({ first }) => first <= msgid)
  const run = runs[at]
  if (run !== undefined && msgid <= run.last) return runs
  if (run?.last === msgid - 1 && run.viewers === viewers) {
    return runs.with(at, { ...run, last: msgid })
  }
  return runs.toSpliced(at + 1, 0, { first: msgid, last: msgid, viewers }).slice(-erasedRunsMax)
}

/** The number of erased messages from `first` to `last`. */
export function countErased(runs: readonly ErasedRun[], first: number, last: number): number {
  return runs.reduce(
    (sum, run) => sum + Math.max(Math.min(run.last, last) - Math.max(run.first, first) + 1, 0),
    0
  )
}
