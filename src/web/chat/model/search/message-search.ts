import { signal } from '@preact/signals'
import { searchFolded } from '@ringset/base/input'
import {
  groupSession,
  type Message,
  p2pSession,
  type SearchPage,
  type SearchRange
} from '@ringset/sdk/client'
import { findTexts } from '../../language/find-texts.ts'
import { bestMatches } from '../../text/completion.ts'
import type { Chat } from '../chat.ts'
import { sessionOf } from '../destination.ts'
import { explanation, PageError } from '../explanation.ts'
import { searchedNames } from '../people/names.ts'
import { dayStartMs, parseQuery, unknownOperatorIn } from './query.ts'

interface SearchState {
  readonly words: string
  /** The results, newest first. */
  readonly messages: readonly Message[]
  /** The cursor for older results, or undefined if there are none. */
  readonly next?: string | undefined
  /** How far back the search has come, while there is a cursor. */
  readonly searchedToMs?: number | undefined
  readonly isPartial?: boolean
  /** Whether the query is empty: it has no words, sender or file filter. */
  readonly isEmpty?: boolean
  readonly isLoading?: boolean
  readonly failure?: string
}

/** The number of excerpt characters before the first match, and in total. */
const leadLength = 30
const excerptLength = 160

/** The results of the last search in the user's messages, and in those of open groups. */
export class MessageSearch {
  readonly state = signal<SearchState>({ words: '', messages: [] })
  readonly #chat: Chat
  #filters: SearchRange = {}
  #running = new AbortController()

  constructor(chat: Chat) {
    this.#chat = chat
  }

