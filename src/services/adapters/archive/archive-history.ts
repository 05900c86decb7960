import { breakAt } from '@ringset/protocol'
import { decodeMessage, encodeMessage } from '@ringset/protocol/content'
import { messageKinds } from '@ringset/protocol/packets'
import type {
  ArchivedPage,
  ArchiveQuery,
  SenderPage,
  SenderRange,
  SessionRange
} from '@ringset/router'
import type { Snapshot } from './archive.ts'
import {
  explain,
  findHoles,
  type Gap,
  gapsIn,
  givenRanges,
  rangeArrays,
  UnrecordedGaps
} from './gaps.ts'
import type { StoredMessage } from './message-rows.ts'

/** The first page of a list of msgid ranges. Each of its msgids is in `messages` or in `gaps`. */
export interface RangePage {
  readonly messages: readonly (StoredMessage & { readonly msgid: number })[]
  readonly gaps: readonly Gap[]
  /** The ranges that remain after this page. */
  readonly rest: readonly SessionRange[]
}

/** A page ends before the message that would take its amendments over this size. */
export const amendmentBytesMax = 4 * 1024 * 1024
/** A page ends before the message that would bring its reply count to this limit. */
const pageRepliesMax = 20_000
/** The number of rows examined per erasure step. */
const erasedRows = 256

/**
 * Returns the recorded gaps in the ranges. Throws UnrecordedGaps if any other message is missing.
 */
export async function checkRanges(
  { sql, foreignFrom }: Snapshot,
  ranges: readonly SessionRange[]
): Promise<Gap[]> {
  const foreign = ranges.filter(({ to }) => to >= foreignFrom)
  const holes = await findHoles(sql, ranges, foreignFrom)
  const gaps = holes.length > 0 ? await gapsIn(sql, holes) : []
  const unrecorded = [...foreign, ...holes.filter(hole => explain(hole, gaps) === undefined)]
  if (unrecorded.length > 0) throw new UnrecordedGaps(unrecorded.map(({ session }) => session))
  return holes.flatMap(hole => explain(hole, gaps)!)
}

/**
 * Returns the last message that the routers have dropped. Every read checks for it, because a
 * rewound archive that is missing a dropped recall is also missing this message.
 */
export function lastArchived({ session, first }: { session: string; first: number }): SessionRange {
  return { session, from: first - 1, to: first - 1 }
}

/** Throws UnrecordedGaps. */
export async function readRanges(
  snapshot: Snapshot,
  ranges: readonly SessionRange[],
  { limit, limitBytes }: Pick<ArchiveQuery, 'limit' | 'limitBytes'>
): Promise<RangePage> {
  const messages = await snapshot.sql<RangePage['messages'][number] & { n: number; bytes: number }>(
    `SELECT * FROM (
       SELECT *, sum(length(encoded)) OVER (ORDER BY n, msgid) AS bytes FROM (
         SELECT n, id AS session, msgid, encoded FROM ${givenRanges}, LATERAL (
           SELECT msgid, encoded FROM messages WHERE conversation = id AND msgid BETWEEN low AND high
           ORDER BY msgid LIMIT $4) AS m
         ORDER BY n, msgid LIMIT $4) AS page
     ) AS sized WHERE bytes - length(encoded) < $5 ORDER BY n, msgid`,
    [...rangeArrays(ranges), limit, limitBytes]
  )
  const last = messages.at(-1)
  if (last === undefined || (messages.length < limit && last.bytes < limitBytes)) {
    return { messages, gaps: await checkRanges(snapshot, ranges), rest: [] }
  }
  const divided = ranges[last.n - 1]!
  const read = [...ranges.slice(0, last.n - 1), { ...divided, to: last.msgid }]
  const rest = [{ ...divided, from: last.msgid + 1 }, ...ranges.slice(last.n)]
  const gaps = await checkRanges(snapshot, read)
  return { messages, gaps, rest: rest.filter(({ from, to }) => from <= to) }
}

/** Reads a page of one conversation's history. Each gap is represented by a break. */
export async function readHistory(snapshot: Snapshot, query: ArchiveQuery): Promise<ArchivedPage> {
  const { session } = query
  await checkRanges(snapshot, [lastArchived(query)])
  const ranges = query.ranges.map(range => ({ ...range, session }))
  const page = await readRanges(snapshot, ranges, query)
  const found = [...page.messages, ...(await breaksFor(snapshot, page.gaps))].sort(
    (a, b) => a.msgid - b.msgid
  )
  if (found.length === 0) return { messages: [], amendments: [], isComplete: true }
  const msgids = found.map(({ msgid }) => msgid)
  const threads = await repliesTo(snapshot, session, msgids)
  const { amendments, to } = await amendmentsOf(snapshot, session, threads.covered)
  const messages = found.filter(({ msgid }) => msgid <= to).map(({ encoded }) => encoded)
  const newest = snapshot.isOwn ? (await newestRows(snapshot, [session])).get(session) : undefined
  const isComplete = page.rest.length === 0 && to === msgids.at(-1)
  return { messages, amendments, replies: threads.replies, newest, isComplete }
}

