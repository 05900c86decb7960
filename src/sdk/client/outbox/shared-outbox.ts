/*
 * One outbox for a user on a device. Everything that the user does to a conversation is first
 * written to a storage that all tabs share (see outbox-records.ts). Any connected tab may then take
 * the conversation's lock, and send its entries one at a time.
 *
 * Invariants:
 * - The entries of a conversation take effect in their order. A refused one is skipped.
 * - A forward waits for earlier edits and deletions of its original. Otherwise conversations never
 *   wait for each other.
 * - A message is stored once, whichever tabs send it, because its id is its idempotency key.
 * - A message is marked as tried before its first transmission. If the user then edits or removes
 *   it, the outbox finds out whether the cluster has it, and edits or recalls it.
 */

import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { type Content, encodeBody } from '@ringset/protocol/content'
import type { BasicClient } from '../api.ts'
import { sessionOf } from '../client-arguments.ts'
import { isRevocation } from '../connection/final-errors.ts'
import { encodeAmendment } from '../conversations/amendments.ts'
import { Emitter } from '../emitter.ts'
import type { ConversationItem, LiveConversation } from '../live/live-api.ts'
import { freshKeyId } from '../sending/message-key.ts'
import { exclusively } from './exclusively.ts'
import type * as api from './outbox-api.ts'
import {
  changesBefore,
  type Entry,
  isRival,
  isSame,
  nextIn,
  readEntries
} from './outbox-entries.ts'
import { idPrefix, withEntries } from './outbox-items.ts'
import { failureOf, OutboxRecords, type StoredRequest } from './outbox-records.ts'
import { type Attempt, apply, isTemporary, promptMs, type Stored, store } from './outbox-steps.ts'

const retryMs = 3_000
/** A tab leaves another tab's new entry to that tab for this long. */
const courtesyMs = 1_000
/** How long `revise` and `remove` still work after a message that has waited was sent. */
const sentMs = 86_400_000
const probeTimeoutMs = 60_000

interface Globals {
  readonly navigator?: { readonly locks?: api.OutboxLocks }
  addEventListener?(type: 'storage', listener: (event: { key: string | null }) => void): void
  removeEventListener?(type: 'storage', listener: (event: { key: string | null }) => void): void
}
const globals = globalThis as Globals

/**
 * Sends a user's messages, uploads, forwards and changes in order, through outages and reloads,
 * and from whichever tab is open: see docs/build/client.md. It closes with its client, and is
 * deleted when the client's access is revoked.
 * @example
 * ```ts
 * const outbox = new SharedOutbox(client, { name: client.uid, storage: localStorage })
 * const id = outbox.add({ kind: 'message', session, content: { text: 'oops' } })
 * outbox.remove(id)
 * ```
 */
export class SharedOutbox {
  readonly #client: BasicClient
  readonly #upload: api.OutboxOptions['upload']
  readonly #locks: api.OutboxLocks | undefined
  readonly #records: OutboxRecords
  readonly #events = new Emitter<api.OutboxEvents>((_, error) => console.error(error))
  readonly #closed = new AbortController()
  readonly #stopWatching: () => void
  /** Includes removed messages. */
  #all: readonly Entry[] = []
  #entries: readonly Entry[] = []
  /** The sessions whose lock this tab holds or waits for. */
  readonly #working = new Set<string>()
  /** This tab's transmissions, by entry id. */
  readonly #attempts = new Map<string, { revision: number; stop: AbortController }>()
  /** This tab's uploads, by file id. */
  readonly #uploads = new Map<string, AbortController>()
  #timer: ReturnType<typeof setTimeout> | undefined
  #isProbing = false

  constructor(client: BasicClient, { name, storage, locks, upload }: api.OutboxOptions) {
    this.#client = client
    this.#upload = upload
    this.#locks = locks ?? (storage && globals.navigator?.locks)
    this.#records = new OutboxRecords(name, storage)
    globals.addEventListener?.('storage', this.#onStorage)
    this.#stopWatching = client.on('state', ({ state, error }) => {
      if (state !== 'closed') this.#update()
      else if (error && isRevocation(error)) this.clear()
      else this.close()
    })
    this.#dropLeftovers()
    this.#read()
    // The application's `upload` may need this object.
    queueMicrotask(() => this.#update())
  }

  /** The waiting and refused entries of all tabs, oldest first. */
  get entries(): readonly api.OutboxEntry[] {
    return this.#entries
  }

  /** The entries, plus the removed messages that may still have to be recalled. */
  get size(): number {
    return this.#all.filter(({ isRemoved, isTried }) => !isRemoved || isTried).length
  }

