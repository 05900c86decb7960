/*
 * Migrates the search keys that version 5.0.0 has stored. One pass walks the messages in key order,
 * and rewrites the rows that lack a key. Keys are only added, so a rollback stays possible.
 *
 * The pass starts with the first node of this version. Nodes of 5.0.0 may still write behind it,
 * so a trigger adds their rows to a queue, which is migrated too.
 *
 * Invariant: a row that may lack a key lies ahead of the pass, or is in the queue. A search
 * computes the keys of those rows, a page at a time.
 */

import { decodeMessage } from '@ringset/protocol/content'
import type { SearchPosition } from '@ringset/protocol/features'
import type { CandidateQuery } from '@ringset/router'
import { arraysOf, type Sql } from './database.ts'
import { mapInSlices, wordKeys } from './message-rows.ts'

/** A row's key. The pass has handled all rows up to it. */
export interface Place {
  readonly conversation: string
  readonly msgid: number
}

interface Progress extends Place {
  readonly is_done: boolean
}

interface KeyedRow extends Place {
  readonly encoded: Buffer
  readonly word_keys: number[] | null
}

/** A message or one of its edits. `msgid` and `sent_at` are those of the message. */
interface Version extends Place {
  readonly sent_at: Date
  readonly version: number
  readonly size_bytes: number
}

const batchRows = 200
/** A page of a search reads this much of what is not migrated. The next page goes on from there. */
const examinedMax = { rows: 2_000, bytes: 1024 * 1024 } as const

/** Migrates one batch. It is `busy` while another node does that. */
export async function rekeySome(sql: Sql): Promise<'more' | 'busy' | 'done'> {
  const [lock] = await sql<{ isHeld: boolean }>(
    `SELECT pg_try_advisory_xact_lock(hashtext('ringset rekeying ' || current_schema())) AS "isHeld"`
  )
  if (!lock!.isHeld) return 'busy'
  await sql('INSERT INTO rekeying DEFAULT VALUES ON CONFLICT DO NOTHING')
  const [at] = await sql<Progress>('SELECT * FROM rekeying FOR UPDATE')
  if (at === undefined) return 'more'
  if (at.is_done) return await rekeyQueued(sql)
  const rows = await sql<KeyedRow>(
    `SELECT conversation, msgid, encoded, word_keys FROM messages
     WHERE (conversation, msgid) > ($1, $2) ORDER BY conversation, msgid LIMIT ${batchRows}`,
    [at.conversation, at.msgid]
  )
  await addKeys(sql, rows)
  const { conversation, msgid } = rows.at(-1) ?? at
  await sql('UPDATE rekeying SET conversation = $1, msgid = $2, is_done = $3', [
    conversation,
    msgid,
    rows.length < batchRows
  ])
  return 'more'
}

async function rekeyQueued(sql: Sql): Promise<'more' | 'done'> {
  const places = await sql<Place>(
    `DELETE FROM rekeying_queue
     WHERE id IN (SELECT id FROM rekeying_queue ORDER BY id LIMIT ${batchRows})
     RETURNING conversation, msgid`
  )
  if (places.length === 0) return 'done'
  await addKeys(sql, await readRows(sql, places))
  return 'more'
}

function readRows(sql: Sql, places: readonly Place[]): Promise<KeyedRow[]> {
  return sql<KeyedRow>(
    `SELECT conversation, msgid, encoded, word_keys FROM messages
     WHERE (conversation, msgid) IN (SELECT * FROM unnest($1::text[], $2::bigint[]))`,
    arraysOf(places, 'conversation', 'msgid')
  )
}

async function addKeys(sql: Sql, rows: readonly KeyedRow[]): Promise<void> {
  const lacking = await mapInSlices(rows, row => {
    const stored = new Set(row.word_keys)
    const keys = stored.size === 0 ? [] : wordKeys(decodeMessage(row.encoded))
    return keys.every(key => stored.has(key)) ? [] : [{ ...row, keys: `{${keys.join()}}` }]
  })
  // The comparison of `encoded` keeps this from undoing a recall.
  await sql(
    `UPDATE messages m SET word_keys = given.keys::integer[]
     FROM unnest($1::text[], $2::bigint[], $3::bytea[], $4::text[])
       AS given (conversation, msgid, encoded, keys)
     WHERE (m.conversation, m.msgid, m.encoded) = (given.conversation, given.msgid, given.encoded)`,
    arraysOf(lacking.flat(), 'conversation', 'msgid', 'encoded', 'keys')
  )
}

