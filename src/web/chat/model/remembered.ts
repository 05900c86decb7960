import type { BrowserStorage } from './browser-storage.ts'
import type { DraftStore, FileStore } from './draft.ts'

export interface User {
  /** The name that the user signed in with. */
  readonly name: string
  /** The user's id in the cluster. */
  readonly uid: string
}

/**
 * What the browser stores in addition to the client's own store: the users who stay signed in,
 * their drafts, and the user of this tab. Each tab has its own user, so that two people can chat in
 * two windows of one browser.
 */
export class Remembered {
  readonly #entry: string
  readonly #local: BrowserStorage
  readonly #tab: BrowserStorage
  readonly #filesOf: (uid: string) => Promise<FileStore | undefined>
  readonly #usersKey: string
  readonly #userKey: string
  readonly #draftsPrefix: string

  /** @param entry URL of the entry point. One origin may serve several clusters. */
  constructor(
    entry: string,
    local: BrowserStorage,
    tab: BrowserStorage,
    filesOf: (uid: string) => Promise<FileStore | undefined> = async () => undefined
  ) {
    this.#entry = entry
    this.#filesOf = filesOf
    this.#local = local
    this.#tab = tab
    this.#usersKey = `ringset users ${entry}`
    this.#userKey = `ringset user ${entry}`
    this.#draftsPrefix = `ringset drafts ${entry} `
  }

  /** The user of this tab, even if the session has expired. */
  get tabUser(): User | undefined {
    const stored = this.#tab.get(this.#userKey)
    return isUser(stored) ? stored : undefined
  }

  /** The users who have not signed out, most recent sign-in first. */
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

  setTabUser(user: User | undefined): void {
    this.#tab.set(this.#userKey, user)
  }

  /** Returns a user's drafts, which all their tabs share and which last until `deleteDrafts`. */
  draftsOf({ uid }: User): DraftStore {
    const key = this.#draftsPrefix + uid
    const read = (): Record<string, unknown> => Object(this.#local.get(key))
    return {
      draftOf: session => {
        const text = read()[session]
        return typeof text === 'string' ? text : ''
      },
      saveDraft: (session, text) => {
        this.#local.set(key, { ...read(), [session]: text || undefined })
      },
      sessions: () => Object.keys(read()),
      outbox: { name: `${this.#entry} ${uid}`, storage: this.#local.raw },
      openFiles: () => this.#filesOf(uid)
    }
  }

  deleteDrafts({ uid }: User): void {
    this.#local.set(this.#draftsPrefix + uid, undefined)
  }

  #others(user: User): User[] {
    return this.users.filter(({ name }) => name !== user.name)
  }
}

function isUser(value: unknown): value is User {
  const { name, uid } = Object(value)
  return typeof name === 'string' && typeof uid === 'string'
}
