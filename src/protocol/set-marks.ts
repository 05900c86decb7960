import { id48, list, optional, struct, text, uint, type ValueOf } from '@ringset/base/encoding'
import { incarnationOf, type RoutingTable } from '@ringset/routing-table'
import { kind } from './packets/kind.ts'

/** The number of branches per set for which a witness keeps marks. Part of the storage format. */
const marksKept = 8

/**
 * Proves that a set has committed an entry of its log (ADR 246).
 * - `branch`, `index`: the entry; see `Branches`.
 * - `messages`: the number of content messages that the set had accepted up to that entry.
 * - `uncopied`: how many of those messages are not copied to any other set.
 */
export const setMark = struct(
  { branch: id48(), index: uint(), messages: uint(), uncopied: uint() },
  'setMark'
)
export type SetMark = ValueOf<typeof setMark>

/** The sender's set mark, appended to packets between sets. */
export const senderMark = optional(setMark)

/**
 * What a witness stores about one set: its newest mark in each of the last branches. A restored
 * backup has a different `clusterId`, and its sets may lack entries that the original cluster had.
 */
export const witnessedMarks = struct({ clusterId: text(12), marks: list(setMark, marksKept) })
export type WitnessedMarks = ValueOf<typeof witnessedMarks>

export const witnessKinds = {
  /**
   * Sent by a set's leader to ask a witness which marks it holds for that set. The witness is the
   * leader of the arbiters or of another set. The arbiters also store `mark`.
   */
  WITNESS: kind(104, struct({ mark: optional(setMark) })),
  WITNESS_OK: kind(105, struct({ marks: list(setMark, marksKept + 1) }))
} as const

/** The `clusterId` under which the marks of a set are stored. It differs for each incarnation. */
export function markScope(table: RoutingTable, setId: string): string {
  const epoch = incarnationOf(table, setId)
  return epoch === 0
    ? table.clusterId
    : ((Number.parseInt(table.clusterId, 16) + epoch) % 2 ** 48).toString(16)
}

/** The stored marks, unless they are from another cluster. */
export function marksIn(stored: WitnessedMarks | undefined, clusterId: string): readonly SetMark[] {
  return stored?.clusterId === clusterId ? stored.marks : []
}

/** Whether one of the marks subsumes `mark`. */
export function covers(marks: readonly SetMark[], { branch, index }: SetMark): boolean {
  return marks.some(known => known.branch === branch && known.index >= index)
}

/**
 * Adds a mark to the stored ones. A mark never replaces a mark from another branch, because the set
 * may have lost that branch without knowing it yet.
 */
export function withMark(
  stored: WitnessedMarks | undefined,
  clusterId: string,
  mark: SetMark
): WitnessedMarks {
  const marks = marksIn(stored, clusterId)
  if (covers(marks, mark)) return { clusterId, marks: [...marks] }
  // Fast path: nearly every mark is on the newest branch.
  if (marks.at(-1)?.branch === mark.branch) return { clusterId, marks: marks.with(-1, mark) }
  const others = marks.filter(({ branch }) => branch !== mark.branch)
  return { clusterId, marks: [...others, mark].slice(-marksKept) }
}
