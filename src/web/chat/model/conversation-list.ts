import { batch, computed, signal } from '@preact/signals'
import { type BasicClient, type Conversation, notifiedCount } from '@ringset/sdk/client'

const pageSize = { first: 50, later: 200 }
/** How many conversations are preloaded to count unread messages. */
const maxPreloaded = 1_000
const retryMs = 3_000

/**
 * The user's conversations, pinned ones first, then by their newest message. Each page is read
 * once. The client reports later changes and new conversations, even after an interruption.
 */
export class ConversationList {
  readonly loaded = signal(false)
  readonly failed = signal(false)
  readonly items = computed(() =>
    [...this.#shown.value.values()].sort(
      (a, b) => +b.settings.pinned - +a.settings.pinned || b.atMs - a.atMs
    )
  )
  /** The total unread count of all loaded conversations. */
  readonly unread = computed(() => unreadOf(this.items.value))
  readonly hasMore = computed(() => this.#next.value !== undefined)
  readonly isComplete = computed(() => this.loaded.value && !this.hasMore.value)
  readonly #client: BasicClient
  readonly #bySession = signal<ReadonlyMap<string, Conversation>>(new Map())
  readonly #stored = signal<readonly Conversation[]>([])
  readonly #shown = computed<ReadonlyMap<string, Conversation>>(() => {
    if (this.loaded.value) return this.#bySession.value
    const stored = this.#stored.value.map(item => [item.session, item] as const)
    return new Map([...stored, ...this.#bySession.value])
  })
  /** The cursor for the next page. */
  readonly #next = signal<string | undefined>(undefined)
  #listedCount = 0
  #isSearched = false
  #reading = false
  #retry: ReturnType<typeof setTimeout> | undefined

  constructor(client: BasicClient) {
    this.#client = client
    client.on('conversation', conversation => {
      this.#bySession.value = new Map(this.#bySession.peek()).set(
        conversation.session,
        conversation
      )
    })
    client.on('unlisted', ({ session }) => {
      batch(() => {
        this.#bySession.value = new Map(
          [...this.#bySession.peek()].filter(([id]) => id !== session)
        )
        this.#stored.value = this.#stored.peek().filter(item => item.session !== session)
      })
    })
  }

  of(session: string): Conversation | undefined {
    return this.#shown.value.get(session)
  }

  /** Shows the list cached by an earlier page load until the first page is read. */
  showStored(items: readonly Conversation[]): void {
    this.#stored.value = items
  }

  /** Reads the first pages if they are missing, or continues after a failure. */
  async refresh(): Promise<void> {
    if (!this.loaded.peek() || this.failed.peek()) await this.#readPages()
  }

  /** Clears the list, so that the next `refresh` reloads it. */
  clear(): void {
    this.#listedCount = 0
    batch(() => {
      this.#bySession.value = new Map()
      this.#stored.value = []
      this.#next.value = undefined
      this.loaded.value = false
    })
  }

  async loadMore(): Promise<void> {
    if (this.#next.peek() !== undefined) await this.#readPages()
  }

  /** Loads the entire list while the user is searching. */
  setSearched(isSearched: boolean): void {
    this.#isSearched = isSearched
    if (isSearched && !this.failed.peek()) void this.loadMore()
  }

  async #readPages(): Promise<void> {
    if (this.#reading) return
    this.#reading = true
    clearTimeout(this.#retry)
    try {
      do await this.#readPage()
      while (this.hasMore.peek() && (this.#isSearched || this.#listedCount < maxPreloaded))
    } catch {
      this.failed.value = true
      if (this.#client.status.state !== 'closed') {
        this.#retry = setTimeout(() => void this.refresh(), retryMs)
      }
    } finally {
      this.#reading = false
    }
  }

  async #readPage(): Promise<void> {
    const limit = this.loaded.peek() ? pageSize.later : pageSize.first
    const { items, next } = await this.#client.conversations({ after: this.#next.peek(), limit })
    const listed = items.map(item => [item.session, item] as const)
    this.#listedCount += items.length
    batch(() => {
      // Events take precedence, because they are never older than a page.
      this.#bySession.value = new Map([...listed, ...this.#bySession.peek()])
      this.#next.value = next
      this.loaded.value = true
      this.failed.value = false
    })
  }
}

/**
 * Counts the unread messages included by each conversation's notification level, ignoring message
 * requests.
 */
export function unreadOf(conversations: readonly Conversation[]): number {
  let sum = 0
  for (const conversation of conversations) {
    const { isRequest, settings } = conversation
    if (!isRequest) sum += Math.max(notifiedCount(conversation), +settings.markedUnread)
  }
  return sum
}
