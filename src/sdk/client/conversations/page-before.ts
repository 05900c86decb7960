import { isBreak, lastBefore } from '../../../protocol/eras.ts'
import type { HistoryPage, Message } from '../../../protocol/packets/layouts.ts'

/** Reads one page from `from`. It may have fewer messages than `limit` when they are large. */
export type ReadPage = (from: number, limit: number) => Promise<HistoryPage>

/**
 * The newest `limit` messages of a session before the msgid `before`. Handles breaks, where msgids
 * jump.
 */
export async function pageBefore(
  read: ReadPage,
  before: number,
  limit: number
): Promise<HistoryPage> {
  const end = await read(before, 1)
  const [next] = end.messages
  const messages: Message[] = []
  let { stale } = end
  let last = next === undefined ? end.latest : endBefore(next, before - 1)
  while (last > 0 && messages.length < limit) {
    const from = Math.max(last - (limit - messages.length) + 1, 1)
    const found = await readRange(read, from, last)
    stale ||= found.stale
    if (found.latest < last) {
      // A copy lacks the newest messages: end with those that it has.
      messages.length = 0
      last = found.latest
      continue
    }
    messages.unshift(...found.messages)
    const [oldest] = messages
    const earlier = oldest === undefined ? 0 : endBefore(oldest, 0)
    last = earlier < last ? earlier : 0
  }
  return { ...end, messages, stale }
}

/** The last msgid before a message if it is a break. */
function endBefore(message: Message, otherwise: number): number {
  return isBreak(message) ? lastBefore(message) : otherwise
}

/**
 * The messages from `from` to `to`, in several pages if needed. `latest` is below `to` if the last
 * page comes from a copy that lacks messages.
 */
async function readRange(read: ReadPage, from: number, to: number) {
  const messages: Message[] = []
  let stale = false
  let latest = to
  for (let next = from; next <= to; ) {
    const page = await read(next, to - next + 1)
    stale ||= page.stale
    latest = page.latest
    messages.push(...page.messages.filter(({ msgid }) => msgid <= to))
    next = (page.messages.at(-1)?.msgid ?? to) + 1
  }
  return { messages, stale, latest }
}
