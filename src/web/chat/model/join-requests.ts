import { signal } from '@preact/signals'
import type { BasicClient, Conversation } from '@ringset/sdk/client'
import type { ConversationList } from './conversation-list.ts'

/** Join requests are fetched for this many of the most recent groups that the user administers. */
const maxGroups = 50

/** How many users are waiting for approval in the groups that the user administers. */
export class JoinRequests {
  /** Keyed by the group's name. */
  readonly counts = signal<ReadonlyMap<string, number>>(new Map())
  readonly #client: BasicClient
  /** Groups whose count is known, or is being read. */
  readonly #watched = new Set<string>()
  readonly #outdated = new Set<string>()
  #isReading = false

  constructor(client: BasicClient, list: ConversationList) {
    this.#client = client
    client.on('membership', ({ session, group, action }) => {
      const mayChange = action === 'request' || this.counts.peek().get(group) || this.#isReading
      if (!mayChange || !isAdministered(list.of(session))) {
        if (action === 'request') this.#watched.delete(group)
        return
      }
      this.#watched.add(group)
      this.#outdated.add(group)
      void this.#read()
    })
  }

  /** Reads the counts that are missing. Later changes arrive as events. */
  watch(conversations: readonly Conversation[]): void {
    for (const { group } of conversations.filter(isAdministered).slice(0, maxGroups)) {
      if (!this.#watched.has(group!.name)) this.#outdated.add(group!.name)
      this.#watched.add(group!.name)
    }
    void this.#read()
  }

  of(conversation: Conversation): number {
    return (isAdministered(conversation) && this.counts.value.get(conversation.group!.name)) || 0
  }

  async #read(): Promise<void> {
    if (this.#isReading) return
    this.#isReading = true
    for (const name of this.#outdated) {
      this.#outdated.delete(name)
      try {
        const { requests } = await this.#client.group(name).info()
        this.counts.value = new Map(this.counts.peek()).set(name, requests.length)
      } catch {
        this.#watched.delete(name)
      }
    }
    this.#isReading = false
  }
}

function isAdministered(conversation: Conversation | undefined): boolean {
  const group = conversation?.group
  return group?.state === 'member' && group.role !== 'member' && !group.dissolved
}
