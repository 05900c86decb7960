import { batch, computed, effect, signal, untracked } from '@preact/signals'
import {
  type Attachment,
  type BasicClient,
  type Content,
  type MediaDetails,
  type OutboxFile,
  type OutboxOptions,
  RingsetError
} from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { placeKey, sessionOfKey } from '../draft.ts'
import { explanation, isOutage, PageError } from '../explanation.ts'
import type { HeldMessage, Outbox } from '../unsent/outbox.ts'

/** The cluster's limit on files per message. */
const maxFiles = 10
/** After an outage, a draft's upload is retried after this delay or on reconnect. */
const retryMs = 30_000

/** What another tab or a later page load needs to know of a file, besides its bytes. */
export interface FileFacts {
  readonly place: string
  readonly name: string
  readonly type: string
  readonly sizeBytes?: number
  readonly details: MediaDetails
  readonly isOriginal: boolean | undefined
}

export function factsOf({ place, file, sizeBytes, details, isOriginal }: Upload): FileFacts {
  return { place, name: file.name, type: file.type, sizeBytes, details, isOriginal }
}

export function describeFile(id: string, facts: FileFacts): OutboxFile {
  return { id, name: facts.name, details: facts }
}

/** A file that the user has chosen for a message. */
export class Upload {
  readonly id: string = crypto.getRandomValues(new Uint32Array(2)).join('-')
  /** See `placeKey`. */
  readonly place: string
  readonly session: string
  file: File
  readonly sizeBytes: number
  /** Details that are known in advance, for example for a recording. */
  readonly details: MediaDetails
  /** Whether a photo is sent as the original file, with its metadata. */
  readonly isOriginal?: boolean | undefined
  /** Whether it is from another tab or an earlier page load. Its file may then be empty. */
  readonly isRestored?: boolean
  readonly sentBytes = signal(0)
  readonly thumbnail = signal<Blob | undefined>(undefined)
  readonly result = signal<Attachment | undefined>(undefined)
  readonly failure = signal<string | undefined>(undefined)
  readonly cancellation = new AbortController()
  running: Promise<Attachment> | undefined
  retryTimer: ReturnType<typeof setTimeout> | undefined

  constructor(place: string, file: File, details: MediaDetails) {
    this.place = place
    this.session = sessionOfKey(place)
    this.file = file
    this.sizeBytes = file.size
    this.details = details
  }

  static restored(id: string, facts: FileFacts, bytes?: ArrayBuffer): Upload {
    const { place, name, type, details, isOriginal } = facts
    const file = new File(bytes ? [bytes] : [], name, { type })
    const restored = { id, sizeBytes: facts.sizeBytes ?? file.size, isOriginal, isRestored: true }
    return Object.assign(new Upload(place, file, details), restored)
  }
}

/** Lazily loads the upload code. */
export type LoadUploader = () => Promise<{
  upload(client: BasicClient, upload: Upload): Promise<Attachment>
  discard(client: BasicClient, session: string, file: Attachment): Promise<void>
}>

/**
 * The files of all conversations. An upload begins when its file is attached. Once the user sends
 * the message, the outbox decides which tab finishes it.
 */
export class Uploads {
  /** The attachments of unsent drafts. */
  readonly attached = signal<readonly Upload[]>([])
  /** The files of the messages in the outbox. */
  readonly inOutbox = computed(() =>
    this.#outbox.entries.value.flatMap(({ uploads }) => uploads.map(({ file }) => this.of(file)))
  )
  readBytes = async (_id: string): Promise<ArrayBuffer | undefined> => undefined
  readonly #sent = new Map<string, Upload>()
  readonly #client: BasicClient
  readonly #outbox: Outbox
  readonly #loadUploader: LoadUploader
  readonly #stopFollowing: () => void

