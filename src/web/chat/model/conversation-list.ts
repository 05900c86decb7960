import { computed, type Signal, signal } from '@preact/signals'
import {
  type BasicClient,
  type Conversation,
  type InboxSnapshot,
  type LiveInbox,
  notifiedCount
} from '@ringset/sdk/client'

const pageSize = 200
/** How many conversations are preloaded, for the folders and for their unread counts. */
const maxPreloaded = 1_000

/** The client's live inbox as signals. It reads ahead, and to the end while the user searches. */
export class ConversationList {
  readonly loaded = computed(() => this.#snapshot.value.loaded)
  readonly failed = computed(() => this.#snapshot.value.error !== undefined)
  readonly items = computed(() => this.#snapshot.value.items)
  /** The total unread count of all loaded conversations. */
  readonly unread = computed(() => unreadOf(this.items.value))
  readonly hasMore = computed(() => this.#snapshot.value.hasMore)
  readonly isComplete = computed(() => this.loaded.value && !this.hasMore.value)
  readonly #bySession = computed(() => new Map(this.items.value.map(one => [one.session, one])))
  readonly #inbox: LiveInbox
  readonly #snapshot: Signal<InboxSnapshot>
  #isSearched = false

  constructor(client: BasicClient) {
    this.#inbox = client.inbox()
    this.#snapshot = signal(this.#inbox.snapshot)
    this.#inbox.on('change', snapshot => {
      this.#snapshot.value = snapshot
      this.#readAhead()
    })
    void this.#inbox.open()
  }

  of(session: string): Conversation | undefined {
    return this.#bySession.value.get(session)
  }

  /** Retries a failed read. */
  refresh(): Promise<void> {
    return this.#inbox.reload()
  }

  loadMore(): Promise<void> {
    return this.#inbox.loadMore(pageSize)
  }

  /** Loads the entire list while the user is searching. */
  setSearched(isSearched: boolean): void {
    this.#isSearched = isSearched
    this.#readAhead()
  }

  #readAhead(): void {
    const { items, hasMore, loading, error } = this.#inbox.snapshot
    const wantsMore = this.#isSearched || items.length < maxPreloaded
    if (hasMore && wantsMore && !loading && !error) void this.loadMore()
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
