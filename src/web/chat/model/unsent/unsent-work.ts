import { computed, type ReadonlySignal, signal } from '@preact/signals'
import type { BasicClient, OutgoingMessage } from '@ringset/sdk/client'
import { type DraftStore, placeKey } from '../draft.ts'
import type { Uploads } from '../files/uploads.ts'

/** The badge that the list shows for a conversation or thread with unsent work. */
export interface UnsentBadge {
  readonly kind: 'draft' | 'failed'
  readonly text: string
}

/** Matches the store key of a draft or an unfinished edit, capturing the msgid and the place. */
const textKey = /^(?:edit (\d+) )?((?:p2p|group)\/.+)$/s

export const editKey = (place: string, msgid: number): string => `edit ${msgid} ${place}`

/** Stores the drafts, and tracks all places that have a draft, files or refused work. */
export class UnsentWork implements DraftStore {
  /** The badges, keyed by `placeKey`. */
  readonly marks: ReadonlySignal<ReadonlyMap<string, UnsentBadge>>
  /** The keys of the places that the page shows. */
  readonly shown = signal<readonly string[]>([])
  /** The places with refused messages that the user has not seen since the page loaded. */
  readonly unseenFailures = computed(() =>
    this.#failed.value.filter(message => !this.#seen.value.has(message.atMs)).map(placeOf)
  )
  /** Describes a refused change for each session that has one. `Changes` maintains it. */
  readonly refusedChanges = signal<ReadonlyMap<string, string>>(new Map())
  readonly #store: DraftStore
  readonly #texts = signal<ReadonlyMap<string, string>>(new Map())
  readonly #failed = signal<readonly OutgoingMessage[]>([])
  /** The failed messages that the user has seen, identified by their unique timestamps. */
  readonly #seen = signal<ReadonlySet<number>>(new Set())

  constructor(store: DraftStore, client: BasicClient, uploads: Uploads) {
    this.#store = store
    this.marks = computed(() => {
      const marks = new Map<string, UnsentBadge>()
      for (const { place, file } of uploads.attached.value)
        marks.set(place, { kind: 'draft', text: file.name })
      for (const [key, text] of this.#texts.value) {
        if (text.trim()) marks.set(textKey.exec(key)![2]!, { kind: 'draft', text })
      }
      for (const [session, text] of this.refusedChanges.value)
        marks.set(session, { kind: 'failed', text })
      for (const { session, content, failure: text, uploads: files } of uploads.waiting.value) {
        if (text) marks.set(session, { kind: 'failed', text })
        const failed = files.find(({ failure }) => failure.value)
        if (failed)
          marks.set(failed.place, { kind: 'failed', text: content.text || failed.file.name })
      }
      for (const message of this.#failed.value) {
        const text = message.text || (message.content.files?.[0]?.name ?? '')
        marks.set(placeOf(message), { kind: 'failed', text })
      }
      return marks
    })
    const readFailed = (): void => {
      if (client.unsentCounts.failed + this.#failed.peek().length === 0) return
      this.#failed.value = client.failed
      this.#noteSeen()
    }
    client.on('outgoing', readFailed)
    readFailed()
    this.#readTexts()
  }

  draftOf(key: string): string {
    return this.#store.draftOf(key)
  }

  saveDraft(key: string, text: string): void {
    this.#store.saveDraft(key, text)
    if (!textKey.test(key)) return
    const texts = new Map(this.#texts.peek())
    if (text === '') texts.delete(key)
    else texts.set(key, text)
    this.#texts.value = texts
  }

  sessions(): string[] {
    return this.#store.sessions()
  }

  /** Marks a place as shown until the returned function is called. */
  show(place: string): () => void {
    this.shown.value = [...this.shown.peek(), place]
    this.#noteSeen()
    // Reread the drafts, because another tab may have changed them.
    this.#readTexts()
    return () => {
      const shown = this.shown.peek()
      this.shown.value = shown.toSpliced(shown.indexOf(place), 1)
    }
  }

  /** The msgid of an edit that is in progress, or was refused. */
  editIn(place: string): number | undefined {
    for (const key of this.#texts.value.keys()) {
      const [, msgid, own] = textKey.exec(key)!
      if (msgid && own === place) return Number(msgid)
    }
    return undefined
  }

  #readTexts(): void {
    const keys = this.#store.sessions().filter(key => textKey.test(key))
    this.#texts.value = new Map(keys.map(key => [key, this.#store.draftOf(key)]))
  }

  #noteSeen(): void {
    const isSeen = (message: OutgoingMessage): boolean =>
      this.#seen.peek().has(message.atMs) || this.shown.peek().includes(placeOf(message))
    this.#seen.value = new Set(
      this.#failed
        .peek()
        .filter(isSeen)
        .map(({ atMs }) => atMs)
    )
  }
}

function placeOf({ session, content }: OutgoingMessage): string {
  return placeKey(session, content.thread)
}
