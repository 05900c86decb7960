import { batch, signal } from '@preact/signals'
import type { Attachment, BasicClient, Content, MediaDetails, Message } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { placeKey, sessionOfKey } from '../draft.ts'
import { explanation, isOutage, PageError } from '../explanation.ts'

/** The cluster's limit on files per message. */
const maxFiles = 10
/** After an outage, an upload is retried after this delay or on reconnect. */
const retryMs = 30_000
/** The same delay for reading the original of a forward. */
const rereadMs = 3_000

/** A file that the user has chosen for a message. */
export class Upload {
  readonly id = crypto.getRandomValues(new Uint32Array(2)).join('-')
  /** See `placeKey`. */
  readonly place: string
  readonly session: string
  readonly file: File
  /** Details that are known in advance, for example for a recording. */
  readonly details: MediaDetails
  /** Whether a photo is sent as the original file, with its metadata. */
  readonly isOriginal?: boolean | undefined
  /**
   * Whether it was restored from an earlier page load. Its file is empty if the bytes were not
   * kept.
   */
  readonly isRestored?: boolean
  readonly sentBytes = signal(0)
  readonly thumbnail = signal<Blob | undefined>(undefined)
  readonly result = signal<Attachment | undefined>(undefined)
  readonly failure = signal<string | undefined>(undefined)
  readonly cancellation = new AbortController()
  retryTimer: ReturnType<typeof setTimeout> | undefined

  constructor(place: string, file: File, details: MediaDetails) {
    this.place = place
    this.session = sessionOfKey(place)
    this.file = file
    this.details = details
  }
}

/** A sent message that is waiting for its uploads, for its original, or for an earlier message. */
export interface WaitingMessage {
  /** When the user sent it. It orders the messages, and is unique in a tab. */
  readonly atMs: number
  readonly session: string
  readonly content: Content
  readonly uploads: readonly Upload[]
  /** Set for a forward, whose `content` is empty. */
  readonly original?: Original
  /** The notice that is shown once the forward is sent. */
  readonly confirmation?: string
  /** Why the original cannot be forwarded. The message stays until the user withdraws it. */
  readonly failure?: string
}

/** The message to forward. It is read in its turn, so one that was deleted is not delivered. */
export interface Original {
  readonly session: string
  readonly msgid: number
}

export interface Forwarder {
  /** Resolves with undefined in an outage. Rejects if the original is deleted or unreadable. */
  read(original: Original): Promise<Message | undefined>
  /** Must not reject. */
  send(original: Message, forward: WaitingMessage): Promise<unknown>
}

/** Lazily loads the upload code. */
export type LoadUploader = () => Promise<{
  upload(client: BasicClient, upload: Upload): Promise<Attachment>
  discard(client: BasicClient, session: string, file: Attachment): Promise<void>
}>

/** The uploads of all conversations. They continue while another conversation is open. */
export class Uploads {
  /** The attachments of unsent drafts. */
  readonly attached = signal<readonly Upload[]>([])
  readonly waiting = signal<readonly WaitingMessage[]>([])
  isSentElsewhere: (message: WaitingMessage) => boolean = () => false
  forwarder: Forwarder | undefined
  /** The places in which a forward is being sent. */
  readonly #forwarding = new Set<string>()
  readonly #client: BasicClient
  readonly #loadUploader: LoadUploader

  constructor(client: BasicClient, loadUploader: LoadUploader) {
    this.#client = client
    this.#loadUploader = loadUploader
  }

  attachedTo(place: string): Upload[] {
    return this.attached.value.filter(upload => upload.place === place)
  }

  waitingIn(place: string): WaitingMessage[] {
    return this.waiting.value.filter(
      ({ session, content }) => placeKey(session, content.thread) === place
    )
  }

  /** Whether a new message in this place has to wait for an earlier one. */
  isHolding(place: string): boolean {
    return this.#forwarding.has(place) || this.waitingIn(place).some(({ failure }) => !failure)
  }

  /** Begins to upload the files. Throws a `PageError` if a message cannot hold that many. */
  attach(place: string, files: readonly File[], details: MediaDetails = {}): void {
    const room = Math.max(0, maxFiles - this.attachedTo(place).length)
    const added = files.slice(0, room).map(file => new Upload(place, file, details))
    this.attached.value = [...this.attached.peek(), ...added]
    for (const upload of added) void this.begin(upload)
    if (files.length > room) throw new PageError(t.files.tooMany(maxFiles))
  }

  /** Restores the already uploaded attachments of a message that the cluster refused. */
  attachAgain(place: string, files: readonly Attachment[]): void {
    const added = files.map(stored => {
      const upload = new Upload(place, new File([], stored.name), stored)
      upload.result.value = stored
      return upload
    })
    this.attached.value = [...this.attached.peek(), ...added]
  }

