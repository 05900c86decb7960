import { batch, signal } from '@preact/signals'
import type { Profile } from '@ringset/sdk/client'
import type { People } from './people.ts'

/** A search begins after this pause in typing. */
const pauseMs = 150
const timeoutMs = 3_000

/** The people of the directory who match what the user is typing. */
export class PeopleSearch {
  /** The best match first. Empty after a failure. */
  readonly found = signal<readonly Profile[]>([])
  /** While it is true, `found` belongs to an earlier text. */
  readonly isPending = signal(false)
  /** People of a set that is down may be missing. */
  readonly isPartial = signal(false)
  readonly #people: People
  #text = ''
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor(people: People) {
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

  /** An exact handle or uid also finds a user who is not listed. */
  async #search(text: string): Promise<void> {
    const { directory, own } = this.#people
    const answers = await Promise.allSettled([
      !text.includes(' ') && directory.resolve(text, { timeoutMs }),
      directory.profile(text),
      text.includes('@') && directory.profile(text.toLowerCase()),
      own.peek()?.canSearch !== false && directory.search(text, { timeoutMs })
    ])
    if (text !== this.#text) return
    const found = answers.flatMap(answer => (answer.status === 'fulfilled' && answer.value) || [])
    const [, , , searched] = answers
    const isPartial = searched.status === 'fulfilled' && searched.value && searched.value.isPartial
    this.#show([...new Map(found.map(profile => [profile.uid, profile])).values()], isPartial)
  }

  #show(found: readonly Profile[], isPartial = false): void {
    batch(() => {
      this.isPartial.value = isPartial
      for (const profile of found) this.#people.learn(profile)
      this.found.value = found
      this.isPending.value = false
    })
  }
}
