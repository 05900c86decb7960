import { RingsetError } from '@ringset/base'
import { eraMessages, isBreak, lastBefore } from '@ringset/protocol'
import { decodeMessage } from '@ringset/protocol/content'
import type { SessionRange } from '@ringset/router'
import { arraysOf, type Sql } from './database.ts'

/**
 * Messages that are neither on the routers nor in the archive.
 * - `missing`: the archive has lost them. A backup may have them.
 * - `accepted`: the archive has lost them, and the operator has accepted the loss.
 * - `deleted`: they have disappeared under their conversation's retention policy.
 */
export interface Gap extends SessionRange {
  readonly state: 'missing' | 'accepted' | 'deleted'
}

/**
 * Thrown if the archive is missing rows of these sessions, and no refill has recorded the gaps yet.
 */
export class UnrecordedGaps extends RingsetError {
  readonly sessions: readonly string[]

  constructor(sessions: readonly string[]) {
    super('ARCHIVE_BEHIND', `the archive is missing messages from ${sessions[0]}`)
    this.sessions = sessions
  }
}

/** One statement examines about this many rows. */
const examinedRows = 200_000

/**
 * The SQL for the ranges passed as the first three parameters (see `rangeArrays`). `n` is each
 * range's 1-based index.
 */
export const givenRanges =
  'unnest($1::text[], $2::bigint[], $3::bigint[]) WITH ORDINALITY AS r (id, low, high, n)'
export const rangeArrays = (ranges: readonly SessionRange[]): unknown[][] =>
  arraysOf(ranges, 'session', 'from', 'to')

const gapColumns = 'conversation AS session, first AS "from", last AS "to", state'
const overlaps = 'conversation = id AND first <= high AND last >= low'
/** See `messagesIn`. */
const gapMessages = `least(last - first, last % ${eraMessages}) + 1`

/**
 * The parts of the ranges that have no rows. The msgids that a break skips are not missing.
 * @param foreignFrom breaks at or after this msgid belong to another timeline, and are ignored.
 */
export async function findHoles(
  sql: Sql,
  ranges: readonly SessionRange[],
  foreignFrom = Number.MAX_SAFE_INTEGER
): Promise<SessionRange[]> {
  const holes: SessionRange[] = []
  for (let open = ranges; open.length > 0;) {
    const limit = Math.ceil(examinedRows / open.length)
    // Select the last row of each page, and each row whose msgid is not consecutive with the
    // previous row's.
    const rows = await sql<{ n: number; msgid: number; previous: number; encoded: Buffer | null }>(
      `SELECT n, msgid, previous, (SELECT encoded FROM messages m WHERE conversation = id
         AND m.msgid = linked.msgid AND linked.msgid % ${eraMessages} = 0) AS encoded
       FROM ${givenRanges}, LATERAL (
         SELECT msgid, lag(msgid, 1, low - 1) OVER w AS previous, lead(msgid) OVER w AS next
         FROM (SELECT msgid FROM messages WHERE conversation = id AND msgid >= low AND msgid < $5
           ORDER BY msgid LIMIT least($4, high - low + 1)) AS page WINDOW w AS (ORDER BY msgid)
       ) AS linked WHERE msgid > previous + 1 OR next IS NULL ORDER BY n, msgid`,
      [...rangeArrays(open), limit, foreignFrom]
    )
    const reached = new Map<number, number>()
    for (const { n, msgid, previous, encoded } of rows) {
      const range = open[n - 1]!
      const message = encoded && decodeMessage(encoded)
      const to = Math.min(message && isBreak(message) ? lastBefore(message) : msgid - 1, range.to)
      if (to > previous) holes.push({ session: range.session, from: previous + 1, to })
      reached.set(n - 1, msgid)
    }
    open = open.flatMap((range, i) => {
      const last = reached.get(i)
      if (last === undefined) holes.push(range)
      return last !== undefined && last < range.to ? { ...range, from: last + 1 } : []
    })
  }
  return holes
}

