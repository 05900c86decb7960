import { counted } from '@ringset/base'
import type { HeldSlots, ReplicaComparison } from '../control-source.ts'

type Pass = NonNullable<ReplicaComparison['last']>

/** One comparison of all rows of a group's replicas. Replicas are named by their nodes. */
export interface PassView {
  /** Wall time; 0 while the pass runs. */
  readonly endedAtMs: number
  readonly rows: number
  readonly differingRows: number
  /** The differing rows that have no majority for one value, or that could not be kept. */
  readonly undecidedRows: number
  /**
   * The replicas that a majority or `chosen` contradicts, in this pass or still from an earlier
   * one.
   */
  readonly outvoted: readonly string[]
  /** The replicas that disagree on a row without a majority, likewise. */
  readonly disputed: readonly string[]
  /** The replica whose rows win, because an operator has chosen it. */
  readonly chosen: string | null
  /** The replicas that took part in the whole pass. */
  readonly covered: readonly string[]
  /** The replicas that were absent for a part of the pass. */
  readonly missed: readonly string[]
  /** The nodes that have the differing rows in their folder `differing-rows`. */
  readonly keptBy: readonly string[]
}

/** What is known about a replica's rows. `uncompared` means that the last pass did not cover it. */
export type Verdict = 'equal' | 'outvoted' | 'disputed' | 'uncompared'

export interface ComparisonView {
  /** One for each member of the group. */
  readonly verdicts: readonly { readonly node: string; readonly verdict: Verdict }[]
  readonly running: PassView | null
  readonly last: PassView | null
  /** The last pass that has ended and found a difference. */
  readonly lastDiffering: PassView | null
  /** Whether no pass has ended for twice the configured interval. */
  readonly isOverdue: boolean
}

export function comparisonView(
  { running, last, lastDiffering, isOverdue }: ReplicaComparison,
  replicas: readonly { readonly id: number; readonly node: string; readonly role: string }[]
): ComparisonView {
  const members = replicas.filter(({ role }) => role !== 'removed' && role !== 'waiting')
  // Below cluster version 6.0, a pass records only who was absent.
  const coveredBy = ({ covered, missed }: Pass): readonly number[] =>
    covered.length > 0 ? covered : members.flatMap(({ id }) => (missed.includes(id) ? [] : id))
  const disputedIn = (pass: Pass): readonly number[] =>
    pass.covered.length === 0 && pass.undecidedRows > 0 ? coveredBy(pass) : pass.disputed
  const verdictOn = (id: number): Verdict => {
    const passes = [running, last].filter(pass => pass !== undefined)
    if (passes.some(pass => pass.outvoted.includes(id))) return 'outvoted'
    if (passes.some(pass => disputedIn(pass).includes(id))) return 'disputed'
    const covered = last === undefined ? [] : coveredBy(last)
    return covered.includes(id) && covered.length > 1 ? 'equal' : 'uncompared'
  }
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
          disputed: nodesOf(disputedIn(pass)),
          chosen: pass.chosen === 0 ? null : nodesOf([pass.chosen])[0]!,
          covered: nodesOf(coveredBy(pass)),
          missed: nodesOf(pass.missed),
          keptBy: nodesOf(pass.keptBy)
        }
  return {
    verdicts: members.map(({ id, node }) => ({ node, verdict: verdictOn(id) })),
    running: viewOf(running),
    last: viewOf(last),
    lastDiffering: viewOf(lastDiffering),
    isOverdue
  }
}

/** The nodes of the replicas that have one of these verdicts. */
export function nodesJudged({ verdicts }: ComparisonView, ...wanted: readonly Verdict[]): string[] {
  return verdicts.flatMap(({ node, verdict }) => (wanted.includes(verdict) ? node : []))
}

/** The most uncompared groups and replicas that a summary names. */
const namedMax = 4

const verdictLabels: Readonly<Record<Verdict, string>> = {
  equal: 'equal',
  outvoted: 'outvoted',
  disputed: 'disputed',
  uncompared: 'not compared yet'
}

/**
 * The verdicts of a group, such as "equal on n1, n2; not compared yet on n3". Empty for one
 * replica.
 */
