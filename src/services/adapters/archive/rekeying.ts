/*
 * Migrates the search keys that version 5.0.0 has stored. A pass walks the messages in key order,
 * and rewrites the rows that lack a key. Keys are only added, so a rollback stays possible.
 *
 * The first pass starts with the first node of this version. Nodes of 5.0.0 may still write behind
 * it, so a second pass follows the finalization. Until the first pass has ended, a search computes
 * the keys of the rows that lie ahead of it.
 */

import { decodeMessage } from '@ringset/protocol/content'
import type { CandidateQuery } from '@ringset/router'
import { arraysOf, type Sql } from './database.ts'
import { givenRanges, rangeArrays } from './gaps.ts'
import { mapInSlices, wordKeys } from './message-rows.ts'

export const passes = { first: 1, afterFinalization: 2 } as const

/** A row's key. A pass has handled all rows up to it. */
export interface Place {
  readonly conversation: string
  readonly msgid: number
}

interface Progress extends Place {
  readonly is_done: boolean
}

const batchRows = 200
/** A search reads at most this much of what is not migrated. At the limit, it is partial. */
const examinedMax = { rows: 5_000, bytes: 2 * 1024 * 1024 } as const

/** Advances a pass by one batch. It is `busy` while another node does that. */
export async function rekeySome(sql: Sql, pass: number): Promise<'more' | 'busy' | 'done'> {
  const [lock] = await sql<{ isHeld: boolean }>(
    `SELECT pg_try_advisory_xact_lock(hashtext('ringset rekeying ' || current_schema())) AS "isHeld"`
  )
  if (!lock!.isHeld) return 'busy'
  await sql('INSERT INTO rekeying (pass) VALUES ($1) ON CONFLICT DO NOTHING', [pass])
  const [at] = await sql<Progress>('SELECT * FROM rekeying WHERE pass = $1 FOR UPDATE', [pass])
  if (at === undefined) return 'more'
  if (at.is_done) return 'done'
  const rows = await sql<Place & { encoded: Buffer; word_keys: number[] | null }>(
    `SELECT conversation, msgid, encoded, word_keys FROM messages
     WHERE (conversation, msgid) > ($1, $2) ORDER BY conversation, msgid LIMIT ${batchRows}`,
    [at.conversation, at.msgid]
  )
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
  const { conversation, msgid } = rows.at(-1) ?? at
  const isDone = rows.length < batchRows
  await sql('UPDATE rekeying SET conversation = $2, msgid = $3, is_done = $4 WHERE pass = $1', [
    pass,
    conversation,
    msgid,
    isDone
  ])
  return isDone ? 'done' : 'more'
}

/** The place behind which no pass has been. Undefined once a pass has ended. */
async function frontier(sql: Sql): Promise<Place | undefined> {
  const [table] = await sql<{ exists: boolean }>(
    `SELECT to_regclass('rekeying') IS NOT NULL AS exists`
  )
  const [best] = table!.exists
    ? await sql<Progress>(
        'SELECT * FROM rekeying ORDER BY is_done DESC, conversation DESC, msgid DESC LIMIT 1'
      )
    : []
  return best?.is_done ? undefined : (best ?? { conversation: '', msgid: 0 })
}

/** The rows that are not migrated yet, and will have the keys of a query. */
export async function findUnmigrated(
  sql: Sql,
  { ranges, keys }: CandidateQuery
): Promise<{ places: Place[]; isPartial: boolean }> {
  const after = await frontier(sql)
  if (after === undefined) return { places: [], isPartial: false }
  // An edit may lie beyond the range of the message that it changes.
  const versions = ranges.map(range => ({ ...range, to: Math.max(range.to, range.horizon) }))
  const rows = await sql<Place & { encoded: Buffer | null }>(
    `SELECT conversation, msgid, CASE WHEN sum(length(encoded)) OVER (ROWS UNBOUNDED PRECEDING)
         <= ${examinedMax.bytes} THEN encoded END AS encoded
     FROM (SELECT conversation, msgid, encoded FROM ${givenRanges}
       JOIN messages ON conversation = id AND msgid BETWEEN low AND high
       WHERE (conversation, msgid) > ($4, $5) AND word_keys IS NOT NULL
       LIMIT ${examinedMax.rows}) AS page`,
    [...rangeArrays(versions), after.conversation, after.msgid]
  )
  const found = await mapInSlices(rows, ({ encoded, ...place }) => {
    const own = new Set(encoded && wordKeys(decodeMessage(encoded)))
    return keys.every(key => own.has(key)) ? [place] : []
  })
  const isPartial = rows.length === examinedMax.rows || rows.some(row => row.encoded === null)
  return { places: found.flat(), isPartial }
}
