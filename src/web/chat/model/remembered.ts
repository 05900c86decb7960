import type { BrowserStorage } from './browser-storage.ts'
import type { DraftStore } from './draft.ts'

export interface User {
  /** The name of the sign-in. */
  readonly name: string
  /** The user's id in the cluster. */
  readonly uid: string
}

/**
 * What the browser keeps besides the client's own store: the users who stay signed in, the user of
 * this tab, and that user's drafts. Each tab has its own user, so that two people can chat in two
 * windows of one browser.
 */
export class Remembered implements DraftStore {
  readonly #local: BrowserStorage
  readonly #tab: BrowserStorage
  readonly #usersKey: string
  readonly #userKey: string
  readonly #draftsKey: string

  /** @param entry URL of the entry point. One origin may serve several clusters. */
  constructor(entry: string, local: BrowserStorage, tab: BrowserStorage) {
    this.#local = local
    this.#tab = tab
    this.#usersKey = `ringset users ${entry}`
    this.#userKey = `ringset user ${entry}`
    this.#draftsKey = `ringset drafts ${entry}`
  }

  /** The user of this tab, also if the session has expired. */
  get tabUser(): User | undefined {
    const stored = this.#tab.get(this.#userKey)
    return isUser(stored) ? stored : undefined
  }

  /** The users who have not signed out, the last one to sign in first. */
  get users(): User[] {
    const stored = this.#local.get(this.#usersKey)
    return Array.isArray(stored) ? stored.filter(isUser) : []
  }

  add(user: User): void {
    this.#local.set(this.#usersKey, [user, ...this.#others(user)])
  }

  remove(user: User): void {
    const others = this.#others(user)
    this.#local.set(this.#usersKey, others.length > 0 ? others : undefined)
  }

  /** Drafts remain only for the same user. */
  setTabUser(user: User | undefined): void {
    if (!user || this.tabUser?.uid !== user.uid) this.#tab.set(this.#draftsKey, undefined)
    this.#tab.set(this.#userKey, user)
  }

  draftOf(session: string): string {
    const text = this.#drafts()[session]
    return typeof text === 'string' ? text : ''
  }

  saveDraft(session: string, text: string): void {
    this.#tab.set(this.#draftsKey, { ...this.#drafts(), [session]: text || undefined })
  }

  #drafts(): Record<string, unknown> {
    return Object(this.#tab.get(this.#draftsKey))
  }

  #others(user: User): User[] {
    return this.users.filter(({ name }) => name !== user.name)
  }
}

function isUser(value: unknown): value is User {
  const { name, uid } = Object(value)
  return typeof name === 'string' && typeof uid === 'string'
}
