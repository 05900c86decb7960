import { RingsetError } from '@ringset/base'
import { isBreak, lastBefore } from '@ringset/protocol'
import {
  type Disappearance,
  disappearanceIn,
  type HistoryPage,
  isContent,
  type Message
} from '@ringset/protocol/packets'

/** Reads one page from `from`. It may have fewer messages than `limit` when they are large. */
export type ReadPage = (from: number, limit: number) => Promise<HistoryPage>

/** Whether a message counts towards the page limit. Reactions, for example, do not. */
type Counts = (message: Message) => boolean

/** Messages of one or more reads. `latest` is the newest msgid that the user may read. */
export type Range = HistoryPage

const maxReadMessages = 1_000

/** Limits the work of a server for one page. */
export interface PageBound {
  /** The maximum reads per range. A range that would need more is narrowed. */
  readonly readsMax: number
  /** Whether the page must end early, given the number of counted messages so far. */
  isFull(count: number): boolean
  /**
   * Called after a range that has no counted messages. Returns the newest msgid, no lower than
   * `lowest`, that may hold a counted message.
   * @param skipped the number of uncounted messages seen so far.
   */
  skip(oldest: Message, skipped: number, lowest: number): Promise<number> | undefined
}

/**
 * Returns the newest `limit` messages of a session before the msgid `before`. Handles breaks, where
 * msgids jump, and the parts of a group that the user may not read. If only older messages cannot
 * be read, ARCHIVE_UNAVAILABLE has the `archivedTo` fact. `last` is the newest msgid not yet
 * examined.
 */
export async function pageBefore(
  read: ReadPage,
  before: number,
  limit: number,
  counts: Counts,
  bound?: PageBound
): Promise<Range & { readonly hasOlder: boolean; readonly last: number }> {
  const end = await read(before, 1)
  const range = emptyRange(end)
  const { archivedTo = 0 } = end
  let last = readableUpTo(end, endBefore(end.messages[0], Math.min(before - 1, end.latest)))
  let missing = limit
  let skipped = 0
  let width = maxReadMessages
  const empty: Disappearance[] = []
  while (last >= Math.max(end.first, 1) && missing > 0) {
    // Read the archive separately, because the routers may have enough messages.
    const lowest = last > archivedTo ? archivedTo + 1 : 1
    const from = Math.max(last - Math.min(missing + skipped, width) + 1, lowest)
    const found = await readRange(read, from, last, bound?.readsMax).catch(error => {
      throw withBoundary(error, archivedTo)
    })
    if (typeof found === 'number') {
      width = found
      continue
    }
    range.stale ||= found.stale
    if (found.latest < last) {
      // The copy is missing the newest messages, so end the page with those that it has.
      range.messages.length = 0
      missing = limit
      last = readableUpTo(end, found.latest)
      continue
    }
    let start = found.messages.length
    for (; start > 0 && missing > 0; start--) {
      if (counts(found.messages[start - 1]!)) missing--
      else skipped++
    }
    range.messages.unshift(...found.messages.slice(start))
    const oldest = found.messages[start]
    for (const message of found.messages) {
      const gone = disappearanceIn(message)
      if (gone !== undefined) empty.push(gone)
    }
    // An empty range may be a part of a gap, whose break follows it.
    const following = oldest ?? found.breakAfter
    const next = following ? endBefore(following, (oldest?.msgid ?? from) - 1) : 0
    // Disappearing messages can leave any number of placeholders.
    const stubs = empty.find(range => range.emptyFrom <= next && next <= range.last)
    last = readableUpTo(end, stubs ? stubs.emptyFrom - 1 : next)
    if (bound?.isFull(limit - missing)) break
    if (bound && oldest && !found.messages.some(counts)) {
      last = Math.min(
        last,
        (await bound.skip(oldest, skipped, Math.max(lowest, end.first))) ?? last
      )
    }
  }
  return { ...range, last, hasOlder: last >= Math.max(end.first, 1) }
}

export const isArchiveFailure = (error: unknown): error is RingsetError =>
  error instanceof RingsetError && error.code === 'ARCHIVE_UNAVAILABLE'

function withBoundary(error: unknown, archivedTo: number): unknown {
  if (!isArchiveFailure(error) || archivedTo === 0) return error
  const text = `the messages up to #${archivedTo} are in the archive, which is unavailable`
  return new RingsetError(error.code, text, { archivedTo })
}