/**
 * Finds the rows that are not migrated yet, and will have the keys of a query.
 * @returns `examinedTo` if rows of messages after that position are left to the next page.
 */
export async function findUnmigrated(
  sql: Sql,
  query: CandidateQuery
): Promise<{ places: Place[]; examinedTo?: SearchPosition | undefined }> {
  const all = await unmigratedVersions(sql, query)
  if (all.length === 0) return { places: [] }
  const page = firstPage(all)
  const places = page.map(({ conversation, version }) => ({ conversation, msgid: version }))
  const found = await mapInSlices(
    await readRows(sql, places),
    ({ conversation, msgid, encoded }) => {
      const own = new Set(wordKeys(decodeMessage(encoded)))
      return query.keys.every(key => own.has(key)) ? [{ conversation, msgid }] : []
    }
  )
  const { conversation: session, msgid, sent_at } = page.at(-1)!
  const examinedTo =
    page.length < all.length ? { session, msgid, atMs: sent_at.getTime() } : undefined
  return { places: found.flat(), examinedTo }
}

/** The versions of as many messages as fit into a page, and at least those of one. */
function firstPage(versions: readonly Version[]): readonly Version[] {
  let [end, bytes] = [0, 0]
  for (const [i, { conversation, msgid, size_bytes }] of versions.entries()) {
    const before = versions[i - 1]
    if (before?.msgid !== msgid || before.conversation !== conversation) end = i
    bytes += size_bytes
    if (end > 0 && (i >= examinedMax.rows || bytes > examinedMax.bytes))
      return versions.slice(0, end)
  }
  return versions
}

/**
 * The unmigrated versions of readable messages, in result order. There is one more than a page may
 * have, if that many exist.
 */
async function unmigratedVersions(sql: Sql, query: CandidateQuery): Promise<Version[]> {
  const { uid, ranges, after } = query
  const [table] = await sql<{ exists: boolean }>(
    `SELECT to_regclass('rekeying_queue') IS NOT NULL AS exists`
  )
  const [at] = table!.exists ? await sql<Progress>('SELECT * FROM rekeying') : []
  const isQueued = '(v.conversation, v.msgid) IN (SELECT conversation, msgid FROM rekeying_queue)'
  const values: unknown[] = [
    ...arraysOf(ranges, 'session', 'from', 'to', 'horizon'),
    uid,
    ...(after ? [new Date(after.atMs), after.session, after.msgid] : [null, null, null])
  ]
  let isUnmigrated = 'true'
  if (at?.is_done) {
    if ((await sql('SELECT FROM rekeying_queue LIMIT 1')).length === 0) return []
    isUnmigrated = isQueued
  } else if (at !== undefined) {
    isUnmigrated = `((v.conversation, v.msgid) > ($9, $10) OR EXISTS (SELECT FROM rekeying_queue q
      WHERE q.conversation = v.conversation AND q.msgid = v.msgid))`
    values.push(at.conversation, at.msgid)
  }
  // An edit may lie beyond the range of the message that it changes.
  return await sql<Version>(
    `SELECT * FROM (
       SELECT v.conversation COLLATE "C" AS conversation, v.msgid AS version,
         octet_length(v.encoded) AS size_bytes, coalesce(nullif(v.target, 0), v.msgid) AS msgid,
         CASE WHEN v.target = 0 THEN v.sent_at ELSE (SELECT sent_at FROM messages m
           WHERE m.conversation = v.conversation AND m.msgid = v.target) END AS sent_at
       FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bigint[]) AS r (id, low, high, horizon)
       JOIN messages v ON v.conversation = id AND v.msgid BETWEEN low AND horizon
       WHERE ${isUnmigrated} AND v.word_keys IS NOT NULL AND (NOT v.withheld OR v.sender = $5)
         AND coalesce(nullif(v.target, 0), v.msgid) BETWEEN low AND high
     ) AS versions
     WHERE sent_at < coalesce($6::timestamptz, 'infinity')
       OR sent_at = $6 AND (conversation > $7 OR conversation = $7 AND msgid < $8)
     ORDER BY sent_at DESC, conversation, msgid DESC LIMIT ${examinedMax.rows + 1}`,
    values
  )
}
