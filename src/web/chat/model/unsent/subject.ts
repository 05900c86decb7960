import { effect, signal, untracked } from '@preact/signals'
import type { BasicClient, Content } from '@ringset/sdk/client'
import type { Connection } from '../connection.ts'
import { Draft, sessionOfKey, storedJson } from '../draft.ts'
import type { Quoted } from '../reading/live-messages.ts'
import type { Outbox } from './outbox.ts'
import { storedMessage } from './stored-message.ts'
import { type EditTarget, editKey, type UnsentWork } from './unsent-work.ts'

/** The message being replied to or edited in the composer. */
export type Subject =
  | { readonly action: 'reply'; readonly item: Quoted }
  | {
      readonly action: 'edit'
      readonly item: Quoted
      readonly target: EditTarget
      readonly draft: Draft
    }

interface Surroundings {
  readonly client: BasicClient
  readonly connection: Connection
  readonly drafts: UnsentWork
  readonly outbox: Outbox
}

/**
 * A placeholder for a message until it is loaded. The text of another user is never stored with a
 * draft.
 */
const unread = {
  type: 'text',
  text: '…',
  content: { text: '…' },
  editedAtMs: undefined,
  recalled: false,
  recalledBy: undefined
} as const

/** The content of a subject's message, or undefined until it is loaded. */
export function contentOf({ item }: Subject): Content | undefined {
  return item.content === unread.content ? undefined : item.content
}

/**
 * The subject of one composer, which stays until it is sent or cancelled. If another subject
 * replaces it, it is restored afterwards.
 */
export class KeptSubject {
  readonly current = signal<Subject | undefined>(undefined)
  readonly #place: string
  readonly #replyKey: string
  readonly #with: Surroundings
  readonly #stops: (() => void)[]

  constructor(place: string, surroundings: Surroundings) {
    const { drafts, connection } = surroundings
    this.#place = place
    this.#replyKey = `reply ${place}`
    this.#with = surroundings
    this.#stops = [
      effect(() => {
        const subject = this.current.value
        if (subject === undefined) this.#resume()
        else if (subject.action === 'reply') {
          const { msgid, from } = subject.item
          drafts.saveDraft(this.#replyKey, JSON.stringify({ msgid, from }))
        }
      }),
      effect(() => {
        const subject = this.current.value
        if (subject?.item.content !== unread.content || !subject.item.msgid) return
        if (connection.status.value.state !== 'connected') return
        untracked(() => this.#itemOf(subject)).then(
          item => {
            if (this.current.peek() === subject) this.current.value = { ...subject, item }
          },
          // A failure is retried on the next connection.
          () => {}
        )
      })
    ]
  }

  beginEdit(item: Quoted, target: EditTarget, text: string): void {
    const { drafts } = this.#with
    const key = editKey(this.#place, target)
    const before = this.current.peek()
    const draft = new Draft(drafts, key)
    this.current.value = { action: 'edit', item, target, draft }
    draft.text ||= text
    if (before?.action === 'edit' && before.target !== target) {
      if (before.draft.text === before.item.text) before.draft.text = ''
    }
  }

  /** Deletes the text of an edit, or the quote of a reply. */
  end(): void {
    const subject = this.current.peek()
    if (subject?.action === 'edit') subject.draft.text = ''
    else this.#with.drafts.saveDraft(this.#replyKey, '')
    this.current.value = undefined
  }

  /** Reads the message of a subject that was restored without it. */
  #itemOf({ item }: Subject): Promise<Quoted> {
    const session = sessionOfKey(this.#place)
    return storedMessage(this.#with.client, { session, msgid: item.msgid! })
  }

  stop(): void {
    for (const stop of this.#stops) stop()
  }

  #resume(): void {
    const { drafts, client, outbox } = this.#with
    const target = drafts.editIn(this.#place)
    const reply = storedJson<Pick<Quoted, 'msgid' | 'from'>>(drafts, this.#replyKey)
    if (target !== undefined) {
      const draft = new Draft(drafts, editKey(this.#place, target))
      const entry = outbox.shared.entries.find(({ id }) => id === target)
      const waiting = entry?.kind === 'message' && {
        content: entry.content,
        text: entry.content.text
      }
      const msgid = typeof target === 'number' ? target : undefined
      const item = { ...unread, ...waiting, msgid, from: client.uid }
      this.current.value = { action: 'edit', item, target, draft }
    } else if (reply?.msgid) this.current.value = { action: 'reply', item: { ...unread, ...reply } }
  }
}
