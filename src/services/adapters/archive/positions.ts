import { RingsetError } from '@ringset/base'
import type { JournalEvent, SinkProgress } from '@ringset/protocol/packets'
import { type ArchivePosition, covers } from '@ringset/router'
import { isSenderTombstone } from '@ringset/router/rows'
import { arraysOf, type Sql } from './database.ts'

interface StoredPosition extends ArchivePosition {
  /**
   * The slot's last message. If it is missing, `messages` was changed independently of `positions`.
   */
  readonly session: string | null
  readonly msgid: number | null
}

/** Returns how far each slot has been archived. */
export async function readPositions(
  sql: Sql,
  slots: readonly number[],
  locks = false
): Promise<Map<number, StoredPosition>> {
  const rows = await sql<StoredPosition>(
    `SELECT slot, era, generation, position, scan_after AS "scanAfter", conversation AS session, msgid
     FROM positions p WHERE slot = ANY ($1) AND (msgid IS NULL OR
       msgid <= (SELECT max(msgid) FROM messages WHERE conversation = p.conversation))
     ORDER BY slot ${locks ? 'FOR UPDATE' : ''}`,
    [slots]
  )
  return new Map(rows.map(row => [row.slot, { ...row, scanAfter: row.scanAfter ?? undefined }]))
}

/**
 * Stores the positions after a batch. Must be called before the messages are written, in the same
 * transaction. Throws ARCHIVE_BEHIND if earlier messages are missing from the archive.
 */
export async function advancePositions(
  sql: Sql,
  progress: readonly SinkProgress[],
  events: readonly JournalEvent[]
): Promise<void> {
  const stored = await readPositions(
    sql,
    progress.map(({ slot }) => slot),
    true
  )
  const lastMessages = new Map(
    events.flatMap(({ slot, item: { fact }, message }) =>
      fact.type === 'message' && message && !isSenderTombstone(fact) ? [[slot, fact] as const] : []
    )
  )
  const changed: StoredPosition[] = []
  for (const { slot, generation, position, scanAfter, start } of progress) {
    if (start === undefined) continue
    const known = stored.get(slot)
    if (!covers(known, { slot, generation, ...start })) {
      throw new RingsetError('ARCHIVE_BEHIND', 'the archive has lost rows, and will be refilled')
    }
    const end = { slot, era: start.era, generation, position, scanAfter }
    const last = lastMessages.get(slot) ?? (start.scanAfter === '' ? undefined : known)
    if (covers(known, end)) continue
    changed.push({ ...end, session: last?.session ?? null, msgid: last?.msgid ?? null })
  }
  if (changed.length === 0) return
  await sql(
    `INSERT INTO positions SELECT * FROM unnest($1::integer[], $2::bigint[], $3::bigint[],
       $4::bigint[], $5::text[], $6::text[], $7::bigint[]) ORDER BY 1
     ON CONFLICT (slot) DO UPDATE SET era = excluded.era, generation = excluded.generation,
       position = excluded.position, scan_after = excluded.scan_after,
       conversation = excluded.conversation, msgid = excluded.msgid`,
    arraysOf(changed, 'slot', 'era', 'generation', 'position', 'scanAfter', 'session', 'msgid')
  )
}

/**
 * Deletes the positions of slots that turn out to be missing rows, so their leaders refill them.
 */
export async function dropPositions(sql: Sql, slots: readonly number[]): Promise<void> {
  await sql('DELETE FROM positions WHERE slot = ANY ($1) AND scan_after IS NULL', [slots])
}
