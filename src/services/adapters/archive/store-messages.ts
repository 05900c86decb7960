import { isBreak, isDeleted, lastBefore } from '@ringset/protocol'
import { decodeMessage, isRecalled } from '@ringset/protocol/content'
import {
  type Disappearance,
  decodeGroupEvent,
  disappearanceIn,
  expiryIn,
  messageKinds
} from '@ringset/protocol/packets'
import type { SessionRange } from '@ringset/router'
import { erasedBy, erasesReactions, isSenderTombstone, stubOf, voided } from '@ringset/router/rows'
import type { Sql } from './database.ts'
import { gapsIn, recordDeletions, recordGaps } from './gaps.ts'
import {
  abandonSome,
  type Decoded,
  decoded,
  deleteSome,
  putRows,
  rowOf,
  type StoredMessage
} from './message-rows.ts'

const { edit, recall, reaction, unreaction } = messageKinds
const rewrittenRows = 200

/** Inserts new messages, and applies their effects to earlier messages. Idempotent. */
export async function storeMessages(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  await putRows(
    sql,
    rows.filter(({ message }) => !isSenderTombstone(message)),
    false
  )
  for (const { session, message } of rows) {
    const timer = disappearanceIn(message)
    if (timer !== undefined) await applyTimer(sql, session, timer)
    if (!isSenderTombstone(message)) continue
    await rewrite(sql, session, 'sender = $3 AND NOT recalled', [message.from], row =>
      afterErasure(row, message.atMs)
    )
  }
  await eraseTargets(sql, rows)
  await deleteDisappeared(sql, rows)
  await deleteAbandoned(sql, rows)
  const skipped = rows
    .filter(({ message }) => isBreak(message))
    .map(({ session, message }) => ({
      session,
      from: lastBefore(message) + 1,
      to: message.msgid - 1
    }))
  while (!(await abandonSome(sql, skipped, '')));
}

/**
 * Adds those messages of a backup that lie in a gap. A gap is recorded after its conversation's
 * tombstones, so the archive has all recalls that are newer than the backup.
 * @returns the number of messages added.
 */
export async function fillGaps(sql: Sql, rows: readonly Decoded[]): Promise<number> {
  const places = rows.map(({ session, message: { msgid } }) => ({
    session,
    from: msgid,
    to: msgid
  }))
  const gaps = (await gapsIn(sql, places)).filter(({ state }) => state !== 'deleted')
  const missing = rows.filter(({ session, message: { msgid } }) =>
    gaps.some(gap => gap.session === session && gap.from <= msgid && msgid <= gap.to)
  )
  if (missing.length === 0) return 0
  const timers = await sql<{ session: string; first: number; last: number }>(
    'SELECT conversation AS session, first, last FROM disappearances WHERE conversation = ANY ($1)',
    [gaps.map(({ session }) => session)]
  )
  const current = (row: Decoded): Decoded =>
    timers.filter(({ session }) => session === row.session).reduce(afterTimer, row)
  await storeMessages(sql, missing.map(current))
  await eraseAgain(sql, missing)
  await recordGaps(sql, gaps)
  return missing.length
}

/**
 * Replaces rows with those of a backup, which undoes the recalls that the archive no longer has.
 */
export async function replaceMessages(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  await putRows(sql, rows, true)
  await eraseAgain(sql, rows)
}

/** Applies the recalls in the archive to rows from a backup. */
async function eraseAgain(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  const recalls = await sql<StoredMessage>(
    `SELECT conversation AS session, encoded FROM messages WHERE kind = ${recall} AND target > 0
       AND (conversation, target) IN (SELECT * FROM unnest($1::text[], $2::bigint[]))`,
    [
      rows.map(({ session }) => session),
      rows.map(({ message }) => message.header?.target || message.msgid)
    ]
  )
  await eraseTargets(sql, recalls.map(decoded))
}

/**
 * Applies the sender's erasure to a message. The original erasure missed the message, because it
 * was in a gap.
 */
export function afterErasure(row: Decoded, erasedAtMs: number): Decoded {
  const { session, message } = row
  if (message.atMs > erasedAtMs || isRecalled(message)) return row
  const isReaction = message.header?.kind === reaction || message.header?.kind === unreaction
  const erased = isReaction ? voided(message) : erasedBy({ ...message, atMs: erasedAtMs }, message)
  return erased === undefined ? row : rowOf(session, erased)
}

