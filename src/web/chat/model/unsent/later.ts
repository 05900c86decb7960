/*
 * The user's reminders and scheduled messages. A new one first enters an outbox in the browser's
 * storage, with an idempotency key, and is retried with that key until the cluster has answered. So
 * it survives a reload and an outage, and a lost response cannot schedule it twice.
 */

import { computed, signal } from '@preact/signals'
import {
  type BasicClient,
  type RingsetError,
  randomSecret,
  Schedule,
  type Scheduled
} from '@ringset/sdk/client'
import type { DraftStore } from '../draft.ts'
import { isOutage } from '../explanation.ts'

const keyPrefix = 'later '
const retryMs = 3_000

type NewItem = Pick<Scheduled, 'kind' | 'session' | 'content' | 'about' | 'atMs'>

export interface LaterItem extends Scheduled {
  /** Set while the item is in the outbox: its key in the store, and its idempotency key. */
  readonly key?: string
  /** Set if the user deleted the outbox item, but the cluster may still have to cancel it. */
  readonly isDeleted?: boolean
}

export class Later {
  /** The items that the cluster has not acknowledged, including those that it has refused. */
  readonly outbox = signal<readonly LaterItem[]>([])
  /** All items, the earliest first. */
  readonly items = computed((): LaterItem[] => {
    const deleted = this.outbox.value.filter(item => item.isDeleted)
    const listed = this.#listed.value.filter(({ id }) => !deleted.some(item => item.id === id))
    const unlisted = this.outbox.value.filter(({ id }) => !listed.some(item => item.id === id))
    return [...listed, ...unlisted].sort((a, b) => a.atMs - b.atMs)
  })
  readonly #listed = signal<readonly Scheduled[]>([])
  readonly #schedule: Schedule
  readonly #store: DraftStore
  #queue: Promise<unknown> = Promise.resolve()
  #retry: ReturnType<typeof setTimeout> | undefined
  #isQueued = false
  #isStopped = false

  constructor(client: Pick<BasicClient, 'request' | 'uid'>, store: DraftStore) {
    this.#schedule = new Schedule(client)
    this.#store = store
    this.#readOutbox()
  }

  add(item: NewItem): void {
    const key = keyPrefix + randomSecret()
    this.#save(key, { ...item, key, id: Schedule.idOf(key), state: 'waiting', error: undefined })
    this.refresh()
  }

  /** Like `sync`, in the background. Queued calls are coalesced. */
  refresh(): void {
    if (!this.#isQueued) this.sync().catch(() => {})
  }

  /** Sends the outbox, and reads the list. After a failure, the outbox is retried. */
  sync(): Promise<void> {
    this.#isQueued = true
    return this.#inTurn(async () => {
      this.#isQueued = false
      clearTimeout(this.#retry)
      if (this.#isStopped) return
      try {
        for (const { key } of this.#readOutbox()) {
          const item = this.#stored(key)
          if (item?.isDeleted) await this.#finishDeletion(item)
          else if (item && !item.error) await this.#submit(item)
        }
      } catch (error) {
        this.#retry = setTimeout(() => this.refresh(), retryMs)
        throw error
      }
      this.#listed.value = await this.#schedule.list()
      // The cluster marks an item as done a moment after its message has arrived here.
      const isDue = this.#listed.peek().some(({ atMs, error }) => !error && atMs <= Date.now())
      if (isDue) this.#retry = setTimeout(() => this.refresh(), retryMs)
    })
  }

  /** Changes an item's time or content. Rejects with the errors of `Schedule.change`. */
  async change(item: LaterItem, atMs: number, content = item.content): Promise<void> {
    if (item.key) {
      await this.#inTurn(() => this.#withdraw(item)).finally(() => this.refresh())
      return this.add({ ...item, atMs, content })
    }
    const body = item.kind === 'message' ? content : content.text
    // Send the text only if it was changed here, so that a new time does not overwrite another
    // device's edit.
    const change = { time: { atMs }, ...(content !== item.content && { body }) }
    await this.#schedule.change(item.id, change).finally(() => this.refresh())
  }

  /** Cancels an item. Rejects like `Schedule.cancel`. Outbox items can be cancelled offline. */
  async cancel(item: LaterItem): Promise<void> {
    try {
      if (item.key) this.#save(item.key, { ...item, isDeleted: true })
      else await this.#inTurn(() => this.#withdraw(item))
    } finally {
      this.refresh()
    }
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#retry)
  }

  /** Cancels an item in the cluster, which may have it even if it is still in the outbox. */
  async #withdraw({ id, key }: LaterItem): Promise<void> {
    await this.#schedule.cancel(id).catch((error: RingsetError) => {
      if (error.code !== 'SCHEDULED_NOT_FOUND') throw error
    })
    this.#listed.value = this.#listed.peek().filter(other => other.id !== id)
    if (key) this.#save(key, undefined)
  }

  async #finishDeletion(item: LaterItem): Promise<void> {
    await this.#withdraw(item).catch((error: RingsetError) => {
      if (isOutage(error) || error.code === 'RATE_LIMITED') throw error
      // The conversation or the list then shows its final state.
      this.#save(item.key!, undefined)
    })
  }

  #stored(key: string | undefined): LaterItem | undefined {
    return this.#readOutbox().find(item => item.key === key)
  }

  async #submit({ key, ...item }: LaterItem): Promise<void> {
    const { id, kind, session, content, about, atMs } = item
    try {
      await (kind === 'message'
        ? this.#schedule.send(session, content, { atMs }, { key })
        : this.#schedule.remind({ text: content.text, about }, { atMs }, { key }))
      this.#listed.value = [...this.#listed.peek().filter(other => other.id !== id), item]
      if (!this.#stored(key)?.isDeleted) this.#save(key!, undefined)
    } catch (error) {
      const { code } = error as RingsetError
      if (isOutage(error) || code === 'RATE_LIMITED') throw error
      if (this.#stored(key)?.isDeleted) return
      const reason = code === 'BAD_REQUEST' && atMs < Date.now() ? 'SCHEDULE_MISSED' : code
      this.#save(key!, { ...item, key: key!, state: 'failed', error: reason })
    }
  }

  /** Runs one task at a time, so that a cancellation cannot overtake the submission of its item. */
  #inTurn(task: () => Promise<void>): Promise<void> {
    const result = this.#queue.then(task)
    this.#queue = result.catch(() => {})
    return result
  }

  #save(key: string, item: LaterItem | undefined): void {
    // Do not write after a sign-out, which deletes the store.
    if (this.#isStopped) return
    this.#store.saveDraft(key, item ? JSON.stringify(item) : '')
    this.#readOutbox()
  }

  /** Reloads the outbox from the store, which the user's other tabs also write. */
  #readOutbox(): readonly LaterItem[] {
    const keys = this.#store.sessions().filter(key => key.startsWith(keyPrefix))
    this.outbox.value = keys.flatMap(key => JSON.parse(this.#store.draftOf(key) || '[]'))
    return this.outbox.peek()
  }
}
