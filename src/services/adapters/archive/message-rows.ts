import { setImmediate as nextTurn } from 'node:timers/promises'
import { decodeMessage, encodeMessage, isRecalled, readableText } from '@ringset/protocol/content'
import { messageKeys } from '@ringset/protocol/features'
import { isContent, type Message, messageKinds } from '@ringset/protocol/packets'
import type { SessionRange } from '@ringset/router'
import type { Sql } from './database.ts'
import { givenRanges, rangeArrays } from './gaps.ts'

/** A message exactly as routers store it. */
export interface StoredMessage {
  readonly session: string
  readonly encoded: Buffer
}

export type Decoded = StoredMessage & { readonly message: Message }

export function decoded({ session, encoded }: StoredMessage): Decoded {
  return { session, encoded, message: decodeMessage(encoded) }
}

export function rowOf(session: string, message: Message): Decoded {
  return { session, message, encoded: encodeMessage(message) }
}

/** The columns of `messages`: name, type, and value. */
const columns: readonly (readonly [string, string, (row: Decoded) => unknown])[] = [
  ['conversation', 'text', ({ session }) => session],
  ['msgid', 'bigint', ({ message }) => message.msgid],
  ['sender', 'text', ({ message }) => message.from],
  ['device_id', 'text', ({ message }) => withoutNul(message.deviceId)],
  ['kind', 'smallint', ({ message }) => message.header?.kind ?? messageKinds.content],
  ['type', 'smallint', ({ message }) => message.type],
  ['target', 'bigint', ({ message }) => message.header?.target ?? 0],
  ['sent_at', 'timestamptz', ({ message }) => new Date(message.atMs).toISOString()],
  ['withheld', 'boolean', ({ message }) => message.header?.withheld === true],
  ['recalled', 'boolean', ({ message }) => isRecalled(message)],
  ['text', 'text', ({ message }) => textColumn(message)],
  ['word_keys', 'integer[]', ({ message }) => keysColumn(message)],
  ['encoded', 'bytea', ({ encoded }) => encoded],
  // A takeover by version 1.1.0 adds a constraint that requires this value.
  ['owner_checked', 'boolean', () => true]
]

const names = columns.map(([name]) => name).join(', ')

/** One statement moves or deletes at most this many rows. */
const movedRows = 10_000
const sliceMs = 4

/** @param replaces if false, existing rows are kept, so that a late batch cannot undo a recall. */
export async function putRows(
  sql: Sql,
  rows: readonly Decoded[],
  replaces: boolean
): Promise<void> {
  if (rows.length === 0) return
  const unique = [
    ...new Map(rows.map(row => [`${row.message.msgid} ${row.session}`, row])).values()
  ]
  // `unnest` cannot return arrays, so they are passed as strings.
  const arrays = columns.map(([, type], i) => `$${i + 1}::${type.endsWith(']') ? 'text' : type}[]`)
  const changes = columns.slice(2).map(([name]) => `${name} = excluded.${name}`)
  // A stale machine may have stored a retention notice in a history that it has since discarded.
  const notices = `(${messageKinds.expiry}, ${messageKinds.disappearance})`
  const isReplaced = replaces
    ? 'messages.encoded <> excluded.encoded'
    : `messages.kind IN ${notices} AND excluded.kind NOT IN ${notices}`
  await sql(
    `INSERT INTO messages (${names})
     SELECT ${columns.map(([name, type]) => `given.${name}::${type}`).join(', ')}
     FROM unnest(${arrays.join(', ')}) AS given (${names})
     ON CONFLICT (conversation, msgid) DO UPDATE SET ${changes.join(', ')} WHERE ${isReplaced}`,
    await valuesOf(unique)
  )
  const replies = unique.filter(({ message }) => isContent(message) && message.header?.thread)
  if (replies.length === 0) return
  await sql(
    `INSERT INTO replies SELECT * FROM unnest($1::text[], $2::bigint[], $3::bigint[])
     ON CONFLICT DO NOTHING`,
    [
      replies.map(({ session }) => session),
      replies.map(({ message }) => message.header!.thread!.root),
      replies.map(({ message }) => message.msgid)
    ]
  )
}