/**
 * Erases the target messages in the archive itself, because the routers may already have deleted
 * them.
 */
async function eraseTargets(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  const causes = rows.filter(
    ({ message }) => message.header?.kind === recall || erasesReactions(message)
  )
  if (causes.length === 0) return
  const select = `SELECT n, encoded FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[])
    WITH ORDINALITY AS r (conversation, id, cause, reactor, n) JOIN messages USING (conversation)`
  const found = await sql<{ n: number; encoded: Buffer }>(
    `${select} WHERE msgid = id AND NOT recalled AND reactor IS NULL UNION ALL
     ${select} WHERE target = id AND target > 0 AND msgid <= cause AND
       (kind = ${edit} AND reactor IS NULL OR kind IN (${reaction}, ${unreaction}) AND sender = reactor)`,
    [
      causes.map(({ session }) => session),
      causes.map(({ message }) => message.header!.target),
      causes.map(({ message }) => message.msgid),
      causes.map(({ message }) => (erasesReactions(message) ? message.from : null))
    ]
  )
  const erased = found.flatMap(({ n, encoded }) => {
    const { session, message: cause } = causes[n - 1]!
    const stored = decodeMessage(encoded)
    const message = erasesReactions(cause) ? voided(stored) : erasedBy(cause, stored)
    return message === undefined ? [] : rowOf(session, message)
  })
  await putRows(sql, erased, true)
}

async function deleteDisappeared(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  const ranges = new Map<string, SessionRange>()
  for (const { session, message } of rows) {
    const expiry = expiryIn(message)
    if (expiry?.outcome === 'disappeared')
      ranges.set(session, { session, from: 1, to: expiry.first - 1 })
  }
  if (ranges.size === 0) return
  while (!(await deleteSome(sql, [...ranges.values()])));
  await recordDeletions(sql, [...ranges.values()])
}

/** Deletes the messages of deleted groups that a restore or a recovery has set aside. */
async function deleteAbandoned(sql: Sql, rows: readonly Decoded[]): Promise<void> {
  const deleted = rows.filter(
    ({ message: { header, body } }) =>
      header?.kind === messageKinds.membership && isDeleted(decodeGroupEvent(body).settings)
  )
  if (deleted.length === 0) return
  const sessions = deleted.map(({ session }) => session)
  await sql('DELETE FROM abandoned_messages WHERE conversation = ANY ($1)', [sessions])
}

function afterTimer(row: Decoded, timer: Pick<Disappearance, 'first' | 'last'>): Decoded {
  const stub = stubOf(timer, row.message)
  return stub === undefined ? row : rowOf(row.session, stub)
}

/** Also applies the earlier timer notices, if the archive has missed them. */
async function applyTimer(sql: Sql, session: string, timer: Disappearance): Promise<void> {
  const { first, last, stepFirst } = timer
  const [before] = await sql<{ last: number }>(
    `WITH stored AS (INSERT INTO disappearances AS d VALUES ($1, $2, $3)
       ON CONFLICT (conversation, first) DO UPDATE SET last = greatest(d.last, $3))
     SELECT last FROM disappearances WHERE conversation = $1 AND first = $2`,
    [session, first, last]
  )
  const from = before === undefined ? first : Math.min(before.last + 1, stepFirst)
  for (const subject of ['msgid', `kind = ${edit} AND target > 0 AND target`]) {
    await rewrite(sql, session, `${subject} BETWEEN $3 AND $4`, [from, last], row =>
      afterTimer(row, timer)
    )
  }
}

/** Rewrites a session's rows that match `condition`. The condition's parameters start at `$3`. */
async function rewrite(
  sql: Sql,
  session: string,
  condition: string,
  values: readonly unknown[],
  change: (row: Decoded) => Decoded
): Promise<void> {
  const select = `SELECT conversation AS session, encoded FROM messages
    WHERE conversation = $1 AND msgid > $2 AND ${condition} ORDER BY msgid LIMIT ${rewrittenRows}`
  for (let after = 0; ;) {
    const rows = (await sql<StoredMessage>(select, [session, after, ...values])).map(decoded)
    await putRows(
      sql,
      rows.map(change).filter((row, i) => row !== rows[i]),
      true
    )
    if (rows.length < rewrittenRows) return
    after = rows.at(-1)!.message.msgid
  }
}
