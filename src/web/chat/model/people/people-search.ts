import { batch, signal } from '@preact/signals'
import type { Profile } from '@ringset/sdk/client'
import type { People } from './people.ts'

/** The debounce delay for searches. */
const pauseMs = 150
const timeoutMs = 3_000

/** Searches the directory for people as the user types. */
export class PeopleSearch {
  /** The results, best match first. Empty after a failure. */
  readonly found = signal<readonly Profile[]>([])
  /** While true, `found` holds the results of an earlier query. */
  readonly isPending = signal(false)
  /** Whether results may be missing because a set is down. */
  readonly isPartial = signal(false)
  /** Whether the directory has more matches. */
  readonly hasMore = signal(false)
  readonly #people: People
  readonly #limit: number | undefined
  #text = ''
  #timer: ReturnType<typeof setTimeout> | undefined

  /** @param limit the maximum number of results; see `Directory.search` */
  constructor(people: People, limit?: number) {
    this.#limit = limit
    this.#people = people
  }

  find(text: string): void {
    if (text === this.#text) return
    this.#text = text
    clearTimeout(this.#timer)
    if (text === '') this.#show([])
    else {
      this.isPending.value = true
      this.#timer = setTimeout(() => void this.#search(text), pauseMs)
    }
  }

  /** Searches the directory. An exact handle or uid also finds an unlisted user. */
  async #search(text: string): Promise<void> {
    const { directory, own } = this.#people
    const answers = await Promise.allSettled([
      !text.includes(' ') && directory.resolve(text, { timeoutMs }),
      directory.profile(text),
      text.includes('@') && directory.profile(text.toLowerCase()),
      own.peek()?.canSearch !== false && directory.search(text, { timeoutMs, limit: this.#limit }),
      own.peek()?.isGuest === true && this.#people.searchGroups(text)
    ])
    if (text !== this.#text) return
    const found = answers.flatMap(answer => (answer.status === 'fulfilled' && answer.value) || [])
    const [, , , searched] = answers
    const { isPartial, hasMore } = (searched.status === 'fulfilled' && searched.value) || {}
    this.#show(
      [...new Map(found.map(profile => [profile.uid, profile])).values()],
      isPartial,
      hasMore
    )
  }

  #show(found: readonly Profile[], isPartial = false, hasMore = false): void {
    batch(() => {
      this.hasMore.value = hasMore
      this.isPartial.value = isPartial
      for (const profile of found) this.#people.learn(profile)
      this.found.value = found
      this.isPending.value = false
    })
  }
}
