import type { CandidateQuery, Candidates } from '@ringset/router'
import type { Snapshot } from './archive.ts'
import { checkRanges, lastArchived, newestRows } from './archive-history.ts'
import { arraysOf, type Sql } from './database.ts'
import { gapsIn } from './gaps.ts'
import { findUnmigrated, type Place } from './rekeying.ts'

interface CandidateRow {
  readonly conversation: string
  readonly msgid: number
  readonly sent_at: Date
}

/** Candidate collection stops once the messages and amendments exceed this size. */
const candidateBytesMax = 1024 * 1024

/**
 * Finds the messages that contain all the search keys in any of their versions. Throws
 * UnrecordedGaps.
 */
export async function searchArchive(
  snapshot: Snapshot,
  query: CandidateQuery
): Promise<Candidates> {
  const { sql, isOwn } = snapshot
  const { ranges } = query
  await checkRanges(snapshot, ranges.map(lastArchived))
  const gaps = await gapsIn(sql, ranges)
  const unmigrated = await findUnmigrated(sql, query)
  const hasGaps = gaps.some(({ state }) => state !== 'deleted')
  const archivedTo = isOwn
    ? await newestRows(snapshot, [...new Set(ranges.map(({ session }) => session))])
    : new Map(ranges.map(({ session, first }) => [session, first - 1]))
  const found = await findCandidates(sql, query, unmigrated.places)
  const rows = found.length === 0 ? [] : await readCandidates(sql, found)
  const candidates = found.slice(0, rows.at(-1)?.n ?? 0).map(row => ({
    session: row.conversation,
    msgid: row.msgid,
    atMs: row.sent_at.getTime(),
    messages: [] as Buffer[],
    amendments: [] as Buffer[]
  }))
  for (const { n, target, encoded } of rows) {
    candidates[n - 1]![target === 0 ? 'messages' : 'amendments'].push(encoded)
  }
  const isComplete = candidates.length === found.length && found.length < query.limit
  return { archivedTo, candidates, isComplete, hasGaps, examinedTo: unmigrated.examinedTo }
}

/**
 * Considers only readable messages, because the page cursor would otherwise reveal that an
 * unreadable message matches.
 */
function findCandidates(
  sql: Sql,
  query: CandidateQuery,
  unmigrated: readonly Place[]
): Promise<CandidateRow[]> {
  const { uid, keys, formerKeys, ranges, after, limit } = query
  const follows = `AND (sent_at < $11 OR sent_at = $11 AND
    (conversation COLLATE "C" > $12 OR conversation = $12 AND msgid < $13))`
  const differs = formerKeys.join() !== keys.join()
  return sql<CandidateRow>(
    `WITH hits AS (
       SELECT conversation, msgid, target, sent_at FROM messages
       WHERE conversation = ANY ($1) AND (NOT withheld OR sender = $6)
         AND (word_keys @> $5::integer[] OR word_keys @> $8::integer[])
       UNION ALL
       SELECT conversation, msgid, target, sent_at FROM messages
       JOIN unnest($9::text[], $10::bigint[]) AS unmigrated (conversation, msgid)
         USING (conversation, msgid)
       WHERE NOT withheld OR sender = $6
     ), versions AS (
       SELECT conversation, msgid, sent_at, msgid AS version FROM hits WHERE target = 0
       UNION ALL
       SELECT m.conversation, m.msgid, m.sent_at, h.msgid FROM hits h
       JOIN messages m ON m.conversation = h.conversation AND m.msgid = h.target
       WHERE h.target > 0
     )
     SELECT DISTINCT conversation COLLATE "C" AS conversation, msgid, sent_at FROM versions
     JOIN unnest($1::text[], $2::bigint[], $3::bigint[], $4::bigint[])
       AS readable (conversation, low, high, horizon) USING (conversation)
     WHERE msgid BETWEEN low AND high AND version <= horizon ${after ? follows : ''}
     ORDER BY 3 DESC, 1, 2 DESC LIMIT $7`,
    [
      ...(['session', 'from', 'to', 'horizon'] as const).map(name =>
        ranges.map(range => range[name])
      ),
      keys,
      uid,
      limit,
      differs ? formerKeys : null,
      ...arraysOf(unmigrated, 'conversation', 'msgid'),
      ...(after ? [new Date(after.atMs), after.session, after.msgid] : [])
    ]
  )
}

/** Reads the messages and their amendments. `n` is the candidate's 1-based index. */
function readCandidates(sql: Sql, found: readonly CandidateRow[]) {
  const select = `SELECT n, msgid, target, encoded
    FROM unnest($1::text[], $2::bigint[]) WITH ORDINALITY AS c (conversation, id, n)
    JOIN messages USING (conversation)`
  return sql<{ n: number; target: number; encoded: Buffer }>(
    `SELECT n, target, encoded FROM (
       SELECT *, sum(length(encoded)) OVER (ORDER BY n)
         - sum(length(encoded)) OVER (PARTITION BY n) AS earlier_bytes
       FROM (${select} WHERE msgid = id UNION ALL ${select} WHERE target = id AND target > 0) AS m
     ) AS sized WHERE earlier_bytes < $3 ORDER BY n, msgid`,
    [found.map(row => row.conversation), found.map(row => row.msgid), candidateBytesMax]
  )
}
