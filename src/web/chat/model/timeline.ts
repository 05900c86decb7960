import { batch, computed, type ReadonlySignal, signal } from '@preact/signals'
import type { BasicClient, History, Message } from 'ringset/client'
import type { Outbox } from './outbox.ts'
import type { ShownMessage } from './rows.ts'

type StoredMessage = ShownMessage & { readonly msgid: number }
type Request = (signal: AbortSignal) => Promise<void>

interface TimelineOptions {
  readonly client: BasicClient
  readonly uid: string
  readonly session: string
  readonly outbox: Outbox
  /** Finds the msgid after which unread messages may follow. Undefined if it is unknown. */
  readonly findReadPosition: (signal: AbortSignal) => Promise<number | undefined>
}

const pageSize = 50
/** Above this number, messages far from the visible ones are dropped, and read again on request. */
const maxKept = 1_000
const retryDelayMs = 2_000
/** A message counts as recent for this time after its arrival. */
const recentMs = 1_000

/**
 * The messages of the open conversation: a range without gaps. It begins around the first unread
 * message, and grows in both directions on request. A failed request is repeated.
 */
export class Timeline {
  readonly session: string
  readonly messages: ReadonlySignal<readonly ShownMessage[]>
  /** False until the first range is known. */
  readonly loaded = signal(false)
  readonly isReading = signal(false)
  readonly failed = signal(false)
  readonly hasOlder = signal(false)
  readonly hasNewer = computed(() => this.loaded.value && this.#newestMsgid.value > this.latest)
  /** The line "New messages" follows this msgid. */
  readonly unreadAfter = signal<number | undefined>(undefined)
  readonly #stored = signal<readonly StoredMessage[]>([])
  /** The newest known msgid of the session. It may be beyond the range. */
  readonly #newestMsgid = signal(0)
  readonly #options: TimelineOptions
  readonly #closed = new AbortController()
  /** Recent messages of the other user, the oldest first. */
  #arrivals: { readonly msgid: number; readonly atMs: number }[] = []
  #reading: Promise<void> | undefined
  #failedRequest: Request | undefined
  #retryTimer: ReturnType<typeof setTimeout> | undefined

  constructor(options: TimelineOptions) {
    const { session, outbox } = options
    this.#options = options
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

  /** The last msgid of the range, or 0. */
  get latest(): number {
    return this.#stored.value.at(-1)?.msgid ?? 0
  }

  /** The msgid of the oldest message of the other user that has only just arrived. */
  get firstRecent(): number | undefined {
    return this.#arrivals.find(isRecent)?.msgid
  }

  /** The user has skipped the recent messages. */
  forgetRecent(): void {
    this.#arrivals = []
  }

  /** Loads the messages around the first unread one, or else the newest ones. */
  load(): Promise<void> {
    const { client, findReadPosition } = this.#options
    return this.#read(async signal => {
      const newest = await client.history(this.session, { newest: pageSize }, { signal })
      const readTo = newest.latest === 0 ? undefined : await findReadPosition(signal)
      if (readTo === undefined || readTo >= newest.latest) return this.#replace(newest)
      if (!beginsLater(newest) || newest.messages[0]!.msgid <= readTo) {
        return this.#replace(newest, readTo)
      }
      const [read, unread] = await Promise.all([
        client.history(this.session, { before: readTo + 1, limit: pageSize }, { signal }),
        client.history(this.session, { from: readTo + 1, limit: pageSize }, { signal })
      ])
      // A page from a copy may end early.
      const earlier = read.latest >= readTo ? read.messages : []
      this.#replace({ ...unread, messages: [...earlier, ...unread.messages] }, readTo)
    })
  }

