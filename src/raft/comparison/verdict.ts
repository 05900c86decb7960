import { jointVote } from '../quorum.ts'
import type { Membership, ReplicaId } from '../types.ts'
import type { DifferingRow, JudgedCopy, Pass, Passes } from './comparison-api.ts'
import type { Row } from './comparison-codec.ts'

/**
 * Finds the rows on which the copies of one range differ, and takes a vote on each. A missing row
 * is a value like any other. Learners and absent replicas have no vote, but learners can lose.
 * @param chosen the replica whose version wins instead of the majority's, or 0.
 */
export function differingRows(
  copies: ReadonlyMap<ReplicaId, readonly Row[]>,
  membership: Membership,
  chosen: ReplicaId
): DifferingRow[] {
  const ids = [...copies.keys()].sort((a, b) => a - b)
  const byKey = ids.map(id => new Map(copies.get(id)!.map(({ key, value }) => [key, value])))
  const found: DifferingRow[] = []
  for (const key of new Set(byKey.flatMap(rows => [...rows.keys()]))) {
    if (byKey.every(rows => isSame(rows.get(key), byKey[0]!.get(key)))) continue
    const values = new Map(ids.map((id, at) => [id, byKey[at]!.get(key)]))
    const winners = [...values.values()]
      .map(value => ids.filter(id => isSame(values.get(id), value)))
      .find(side => (chosen === 0 ? isMajority(side, membership) : side.includes(chosen)))
    found.push({ key, values, outvoted: ids.filter(id => winners?.includes(id) === false) })
  }
  return found
}

/**
 * The replicas that an undecided row puts in doubt. A replica that is outvoted already does not
 * discredit the others.
 */
export function partiesTo(row: DifferingRow, outvoted: readonly JudgedCopy[]): ReplicaId[] {
  if (row.outvoted.length > 0) return []
  const sound = [...row.values].filter(([id]) => !outvoted.some(copy => copy.id === id))
  return sound.every(([, value]) => isSame(value, sound[0]![1])) ? [] : sound.map(([id]) => id)
}

export function isMajority(ids: readonly ReplicaId[], { voters, outgoing }: Membership): boolean {
  return jointVote(voters, outgoing, new Map(ids.map(id => [id, true]))) === 'won'
}

export function membersOf({ voters, outgoing, learners }: Membership): ReplicaId[] {
  return union(voters, [...outgoing, ...learners])
}

export function union(a: readonly ReplicaId[], b: readonly ReplicaId[]): ReplicaId[] {
  return [...new Set([...a, ...b])].sort((x, y) => x - y)
}

/** Whether a pass has left any replica in doubt. */
export function hasVerdict(pass: Pass | undefined): boolean {
  return pass !== undefined && pass.differingRows + pass.outvoted.length + pass.disputed.length > 0
}

/** The verdicts of one kind that are in force. Those of a running pass count at once. */
export function inForce({ running, last }: Passes, kind: 'outvoted' | 'disputed'): JudgedCopy[] {
  return [...(last?.[kind] ?? []), ...(running?.[kind] ?? [])]
}

/**
 * Adds the earlier verdicts that still hold to a pass that has ended. A verdict ends only if its
 * replica was removed or rebuilt, or was compared with a majority in every range.
 * @param incarnations those of the replicas that answered for the last range.
 */
export function withEarlierVerdicts(
  pass: Pass,
  earlier: Pass | undefined,
  membership: Membership,
  incarnations: ReadonlyMap<ReplicaId, number>
): Pass {
  const members = membersOf(membership)
  const present = members.filter(id => !pass.missed.includes(id))
  const compared = isMajority(present, membership) ? present : []
  const holding = (kind: 'outvoted' | 'disputed', cleared: readonly ReplicaId[]): JudgedCopy[] => {
    const old = (earlier?.[kind] ?? []).filter(
      ({ id, incarnation }) =>
        (incarnations.get(id) ?? incarnation) === incarnation &&
        !cleared.includes(id) &&
        !pass[kind].some(copy => copy.id === id)
    )
    return [...pass[kind], ...old].filter(({ id }) => members.includes(id))
  }
  return {
    ...pass,
    // An undecided row may be the one for which a replica was outvoted.
    outvoted: holding('outvoted', pass.undecidedRows > 0 ? [] : compared),
    disputed: holding('disputed', compared)
  }
}

function isSame(a: Buffer | undefined, b: Buffer | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.equals(b)
}
