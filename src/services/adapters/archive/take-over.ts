import { RingsetError } from '@ringset/base'
import type { SessionExtent } from '@ringset/protocol/packets'
import { ancestorsOf } from '@ringset/routing-table'
import type { Archive } from './archive.ts'
import type { Sql } from './database.ts'
import { givenRanges, rangeArrays } from './gaps.ts'
import { abandonSome, deleteSome } from './message-rows.ts'
import { foreignFrom, type Owner, readOwner, timelineOf } from './owner.ts'

/*
 * A takeover has three steps, and no exporter can write between the first and the last:
 *
 * 1. Fence: the restored cluster becomes the archive's owner.
 * 2. Sweep: rows that the former owner has added since the backup are deleted or moved to another
 * table.
 * 3. Finish: the positions are deleted, so that the routers refill the archive (ADR 103).
 */

/** The number of conversations per `sweep` step. */
const sweptSessions = 200
/** No message has an era this high. */
const unusedEra = 2 ** 20
const endless = Number.MAX_SAFE_INTEGER

/** Waits for the former owner's open transactions, and blocks it from starting any more. */
export function fence(archive: Archive): Promise<void> {
  const { cluster } = archive
  return archive.prepare(async sql => {
    await sql('LOCK TABLE cluster IN EXCLUSIVE MODE')
    const ancestors = ancestorsOf(cluster)
    // If the archive has no owner, assume that its rows come from this cluster's own history.
    const assumed = ancestors.at(-1) ?? cluster.clusterId
    await sql('INSERT INTO cluster VALUES (true, $1) ON CONFLICT DO NOTHING', [assumed])
    const owner = (await readOwner(sql))!
    foreignFrom(owner, cluster)
    const replaced = new Set([...owner.replaced, ...ancestors, owner.id])
    replaced.delete(cluster.clusterId)
    // True if another takeover was interrupted, in which case it may have moved this cluster's
    // rows.
    const isDisturbed =
      owner.id !== cluster.clusterId && owner.timeline.at(-1)!.id === cluster.clusterId
    const timeline = [...owner.timeline, ...(isDisturbed ? [{ id: owner.id, era: unusedEra }] : [])]
    await sql('UPDATE cluster SET id = $1, timeline = $2, replaced = $3', [
      cluster.clusterId,
      JSON.stringify(timeline),
      [...replaced]
    ])
  })
}

/** Runs a transaction between `fence` and `finish`. Throws ARCHIVE_NOT_OWNED. */
export function whileFenced<T>(
  archive: Archive,
  work: (sql: Sql, owner: Owner) => Promise<T>
): Promise<T> {
  const { clusterId } = archive.cluster
  return archive.database.transaction('write', async sql => {
    const owner = await readOwner(sql, true)
    if (owner?.id === clusterId && owner.timeline.at(-1)!.id !== clusterId) return work(sql, owner)
    throw new RingsetError('ARCHIVE_NOT_OWNED', 'another takeover has changed the archive')
  })
}

/**
 * For the next batch of conversations, keeps only rows that this cluster's routers no longer hold.
 * The former owner may have erased the others, or added them after the backup.
 * @returns `after` for the next call; undefined at the end.
 */
export function sweep(
  archive: Archive,
  after: string,
  extentOf: (session: string) => Promise<SessionExtent>
): Promise<string | undefined> {
  const { cluster } = archive
  return whileFenced(archive, async (sql, owner) => {
    const sessions = await nextSessions(sql, after)
    const foreign = foreignFrom(owner, cluster)
    const extents = await Promise.all(
      sessions.map(async session => ({ session, ...(await extentOf(session)) }))
    )
    const stored = extents.map(({ session, first, sharedTo }) => ({
      session,
      from: first,
      to: Math.min(sharedTo, foreign - 1)
    }))
    const others = extents.map(({ session, first }) => ({
      session,
      from: Math.min(first, foreign),
      to: endless
    }))
    await sql(
      `DELETE FROM gaps USING ${givenRanges} WHERE conversation = id AND first >= low`,
      rangeArrays(others)
    )
    const isDone =
      (await deleteSome(sql, stored)) && (await abandonSome(sql, others, owner.timeline.at(-1)!.id))
    return isDone ? sessions.at(-1) : after
  })
}

/** Lists the next conversations, using one index seek for each. */
async function nextSessions(sql: Sql, after: string): Promise<string[]> {
  const next = (id: string): string =>
    `(SELECT min(conversation) FROM messages WHERE conversation > ${id})`
  const rows = await sql<{ id: string }>(
    `WITH RECURSIVE ids (id) AS (${next('$1')} UNION ALL SELECT ${next('id')} FROM ids WHERE id IS NOT NULL)
     SELECT id FROM ids WHERE id IS NOT NULL LIMIT ${sweptSessions}`,
    [after]
  )
  return rows.map(({ id }) => id)
}

/**
 * Completes the takeover, so that the exporters can write. The leaders then find no delivery
 * positions, and refill the archive.
 */
export function finish(archive: Archive): Promise<void> {
  return whileFenced(archive, async (sql, owner) => {
    await sql('UPDATE cluster SET timeline = $1', [timelineOf(archive.cluster, owner.timeline)])
    await sql('DELETE FROM positions; DELETE FROM disappearances')
    await sql("DELETE FROM gaps WHERE state <> 'accepted'")
  })
}