  constructor(client: BasicClient, outbox: Outbox, loadUploader: LoadUploader) {
    this.#client = client
    this.#outbox = outbox
    this.#loadUploader = loadUploader
    this.#stopFollowing = effect(() => {
      const current = this.inOutbox.value
      untracked(() => this.#follow(current))
    })
  }

  attachedTo(place: string): Upload[] {
    return this.attached.value.filter(upload => upload.place === place)
  }

  /** This tab's state of a file in the outbox. */
  of({ id, details }: OutboxFile): Upload {
    const attached = this.attached.peek().find(upload => upload.id === id)
    const upload = this.#sent.get(id) ?? attached ?? Upload.restored(id, details as FileFacts)
    this.#sent.set(id, upload)
    return upload
  }

  /** Begins to upload the files. Throws a `PageError` if a message cannot hold that many. */
  attach(place: string, files: readonly File[], details: MediaDetails = {}): void {
    const room = Math.max(0, maxFiles - this.attachedTo(place).length)
    const added = files.slice(0, room).map(file => new Upload(place, file, details))
    this.attached.value = [...this.attached.peek(), ...added]
    for (const upload of added) this.begin(upload)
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
  begin(upload: Upload): void {
    const entry = this.#entryOf(upload)
    if (entry?.error) {
      this.#outbox.shared.retry(entry.id)
      return
    }
    this.#run(upload).catch((error: unknown) => {
      if (mayPass(error) && !this.#entryOf(upload))
        upload.retryTimer = setTimeout(() => this.begin(upload), retryMs)
    })
  }

  /** Retries the uploads of drafts that an outage has held up. */
  resume(): void {
    for (const upload of this.attached.peek()) if (upload.retryTimer) this.begin(upload)
  }

  /** Sends the content with the attached files, once they are stored and it is its turn. */
  send(session: string, content: Content): void {
    const uploads = this.attachedTo(placeKey(session, content.thread))
    const files = uploads.map(upload => describeFile(upload.id, factsOf(upload)))
    this.#outbox.shared.add({ kind: 'message', session, content, files })
  }

  /** See `OutboxOptions.upload`. */
  readonly finish: NonNullable<OutboxOptions['upload']> = async (file, { earlier }) => {
    const upload = this.of(file)
    const stored = earlier ?? (file.details as { result?: Attachment }).result
    if (upload.isRestored && upload.file.size === 0) {
      const bytes = await this.readBytes(upload.id)
      if (bytes) upload.file = new File([bytes], file.name, { type: upload.file.type })
    }
    if (stored && upload.file.size === 0) return stored
    if (earlier) upload.result.value = undefined
    return await this.#run(upload).catch((error: unknown) => {
      if (mayPass(error)) throw new RingsetError('UNREACHABLE')
      throw new RingsetError('FILE_STORE_FAILED', undefined, { shown: explanation(error) })
    })
  }

  /** Puts another file in the place of one that has not been sent. */
  replace(old: Upload, upload: Upload): void {
    const entry = this.#entryOf(old)
    batch(() => {
      this.attached.value = this.attached.peek().map(one => (one === old ? upload : one))
      if (!entry) return
      this.#sent.set(upload.id, upload)
      const files = entry.uploads.map(({ file }) =>
        file.id === old.id ? describeFile(upload.id, factsOf(upload)) : file
      )
      this.#outbox.shared.revise(entry.id, { files })
    })
    this.#discard(old)
    this.begin(upload)
  }

  /** @returns the text of a waiting message that has no files left and is therefore not sent */
  remove(upload: Upload): string {
    const entry = this.#entryOf(upload)
    const files = entry?.uploads.flatMap(({ file }) => (file.id === upload.id ? [] : file)) ?? []
    if (entry && files.length === 0) return this.withdraw(entry)
    if (entry && !this.#outbox.shared.revise(entry.id, { files })) return ''
    this.attached.value = this.attached.peek().filter(other => other !== upload)
    this.#discard(upload)
    return ''
  }

  /** Takes back a held message with its files, and returns its text. */
  withdraw(message: HeldMessage): string {
    const uploads = message.uploads.map(({ file }) => this.of(file))
    this.#outbox.shared.remove(message.id)
    if (!message.isTried) for (const upload of uploads) this.#discard(upload)
    return message.kind === 'message' ? message.content.text : ''
  }

  stop(): void {
    this.#stopFollowing()
    for (const { cancellation } of [...this.attached.peek(), ...this.#sent.values()])
      cancellation.abort()
    this.attached.value = []
  }

  /** A file in the outbox leaves its draft, in every tab. One that has left the outbox stops. */
  #follow(current: readonly Upload[]): void {
    const isSent = (upload: Upload): boolean => current.includes(upload)
    if (this.attached.peek().some(isSent))
      this.attached.value = this.attached.peek().filter(upload => !isSent(upload))
    for (const upload of this.#sent.values()) {
      if (isSent(upload)) continue
      upload.cancellation.abort()
      this.#sent.delete(upload.id)
    }
  }

  #entryOf({ id }: Upload): HeldMessage | undefined {
    return this.#outbox.entries
      .peek()
      .find((entry): entry is HeldMessage => entry.uploads.some(({ file }) => file.id === id))
  }

  #run(upload: Upload): Promise<Attachment> {
    clearTimeout(upload.retryTimer)
    upload.retryTimer = undefined
    upload.running ??= this.#upload(upload).finally(() => {
      upload.running = undefined
    })
    return upload.running
  }

  async #upload(upload: Upload): Promise<Attachment> {
    const known = upload.result.peek()
    if (known) return known
    upload.cancellation.signal.throwIfAborted()
    upload.failure.value = undefined
    upload.sentBytes.value = 0
    try {
      if (upload.isRestored && upload.file.size === 0) throw new PageError(t.files.notKept)
      const uploader = await this.#loadUploader().catch(() => {
        throw new PageError(t.common.notLoaded)
      })
      const result = await uploader.upload(this.#client, upload)
      upload.result.value = result
      return result
    } catch (error) {
      upload.failure.value = explanation(error)
      throw error
    }
  }

  #discard(upload: Upload): void {
    upload.cancellation.abort()
    const stored = upload.result.peek()
    // If this fails, the cluster deletes the file later.
    if (stored) {
      this.#loadUploader()
        .then(uploader => uploader.discard(this.#client, upload.session, stored))
        .catch(() => {})
    }
  }
}

function mayPass(error: unknown): boolean {
  return isOutage(error) || explanation(error) === t.common.notLoaded
}
