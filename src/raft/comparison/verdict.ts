import { jointVote } from '../quorum.ts'
import type { Membership, ReplicaId } from '../types.ts'
import type { DifferingRow } from './comparison-api.ts'
import type { Row } from './comparison-codec.ts'

/**
 * Finds the rows on which the copies of one range differ, and takes a vote on each. A missing row
 * is a value like any other. Learners and absent replicas have no vote, but learners can lose.
 */
export function differingRows(
  copies: ReadonlyMap<ReplicaId, readonly Row[]>,
  { voters, outgoing }: Membership
): DifferingRow[] {
  const ids = [...copies.keys()].sort((a, b) => a - b)
  const byKey = ids.map(id => new Map(copies.get(id)!.map(({ key, value }) => [key, value])))
  const found: DifferingRow[] = []
  for (const key of new Set(byKey.flatMap(rows => [...rows.keys()]))) {
    if (byKey.every(rows => isSame(rows.get(key), byKey[0]!.get(key)))) continue
    const values = new Map(ids.map((id, at) => [id, byKey[at]!.get(key)]))
    const majority = [...values.values()]
      .map(value => new Map(ids.map(id => [id, isSame(values.get(id), value)])))
      .find(votes => jointVote(voters, outgoing, votes) === 'won')
    found.push({ key, values, outvoted: ids.filter(id => majority?.get(id) === false) })
  }
  return found
}

function isSame(a: Buffer | undefined, b: Buffer | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.equals(b)
}
