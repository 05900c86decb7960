import { eraMessages, ordinalOf } from '@ringset/protocol'
import { isContent, type Message } from '@ringset/protocol/packets'
import { pageBefore, type ReadPage } from '@ringset/sdk/internal/client'

/** The content messages in one history page, oldest first. */
export interface MessagePage {
  readonly messages: readonly Message[]
  readonly latest: number
  readonly stale: boolean
  /** The msgid from which the next page continues. Undefined on the last page. */
  readonly next: number | undefined
}

/** Returns true if a page must end early, after only `count` messages. */
type IsFull = (count: number) => boolean

/**
 * After this many consecutive non-content messages, a search skips the rest of the run. The search
 * takes up to 32 reads.
 */
const runMessages = 32
const readMessagesMax = 1_000

/**
 * Returns the newest `limit` content messages before a msgid.
 * @param bound the limits on the page. `readsMax` caps the reads for one range of messages.
 */
export async function contentBefore(
  read: ReadPage,
  before: number,
  limit: number,
  bound: { readonly isFull: IsFull; readonly readsMax: number }
): Promise<MessagePage> {
  const { messages, latest, stale, hasOlder, last } = await pageBefore(
    read,
    before,
    limit,
    isContent,
    {
      ...bound,
      skip: (oldest, skipped, lowest) =>
        skipped < runMessages ? undefined : endOfRun(read, oldest, lowest)
    }
  )
  return {
    messages: messages.filter(isContent),
    latest,
    stale,
    next: hasOlder ? last + 1 : undefined
  }
}

/** The oldest `limit` content messages after a msgid, or fewer if they are large. */
export async function contentAfter(
  read: ReadPage,
  after: number,
  limit: number,
  isFull: IsFull
): Promise<MessagePage> {
  const messages: Message[] = []
  let stale = false
  for (let last = after, skipped = 0; ;) {
    const page = await read(last + 1, Math.min(limit - messages.length + skipped, readMessagesMax))
    const latest = Math.min(page.latest, page.readable?.at(-1)?.to ?? page.latest)
    const found = page.messages.filter(isContent).slice(0, limit - messages.length)
    const hasSkipped = found.length < page.messages.length
    messages.push(...found)
    stale ||= page.stale
    skipped += page.messages.length - found.length
    const newest = messages.length === limit ? found.at(-1) : page.messages.at(-1)
    last = newest?.msgid ?? latest
    if (newest && found.length === 0 && skipped >= runMessages) {
      last = await endOfRun(read, newest, latest)
    }
    if (last >= latest) return { messages, latest, stale, next: undefined }
    const isComplete = messages.length === limit || !hasSkipped || isFull(messages.length)
    if (isComplete) return { messages, latest, stale, next: last }
  }
}

/**
 * Finds the end of a run of non-content messages, searching from a message towards `bound`. Such
 * messages have the same ordinal, so a binary search finds it. Runs can be long, because a user can
 * add any number of reactions, and a large group any number of joins.
 */
async function endOfRun(read: ReadPage, from: Message, bound: number): Promise<number> {
  const eraStart = from.msgid - (from.msgid % eraMessages)
  const isBackward = bound < from.msgid
  let end = from.msgid
  let low = isBackward ? Math.max(bound, eraStart) : end + 1
  let high = isBackward ? end - 1 : Math.min(bound, eraStart + eraMessages - 1)
  while (low <= high) {
    const middle = low + Math.floor((high - low) / 2)
    const [found] = (await read(middle, 1)).messages
    const isInRun = found !== undefined && ordinalOf(found) === ordinalOf(from)
    if (isInRun) end = isBackward ? Math.min(end, found.msgid) : Math.max(end, found.msgid)
    if (isInRun === isBackward) high = middle - 1
    else low = middle + 1
  }
  return end
}
