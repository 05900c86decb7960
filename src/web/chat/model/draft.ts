import { batch, computed, signal } from '@preact/signals'
import type { OutboxOptions, OutboxStorage } from '@ringset/sdk/client'

/** Keeps the drafts of all conversations. */
export interface DraftStore {
  draftOf(session: string): string
  saveDraft(session: string, text: string): void
  /** The conversations that have a draft. */
  sessions(): string[]
  /** Where the user's outbox is. It lasts as long as the drafts. */
  readonly outbox: Pick<OutboxOptions, 'name' | 'storage'>
  /**
   * Opens the attachment store. Defined only if drafts survive a reload, and resolves with
   * undefined if their files cannot be persisted.
   */
  readonly openFiles?: (() => Promise<FileStore | undefined>) | undefined
}

/** Stores the contents of draft attachments. */
export interface FileStore {
  getBytes(key: string): Promise<ArrayBuffer | undefined>
  setBytes(key: string, bytes: Blob): Promise<void>
  delete(key: string): Promise<void>
}

/** Returns the key for a main timeline or a thread, each of which has its own draft. */
export function placeKey(session: string, root: number | undefined): string {
  return root ? `${session}/${root}` : session
}

export function sessionOfKey(key: string): string {
  return key.split('/', key.startsWith('p2p/') ? 3 : 2).join('/')
}

/** Reads a JSON value. Returns undefined if the value is missing or malformed. */
export function storedJson<T>(store: DraftStore, key: string): T | undefined {
  try {
    return JSON.parse(store.draftOf(key)) ?? undefined
  } catch {
    return undefined
  }
}

/** Drafts that are lost when the page closes. */
export function draftsInMemory(): DraftStore {
  const drafts = new Map<string, string>()
  return {
    draftOf: session => drafts.get(session) ?? '',
    saveDraft: (session, text) => (text ? drafts.set(session, text) : drafts.delete(session)),
    sessions: () => [...drafts.keys()],
    outbox: { name: `tab ${crypto.getRandomValues(new Uint32Array(2))}`, storage: memoryStorage() }
  }
}

function memoryStorage(): OutboxStorage {
  const values = new Map<string, string>()
  return {
    get length() {
      return values.size
    },
    key: index => [...values.keys()][index] ?? null,
    getItem: key => values.get(key) ?? null,
    setItem: (key, value) => void values.set(key, value),
    removeItem: key => void values.delete(key)
  }
}

/** Counts the changes that other tabs make to the browser storage. */
export const changesOfOtherTabs = signal(0)
globalThis.addEventListener?.('storage', () => changesOfOtherTabs.value++)

const encoder = new TextEncoder()

/** The text that the user has typed in a conversation but not sent. */
export class Draft {
  /** The text to send, with surrounding blank lines removed but indentation preserved. */
  readonly message = computed(() =>
    this.text
      .trimEnd()
      .replace(/^\s*\n/, '')
      .toWellFormed()
  )
  readonly sizeBytes = computed(() => encoder.encode(this.message.value).length)
  readonly #writes = signal(0)
  /** All tabs share the text, so that no tab silently overwrites another's draft. */
  readonly #text = computed(() => {
    void (this.#writes.value + changesOfOtherTabs.value)
    return this.#store.draftOf(this.#session)
  })
  readonly #store: DraftStore
  readonly #session: string

  constructor(store: DraftStore, session: string) {
    this.#store = store
    this.#session = session
  }

  get text(): string {
    return this.#text.value
  }

  set text(text: string) {
    batch(() => {
      this.#store.saveDraft(this.#session, text)
      this.#writes.value = this.#writes.peek() + 1
    })
  }
}