/** Returns the values by column. */
async function valuesOf(rows: readonly Decoded[]): Promise<unknown[][]> {
  const byRow = await mapInSlices(rows, row => columns.map(([, , valueIn]) => valueIn(row)))
  return columns.map((_, i) => byRow.map(values => values[i]))
}

/** Like `map`, but yields between rows, because a long text's search keys take milliseconds. */
export async function mapInSlices<T, R>(rows: readonly T[], map: (row: T) => R): Promise<R[]> {
  const results: R[] = []
  let pauseAtMs = performance.now() + sliceMs
  for (const row of rows) {
    results.push(map(row))
    if (performance.now() < pauseAtMs) continue
    await nextTurn()
    pauseAtMs = performance.now() + sliceMs
  }
  return results
}

/** A statement that deletes the first rows of the given ranges, and returns them. */
const removal = (table: string, condition = 'true'): string =>
  `DELETE FROM ${table} WHERE ${condition} AND (conversation, msgid) IN (
     SELECT id, msgid FROM ${givenRanges}, LATERAL (SELECT msgid FROM ${table}
       WHERE conversation = id AND msgid BETWEEN low AND high AND ${condition}
       LIMIT ${movedRows}) AS page LIMIT ${movedRows})
   RETURNING ${names}`

/**
 * Runs the SQL statements, the first of which is named `removed`. Returns true if no rows are left.
 */
async function moveSome(
  sql: Sql,
  statements: string,
  ranges: readonly SessionRange[],
  ...values: string[]
): Promise<boolean> {
  if (ranges.length === 0) return true
  const text = `WITH ${statements} SELECT count(*) FROM removed`
  const [row] = await sql<{ count: number }>(text, [...rangeArrays(ranges), ...values])
  return row!.count < movedRows
}

/** Deletes a bounded number of rows. True if the ranges are then empty. */
export function deleteSome(sql: Sql, ranges: readonly SessionRange[]): Promise<boolean> {
  return moveSome(sql, `removed AS (${removal('messages')})`, ranges)
}

/**
 * Like `deleteSome`, for messages that the cluster does not have. The rows are moved rather than
 * deleted, because they may be the only copy.
 * @param formerOwner the cluster that has these messages, or an empty string if a break ended their
 * timeline.
 */
export function abandonSome(
  sql: Sql,
  ranges: readonly SessionRange[],
  formerOwner: string
): Promise<boolean> {
  const statements = `removed AS (${removal('messages')}),
    kept AS (INSERT INTO abandoned_messages (${names}, former_owner)
      SELECT *, $4::text FROM removed ON CONFLICT DO NOTHING)`
  return moveSome(sql, statements, ranges, formerOwner)
}

/**
 * Undoes `abandonSome` for a former owner that takes the archive back. The rows may have former
 * search keys, so their migration starts again.
 */
export function reclaimSome(
  sql: Sql,
  ranges: readonly SessionRange[],
  formerOwner: string
): Promise<boolean> {
  const statements = `removed AS (${removal('abandoned_messages', 'former_owner = $4')}),
    kept AS (INSERT INTO messages (${names})
      SELECT ${names.replace('owner_checked', 'true')} FROM removed ON CONFLICT DO NOTHING),
    restarted AS (DELETE FROM rekeying WHERE EXISTS (SELECT FROM removed))`
  return moveSome(sql, statements, ranges, formerOwner)
}

/** The value of `word_keys`. */
export function wordKeys(message: Message): number[] {
  const hasText = isContent(message) || message.header!.kind === messageKinds.edit
  return hasText ? messageKeys(message) : []
}

function keysColumn(message: Message): string | null {
  const keys = wordKeys(message)
  return keys.length === 0 ? null : `{${keys.join()}}`
}

function textColumn(message: Message): string | null {
  const hasText = isContent(message) || message.header!.kind === messageKinds.edit
  const text = hasText && !isRecalled(message) ? readableText(message) : undefined
  return text === undefined ? null : withoutNul(text)
}

/** Replaces NUL, which PostgreSQL's text type cannot store. The `encoded` column preserves it. */
const withoutNul = (text: string): string => text.replaceAll('\0', '\ufffd')
