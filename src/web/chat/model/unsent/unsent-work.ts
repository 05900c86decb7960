import { computed, type ReadonlySignal, signal } from '@preact/signals'
import type { BasicClient, OutboxEntry, OutgoingMessage } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { type DraftStore, placeKey } from '../draft.ts'
import type { Uploads } from '../files/uploads.ts'
import { describeChange, type Outbox, placeOf as placeOfEntry, refusalOf } from './outbox.ts'

/** The badge that the list shows for a conversation or thread with unsent work. */
export interface UnsentBadge {
  readonly kind: 'draft' | 'waiting' | 'failed'
  readonly text: string
}

/** Matches the store key of a draft or an unfinished edit, capturing its target and place. */
const textKey = /^(?:edit (\S+) )?((?:p2p|group)\/.+)$/s

/** The msgid of a message, or its id in the outbox. */
export type EditTarget = number | string

export const editKey = (place: string, target: EditTarget): string => `edit ${target} ${place}`

type Failed = Pick<OutgoingMessage, 'session' | 'content' | 'atMs'>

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
  readonly outbox: DraftStore['outbox']
  readonly #store: DraftStore
  readonly #texts = signal<ReadonlyMap<string, string>>(new Map())
  readonly #failed = signal<readonly Failed[]>([])
  /** The failed messages that the user has seen, identified by their unique timestamps. */
  readonly #seen = signal<ReadonlySet<number>>(new Set())

  constructor(store: DraftStore, client: BasicClient, uploads: Uploads, outbox: Outbox) {
    this.#store = store
    this.outbox = store.outbox
    const isConnected = signal(client.status.state === 'connected')
    client.on('state', ({ state }) => {
      isConnected.value = state === 'connected'
    })
    this.marks = computed(() => {
      const marks = new Map<string, UnsentBadge>()
      const entries = outbox.entries.value
      for (const entry of entries) {
        const hasWaited = entry.isHeld || !isConnected.value
        if (hasWaited && (entry.kind === 'message' || entry.kind === 'forward'))
          marks.set(placeOfEntry(entry), { kind: 'waiting', text: textOf(entry) })
      }
      for (const { place, file } of uploads.attached.value)
        marks.set(place, { kind: 'draft', text: file.name })
      for (const [key, text] of this.#texts.value) {
        if (text.trim()) marks.set(textKey.exec(key)![2]!, { kind: 'draft', text })
      }
      for (const message of this.#failed.value) {
        const text = message.content.text || (message.content.files?.[0]?.name ?? '')
        marks.set(placeOf(message), { kind: 'failed', text })
      }
      for (const entry of entries)
        if (entry.error) marks.set(placeOfEntry(entry), { kind: 'failed', text: textOf(entry) })
      return marks
    })
    const readFailed = (): void => {
      const refused = outbox.shared.entries.flatMap(entry =>
        entry.kind === 'message' && entry.error && !entry.isHeld ? entry : []
      )
      if (client.unsentCounts.failed + refused.length + this.#failed.peek().length === 0) return
      this.#failed.value = [...client.failed, ...refused]
      this.#noteSeen()
    }
    client.on('outgoing', readFailed)
    outbox.shared.on('change', readFailed)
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

  /** The target of an edit that is in progress, or was refused. */
  editIn(place: string): EditTarget | undefined {
    for (const key of this.#texts.value.keys()) {
      const [, target, own] = textKey.exec(key)!
      if (target && own === place) return Number(target) || target
    }
    return undefined
  }

  #readTexts(): void {
    const keys = this.#store.sessions().filter(key => textKey.test(key))
    this.#texts.value = new Map(keys.map(key => [key, this.#store.draftOf(key)]))
  }

  #noteSeen(): void {
    const isSeen = (message: Failed): boolean =>
      this.#seen.peek().has(message.atMs) || this.shown.peek().includes(placeOf(message))
    this.#seen.value = new Set(
      this.#failed
        .peek()
        .filter(isSeen)
        .map(({ atMs }) => atMs)
    )
  }
}

function placeOf({ session, content }: Failed): string {
  return placeKey(session, content.thread)
}

function textOf(entry: OutboxEntry): string {
  if (entry.kind === 'forward') return entry.error ? refusalOf(entry) : t.messageMenu.forward
  if (entry.kind !== 'message') return describeChange(entry)
  return entry.content.text || (entry.files?.[0]?.name ?? '')
}