  /** Skips the messages between the range and the newest ones. */
  async loadNewest(): Promise<void> {
    while (this.#reading) await this.#reading
    if (!this.hasNewer.peek()) return
    await this.#read(async signal => {
      const range = { newest: pageSize }
      this.#replace(await this.#options.client.history(this.session, range, { signal }))
    })
  }

  loadOlder(): Promise<void> {
    const before = this.#stored.value[0]?.msgid
    if (before === undefined || !this.hasOlder.value) return Promise.resolve()
    return this.#read(async signal => {
      const range = { before, limit: pageSize }
      const page = await this.#options.client.history(this.session, range, { signal })
      // The range was trimmed meanwhile.
      if (this.#stored.value[0]?.msgid !== before) return
      if (page.latest < before) throw new Error('the page comes from a copy that lacks messages')
      batch(() => {
        this.#stored.value = [...this.#shown(page.messages), ...this.#stored.value].slice(
          0,
          maxKept
        )
        this.hasOlder.value = beginsLater(page)
      })
    })
  }

  loadNewer(): Promise<void> {
    if (!this.hasNewer.value) return Promise.resolve()
    return this.#read(async signal => {
      const range = { from: this.latest + 1, limit: pageSize }
      const page = await this.#options.client.history(this.session, range, { signal })
      batch(() => {
        this.#append(page.messages)
        if (this.#stored.value.length > maxKept) this.#keepLast(maxKept)
      })
      if (this.latest < range.from)
        throw new Error('the page comes from a copy that lacks messages')
    })
  }

  /** Repeats the request that has failed, without waiting for the delay. */
  async retry(): Promise<void> {
    if (this.#failedRequest) await this.#read(this.#failedRequest)
  }

  /** Adds a message of the `message` event, if it continues the range. */
  receive(message: Message): void {
    const hadNewer = this.hasNewer.value
    const previous = message.type === 'break' ? Number(message.text) : message.msgid - 1
    const fits = this.#stored.value.length <= maxKept
    const isFirst = !this.loaded.value && this.latest === 0
    if (fits && !hadNewer && message.msgid > this.latest && message.from !== this.#options.uid) {
      const arrival = { msgid: message.msgid, atMs: performance.now() }
      this.#arrivals = [...this.#arrivals.filter(isRecent), arrival].slice(0, maxKept)
    }
    batch(() => {
      this.#newestMsgid.value = Math.max(this.#newestMsgid.value, message.msgid)
      if (fits && (isFirst || previous <= this.latest)) this.#append([message])
    })
    if (fits && !hadNewer) void this.loadNewer()
  }

  /** Called while the newest messages are visible. */
  trim(): void {
    if (this.#stored.value.length > maxKept / 2) this.#keepLast(pageSize)
  }

  close(): void {
    this.#closed.abort()
    clearTimeout(this.#retryTimer)
  }

  /** One request at a time. */
  #read(request: Request): Promise<void> {
    const finish = (failedRequest: Request | undefined): void => {
      this.#reading = undefined
      clearTimeout(this.#retryTimer)
      if (this.#closed.signal.aborted) return
      this.#failedRequest = failedRequest
      this.failed.value = failedRequest !== undefined
      this.isReading.value = false
      if (failedRequest) this.#retryTimer = setTimeout(() => this.retry(), retryDelayMs)
    }
    this.#reading ??= request(this.#closed.signal).then(
      () => finish(undefined),
      () => finish(request)
    )
    this.isReading.value = true
    return this.#reading
  }

  #replace(page: History, unreadAfter?: number): void {
    // Messages that have arrived during the request remain if they continue the page.
    const last = page.messages.at(-1)?.msgid ?? 0
    const later = this.#stored.value.filter(({ msgid }) => msgid > last)
    batch(() => {
      const kept = later[0]?.msgid === last + 1 ? later : []
      this.#stored.value = [...this.#shown(page.messages), ...kept]
      const latest = page.messages.length > 0 ? page.latest : 0
      this.#newestMsgid.value = Math.max(this.#newestMsgid.value, latest)
      this.hasOlder.value = beginsLater(page)
      this.unreadAfter.value = unreadAfter
      this.loaded.value = true
    })
  }

  #append(messages: readonly Message[]): void {
    const added = this.#shown(messages.filter(({ msgid }) => msgid > this.latest))
    if (added.length > 0) this.#stored.value = [...this.#stored.value, ...added]
  }

  #keepLast(count: number): void {
    const kept = this.#stored.value.slice(-count)
    batch(() => {
      this.#stored.value = kept
      this.hasOlder.value = true
      if (kept[0]!.msgid > (this.unreadAfter.value ?? 0)) this.unreadAfter.value = undefined
    })
  }

  #shown(messages: readonly Message[]): StoredMessage[] {
    return messages.map(({ from, deviceId, clientMsgId, type, text, atMs, msgid }) => {
      const own = from === this.#options.uid
      return { key: `${deviceId} ${clientMsgId}`, own, type, text, atMs, msgid, error: undefined }
    })
  }
}

function isRecent({ atMs }: { readonly atMs: number }): boolean {
  return performance.now() - atMs < recentMs
}

/** True if the session has messages before those of the page. */
function beginsLater({ messages, first }: History): boolean {
  return (messages[0]?.msgid ?? 0) > first
}
