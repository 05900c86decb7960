import { computed, signal } from '@preact/signals'
import type { BasicClient, Conversation } from 'ringset/client'

const pageSize = 50

/** The user's conversations, the one with the newest message first. */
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

  constructor(client: BasicClient) {
    this.#client = client
    client.on('conversation', conversation => this.#add([conversation]))
  }

  of(session: string): Conversation | undefined {
    return this.#bySession.value.get(session)
  }

  /** Reads the first page, or again what may have changed while the page was disconnected. */
  async refresh(): Promise<void> {
    await this.#read(undefined)
  }

  async loadMore(): Promise<void> {
    if (this.#next.value !== undefined) await this.#read(this.#next.value)
  }

  async #read(after: string | undefined): Promise<void> {
    if (this.#reading) return
    this.#reading = true
    try {
      const { items, next } = await this.#client.conversations({ after, limit: pageSize })
      this.#add(items)
      if (after !== undefined || !this.loaded.value) this.#next.value = next
      this.loaded.value = true
      this.failed.value = false
    } catch {
      this.failed.value = true
    } finally {
      this.#reading = false
    }
  }

  /** A page may have been read before the events that arrived in the meantime. */
  #add(items: readonly Conversation[]): void {
    const bySession = new Map(this.#bySession.value)
    for (const item of items) {
      const known = bySession.get(item.session)
      if (!known || progress(item) >= progress(known)) bySession.set(item.session, item)
    }
    this.#bySession.value = bySession
  }
}

const newest = ({ latest }: Conversation): number => latest?.atMs ?? 0

/** Grows with every change, because messages and positions only move forward. */
function progress({ latest, readTo, peerReadTo, peerDeliveredTo }: Conversation): number {
  return (latest?.msgid ?? 0) + readTo + peerReadTo + peerDeliveredTo
}