  /** False if closing this tab would lose entries, because there is no storage or it is full. */
  get isDurable(): boolean {
    return this.#records.isDurable
  }

  /** Returns a function that removes the listener. */
  on<E extends keyof api.OutboxEvents>(
    event: E,
    listener: (value: api.OutboxEvents[E]) => unknown
  ): () => void {
    return this.#events.on(event, listener)
  }

  /**
   * The items of a conversation's snapshot, followed by its messages in the outbox that are not
   * held. The key of such an item is the id of its entry.
   */
  itemsOf(conversation: LiveConversation): readonly ConversationItem[] {
    return withEntries(conversation, this.#entries, this.#client.uid)
  }

  /**
   * Appends a request, and returns its id. A change replaces an unsent one that sets the same
   * state. Throws INVALID_ARGUMENT, BAD_SESSION, BODY_TOO_LARGE, and CANCELLED after `close`.
   */
  add(request: api.OutboxRequest): string {
    if (this.#closed.signal.aborted) throw new RingsetError('CANCELLED', 'the outbox is closed')
    this.#check(request)
    this.#read()
    const id = idPrefix + freshKeyId().toString(36)
    const added = 'msgid' in request ? this.#supersede(request) : request
    this.#records.set('request', id, { ...added, ...this.#lastPlace(), revision: 0 })
    this.#update()
    return id
  }

  /**
   * Changes the text or the files of a message. If the cluster has it by now, it is edited there.
   * Returns false if the message is unknown, or if `files` is given for one that has been tried.
   */
  revise(
    id: string,
    revision: Partial<Pick<Content, 'text' | 'mentions'> & Pick<api.OutboxMessage, 'files'>>
  ): boolean {
    const { files, ...words } = revision
    const request = this.#records.get('request', id)
    const { tried, sent } = this.#records.get('progress', id) ?? {}
    if (files && (tried || sent)) return false
    if (request?.kind === 'message' && !request.isRemoved) {
      const content = { ...request.content, ...words }
      const revised = { ...request, content, files: files ?? request.files }
      this.#check(revised)
      this.#rewrite(id, revised)
      return true
    }
    if (!sent || request || words.text === undefined) return false
    this.add({ kind: 'edit', session: sent.session, msgid: sent.msgid, ...words, text: words.text })
    return true
  }

  /**
   * Removes an entry. A message or a forward that the cluster has stored by now is recalled.
   * Returns false if the entry is unknown, or is a change that may have taken effect.
   */
  remove(id: string): boolean {
    this.#read()
    const entry = this.#entries.find(other => other.id === id)
    const { sent } = this.#records.get('progress', id) ?? {}
    if (!entry) {
      if (sent) this.add({ kind: 'recall', session: sent.session, msgid: sent.msgid })
      return sent !== undefined
    }
    if ('msgid' in entry) {
      if (entry.isTried && !entry.error) return false
      this.#drop(id)
      this.#update()
      return true
    }
    // Leave a mark even if it is not tried here, since another tab may be starting to send it.
    const { session, atMs, revision } = entry
    const content = { text: '' }
    this.#rewrite(id, { kind: 'message', session, atMs, revision, content, isRemoved: true })
    return true
  }

  /** Tries a refused entry again, after the others. An edit then replaces `facts.editedTo`. */
  retry(id: string): void {
    this.#read()
    const { error } = this.#entries.find(entry => entry.id === id) ?? {}
    if (!error) return
    const { editedTo } = error.facts
    const replaces = typeof editedTo === 'string' && { replaces: [editedTo] }
    this.#rewrite(id, { ...this.#records.get('request', id)!, ...this.#lastPlace(), ...replaces })
  }

  /** Stops sending. The entries remain for other tabs, and for the next start. */
  close(): void {
    this.#closed.abort()
    this.#stopWatching()
    globals.removeEventListener?.('storage', this.#onStorage)
    clearTimeout(this.#timer)
    for (const { stop } of this.#attempts.values()) stop.abort()
    for (const stop of this.#uploads.values()) stop.abort()
  }

  /** Closes the outbox, and deletes its entries. Call it with `client.forget`. */
  clear(): void {
    this.close()
    this.#records.clear()
    this.#read()
  }

  /** Rereads the storage. The outbox calls it itself on the `storage` event of a browser. */
  refresh(): void {
    this.#read()
    this.#updateIn(courtesyMs)
  }

  readonly #onStorage = ({ key }: { key: string | null }): void => {
    if (key === null || key.startsWith(this.#records.prefix)) this.refresh()
  }

  get #isConnected(): boolean {
    return !this.#closed.signal.aborted && this.#client.status.state === 'connected'
  }

  #check(request: api.OutboxRequest): void {
    const session = sessionOf('', request?.session, 'add.session')
    if (request.kind === 'message') encodeBody(request.content, 'add.content')
    else if (request.kind === 'forward') sessionOf('', request.original?.session, 'add.original')
    else {
      const given = 'emoji' in request ? request.emoji : 'text' in request ? request.text : ''
      encodeAmendment(request.kind, session, request.msgid, given)
    }
  }

  #lastPlace(): Pick<StoredRequest, 'atMs' | 'isDeferred'> {
    const atMs = Math.max(Date.now(), (this.#all.at(-1)?.atMs ?? 0) + 1)
    return { atMs, isDeferred: !this.#isConnected }
  }

  #rewrite(id: string, request: StoredRequest): void {
    if (this.#closed.signal.aborted) return
    this.#records.set('request', id, { ...request, revision: request.revision + 1 })
    this.#update()
  }

  /** Drops the changes that a new one makes pointless. An edit may replace what they would. */
  #supersede(change: api.OutboxChange): api.OutboxChange {
    const rivals = this.#all.filter(entry => isRival(entry, change))
    const isAwaited = this.#all.some(one => one.kind === 'forward' && isSame(one.original, change))
    for (const { id, error, isTried } of rivals)
      if (error || !(isTried || isAwaited)) this.#drop(id)
    if (change.kind !== 'edit' || !change.replaces) return change
    const texts = rivals.flatMap(one =>
      one.kind === 'edit' ? [...(one.replaces ?? []), one.text] : []
    )
    return { ...change, replaces: [...new Set([...change.replaces, ...texts])] }
  }

  #drop(id: string): void {
    this.#records.set('request', id, undefined)
    this.#records.set('progress', id, undefined)
  }

  /** Deletes the records that no request needs. */
  #dropLeftovers(): void {
    const records = this.#records
    const entries = readEntries(records)
    const files = entries.flatMap(({ uploads }) => uploads.map(({ file }) => file.id))
    for (const id of records.ids('file'))
      if (!files.includes(id)) records.set('file', id, undefined)
    for (const id of records.ids('progress')) {
      const isRecent = Date.now() - (records.get('progress', id)?.sent?.atMs ?? 0) < sentMs
      if (!isRecent && !records.get('request', id)) records.set('progress', id, undefined)
    }
  }

  /** Reads the entries, and stops the work that no longer matches them. */
  #read(): void {
    const before = this.#all
    const known = new Map(before.map(entry => [JSON.stringify(entry), entry]))
    const all = readEntries(this.#records).map(entry => known.get(JSON.stringify(entry)) ?? entry)
    this.#all = all
    for (const [id, { revision, stop }] of this.#attempts) {
      const isWanted = all.some(entry => entry.id === id && entry.revision === revision)
      if (!isWanted || !this.#isConnected) stop.abort()
    }
    for (const [id, stop] of this.#uploads) if (!this.#entryLacking(id)) stop.abort()
    if (all.length === before.length && all.every((entry, i) => entry === before[i])) return
    this.#entries = all.filter(({ isRemoved }) => !isRemoved)
    this.#events.emit('change', this.#entries)
  }

  #updateIn(delayMs: number): void {
    if (this.#closed.signal.aborted) return
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined
      this.#update()
    }, delayMs)
  }

  /** Starts whatever can be done now. */
  #update(): void {
    if (this.#closed.signal.aborted) return
    this.#read()
    for (const { session, uploads } of this.#all) {
      for (const { file } of uploads)
        if (!this.#uploads.has(file.id) && this.#entryLacking(file.id)) void this.#runUpload(file)
      if (this.#working.has(session) || !nextIn(this.#all, session)) continue
      void (this.#isConnected ? this.#runConversation(session) : this.#probe(session))
    }
  }

  /** Keeps a request pending, because a client that has one reconnects before idle clients. */
  async #probe(session: string): Promise<void> {
    if (this.#isProbing) return
    this.#isProbing = true
    const options = { signal: this.#closed.signal, timeoutMs: probeTimeoutMs }
    await this.#client.history(session, { newest: 1 }, options).catch(() => {})
    this.#isProbing = false
    this.#updateIn(retryMs)
  }

  async #runConversation(session: string): Promise<void> {
    let mustPause = false
    this.#working.add(session)
    await exclusively(
      this.#locks,
      this.#records.prefix + session,
      this.#closed.signal,
      async () => {
        while (this.#isConnected && !mustPause) {
          this.#read()
          const entry = nextIn(this.#all, session)
          if (!entry) return
          mustPause = !(await this.#attempt(entry))
          // A forward in another conversation may have waited for it.
          this.#update()
        }
      }
    )
    if (mustPause) await pause(retryMs, this.#closed.signal)
    this.#working.delete(session)
    this.#update()
  }

  /** @returns false after a temporary error */
  async #attempt(entry: Entry): Promise<boolean> {
    const { id, revision } = entry
    const records = this.#records
    const stop = new AbortController()
    const setTried: Attempt['setTried'] = tried => {
      records.set('progress', id, { tried })
      this.#read()
    }
    const attempt = { client: this.#client, records, signal: stop.signal, setTried }
    this.#attempts.set(id, { revision, stop })
    try {
      await this.#carryOut(entry, attempt)
    } catch (error) {
      if (stop.signal.aborted || !this.#isConnected) return true
      if (isTemporary(error)) return false
      const failure = failureOf(error, revision)
      if (entry.isRemoved) this.#drop(id)
      else records.set('progress', id, { ...records.get('progress', id), failure })
      this.#read()
      const failed = this.#entries.find(other => other.id === id && other.error)
      if (failed) this.#events.emit('failed', failed)
    } finally {
      this.#attempts.delete(id)
    }
    return true
  }

  async #carryOut(entry: Entry, attempt: Attempt): Promise<void> {
    // Forwarding the text that the user tried to change needs an explicit retry.
    const [refused] = entry.revision === 0 ? changesBefore(this.#all, entry) : []
    if (refused) throw refused.error
    if (entry.kind === 'message' || entry.kind === 'forward') {
      const { sent } = this.#records.get('progress', entry.id) ?? {}
      if (sent) this.#finish(entry, { msgid: sent.msgid, body: undefined })
      else if (entry.isRemoved && !entry.isTried) this.#drop(entry.id)
      else this.#finish(entry, await store(entry, attempt))
    } else {
      await apply(entry, attempt)
      this.#drop(entry.id)
    }
    this.#dropLeftovers()
    if (!entry.isRemoved) this.#events.emit('done', entry)
  }

  /** Replaces a stored message's entry with the change that the user has made to it meanwhile. */
  #finish({ id, session, atMs }: Entry, { msgid, body }: Stored): void {
    const records = this.#records
    const request = records.get('request', id)
    if (!request) return
    const place = { session, msgid, atMs, revision: 0 }
    if (request.isRemoved) records.set('request', `${id}+`, { kind: 'recall', ...place })
    else if (request.kind === 'message' && request.revision > 0) {
      const { text, mentions } = request.content
      if ((body as Content | undefined)?.text !== text)
        records.set('request', `${id}+`, { kind: 'edit', ...place, text, mentions })
    }
    const hasWaited = request.isDeferred || Date.now() - atMs > promptMs
    if (hasWaited) records.set('progress', id, { sent: { session, msgid, atMs: Date.now() } })
    records.set('request', id, undefined)
  }

  /** The entry that is waiting for this file. */
  #entryLacking(fileId: string): Entry | undefined {
    return this.#all.find(({ uploads }) =>
      uploads.some(({ file, attachment, error }) => file.id === fileId && !attachment && !error)
    )
  }

  /** Keeps the file's lock through an outage, because other tabs may not have its bytes. */
  async #runUpload(file: api.OutboxFile): Promise<void> {
    const stop = new AbortController()
    const { signal } = stop
    const records = this.#records
    this.#uploads.set(file.id, stop)
    await exclusively(this.#locks, `${records.prefix}file ${file.id}`, signal, async () => {
      for (this.#read(); !signal.aborted; this.#read()) {
        const { session } = this.#entryLacking(file.id)!
        const earlier = records.get('file', file.id)?.attachment
        try {
          if (!this.#upload) throw new RingsetError('INVALID_ARGUMENT', 'no `upload` was given')
          const attachment = await this.#upload(file, { session, signal, earlier })
          if (!this.#closed.signal.aborted)
            records.set('file', file.id, { attachment, atMs: Date.now() })
        } catch (error) {
          if (signal.aborted) return
          if (isTemporary(error)) await pause(retryMs, signal)
          else {
            const failure = failureOf(error, this.#entryLacking(file.id)!.revision)
            records.set('file', file.id, { failure })
          }
        }
      }
    })
    this.#uploads.delete(file.id)
    this.#update()
  }
}
