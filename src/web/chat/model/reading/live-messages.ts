import { signal } from '@preact/signals'
import type { BasicClient, ConversationItem, MessageItem } from '@ringset/sdk/client'

/** What a view outside the timeline shows of a message. */
export type Quoted = Pick<
  MessageItem,
  'msgid' | 'from' | 'type' | 'text' | 'content' | 'editedAtMs' | 'recalled' | 'recalledBy'
>

type Change = Partial<Quoted> & Partial<Pick<MessageItem, 'body'>>

/** The number of changed messages, and of removed ranges, that are remembered. */
const rememberedMax = 5_000
const deleted = { type: 'text', text: '', content: { text: '' }, recalled: true } as const

const keyOf = (session: string, msgid: number | undefined): string => `${msgid} ${session}`

/**
 * The edits and deletions since the page loaded. A dialog, a quote or a search result holds a
 * message as it was once read, and shows it through `current`, so that it follows the timeline.
 */
export class LiveMessages {
  readonly #changes = new Map<string, Change>()
  /** The ranges of msgids that have expired or disappeared. */
  #removed: { readonly session: string; readonly first: number; readonly last: number }[] = []
  readonly #version = signal(0)

  constructor(client: BasicClient) {
    client.on('update', update => {
      const key = keyOf(update.session, update.target)
      if (update.kind === 'recall') this.#note(key, { ...deleted, recalledBy: update.from })
      if (update.kind !== 'edit' || update.addsPreview) return
      const { type, body, text, content, atMs } = update
      this.#note(key, { type, body, text, content, editedAtMs: atMs })
    })
    client.on('disappearance', ({ session, first, last }) => this.#remove(session, first, last))
    client.on('expiry', ({ session, first }) => this.#remove(session, 0, first - 1))
    client.on('reset', () => {
      this.#changes.clear()
      this.#removed = []
    })
  }

  /** Returns the message as it is now. A view that calls this is redrawn when that changes. */
  current(session: string, message: Quoted): Quoted {
    const { msgid, from, type, text, content, editedAtMs, recalled, recalledBy } = message
    const read = { msgid, from, type, text, content, editedAtMs, recalled, recalledBy }
    const change = this.#changeOf(session, msgid)
    const isNewer = change?.recalled || (change?.editedAtMs ?? 0) > (editedAtMs ?? 0)
    return isNewer && !recalled ? { ...read, ...change } : read
  }

  isDeleted(session: string, msgid: number | undefined): boolean {
    return this.#changeOf(session, msgid)?.recalled === true
  }

  /** Notes the deletions in a timeline, which a visitor of a group finds only by reading. */
  learn(session: string, items: readonly ConversationItem[]): void {
    for (const item of items) {
      if (item.kind === 'message' && item.recalled)
        this.#note(keyOf(session, item.msgid), { ...deleted, recalledBy: item.recalledBy })
    }
  }

  #changeOf(session: string, msgid = 0): Change | undefined {
    void this.#version.value
    const isRemoved = this.#removed.some(
      range => range.session === session && range.first <= msgid && msgid <= range.last
    )
    return isRemoved ? deleted : this.#changes.get(keyOf(session, msgid))
  }

  #note(key: string, change: Change): void {
    if (this.#changes.get(key)?.recalled) return
    this.#changes.set(key, change)
    if (this.#changes.size > rememberedMax) this.#changes.delete(this.#changes.keys().next().value!)
    this.#version.value = this.#version.peek() + 1
  }

  #remove(session: string, first: number, last: number): void {
    this.#removed = [...this.#removed.slice(1 - rememberedMax), { session, first, last }]
    this.#version.value = this.#version.peek() + 1
  }
}