  /** Starts an upload, or retries it after a failure. */
  async begin(upload: Upload): Promise<void> {
    clearTimeout(upload.retryTimer)
    upload.retryTimer = undefined
    if (upload.cancellation.signal.aborted) return
    upload.failure.value = undefined
    upload.sentBytes.value = 0
    try {
      upload.result.value = upload.result.peek() ?? (await this.#upload(upload))
    } catch (error) {
      upload.failure.value = explanation(error)
      const mayPass = isOutage(error) || upload.failure.peek() === t.common.notLoaded
      if (mayPass) upload.retryTimer = setTimeout(() => this.begin(upload), retryMs)
    }
    this.sendComplete()
  }

  async #upload(upload: Upload): Promise<Attachment> {
    if (upload.isRestored && upload.file.size === 0) throw new PageError(t.files.notKept)
    const uploader = await this.#loadUploader().catch(() => {
      throw new PageError(t.common.notLoaded)
    })
    return await uploader.upload(this.#client, upload)
  }

  /** Retries the uploads and forwards that an outage has held up. */
  resume(): void {
    for (const upload of this.#all()) if (upload.retryTimer) void this.begin(upload)
    this.sendComplete()
  }

  #all(): Upload[] {
    return [...this.attached.peek(), ...this.waiting.peek().flatMap(message => message.uploads)]
  }

  /** Sends the content with the attached files, once they are stored and it is its turn. */
  send(session: string, content: Content): void {
    const uploads = this.attachedTo(placeKey(session, content.thread))
    this.#enqueue({ session, content, uploads })
  }

  /** Forwards a message after the waiting messages of the conversation. */
  forwardInTurn(original: Original, session: string, confirmation: string): void {
    this.#enqueue({ session, content: { text: '' }, uploads: [], original, confirmation })
  }

  #enqueue(message: Omit<WaitingMessage, 'atMs'>): void {
    const atMs = Math.max(Date.now(), (this.waiting.peek().at(-1)?.atMs ?? 0) + 1)
    batch(() => {
      this.attached.value = this.attached.peek().filter(one => !message.uploads.includes(one))
      this.waiting.value = [...this.waiting.peek(), { atMs, ...message }]
    })
    this.sendComplete()
  }

  /** @returns the text of a waiting message that has no files left and is therefore not sent */
  remove(upload: Upload): string {
    const others = (uploads: readonly Upload[]) => uploads.filter(other => other !== upload)
    const waiting = this.waiting.peek()
    const emptied = waiting.find(({ uploads }) => uploads.length === 1 && uploads[0] === upload)
    this.attached.value = others(this.attached.peek())
    this.waiting.value = waiting
      .filter(message => message !== emptied)
      .map(message => ({ ...message, uploads: others(message.uploads) }))
    upload.cancellation.abort()
    const stored = upload.result.peek()
    // If this fails, the cluster deletes the file later.
    if (stored) {
      this.#loadUploader()
        .then(uploader => uploader.discard(this.#client, upload.session, stored))
        .catch(() => {})
    }
    this.sendComplete()
    return emptied?.content.text ?? ''
  }

  /** Takes back a waiting message, and returns its text. The caller removes its files. */
  withdraw(message: WaitingMessage): string {
    this.waiting.value = this.waiting.peek().filter(other => other !== message)
    return message.content.text
  }

  stop(): void {
    const uploads = this.#all()
    this.attached.value = []
    this.waiting.value = []
    for (const { cancellation } of uploads) cancellation.abort()
  }

  /**
   * Sends the messages whose files are stored, in order within each place. A message with a refused
   * file or original waits for the user, and holds up no others.
   */
  sendComplete(): void {
    const held = new Set(this.#forwarding)
    for (const message of this.waiting.peek()) {
      const { session, content, uploads, original } = message
      const files = uploads.map(({ result }) => result.peek())
      const place = placeKey(session, content.thread)
      if (message.failure) continue
      if (uploads.some(({ failure, retryTimer }) => failure.peek() && !retryTimer)) continue
      if (held.has(place) || !files.every(file => file !== undefined)) {
        held.add(place)
        continue
      }
      if (original) {
        held.add(place)
        if (this.#client.status.state === 'connected') void this.#forward(message, original)
        continue
      }
      if (!this.#take(message)) continue
      // Failures are shown on the message itself.
      this.#client
        .conversation({ session })
        .send({ ...content, files })
        .catch(() => {})
    }
  }

  /** Removes a message from the queue. Returns false if it was withdrawn or sent by another tab. */
  #take(message: WaitingMessage): boolean {
    const waiting = this.waiting.peek()
    const others = waiting.filter(({ content }) => content !== message.content)
    const isDue = others.length < waiting.length && !this.isSentElsewhere(message)
    this.waiting.value = others
    return isDue
  }

  /** A forward stays in the queue, which survives a reload, until its original has been read. */
  async #forward(message: WaitingMessage, original: Original): Promise<void> {
    const forwarder = this.forwarder!
    let mustWait = false
    this.#forwarding.add(message.session)
    try {
      const found = await forwarder.read(original)
      mustWait = !found
      if (found && this.#take(message)) await forwarder.send(found, message)
    } catch (error) {
      const refused = { ...message, failure: explanation(error) }
      if (this.#take(message)) this.waiting.value = [refused, ...this.waiting.peek()]
    }
    this.#forwarding.delete(message.session)
    if (mustWait) setTimeout(() => this.sendComplete(), rereadMs)
    else this.sendComplete()
  }
}
