import { computed, type Signal, signal } from '@preact/signals'
import type { MessageItem, Room, RoomMessage, RoomSnapshot } from '@ringset/sdk/client'
import type { Draft } from './draft.ts'
import type { Notices } from './notices.ts'

/** A room that this tab subscribes to, until the user leaves it or closes the page. */
export class OpenRoom {
  readonly kind = 'room'
  readonly room: Room
  readonly draft: Draft
  readonly snapshot: Signal<RoomSnapshot>
  /** The messages in conversation format, so that the same components can render them. */
  readonly items = computed(() =>
    this.snapshot.value.messages.map(message => this.#itemOf(message))
  )
  readonly #uid: string
  readonly #notices: Notices
  readonly #items = new WeakMap<RoomMessage, MessageItem>()
  readonly #stop: () => void

  constructor(room: Room, uid: string, draft: Draft, notices: Notices) {
    this.room = room
    this.draft = draft
    this.#uid = uid
    this.#notices = notices
    // Errors are reported in the snapshot.
    room.join().catch(() => {})
    this.snapshot = signal(room.snapshot)
    this.#stop = room.on('change', snapshot => {
      this.snapshot.value = snapshot
    })
  }

  /** Sends the draft. If the message is refused, its text is restored to the draft. */
  async sendDraft(): Promise<void> {
    const { draft } = this
    const text = draft.message.peek()
    draft.text = ''
    if (await this.#notices.attempt(() => this.room.send(text))) return
    draft.text = draft.text === '' ? text : `${text}\n${draft.text}`
  }

  leave(): void {
    this.#stop()
    this.room.leave()
  }

  #itemOf(message: RoomMessage): MessageItem {
    const { id, from, text } = message
    const item = this.#items.get(message) ?? {
      ...message,
      kind: 'message',
      key: `${id}`,
      msgid: id,
      own: from === this.#uid,
      content: { text },
      mentionsMe: false,
      thread: undefined,
      replies: undefined,
      mentionsAll: false,
      replied: undefined,
      editedAtMs: undefined,
      recalled: false,
      recalledBy: undefined,
      isNotice: false,
      fromBlocked: false,
      reactions: [],
      pinned: false,
      state: 'sent',
      error: undefined
    }
    this.#items.set(message, item)
    return item
  }
}
