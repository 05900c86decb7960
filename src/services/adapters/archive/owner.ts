import { RingsetError } from '@ringset/base'
import { eraMessages } from '@ringset/protocol'
import { ancestorsOf, type RoutingTable } from '@ringset/routing-table'
import type { Sql } from './database.ts'

/** What the archive needs to know about the cluster that uses it. */
export type Identity = Pick<RoutingTable, 'clusterId' | 'origin' | 'lineage'>

/** A cluster, and the era of the first messages that it wrote itself. */
interface Branch {
  readonly id: string
  readonly era: number
}

/** The row of the `cluster` table. */
export interface Owner {
  /** The only cluster that may write. */
  readonly id: string
  /** The clusters whose messages the archive has. `id` is the last, except during a takeover. */
  readonly timeline: readonly Branch[]
  /** Clusters that a takeover has fenced. */
  readonly replaced: readonly string[]
}

/**
 * Throws FORMAT_TOO_OLD. @param locks if true, locks the row, so that a takeover must wait for this
 * transaction.
 */
export async function readOwner(sql: Sql, locks = false): Promise<Owner | undefined> {
  const [row] = await sql<Owner>(`SELECT * FROM cluster ${locks ? 'FOR SHARE' : ''}`)
  if (row === undefined) return undefined
  const { id, timeline, replaced } = row
  if (!timeline) throw new RingsetError('FORMAT_TOO_OLD', 'the archive is older than version 1.1.0')
  return { id, timeline, replaced }
}

/** The timeline of a cluster, as JSON. Each restore raises the era by at least one. */
export function timelineOf(cluster: Identity, known: readonly Branch[] = []): string {
  const earlier = ancestorsOf(cluster).map(
    (id, era) => known.find(branch => branch.id === id) ?? { id, era }
  )
  return JSON.stringify([...earlier, { id: cluster.clusterId, era: cluster.origin?.era ?? 0 }])
}

/** Makes the cluster the archive's owner, unless the archive already has an owner. */
export async function claim(sql: Sql, cluster: Identity): Promise<void> {
  await sql('INSERT INTO cluster VALUES (true, $1, $2, $3) ON CONFLICT DO NOTHING', [
    cluster.clusterId,
    timelineOf(cluster),
    ancestorsOf(cluster)
  ])
}

export const isOwnedBy = ({ id, timeline }: Owner, { clusterId }: Identity): boolean =>
  id === clusterId && timeline.at(-1)!.id === clusterId

/**
 * The lowest msgid that may belong to a cluster from which this cluster does not descend. Throws
 * ARCHIVE_FOREIGN if they share no history.
 */
export function foreignFrom({ id, timeline }: Owner, cluster: Identity): number {
  const own = [...ancestorsOf(cluster), cluster.clusterId]
  const shared = timeline.findLastIndex(branch => own.includes(branch.id))
  if (shared < 0) throw new RingsetError('ARCHIVE_FOREIGN', `the archive belongs to cluster ${id}`)
  const other = timeline[shared + 1]
  return other === undefined ? Number.MAX_SAFE_INTEGER : other.era * eraMessages
}

/** Throws ARCHIVE_BEHIND, ARCHIVE_FOREIGN, or ARCHIVE_NOT_OWNED with the `isReplaced` fact. */
export function checkOwner(owner: Owner | undefined, cluster: Identity): void {
  if (owner === undefined) throw new RingsetError('ARCHIVE_BEHIND', 'the archive is empty')
  if (isOwnedBy(owner, cluster)) return
  foreignFrom(owner, cluster)
  const isReplaced = owner.replaced.includes(cluster.clusterId)
  const text = isReplaced
    ? `cluster ${owner.id} has taken over the archive`
    : `the archive holds the state of cluster ${owner.timeline.at(-1)!.id}: run \`ringset restore --stores-only\``
  throw new RingsetError('ARCHIVE_NOT_OWNED', text, { owner: owner.id, isReplaced })
}
