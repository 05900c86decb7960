import { p2pSession } from '@ringset/protocol'
import type { LogicClient } from '@ringset/sdk/internal/backend'
import { type BasicClient, type Conversation, MemoryStore } from '@ringset/sdk/internal/client'
import { type CheckUsers, isWritten, numberOf, onMessage } from './check-users.ts'
import { listAll } from './reading.ts'

/** Enough conversations to exceed one page of the conversation list or of a user's index. */
const otherCount = 70
/** Messages from one friend: more than one history page. */
export const longConversationMessages = 300
const pageMessages = 100
/** Enough large messages to exceed one page, both in the long conversation and in the list. */
const largeCount = 8

/**
 * A user with many conversations, one of them long. All of it was written before the faults, while
 * the user had no device.
 */
export class ReturningUser {
  readonly #users: CheckUsers
  readonly #uid: string
  readonly #friend: string
  readonly #others: readonly string[]
  readonly #textBytes: number

  /**
   * @param prefix the prefix for user names.
   * @param largeBytes the size of the user's large messages.
   */
  constructor(users: CheckUsers, prefix: string, largeBytes: number) {
    this.#users = users
    this.#textBytes = largeBytes
    this.#uid = `${prefix}returning`
    this.#friend = `${prefix}faithful`
    this.#others = Array.from({ length: otherCount }, (_, i) => `${prefix}other-${i + 1}`)
  }

  /** Writes the user's conversations. Rejects if a cluster request fails. */
  async store(backend: LogicClient): Promise<void> {
    const uid = this.#uid
    const friend = this.#friend
    const write = (from: string, to: string, body: string): Promise<void> =>
      this.#users.append(backend, { uid: from, to, body })
    // A user gets receipts only from those who have replied.
    await write(uid, friend, 'hello')
    const order = { uid: friend, to: uid, key: 'order' }
    await this.#users.append(backend, { ...order, body: '1' })
    // A refused message must not delay later ones.
    await backend.append({ ...order, body: 'another order' }).catch(() => {})
    const others = this.#others.map((other, i) => write(other, uid, this.#text(i)))
    for (let i = 1; i < longConversationMessages; i++)
      others.push(write(friend, uid, this.#text(i)))
    await Promise.all(others)
  }

  /** Returns the text of message `i`. The first `largeCount` texts are large. */
  #text(i: number): string {
    return `${i + 1}`.padEnd(i < largeCount ? this.#textBytes : 0)
  }

  /** Connects and checks the user's first device. Rejects if a cluster request fails. */
  async judge(): Promise<void> {
    const users = this.#users
    const friend = users.lasting(this.#friend)
    const store = new MemoryStore()
    const client = users.lasting(this.#uid, { store })
    const last = 1 + longConversationMessages
    let deliveredTo = 0
    let received = 0
    friend.on('delivered', ({ msgid }) => {
      deliveredTo = msgid
    })
    onMessage(client, message => {
      received++
      users.compare('a returning user gets a different message than was sent', [message])
    })
    await friend.connect()
    await client.connect()
    const expected = last + otherCount
    await users.soon(
      'a returning user has all messages',
      () => received === expected,
      () => `a returning user has ${received} messages instead of ${expected}`
    )
    await users.soon('messages are shown as delivered when their receiver returns', () => {
      return numberOf(deliveredTo) === last
    })
    await friend.send({ to: this.#uid }, 'welcome back')
    await users.soon('a message in a long conversation arrives', () => received > expected)
    await this.#judgeHistory(client, last + 1)
    this.#judgeList(await listAll(client, 2 * otherCount))
    await client.close()
    const { msgid } = await friend.send({ to: this.#uid }, 'until later')
    // With several pages, the receipt for a later page would mask a missing receipt.
    const again = users.lasting(this.#uid, { store })
    const missed: number[] = []
    onMessage(again, message => missed.push(message.msgid))
    await again.connect()
    await users.soon('a message is shown as delivered when its receiver is back', () => {
      return deliveredTo === msgid
    })
    if (`${missed}` !== `${msgid}`) {
      users.wrong.push(`a user who is back gets messages ${missed} instead of ${msgid}`)
    }
    await this.#judgeReceipt(msgid)
    await Promise.all([friend.close(), again.close()])
  }

  /**
   * A browser that the friend opens now must show the receipt, too. A receipt may be late after a
   * leader change, which a busy machine can cause.
   */
  async #judgeReceipt(msgid: number): Promise<void> {
    const browser = this.#users.lasting(this.#friend, { class: 'web' })
    await this.#users.connect(browser)
    const { items } = await browser.conversations()
    const shown = items.find(({ peer }) => peer === this.#uid)?.peerDeliveredTo
    if (shown !== msgid) {
      const results = shown !== undefined && shown < msgid ? this.#users.late : this.#users.wrong
      results.push(`a new browser shows messages up to ${shown} as delivered instead of ${msgid}`)
    }
    await browser.close()
  }

  /** Scrolls up to the first message. */
  async #judgeHistory(client: BasicClient, last: number): Promise<void> {
    const session = p2pSession(this.#uid, this.#friend)
    const shown: number[] = []
    for (let pages = 0; pages * pageMessages < last; pages++) {
      const [before] = shown
      const range =
        before === undefined ? { newest: pageMessages } : { before, limit: pageMessages }
      const { messages } = await client.history(session, range)
      this.#users.compare('scrolling up shows a different message than was sent', messages)
      shown.unshift(...messages.filter(isWritten).map(({ msgid }) => msgid))
    }
    const numbers = shown.map(numberOf)
    if (shown.length === last && numbers.every((number, i) => number === i + 1)) return
    const missing = Array.from({ length: last }, (_, i) => i + 1).find(id => !numbers.includes(id))
    const text = `shows ${shown.length}; ${missing ? `msgid ${missing} is missing` : 'some twice'}`
    this.#users.wrong.push(`scrolling up through ${last} messages ${text}`)
  }

  #judgeList(listed: readonly Conversation[]): void {
    const { wrong } = this.#users
    const peers = new Set(listed.map(({ peer }) => peer))
    const missing = [this.#friend, ...this.#others].filter(peer => !peers.has(peer))
    if (missing.length > 0 || listed.length !== peers.size) {
      const text = `${listed.length} entries, and lacks ${missing.length} conversations`
      wrong.push(`the list of a user with ${1 + otherCount} conversations has ${text}`)
    }
    const unread = listed.find(({ peer }) => peer === this.#friend)?.unread ?? 0
    if (unread !== longConversationMessages + 1) {
      wrong.push(`${unread} messages are unread instead of ${longConversationMessages + 1}`)
    }
  }
}
