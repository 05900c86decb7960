import * as rules from '../../../protocol/arguments.ts'
import type { PayloadOf } from '../../../protocol/packets/kinds.ts'
import { searchLimits } from '../../../protocol/packets/user-data-kinds.ts'
import { sessionOf } from '../client-arguments.ts'
import type { Message, SearchPage, SearchRange } from '../message-api.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'

export type ReadResults = (request: PayloadOf<'SEARCH'>) => Promise<PayloadOf<'SEARCH_OK'>>

/** Without an archive, each request examines about 5,000 messages. */
const requestsMax = 20

const rangeFields = rules.fields({
  in: (value: unknown) => value,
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
  rules.text(searchLimits.queryBytes)(words, 'search.words')
  const checked = rangeFields(range, 'search.range')
  const session = checked.in === undefined ? '' : sessionOf(uid, checked.in, 'search.range.in')
  const messages: Message[] = []
  let { after } = checked
  let partial = false
  for (let count = 0; count < requestsMax && messages.length < checked.limit; count++) {
    const answer = await read({
      uid,
      words,
      session,
      limit: checked.limit - messages.length,
      after
    })
    messages.push(...answer.results.map(one => new ReceivedMessage(one.session, one.message)))
    partial ||= answer.isPartial
    after = answer.next
    if (after === '') break
  }
  return { messages, next: after || undefined, partial }
}
