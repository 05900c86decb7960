import { signal } from '@preact/signals'
import type { BasicClient, Message, SearchRange } from 'ringset/client'
import { folded } from '../text/completion.ts'
import { explanation } from './explanation.ts'

interface SearchState {
  readonly words: string
  /** The newest first. */
  readonly messages: readonly Message[]
  /** Where older results begin; undefined if there are none. */
  readonly next?: string | undefined
  readonly isPartial?: boolean
  /** Nothing is searched without words, a sender or the filter for files. */
  readonly isEmpty?: boolean
  readonly isLoading?: boolean
  readonly failure?: string
}

/** Characters of a result before the first word that was searched, and in all. */
const leadLength = 30
const excerptLength = 160

/** The results of the last search in the user's messages. */
export class MessageSearch {
  readonly state = signal<SearchState>({ words: '', messages: [] })
  readonly #client: Pick<BasicClient, 'search'>
  #filters: SearchRange = {}

  constructor(client: Pick<BasicClient, 'search'>) {
    this.#client = client
  }

  async find(words: string, filters: SearchRange = {}): Promise<void> {
    const isEmpty = words.trim() === '' && !filters.from && !filters.hasFiles
    this.#filters = filters
    this.state.value = { words: words.trim(), messages: [], isEmpty }
    if (!isEmpty) await this.loadMore()
  }

  async loadMore(): Promise<void> {
    const { words, messages, next, isPartial = false } = this.state.peek()
    const before = { words, messages, next, isPartial }
    const loading = { ...before, isLoading: true }
    this.state.value = loading
    const result = await this.#client.search(words, { ...this.#filters, after: next }).then(
      page => ({
        words,
        messages: [...messages, ...page.messages],
        next: page.next,
        isPartial: isPartial || page.partial
      }),
      error => ({ ...before, failure: explanation(error) })
    )
    // Otherwise another search has begun.
    if (this.state.peek() === loading) this.state.value = result
  }
}

/** The part of a text around the searched words. The parts at odd positions are these words. */
export function excerptOf(text: string, words: string): string[] {
  const wordsOf = (some: string): string[] => some.match(/[\p{L}\p{N}\p{M}]+/gu) ?? []
  const typed = wordsOf(words)
  const withAccents = wordsOf(text).filter(
    word =>
      folded(word) !== word.toLowerCase() && typed.some(one => folded(word).startsWith(folded(one)))
  )
  // The last one matches nothing.
  const terms = [
    ...new Set([...withAccents, ...typed, ...typed.map(folded).flatMap(wordsOf)]),
    '(?!)'
  ]
  const pattern = new RegExp(`(${terms.join('|')})`, 'iu')
  const start = Math.max(text.search(pattern) - leadLength, 0)
  const shown = text.slice(start, start + excerptLength).replace(/^\p{Cs}|\p{Cs}$/gu, '')
  const rest = start + excerptLength < text.length ? '…' : ''
  return `${start > 0 ? '…' : ''}${shown}${rest}`.split(pattern)
}