/**
 * Reads the replies to as many of these roots as fit in a page, and reports which roots it covered.
 */
async function repliesTo({ sql }: Snapshot, session: string, roots: readonly number[]) {
  const replies = await sql<{ root: number; msgid: number; from: string; withheld: boolean }>(
    `SELECT root, msgid, sender AS "from", withheld
     FROM replies JOIN messages USING (conversation, msgid)
     WHERE conversation = $1 AND root = ANY ($2::bigint[]) AND NOT recalled
     ORDER BY root, msgid LIMIT ${pageRepliesMax}`,
    [session, roots]
  )
  const cut = replies[pageRepliesMax - 1]?.root ?? Number.POSITIVE_INFINITY
  return { replies, covered: roots.filter((root, i) => i === 0 || root < cut) }
}

/**
 * Builds a break for each gap. A break takes the timestamp of the next message, so that timestamps
 * increase with msgids.
 */
async function breaksFor({ sql }: Snapshot, gaps: readonly Gap[]) {
  if (gaps.length === 0) return []
  const times = await sql<{ at: Date }>(
    `SELECT coalesce((SELECT sent_at FROM messages WHERE conversation = id AND msgid > high
       ORDER BY msgid LIMIT 1), now()) AS at FROM ${givenRanges} ORDER BY n`,
    rangeArrays(gaps)
  )
  return gaps.map(({ from, to }, i) => ({
    msgid: to,
    encoded: encodeMessage(breakAt(to, from - 1, times[i]!.at.getTime()))
  }))
}

/**
 * Reads the amendments for as many targets as fit in a page, and reports the last target covered.
 */
async function amendmentsOf(
  { sql, foreignFrom }: Snapshot,
  session: string,
  targets: readonly number[]
) {
  const from = targets[0]!
  const last = targets.at(-1)!
  const rows = `messages WHERE conversation = $1 AND target > 0 AND target = ANY ($2::bigint[])
    AND target <= $3 AND msgid < $4`
  const sizes = await sql<{ target: number; bytes: number }>(
    `SELECT target, sum(length(encoded)) AS bytes FROM ${rows} GROUP BY target ORDER BY target`,
    [session, targets, last, foreignFrom]
  )
  if (sizes.length === 0) return { amendments: [], to: last }
  let sumBytes = 0
  const excess = sizes.find(({ bytes }) => {
    sumBytes += bytes
    return sumBytes > amendmentBytesMax
  })
  const to = excess === undefined ? last : Math.max(excess.target - 1, from)
  const select = `SELECT encoded FROM ${rows} ORDER BY msgid`
  const found = await sql<{ encoded: Buffer }>(select, [session, targets, to, foreignFrom])
  return { amendments: found.map(({ encoded }) => encoded), to }
}

/** Finds a user's messages among the first rows of a range, along with one reaction to each. */
export async function findSent(snapshot: Snapshot, range: SenderRange): Promise<SenderPage> {
  const { sql, isOwn } = snapshot
  const { session, uid, from, to } = range
  const { content, edit, reaction } = messageKinds
  // In a trial, a row may be recalled only in the other timeline.
  const rows = await sql<{ msgid: number; target: number; withheld: boolean; isSent: boolean }>(
    `SELECT msgid, target, withheld,
       sender = $2 AND kind IN (${content}, ${edit}) AND NOT (recalled AND $5) AS "isSent"
     FROM messages WHERE conversation = $1 AND msgid BETWEEN $3 AND $4
     ORDER BY msgid LIMIT ${erasedRows}`,
    [session, uid, from, to, isOwn]
  )
  const last = rows.length < erasedRows ? to : rows.at(-1)!.msgid
  const gaps = await checkRanges(snapshot, [{ session, from, to: last }])
  const reactions = await sql<{ target: number; withheld: boolean; encoded: Buffer }>(
    `SELECT DISTINCT ON (target) target, withheld, encoded FROM messages
     WHERE conversation = $1 AND sender = $2 AND kind = ${reaction}
       AND target > 0 AND target BETWEEN $3 AND $4 ORDER BY target, msgid DESC`,
    [session, uid, from, last]
  )
  const withdrawals = [
    ...rows
      .filter(row => row.isSent)
      .map(({ msgid, target, withheld }) => ({ target: target || msgid, withheld, emoji: '' })),
    ...reactions.map(({ encoded, ...row }) => ({ ...row, emoji: `${decodeMessage(encoded).body}` }))
  ]
  return { withdrawals, hasGaps: gaps.length > 0, next: last + 1 }
}

/** Maps each session to the msgid of its newest row, or to 0 if it has no rows. */
export async function newestRows(
  { sql }: Snapshot,
  sessions: readonly string[]
): Promise<Map<string, number>> {
  const rows = await sql<{ id: string; msgid: number | null }>(
    `SELECT id, (SELECT max(msgid) FROM messages WHERE conversation = id) AS msgid
     FROM unnest($1::text[]) AS id`,
    [sessions]
  )
  return new Map(rows.map(({ id, msgid }) => [id, msgid ?? 0]))
}