  /** @param text the query. Its operators override the filters. */
  async find(text: string, filters: SearchRange = {}): Promise<void> {
    this.#restart()
    const { words, ...operators } = parseQuery(text)
    const nothing = { words, messages: [], isEmpty: true }
    if (text.trim() === '' && !filters.from && !filters.hasFiles) {
      this.state.value = nothing
      return
    }
    const loading = { words, messages: [], isLoading: true }
    this.state.value = loading
    try {
      const unknown = unknownOperatorIn(words)
      if (unknown) throw new PageError(findTexts().unknownOperator(unknown))
      const others = await this.#chat.groups.others()
      const range = { ...filters, ...(await rangeOf(this.#chat, operators)) }
      if (words === '' && !range.from && !range.hasFiles)
        throw new PageError(findTexts().needsWords)
      if (this.state.peek() !== loading) return
      this.#filters = { ...range, openGroups: others.groups.map(({ name }) => name) }
      this.state.value = { ...loading, isPartial: others.isPartial && range.in === undefined }
      await this.loadMore()
    } catch (error) {
      if (this.state.peek() === loading)
        this.state.value = { ...nothing, failure: explanation(error) }
    }
  }

  /** Searches until another page is full, and shows the results as they arrive. */
  async loadMore(): Promise<void> {
    const { signal } = this.#restart()
    const { words, messages, next, searchedToMs, isPartial = false } = this.state.peek()
    this.state.value = { words, messages, next, searchedToMs, isPartial, isLoading: true }
    const show = (page: SearchPage, isLoading: boolean): void => {
      if (signal.aborted) return
      this.state.value = {
        words,
        messages: [...messages, ...page.messages],
        next: page.next,
        searchedToMs: page.searchedToMs,
        isPartial: isPartial || page.partial,
        isLoading
      }
    }
    try {
      const options = { signal, onProgress: (page: SearchPage) => show(page, true) }
      show(await this.#chat.client.search(words, { ...this.#filters, after: next }, options), false)
    } catch (error) {
      if (signal.aborted) return
      this.state.value = { ...this.state.peek(), isLoading: false, failure: explanation(error) }
    }
  }

  /** Stops the search, and keeps its results. `loadMore` continues it. */
  stop(): void {
    this.#restart()
    const state = this.state.peek()
    if (state.isLoading && state.next !== undefined)
      this.state.value = { ...state, isLoading: false }
  }

  #restart(): AbortController {
    this.#running.abort()
    this.#running = new AbortController()
    return this.#running
  }
}

async function rangeOf(
  chat: Chat,
  { from, in: place, before, after, on, has }: Omit<ReturnType<typeof parseQuery>, 'words'>
): Promise<SearchRange> {
  const dayOf = (text: string, laterDays = 0): number => {
    const atMs = dayStartMs(text, laterDays)
    if (atMs === undefined) throw new PageError(findTexts().badDate(text))
    return atMs
  }
  const uid = from && (await userOf(chat, from))
  if (from && !uid) throw new PageError(findTexts().unknownPerson(from))
  return {
    ...(uid && { from: uid }),
    ...(place && { in: await sessionNamed(chat, place) }),
    ...(before && { beforeMs: dayOf(before) }),
    ...(after && { sinceMs: dayOf(after, 1) }),
    ...(on && { sinceMs: dayOf(on), beforeMs: dayOf(on, 1) }),
    ...(has && { hasFiles: true })
  }
}

/** Finds a user by handle, or else by a unique name among the known users. */
async function userOf({ people, uid }: Chat, typed: string): Promise<string | undefined> {
  if (typed.toLowerCase() === 'me') return uid
  const name = typed.replace(/^@/, '')
  const withHandle = () =>
    people.knownUids().find(other => people.known(other)!.handle === name.toLowerCase())
  if (!withHandle()) await people.find(name)
  const named = bestMatches(people.knownUids(), searchedNames, name)
  return withHandle() ?? (named.length === 1 ? named[0] : undefined)
}

async function sessionNamed(chat: Chat, typed: string): Promise<string> {
  const wanted = searchFolded(typed.replace(/^#/, ''))
  const groups = typed[0] === '@' ? [] : chat.groups.all()
  const prefix = chat.people.own.peek()?.namePrefix ?? ''
  const group =
    groups.find(({ name }) =>
      [wanted, searchFolded(prefix) + wanted].includes(searchFolded(name))
    ) ?? groups.find(({ title }) => searchFolded(title) === wanted)
  if (group) return groupSession(group.name)
  // Ask the cluster too, because the conversation list may not be fully loaded.
  const name = typed.replace(/^#/, '')
  const info =
    typed[0] !== '@' &&
    sessionOf(chat.uid, { kind: 'group', name }) &&
    (await chat.client
      .group(name)
      .info()
      .catch(() => undefined))
  if (info) return groupSession(name)
  const peer = typed[0] === '#' ? undefined : await userOf(chat, typed)
  if (!peer) throw new PageError(findTexts().unknownPlace(typed))
  return p2pSession(chat.uid, peer)
}

/** The excerpt around the search terms. The parts at odd indexes are the matches. */
export function excerptOf(text: string, words: string): string[] {
  const wordsOf = (some: string): string[] =>
    some.match(
      /[\p{L}\p{N}][\p{L}\p{N}\p{M}\p{DI}]*|\p{ExtPict}[\p{ExtPict}\p{EMod}\p{DI}]*|\p{RI}{2}/gu
    ) ?? []
  const typed = wordsOf(words)
  const otherSpellings = wordsOf(text).filter(
    word =>
      searchFolded(word) !== word.toLowerCase() &&
      typed.some(one => searchFolded(word).startsWith(searchFolded(one)))
  )
  // The final pattern, `(?!)`, never matches.
  const terms = [
    ...new Set([...otherSpellings, ...typed, ...typed.map(searchFolded).flatMap(wordsOf)]),
    '(?!)'
  ]
  const pattern = new RegExp(`(${terms.join('|')})`, 'iu')
  const start = Math.max(text.search(pattern) - leadLength, 0)
  const shown = text.slice(start, start + excerptLength).replace(/^\p{Cs}|\p{Cs}$/gu, '')
  const rest = start + excerptLength < text.length ? '…' : ''
  return `${start > 0 ? '…' : ''}${shown}${rest}`.split(pattern)
}
