import { signal } from '@preact/signals'
import type {
  BasicClient,
  Message,
  OutgoingMessage,
  OutgoingStatus,
  RingsetError
} from 'ringset/client'
import type { ShownMessage } from './rows.ts'

/** Failed messages that are kept. The oldest ones are dropped first. */
const maxFailed = 100

interface Entry {
  readonly message: OutgoingMessage
  /** Set once the cluster has stored the message. */
  readonly msgid?: number | undefined
  readonly error?: RingsetError | undefined
}

/**
 * Own messages from the call of `send` until their `message` event, and messages that failed. A
 * failed message is repeated with its idempotency key, so the session contains it at most once.
 */
export class Outbox {
  readonly #client: BasicClient
  readonly #entries = signal<ReadonlyMap<string, Entry>>(new Map())

  constructor(client: BasicClient) {
    this.#client = client
    this.#restore()
    client.on('state', () => this.#restore())
    client.on('outgoing', status => this.#onStatus(status))
    client.on('message', message => this.#onMessage(message))
  }

  /** Messages that the cluster has not stored yet. */
  get waiting(): number {
    let waiting = 0
    for (const { msgid, error } of this.#entries.value.values()) {
      if (msgid === undefined && !error) waiting++
    }
    return waiting
  }

  get failed(): number {
    return [...this.#entries.value.values()].filter(({ error }) => error).length
  }

  of(session: string): ShownMessage[] {
    return [...this.#entries.value]
      .filter(([, { message }]) => message.session === session)
      .map(([key, { message, msgid, error }]) => {
        const { type, text, atMs } = message
        return { key, own: true, type, text, atMs, msgid, error }
      })
  }

  send(session: string, text: string, key: string = randomKey()): void {
    // The outbox learns the result from the `outgoing` event.
    this.#client.send({ session }, text, { key }).catch(() => {})
  }

  sendAgain(key: string): void {
    const entry = this.#entries.value.get(key)
    if (!entry?.error) return
    this.#remove(key)
    this.send(entry.message.session, entry.message.text, entry.message.key)
  }

  discard(key: string): void {
    const entry = this.#entries.value.get(key)
    if (entry?.error) this.#remove(key)
  }

  /** Adds the messages of an earlier run, which the client knows once it has opened its store. */
  #restore(): void {
    const { outgoing } = this.#client
    if (outgoing.every(message => this.#entries.peek().has(this.#keyOf(message)))) return
    const restored = outgoing.map(message => [this.#keyOf(message), { message }] as const)
    this.#entries.value = new Map([...restored, ...this.#entries.peek()])
  }

  #onStatus({ message, state, sent, error }: OutgoingStatus): void {
    const key = this.#keyOf(message)
    const entries = new Map(this.#entries.value)
    // The `message` event may be the first of the two.
    if (state === 'sent' && !entries.has(key)) return
    entries.set(key, { message, msgid: sent?.msgid, error })
    const failed = [...entries].filter(([, entry]) => entry.error)
    for (const [key] of failed.slice(0, -maxFailed)) entries.delete(key)
    this.#entries.value = entries
  }

  /** Also removes repeated messages that had arrived long before. */
  #onMessage(received: Message): void {
    this.#remove(this.#keyOf(received))
    for (const [key, { message, msgid }] of this.#entries.value) {
      const isOlder = msgid !== undefined && msgid <= received.msgid
      if (message.session === received.session && isOlder) this.#remove(key)
    }
  }

  #remove(key: string): void {
    if (!this.#entries.value.has(key)) return
    const entries = new Map(this.#entries.value)
    entries.delete(key)
    this.#entries.value = entries
  }

  #keyOf({ clientMsgId, deviceId }: { clientMsgId: number; deviceId?: string }): string {
    return `${deviceId ?? this.#client.deviceId} ${clientMsgId}`
  }
}

/** `crypto.randomUUID` does not exist on a page that was loaded by plain HTTP. */
function randomKey(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-')
}
