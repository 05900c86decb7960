import { computed, signal } from '@preact/signals'
import type { BasicClient, Conversation } from 'ringset/client'

const pageSize = 50
const retryMs = 3_000

/**
 * The user's conversations, the one with the newest message first. Each page is read once. The
 * client reports later changes and new conversations, also those of a time without a connection.
 */
export class ConversationList {
  readonly loaded = signal(false)
  readonly failed = signal(false)
  readonly items = computed(() =>
    [...this.#bySession.value.values()].sort((a, b) => newest(b) - newest(a))
  )
  /** Unread messages of all conversations that are loaded. */
  readonly unread = computed(() => this.items.value.reduce((sum, { unread }) => sum + unread, 0))
  readonly hasMore = computed(() => this.#next.value !== undefined)
  readonly #client: BasicClient
  readonly #bySession = signal<ReadonlyMap<string, Conversation>>(new Map())
  /** Where the next page begins. */
  readonly #next = signal<string | undefined>(undefined)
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
  }

  of(session: string): Conversation | undefined {
    return this.#bySession.value.get(session)
  }

  /** Reads the first page if it is missing, or the page that could not be read. */
  async refresh(): Promise<void> {
    if (!this.loaded.peek() || this.failed.peek()) await this.#readPage()
  }

  async loadMore(): Promise<void> {
    if (this.#next.peek() !== undefined) await this.#readPage()
  }

  async #readPage(): Promise<void> {
    if (this.#reading) return
    this.#reading = true
    clearTimeout(this.#retry)
    try {
      const range = { after: this.#next.peek(), limit: pageSize }
      const { items, next } = await this.#client.conversations(range)
      const listed = items.map(item => [item.session, item] as const)
      // An event is never older than a page.
      this.#bySession.value = new Map([...listed, ...this.#bySession.peek()])
      this.#next.value = next
      this.loaded.value = true
      this.failed.value = false
    } catch {
      this.failed.value = true
      if (this.#client.status.state !== 'closed') {
        this.#retry = setTimeout(() => void this.refresh(), retryMs)
      }
    } finally {
      this.#reading = false
    }
  }
}

const newest = ({ latest }: Conversation): number => latest?.atMs ?? 0
