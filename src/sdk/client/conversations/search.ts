import * as rules from '../../../protocol/arguments.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { searchLimits } from '../../../protocol/packets/user-data-kinds.ts'
import { sessionOf } from '../client-arguments.ts'
import type { Message, SearchPage, SearchRange } from '../message-api.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'

export type ReadResults = (request: PayloadOf<'SEARCH'>) => Promise<PayloadOf<'SEARCH_OK'>>

/** Without an archive, each request examines about 5,000 messages. */
const requestsMax = 20

const time = rules.integer(0, 1e14 - 1)
const rangeFields = rules.fields({
  in: (value: unknown) => value,
  from: rules.optional(rules.uid),
  hasFiles: rules.optional(rules.flag),
  sinceMs: rules.optional(time, 0),
  beforeMs: rules.optional(time),
  limit: rules.optional(rules.integer(1, searchLimits.results), 20),
  after: rules.optional(rules.text(440), '')
})

/** See `Client.search`. */
export async function searchMessages(
  read: ReadResults,
  uid: string,
  words: string,
  range: SearchRange
): Promise<SearchPage> {
  if (words !== '') rules.text(searchLimits.queryBytes)(words, 'search.words')
  const checked = rangeFields(range, 'search.range')
  const session = checked.in === undefined ? '' : sessionOf(uid, checked.in, 'search.range.in')
  const messages: Message[] = []
  const { from, hasFiles, sinceMs, beforeMs } = checked
  // A position is a time, a msgid and a session. No session sorts after `~`.
  let after = checked.after || (beforeMs === undefined ? '' : `${beforeMs}/0/~`)
  let partial = false
  for (let count = 0; count < requestsMax && messages.length < checked.limit; count++) {
    const answer = await read({
      uid,
      words,
      session,
      from,
      hasFiles,
      limit: checked.limit - messages.length,
      after
    })
    for (const { session, message } of answer.results) {
      if (message.atMs >= sinceMs) messages.push(new ReceivedMessage(session, message))
    }
    partial ||= answer.isPartial
    after = Number.parseInt(answer.next, 10) < sinceMs ? '' : answer.next
    if (after === '') break
  }
  return { messages, next: after || undefined, partial }
}