export function verdictsText(comparison: ComparisonView): string {
  if (comparison.verdicts.length < 2) return ''
  const parts = Object.entries(verdictLabels).flatMap(([verdict, label]) => {
    const nodes = nodesJudged(comparison, verdict as Verdict)
    return nodes.length > 0 ? `${label} on ${nodes.join(', ')}` : []
  })
  return parts.join('; ')
}

/** What a pass has found, such as "2 rows differ on n1, n2, n3: a majority contradicts n3". */
export function findingText({ rows, differingRows, undecidedRows, ...pass }: PassView): string {
  const absent = pass.missed.length > 0 ? `, without ${pass.missed.join(', ')}` : ''
  const extent = `on ${pass.covered.join(', ')}${absent}`
  if (differingRows === 0) {
    const doubted = [...new Set([...pass.outvoted, ...pass.disputed])].join(', ')
    const open = doubted && `; the earlier verdict on ${doubted} stands`
    return `${counted(rows, 'row is', 'rows are')} equal ${extent}${open}`
  }
  const judge = pass.chosen === null ? 'a majority' : `the trusted ${pass.chosen}`
  const verdicts = [
    pass.outvoted.length > 0 && `${judge} contradicts ${pass.outvoted.join(', ')}`,
    undecidedRows > 0 && `${counted(undecidedRows, 'row is', 'rows are')} undecided`
  ]
  const differ = counted(differingRows, 'row differs', 'rows differ')
  return `${differ} ${extent}: ${verdicts.filter(Boolean).join(', and ')}`
}

/** When a pass ended, to the minute. */
export function endText({ endedAtMs }: PassView): string {
  return `${new Date(endedAtMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`
}

/**
 * Says when the least recently compared of these groups was compared, and on which nodes. Empty if
 * none needs it.
 */
export function comparedText(
  groups: readonly {
    readonly name: string
    readonly view: { readonly comparison?: ComparisonView }
  }[]
): string {
  const all = groups.flatMap(({ name, view: { comparison } }) =>
    comparison && comparison.verdicts.length > 1 ? { name, ...comparison } : []
  )
  if (all.length === 0) return ''
  const ended = all.flatMap(({ last }) => last ?? []).sort((a, b) => a.endedAtMs - b.endedAtMs)
  if (ended.length === 0) return 'the replicas have not been compared yet'
  const covered = [...new Set(ended.flatMap(pass => pass.covered))].sort().join(', ')
  const text = `the replicas were last compared at ${endText(ended[0]!)} or later, on ${covered}`
  const left = all.flatMap(({ name, last, verdicts }) => {
    if (last === null) return name
    return verdicts.flatMap(({ node }) => (last.covered.includes(node) ? [] : `${node} in ${name}`))
  })
  if (left.length === 0) return text
  const more = left.length > namedMax ? ` and ${left.length - namedMax} more` : ''
  return `${text}; not compared yet: ${left.slice(0, namedMax).join(', ')}${more}`
}

/** Whether the replicas cannot tell which of them is right, so that an operator must choose. */
export function needsChoice(group: {
  readonly comparison?: ComparisonView
  readonly replicas: readonly { readonly node: string; readonly voter: boolean }[]
}): boolean {
  if (group.comparison === undefined) return false
  const outvoted = nodesJudged(group.comparison, 'outvoted')
  const isAllWrong = group.replicas.every(({ node, voter }) => !voter || outvoted.includes(node))
  return isAllWrong || nodesJudged(group.comparison, 'disputed').length > 0
}

const holdReasons: Readonly<Record<string, string>> = {
  differing: 'the replicas have different rows',
  unanswered: 'no majority of the replicas answers a comparison',
  damaged: 'a row is missing or damaged',
  undivided: "a split needs the leader's rows, which are disputed"
}

/** Says why slots cannot leave a set. */
export function heldSlotTexts(set: { id: string; heldSlots?: readonly HeldSlots[] }): string[] {
  return (set.heldSlots ?? []).map(({ reason, count, firstSlot }) => {
    const slots = `slot ${firstSlot}${count > 1 ? ` and ${count - 1} more` : ''}`
    return `${slots} cannot leave ${set.id}, because ${holdReasons[reason] ?? reason}`
  })
}