/** The recorded gaps that overlap the ranges, in order. */
export function gapsIn(sql: Sql, ranges: readonly SessionRange[]): Promise<Gap[]> {
  const select = `SELECT DISTINCT ${gapColumns} FROM ${givenRanges} JOIN gaps ON ${overlaps}`
  return sql<Gap>(`${select} ORDER BY 1, 2`, rangeArrays(ranges))
}

/** Clips the gaps to a hole. Returns undefined unless they cover the whole hole. */
export function explain(hole: SessionRange, gaps: readonly Gap[]): Gap[] | undefined {
  const parts: Gap[] = []
  let from = hole.from
  for (const gap of gaps) {
    if (gap.session !== hole.session || gap.from > from || gap.to < from) continue
    parts.push({ ...gap, from, to: Math.min(gap.to, hole.to) })
    from = gap.to + 1
    if (from > hole.to) return parts
  }
  return undefined
}

/** Records which messages of the ranges are missing. The routers must have none of them. */
export async function recordGaps(sql: Sql, ranges: readonly SessionRange[]): Promise<void> {
  if (ranges.length === 0) return
  const holes = await findHoles(sql, ranges)
  const before = await gapsIn(sql, ranges)
  await sql(`DELETE FROM gaps USING ${givenRanges} WHERE ${overlaps}`, rangeArrays(ranges))
  const gaps = holes.flatMap(
    hole => explain(hole, before) ?? { ...hole, state: 'missing' as const }
  )
  await insertGaps(sql, gaps)
}

/**
 * Records that these ranges were deleted on purpose. There is one range per session, starting at
 * msgid 1.
 */
export async function recordDeletions(sql: Sql, ranges: readonly SessionRange[]): Promise<void> {
  const before = await gapsIn(sql, ranges)
  await sql(`DELETE FROM gaps USING ${givenRanges} WHERE ${overlaps}`, rangeArrays(ranges))
  const gaps = ranges.flatMap((range): Gap[] => {
    const rest = before.find(({ session, to }) => session === range.session && to > range.to)
    return [{ ...range, state: 'deleted' }, ...(rest ? [{ ...rest, from: range.to + 1 }] : [])]
  })
  await insertGaps(sql, gaps)
}

async function insertGaps(sql: Sql, gaps: readonly Gap[]): Promise<void> {
  if (gaps.length === 0) return
  await sql(
    'INSERT INTO gaps SELECT * FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[])',
    arraysOf(gaps, 'session', 'from', 'to', 'state')
  )
}

/** Lists the gaps that follow `after`, excluding `deleted` gaps. */
export function listGaps(sql: Sql, after: SessionRange | undefined, limit: number): Promise<Gap[]> {
  return sql<Gap>(
    `SELECT ${gapColumns} FROM gaps WHERE (conversation, first) > ($1, $2) AND state <> 'deleted'
     ORDER BY conversation, first LIMIT $3`,
    [after?.session ?? '', after?.from ?? 0, limit]
  )
}

/** The number of messages whose loss is not accepted, in at most `examinedRows` gaps. */
export async function countMissing(sql: Sql): Promise<number> {
  const [row] = await sql<{ count: number }>(
    `SELECT coalesce(sum(${gapMessages}), 0)::bigint AS count
     FROM (SELECT first, last FROM gaps WHERE state = 'missing' LIMIT ${examinedRows}) AS missing`
  )
  return row!.count
}

/** Accepts the loss of the gaps that lie in the ranges. */
export async function acceptGaps(sql: Sql, ranges: readonly SessionRange[]): Promise<void> {
  await sql(
    `UPDATE gaps SET state = 'accepted' FROM ${givenRanges}
     WHERE conversation = id AND first >= low AND last <= high AND state = 'missing'`,
    rangeArrays(ranges)
  )
}
