import { counted } from '@ringset/base'
import type { ReplicaComparison } from '../control-source.ts'

type Pass = NonNullable<ReplicaComparison['last']>

/** One comparison of all rows of a group's replicas. Replicas are named by their nodes. */
export interface PassView {
  /** Wall time; 0 while the pass runs. */
  readonly endedAtMs: number
  readonly rows: number
  readonly differingRows: number
  /** The differing rows that have no majority for one value, or that could not be kept. */
  readonly undecidedRows: number
  /** The replicas that a majority contradicts. */
  readonly outvoted: readonly string[]
  /** The replicas that were absent for a part of the pass. */
  readonly missed: readonly string[]
  /** The nodes that have the differing rows in their folder `differing-rows`. */
  readonly keptBy: readonly string[]
}

export interface ComparisonView {
  readonly running: PassView | null
  readonly last: PassView | null
  /** The last pass that has ended and found a difference. */
  readonly lastDiffering: PassView | null
  /** Whether no pass has ended for twice the configured interval. */
  readonly isOverdue: boolean
}

export function comparisonView(
  { running, last, lastDiffering, isOverdue }: ReplicaComparison,
  replicas: readonly { readonly id: number; readonly node: string }[]
): ComparisonView {
  const nodesOf = (ids: readonly number[]): string[] =>
    ids.map(id => replicas.find(replica => replica.id === id)?.node ?? `replica ${id}`)
  const viewOf = (pass: Pass | undefined): PassView | null =>
    pass === undefined
      ? null
      : {
          endedAtMs: pass.endedMs,
          rows: pass.rows,
          differingRows: pass.differingRows,
          undecidedRows: pass.undecidedRows,
          outvoted: nodesOf(pass.outvoted),
          missed: nodesOf(pass.missed),
          keptBy: nodesOf(pass.keptBy)
        }
  return {
    running: viewOf(running),
    last: viewOf(last),
    lastDiffering: viewOf(lastDiffering),
    isOverdue
  }
}

/** What a pass has found, such as "2 of 900 rows differ: a majority contradicts n3". */
export function findingText({ rows, differingRows, undecidedRows, ...pass }: PassView): string {
  const absent = pass.missed.length > 0 ? `, without ${pass.missed.join(', ')}` : ''
  if (differingRows === 0) return `${counted(rows, 'row is', 'rows are')} equal${absent}`
  const verdicts = [
    pass.outvoted.length > 0 && `a majority contradicts ${pass.outvoted.join(', ')}`,
    undecidedRows > 0 && `${counted(undecidedRows, 'row is', 'rows are')} undecided`
  ]
  const differ = counted(differingRows, 'row differs', 'rows differ')
  return `${differ}${absent}: ${verdicts.filter(Boolean).join(', and ')}`
}

/** When a pass ended, to the minute. */
export function endText({ endedAtMs }: PassView): string {
  return `${new Date(endedAtMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

/** Says when the least recently compared of these groups was compared. Empty if none needs it. */
export function comparedText(
  groups: readonly { readonly comparison?: ComparisonView; readonly replicas: readonly unknown[] }[]
): string {
  const passes = groups.flatMap(({ comparison, replicas }) =>
    comparison && replicas.length > 1 ? [comparison.last] : []
  )
  if (passes.length === 0) return ''
  const ended = passes.filter(pass => pass !== null).sort((a, b) => a.endedAtMs - b.endedAtMs)
  if (ended.length < passes.length) return 'the replicas of some groups have not been compared yet'
  const partial = ended.filter(pass => pass.missed.length > 0)
  const missed = [...new Set(partial.flatMap(pass => pass.missed))].join(', ')
  const absent = missed && `, in ${counted(partial.length, 'group')} without ${missed}`
  return `the replicas were last compared at ${endText(ended[0]!)} or later${absent}`
}
