import { RingsetError } from '@ringset/base'
import { groupSession, isGroup, parseSession } from '@ringset/protocol'
import * as rules from '@ringset/protocol/arguments'
import { compare, parsePlace, placeBefore, placeMsMax, placeText } from '@ringset/protocol/features'
import { type PayloadOf, searchLimits } from '@ringset/protocol/packets'
import type { Call } from '../calls.ts'
import { sessionOf } from '../client-arguments.ts'
import type { CallOptions, SearchOptions, SearchPage, SearchRange } from '../message-api.ts'
import { ReceivedMessage } from '../receiving/received-message.ts'

export type ReadResults = (request: PayloadOf<'SEARCH'>) => Promise<PayloadOf<'SEARCH_OK'>>

/**
 * A search fails after this many consecutive responses with the same position. A router gives such
 * a response about twice a second while it builds its index.
 */
const stallsMax = 600

const time = rules.integer(0, placeMsMax)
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
export function withOpenGroups(call: Call, range: SearchRange, given: SearchOptions): ReadResults {
  const { onProgress: _, ...whole } = given
  let startMs: number | undefined
  /** The timeout applies to all requests together. */
  const remaining = (): CallOptions => {
    const isFirst = startMs === undefined
    startMs ??= performance.now()
    if (isFirst || whole.timeoutMs === undefined) return whole
    const timeoutMs = Math.ceil(startMs + whole.timeoutMs - performance.now())
    if (timeoutMs <= 0) throw new RingsetError('TIMEOUT')
    return { ...whole, timeoutMs }
  }
  const names = groupNames(range?.openGroups, 'search.range.openGroups')
  const readOpen = async (request: PayloadOf<'SEARCH'>, all: string[], options: CallOptions) => {
    const timeoutMs = Math.min(options.timeoutMs ?? Infinity, openTimeoutMs)
    const openOptions = { ...options, timeoutMs }
    const { uid, words, limit, after, from, hasFiles } = request
    const answers: Answer[] = []
    const missing = { results: [], next: '', isPartial: true, costBytes: 0, others: [] }
    for (let rest = all; rest.length > 0;) {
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
    const options = remaining()
    const sessions = names.map(name => groupSession(name))
    const wanted = sessions.filter(session => [session, ''].includes(request.session))
    if (wanted.length === 0) {
      const own = await call('SEARCH', request, options)
      return await orAsVisitor(request, own, (_, query) => call('SEARCH_OPEN', query, remaining()))
    }
    const [own, open] = await Promise.all([
      call('SEARCH', request, options),
      readOpen(request, wanted, options)
    ])
    return merged([own, ...open], request.limit)
  }
}

/**
 * Searches a group in its home set if the user's set has found nothing in it, because the user may
 * be able to read it without having joined. Like history, it throws NOT_MEMBER or GROUP_NOT_FOUND.
 */
export async function orAsVisitor(
  { session, prefix = '', ...request }: PayloadOf<'SEARCH'>,
  own: Answer,
  read: (group: string, query: PayloadOf<'SEARCH_OPEN'>) => Promise<PayloadOf<'SEARCH_OPEN_OK'>>
): Promise<Answer> {
  const isEmpty = own.results.length === 0 && own.next === '' && !own.isPartial
  if (!isEmpty || !isGroup(session)) return own
  const group = parseSession(session).routingKey
  if (!group.startsWith(prefix)) return own
  try {
    const query = { ...request, sessions: [session], isRequired: true }
    const { others, ...open } = await read(group, query)
    return { ...open, isPartial: open.isPartial || others.length > 0 }
  } catch (error) {
    // A guest may not visit groups.
    if (error instanceof RingsetError && error.code === 'FORBIDDEN') return own
    throw error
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

type StoredPage = Omit<SearchPage, 'messages'> & Pick<Answer, 'results'>

/** See `Client.search`. */
export async function searchMessages(
  read: ReadResults,
  uid: string,
  words: string,
  range: SearchRange,
  onProgress?: SearchOptions['onProgress']
): Promise<SearchPage> {
  rules.optional(rules.callable())(onProgress, 'search.options.onProgress')
  const pageOf = ({ results, ...page }: StoredPage): SearchPage => {
    const messages = results.map(({ session, message }) => new ReceivedMessage(session, message))
    return { messages, ...page }
  }
  const continues = (page: StoredPage): boolean => {
    onProgress?.(pageOf(page))
    return true
  }
  return pageOf(await searchResults(read, uid, words, range, continues))
}

/**
 * Searches until the page is full or no messages remain, and returns the messages as they are
 * stored.
 * @param continues called with the page so far before each further request. False ends the page.
 */
export async function searchResults(
  read: ReadResults,
  uid: string,
  words: string,
  range: SearchRange,
  continues: (page: StoredPage) => boolean
): Promise<StoredPage> {
  if (words !== '') rules.text(searchLimits.queryBytes)(words, 'search.words')
  const checked = rangeFields(range, 'search.range')
  const session = checked.in === undefined ? '' : sessionOf(uid, checked.in, 'search.range.in')
  const results: Answer['results'] = []
  const { from, hasFiles, sinceMs, beforeMs } = checked
  let after = checked.after || (beforeMs === undefined ? '' : placeText(placeBefore(beforeMs)))
  let partial = false
  for (let stalls = 0; stalls < stallsMax;) {
    const limit = checked.limit - results.length
    const answer = await read({ uid, words, session, from, hasFiles, limit, after })
    results.push(...answer.results.filter(({ message }) => message.atMs >= sinceMs))
    partial ||= answer.isPartial
    const reachedMs = Number.parseInt(answer.next, 10)
    if (answer.next === '' || reachedMs < sinceMs) return { results, next: undefined, partial }
    stalls = answer.next === after ? stalls + 1 : 0
    after = answer.next
    const searchedToMs = reachedMs < placeMsMax ? reachedMs : undefined
    const page = { results, next: after, partial, searchedToMs }
    if (results.length >= checked.limit || !continues(page)) return page
  }
  throw new RingsetError('TIMEOUT', 'the search makes no progress')
}
