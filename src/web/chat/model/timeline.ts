import { computed, type ReadonlySignal, signal } from '@preact/signals'
import type { BasicClient, Message, MessageType, RingsetError } from 'ringset/client'
import type { Outbox } from './outbox.ts'

/** A message as the page shows it: stored in the session, or not sent yet. */
export interface ShownMessage {
  /** The same before and after the message is stored, so that its element remains. */
  readonly key: string
  readonly own: boolean
  readonly type: MessageType
  readonly text: string
  readonly atMs: number
  /** Undefined until the cluster has stored the message. */
  readonly msgid: number | undefined
  /** Why the message was not sent. */
  readonly error: RingsetError | undefined
}

type StoredMessage = ShownMessage & { readonly msgid: number }

const pageSize = 50
/** Unread messages are loaded at once up to this number, so that the user can start with them. */
const maxUnread = 250
/** Older messages are dropped above this number, and read again when they are needed. */
const maxKept = 1_000

/** The messages of the open conversation: the newest ones, and older ones on request. */
export class Timeline {
  readonly session: string
  readonly messages: ReadonlySignal<readonly ShownMessage[]>
  /** False until the newest messages are known. */
  readonly loaded = signal(false)
  readonly failed = signal(false)
  readonly hasOlder = signal(false)
  readonly #stored = signal<readonly StoredMessage[]>([])
  readonly #client: BasicClient
  readonly #uid: string
  readonly #firstPageSize: number
  readonly #closed = new AbortController()
  #reading: Promise<void> | undefined

  /** @param unread messages after the user's read position */
  constructor(client: BasicClient, uid: string, session: string, outbox: Outbox, unread = 0) {
    this.#client = client
    this.#uid = uid
    this.#firstPageSize = pageSize + (unread <= maxUnread ? unread : 0)
    this.session = session
    this.messages = computed(() => {
      const stored = this.#stored.value
      const known = new Set(stored.map(({ key }) => key))
      const latest = stored.at(-1)?.msgid ?? 0
      const others = outbox
        .of(session)
        .filter(({ key, msgid }) => !known.has(key) && (msgid === undefined || msgid > latest))
      return [...stored, ...others]
    })
  }

  /** The newest stored msgid, or 0. */
  get latest(): number {
    return this.#stored.value.at(-1)?.msgid ?? 0
  }

  loadNewest(): Promise<void> {
    return this.#read(async signal => {
      const page = await this.#client.history(
        this.session,
        { newest: this.#firstPageSize },
        { signal }
      )
      this.#add(page.messages)
      this.hasOlder.value = (page.messages[0]?.msgid ?? 0) > page.first
      this.loaded.value = true
    })
  }

  loadOlder(): Promise<void> {
    const before = this.#stored.value[0]?.msgid
    if (before === undefined || !this.hasOlder.value) return Promise.resolve()
    return this.#read(async signal => {
      const range = { before, limit: pageSize }
      const page = await this.#client.history(this.session, range, { signal })
      this.#add(page.messages)
      this.hasOlder.value = page.messages.length > 0 && page.messages[0]!.msgid > page.first
    })
  }

  /** Adds a message of the `message` event. */
  receive(message: Message): void {
    const { latest } = this
    this.#add([message])
    const follows = message.msgid <= latest + 1 || message.type === 'break'
    if (this.loaded.value && !follows) void this.#fillGap(latest + 1)
  }

  /** Called while the newest messages are visible. */
  trim(): void {
    if (this.#stored.value.length <= maxKept) return
    this.#stored.value = this.#stored.value.slice(-pageSize)
    this.hasOlder.value = true
  }

  close(): void {
    this.#closed.abort()
  }

  #fillGap(from: number): Promise<void> {
    return this.#read(async signal => {
      const page = await this.#client.history(this.session, { from }, { signal })
      this.#add(page.messages)
    })
  }

  /** One request at a time. */
  #read(request: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.#reading ??= request(this.#closed.signal)
      .then(
        () => {
          this.failed.value = false
        },
        () => {
          this.failed.value = !this.#closed.signal.aborted
        }
      )
      .finally(() => {
        this.#reading = undefined
      })
    return this.#reading
  }

  #add(messages: readonly Message[]): void {
    const merged = new Map(this.#stored.value.map(message => [message.msgid, message]))
    for (const message of messages) merged.set(message.msgid, shown(message, this.#uid))
    this.#stored.value = [...merged.values()].sort((a, b) => a.msgid - b.msgid)
  }
}

function shown(message: Message, uid: string): StoredMessage {
  const { deviceId, clientMsgId, type, text, atMs, msgid } = message
  const own = message.from === uid
  return { key: `${deviceId} ${clientMsgId}`, own, type, text, atMs, msgid, error: undefined }
}
