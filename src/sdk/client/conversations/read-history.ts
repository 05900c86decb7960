import { isContent } from '@ringset/protocol/packets'
import type { History } from '../api.ts'
import { groupEventOf } from '../groups/group-state.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'
import { msgidAt, pageBefore, pageFrom, type ReadPage } from './page-before.ts'

type HistoryRange = { readonly limit: number } & (
  | { readonly from: number }
  | { readonly from?: undefined; readonly sinceMs: number }
  | { readonly from?: undefined; readonly sinceMs?: undefined; readonly before: number }
)

/** See `Client.history`. */
export async function readHistory(
  session: string,
  read: ReadPage,
  range: HistoryRange
): Promise<History> {
  const readRange = async () => {
    const { limit } = range
    if (range.from !== undefined) return await pageFrom(read, range.from, limit, isContent)
    if (range.sinceMs === undefined) return await pageBefore(read, range.before, limit, isContent)
    return await pageFrom(read, await msgidAt(read, range.sinceMs), limit, isContent)
  }
  const { first, latest, stale, messages } = await readRange()
  return {
    first,
    latest,
    messages: messages.filter(isContent).map(message => new ReceivedMessage(session, message)),
    events: messages.flatMap(message => groupEventOf(session, message) ?? []),
    stale
  }
}