/** Wraps `read` so that `pageBefore` stops at the oldest message on the routers. */
export function withoutArchive(read: ReadPage): ReadPage {
  return async (from, limit) => {
    const page = await read(from, limit)
    return { ...page, first: Math.max(page.first, (page.archivedTo ?? 0) + 1) }
  }
}

/** Returns up to `limit` messages starting at msgid `from`, or fewer if they are large. */
export async function pageFrom(
  read: ReadPage,
  from: number,
  limit: number,
  counts: Counts
): Promise<Range> {
  let page = await readForward(read, from, limit)
  const range = emptyRange(page)
  let missing = limit
  let skipped = 0
  for (;;) {
    const skippedBefore = skipped
    for (const message of page.messages) {
      if (!counts(message)) skipped++
      else if (missing-- === 0) return range
      range.messages.push(message)
    }
    const last = range.messages.at(-1)?.msgid ?? range.latest
    if (missing === 0 || skipped === skippedBefore || last >= range.latest) return range
    page = await readForward(read, last + 1, Math.min(missing + skipped, maxReadMessages))
    range.stale ||= page.stale
    range.latest = Math.max(range.latest, readableUpTo(page, page.latest))
  }
}

/** The number of messages that one step of `msgidAt` reads. */
const probeMessages = 8

/**
 * Binary-searches for the first msgid at or after this time. Content messages take precedence,
 * because an imported group's first events are newer than its messages.
 */
export async function msgidAt(read: ReadPage, atMs: number): Promise<number> {
  const { first, latest } = await read(Number.MAX_SAFE_INTEGER, 1)
  let low = Math.max(first, 1)
  for (let high = latest + 1; low < high;) {
    const middle = low + Math.floor((high - low) / 2)
    const { messages } = await readForward(read, middle, probeMessages)
    const contents = messages.filter(isContent)
    const older = (contents.length > 0 ? contents : messages).findLast(
      message => message.atMs < atMs
    )
    if (older === undefined) high = middle
    else low = older.msgid + 1
  }
  return low
}

/** Drops the messages before `from`: a server that repeats a page would cause an endless loop. */
async function readForward(read: ReadPage, from: number, limit: number): Promise<HistoryPage> {
  const page = await read(from, limit)
  return { ...page, messages: page.messages.filter(({ msgid }) => msgid >= from) }
}

function emptyRange(page: HistoryPage) {
  const latest = readableUpTo(page, page.latest)
  return { ...page, latest, messages: [] as Message[] }
}

/** The highest msgid up to `msgid` that the user may read; 0 if there is none. */
function readableUpTo({ readable }: HistoryPage, msgid: number): number {
  if (readable === undefined) return msgid
  return Math.min(readable.findLast(({ from }) => from <= msgid)?.to ?? 0, msgid)
}

/** Returns `msgid`, capped at the last msgid before `next` if `next` is a break. */
function endBefore(next: Message | undefined, msgid: number): number {
  return next !== undefined && isBreak(next) ? Math.min(lastBefore(next), msgid) : msgid
}

/**
 * Reads the messages from `from` to `to`, in several pages if needed. `latest` is below `to` if the
 * last page comes from a copy that lacks messages. If that would take more than `readsMax` reads,
 * the result is a smaller number of messages to read instead.
 */
async function readRange(
  read: ReadPage,
  from: number,
  to: number,
  readsMax = Number.POSITIVE_INFINITY
) {
  const messages: Message[] = []
  let stale = false
  let latest = to
  let breakAfter: Message | undefined
  for (let next = from, reads = 1; next <= to; reads++) {
    const page = await readForward(read, next, to - next + 1)
    stale ||= page.stale
    latest = page.latest
    messages.push(...page.messages.filter(({ msgid }) => msgid <= to))
    breakAfter = page.messages.find(message => message.msgid > to && isBreak(message))
    next = (page.messages.at(-1)?.msgid ?? to) + 1
    const left = to - next + 1
    const { length } = page.messages
    if (left > 0 && reads + left / length > readsMax) return Math.min(left, length * (readsMax - 1))
  }
  return { messages, stale, latest, breakAfter }
}
