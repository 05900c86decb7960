/** Tabs with a `SharedOutbox`, their browser, and a model of the cluster. It needs fake timers. */

import { type Prng, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import {
  type BasicClient,
  type Content,
  type OutboxLocks,
  type OutboxStorage,
  type SendOptions,
  SharedOutbox
} from '@ringset/sdk/client'
import { unlessAborted } from '../../src/sdk/client/promises.ts'

export interface ModelMessage {
  readonly msgid: number
  readonly key: string
  /** The content as it was first stored. */
  readonly sent: Content
  content: Content
  recalled: boolean
  readonly reactions: Set<string>
}

type Link = 'up' | 'down' | 'loses requests' | 'loses responses'

export class OutboxWorld {
  readonly tabs = new Set<Tab>()
  readonly values = new Map<string, string>()
  /** The text of every message that a tab has put on the network. */
  readonly transmitted: string[] = []
  /** Each stored message's key, and each new reaction, as `SESSION WHAT`. */
  readonly effects: string[] = []
  /** While a file's name is in here, its upload makes no progress. */
  readonly slowFiles = new Set<string>()
  link: Link = 'up'
  readonly random: Prng
  readonly #sessions = new Map<string, ModelMessage[]>()
  readonly #holders = new Map<string, Promise<unknown>>()

  constructor(random: Prng) {
    this.random = random
  }

  messagesOf(session: string): ModelMessage[] {
    return this.#sessions.getOrInsert(session, [])
  }

  openTab(): Tab {
    const tab = new Tab(this)
    this.tabs.add(tab)
    return tab
  }

  setLink(link: Link): void {
    this.link = link
    for (const tab of this.tabs) tab.setState(link === 'down' ? 'connecting' : 'connected')
  }

  append(session: string, key: string, content: Content) {
    const messages = this.messagesOf(session)
    const known = messages.find(message => message.key === key)
    if (known && !known.recalled && JSON.stringify(known.sent) !== JSON.stringify(content))
      throw new RingsetError('MESSAGE_ID_REUSED')
    if (known) return { msgid: known.msgid, duplicate: true }
    if (content.text.startsWith('forbidden')) throw new RingsetError('MESSAGE_REFUSED')
    const msgid = messages.length + 1
    messages.push({ msgid, key, sent: content, content, recalled: false, reactions: new Set() })
    this.effects.push(`${session} ${key}`)
    return { msgid, duplicate: false }
  }

  /** Web Locks. A closed tab loses its locks. */
  locksOf(closed: AbortSignal): OutboxLocks {
    return {
      request: async (name, { ifAvailable, signal }, work) => {
        await pause(this.random.below(5))
        if (ifAvailable && this.#holders.has(name)) return await work(null)
        while (this.#holders.has(name)) await unlessAborted(this.#holders.get(name)!, signal)
        const held = unlessAborted(work({}), closed).catch(() => {})
        this.#holders.set(
          name,
          held.then(() => this.#holders.delete(name))
        )
        return await held
      }
    }
  }
}

export class Tab {
  readonly outbox: SharedOutbox
  status = { state: 'connecting' }
  readonly #world: OutboxWorld
  readonly #closed = new AbortController()
  #onState = (_: object): void => {}

  constructor(world: OutboxWorld) {
    this.#world = world
    if (world.link !== 'down') this.status = { state: 'connected' }
    this.outbox = new SharedOutbox(this as unknown as BasicClient, {
      name: 'ann',
      storage: this.#storage(),
      locks: world.locksOf(this.#closed.signal),
      upload: async ({ name }, { signal }) => {
        do await pause(world.random.below(2_000), signal)
        while (world.slowFiles.has(name) && !signal.aborted)
        if (world.link !== 'up' || signal.aborted) throw new RingsetError('UNREACHABLE')
        // Each upload gets a new id.
        const id = world.random.u32().toString(16).padStart(32, '0')
        return { id, name, type: 'text/plain', sizeBytes: 1 }
      }
    })
  }

  /** Ends the tab at once: it writes nothing more. */
  close(): void {
    this.#world.tabs.delete(this)
    this.#closed.abort()
    this.outbox.close()
  }

  setState(state: string, error?: RingsetError): void {
    if (state === this.status.state) return
    this.status = { state }
    this.#onState({ state, error })
  }

  // The part of `BasicClient` that the outbox uses.
  readonly uid = 'ann'

  on(_: 'state', listener: (status: object) => void): () => void {
    this.#onState = listener
    return () => {}
  }

  history(session: string, { from }: { from?: number }, { signal }: SendOptions) {
    return this.#request(signal, () => {
      const found = this.#world.messagesOf(session).filter(({ msgid }) => msgid === from)
      return { messages: found.map(one => ({ ...one, type: 'text', from: 'ann', atMs: 1 })) }
    })
  }

  async request(): Promise<object> {
    return { id: this.#world.random.u32().toString(16).padStart(32, '0') }
  }

  conversation({ session }: { session: string }) {
    const world = this.#world
    const amend = (msgid: number, { signal }: SendOptions, change: (one: ModelMessage) => void) =>
      this.#request(signal, () => change(world.messagesOf(session)[msgid - 1]!))
    return {
      send: (content: Content, { key, signal }: SendOptions) => {
        world.transmitted.push(content.text)
        // A message may arrive long after its sender has given up.
        const delayMs = world.random.below(10) === 0 ? 5_000 : world.random.below(50)
        return this.#request(signal, () => world.append(session, key!, content), delayMs)
      },
      edit: (msgid: number, content: Content, options: SendOptions) =>
        amend(msgid, options, message => {
          if (content.text.startsWith('forbidden')) throw new RingsetError('MESSAGE_REFUSED')
          message.content = content
        }),
      recall: (msgid: number, options: SendOptions) =>
        amend(msgid, options, message => {
          message.recalled = true
        }),
      react: (msgid: number, emoji: string, options: SendOptions) =>
        amend(msgid, options, ({ reactions }) => {
          if (!reactions.has(emoji)) world.effects.push(`${session} ${emoji}`)
          reactions.add(emoji)
        })
    }
  }

  #request<T>(signal: AbortSignal | undefined, effect: () => T, delayMs = 0): Promise<T> {
    const { link, random } = this.#world
    const exchange = async (): Promise<T> => {
      if (delayMs > 0) await pause(delayMs)
      const isDelivered = link === 'up' || link === 'loses responses'
      const [result] = isDelivered ? await Promise.allSettled([Promise.try(effect)]) : []
      await pause(link === 'up' ? random.below(50) : 10_000)
      if (link !== 'up') throw new RingsetError('TIMEOUT')
      if (result!.status === 'rejected') throw result!.reason
      return result!.value
    }
    const answer = exchange()
    answer.catch(() => {})
    return unlessAborted(answer, signal)
  }

  #storage(): OutboxStorage {
    const { values, tabs, random } = this.#world
    const write = (change: () => unknown): void => {
      if (this.#closed.signal.aborted) return
      change()
      for (const tab of tabs)
        if (tab !== this) setTimeout(() => tab.outbox.refresh(), random.below(200))
    }
    return {
      get length() {
        return values.size
      },
      key: index => [...values.keys()][index] ?? null,
      getItem: key => values.get(key) ?? null,
      setItem: (key, value) => write(() => values.set(key, value)),
      removeItem: key => write(() => values.delete(key))
    }
  }
}
