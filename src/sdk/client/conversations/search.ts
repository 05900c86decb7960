import * as rules from '@ringset/protocol/arguments.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { searchLimits } from '@ringset/protocol/packets/user-data-kinds.ts'
import { compare, parsePlace, placeText } from '@ringset/protocol/search/position.ts'
import { groupSession } from '@ringset/protocol/session.ts'
import type { Call } from '../calls.ts'
import { sessionOf } from '../client-arguments.ts'
import type { CallOptions, SearchPage, SearchRange } from '../message-api.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'

export type ReadResults = (request: PayloadOf<'SEARCH'>) => Promise<PayloadOf<'SEARCH_OK'>>

/** The maximum requests per search. Without an archive, each examines about 5,000 messages. */
const requestsMax = 20

const time = rules.integer(0, 1e14 - 1)
const rangeFields = rules.fields({
  in: (value: unknown) => value,
  openGroups: (value: unknown) => value,
  from: rules.optional(rules.uid),
  hasFiles: rules.optional(rules.flag),
  sinceMs: rules.optional(time, 0),
  beforeMs: rules.optional(time),
  limit: rules.optional(rules.integer(1, searchLimits.results), 20),
  after: rules.optional(rules.text(440), '')
})

/**
 * The timeout for searching open groups, so that the user's own conversations are searched even if
 * those groups' home sets do not answer.
 */
const openTimeoutMs = 5_000
/** @limit Messages: open groups per search → `INVALID_ARGUMENT` */
const openGroupsMax = 1_000
const groupNames = rules.optional(rules.list(rules.text(256), 0, openGroupsMax), [])

type Answer = PayloadOf<'SEARCH_OK'>

/** Reads the results of the user's conversations together with those of `range.openGroups`. */
export function withOpenGroups(call: Call, range: SearchRange, options: CallOptions): ReadResults {
  const names = groupNames(range?.openGroups, 'search.range.openGroups')
  const openOptions = {
    ...options,
    timeoutMs: Math.min(options.timeoutMs ?? Infinity, openTimeoutMs)
  }
  const readOpen = async (request: PayloadOf<'SEARCH'>, all: string[]): Promise<Answer[]> => {
    const { uid, words, limit, after, from, hasFiles } = request
    const answers: Answer[] = []
    const missing = { results: [], next: '', isPartial: true, costBytes: 0, others: [] }
    for (let rest = all; rest.length > 0; ) {
      const sessions = rest.slice(0, searchLimits.openGroups)
      const query = { uid, words, sessions, limit, after, from, hasFiles }
      const answer = await call('SEARCH_OPEN', query, openOptions).catch(() => undefined)
      if (!answer || answer.others.length >= sessions.length) return [...answers, missing]
      answers.push(answer)
      rest = [...rest.slice(sessions.length), ...answer.others]
    }
    return answers
  }
  return async request => {
    const sessions = names.map(name => groupSession(name))
    const wanted = sessions.filter(session => [session, ''].includes(request.session))
    if (wanted.length === 0) return await call('SEARCH', request, options)
    const [own, open] = await Promise.all([
      call('SEARCH', request, options),
      readOpen(request, wanted)
    ])
    return merged([own, ...open], request.limit)
  }
}

/** Merges several pages into one, cut off at the earliest of their end positions. */
function merged(answers: readonly Answer[], limit: number): Answer {
  const [end] = answers.flatMap(({ next }) => parsePlace(next) ?? []).sort(compare)
  const placed = answers
    .flatMap(({ results }) => results)
    .map(result => ({ ...result, atMs: result.message.atMs, msgid: result.message.msgid }))
  // For a former member, both searches find the message. The later response has the current text.
  const all = [...new Map(placed.map(result => [placeText(result), result])).values()]
    .filter(result => !end || compare(result, end) <= 0)
    .sort(compare)
  const next = all.length > limit ? all[limit - 1] : end
  const isPartial = answers.some(answer => answer.isPartial)
  return {
    results: all.slice(0, limit),
    next: next ? placeText(next) : '',
    isPartial,
    costBytes: 0
  }
}

/** See `Client.search`. */
export async function searchMessages(
  read: ReadResults,
  uid: string,
  words: string,
  range: SearchRange
): Promise<SearchPage> {
  const { results, ...page } = await searchResults(read, uid, words, range)
  const messages = results.map(({ session, message }) => new ReceivedMessage(session, message))
  return { messages, ...page }
}

/**
 * Searches, and returns the messages as they are stored.
 * @param isFull returns true to end the page early.
 */
export async function searchResults(
  read: ReadResults,
  uid: string,
  words: string,
  range: SearchRange,
  isFull = (): boolean => false
): Promise<Omit<SearchPage, 'messages'> & Pick<Answer, 'results'>> {
  if (words !== '') rules.text(searchLimits.queryBytes)(words, 'search.words')
  const checked = rangeFields(range, 'search.range')
  const session = checked.in === undefined ? '' : sessionOf(uid, checked.in, 'search.range.in')
  const results: Answer['results'] = []
  const { from, hasFiles, sinceMs, beforeMs } = checked
  // A position is a time, a msgid and a session. No session sorts after `~`.
  let after = checked.after || (beforeMs === undefined ? '' : `${beforeMs}/0/~`)
  let partial = false
  for (let count = 0; count < requestsMax && results.length < checked.limit; count++) {
    const answer = await read({
      uid,
      words,
      session,
      from,
      hasFiles,
      limit: checked.limit - results.length,
      after
    })
    results.push(...answer.results.filter(({ message }) => message.atMs >= sinceMs))
    partial ||= answer.isPartial
    after = Number.parseInt(answer.next, 10) < sinceMs ? '' : answer.next
    if (after === '' || isFull()) break
  }
  return { results, next: after || undefined, partial }
}
