import { callable, fields, integer, oneOf, optional } from '@ringset/protocol/arguments'
import { inboxFilterFields } from '../client-arguments.ts'
import { Emitter } from '../emitter.ts'
import type { InboxOptions, InboxSnapshot, LiveInbox } from './inbox-api.ts'
import { type InboxEnv, OpenInbox, pageSize } from './open-inbox.ts'

const filterFields = fields(inboxFilterFields)
const closed: InboxSnapshot = {
  items: [],
  totals: { conversations: 0, messages: 0, notified: 0 },
  loaded: false,
  loading: false,
  hasMore: false,
  error: undefined
}

/** See `LiveInbox`. */
export class InboxView implements LiveInbox {
  readonly #env: InboxEnv
  readonly #filter: InboxOptions
  readonly #events: Emitter<{ change: InboxSnapshot }>
  #opened: OpenInbox | undefined
  #opening: Promise<void> | undefined
  #snapshot: InboxSnapshot | undefined
  #isEmitDue = false

  /** Throws INVALID_ARGUMENT. */
  constructor(env: InboxEnv, options: unknown) {
    this.#env = env
    this.#filter = filterFields(options, 'inbox.options')
    this.#events = new Emitter(env.onListenerFailure)
  }

  get snapshot(): InboxSnapshot {
    this.#snapshot ??= this.#opened?.snapshot() ?? closed
    return this.#snapshot
  }

  on(event: 'change', listener: (snapshot: InboxSnapshot) => unknown): () => void {
    oneOf(['change'])(event, 'on.event')
    callable()(listener, 'on.listener')
    return this.#events.on(event, listener)
  }

  async open(): Promise<void> {
    if (this.#opened === undefined) {
      this.#opened = new OpenInbox(this.#env, this.#filter, this.#changed, () => {
        this.close()
        void this.open()
      })
      this.#opening = this.#opened.load(pageSize.usual)
    }
    await this.#opening
  }

  async loadMore(limit?: number): Promise<void> {
    const size = optional(integer(1, pageSize.max), pageSize.usual)(limit, 'loadMore.limit')
    await this.#opened?.load(size)
  }

  async reload(): Promise<void> {
    await this.#opened?.retry()
  }

  close(): void {
    this.#opened?.close()
    this.#opened = undefined
    this.#changed()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  readonly #changed = (): void => {
    this.#snapshot = undefined
    if (this.#isEmitDue) return
    this.#isEmitDue = true
    queueMicrotask(() => {
      this.#isEmitDue = false
      if (this.#events.hasListener('change')) this.#events.emit('change', this.snapshot)
    })
  }
}
