import type { ClusterStatus, RaftGroupView } from '@ringset/control/status'

/** Group → position in its log. */
export type LogIndexes = ReadonlyMap<string, number>

/** The commit position of each group that is not abandoned. */
export function commitsOf(status: ClusterStatus): LogIndexes {
  return new Map(groupsOf(status).map(([name, { commit }]) => [name, commit]))
}

/**
 * Describes the voters that are quarantined, unreachable, or have not applied the position
 * `wanted`.
 */
export function incompleteReplicas(status: ClusterStatus, wanted: LogIndexes): string[] {
  return groupsOf(status).flatMap(([name, { replicas }]) => {
    const position = wanted.get(name) ?? 0
    return replicas.flatMap(({ id, node, role, voter, applied }) => {
      const who = `replica ${id} of ${name} at ${node}`
      if (!voter) return []
      if (role === 'quarantined' || role === 'unreachable') return [`${who} is ${role}`]
      return applied < position ? [`${who} has ${applied} of ${position} entries`] : []
    })
  })
}

function groupsOf({ arbiter, sets }: ClusterStatus): [string, RaftGroupView][] {
  const kept = sets.filter(({ state }) => state !== 'lost')
  return [
    ['arbiter', arbiter],
    ...kept.map(({ id, router }): [string, RaftGroupView] => [id, router])
  ]
}
