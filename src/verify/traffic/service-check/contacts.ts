import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { BasicClient } from '@ringset/sdk/internal/client'
import { connectPatiently } from '../driver.ts'
import { type CheckUsers, onMessage, promptMs } from './check-users.ts'

interface Contact {
  readonly client: BasicClient
  /** The other users that this client shows as online. */
  readonly online: Set<string>
}

/** Users of different sets. Each watches the presence of all others, from before the faults. */
export class Contacts {
  readonly #users: CheckUsers
  readonly #uids: readonly string[]
  #contacts: readonly Contact[] = []

  /** @param uids at least three users, so that each watches more than one other user. */
  constructor(users: CheckUsers, uids: readonly string[]) {
    this.#users = users
    this.#uids = uids
  }

  /** Makes the users contacts of each other. Rejects if a cluster request fails. */
  async meet(backend: LogicClient): Promise<void> {
    const othersOf = (uid: string): string[] => this.#uids.filter(other => other !== uid)
    // Exchange messages first, because users see the presence only of those who have written to
    // them.
    const messages = this.#uids.flatMap(to => {
      return othersOf(to).map(uid => backend.append({ uid, to, body: 'hello' }))
    })
    await Promise.all(messages)
    this.#contacts = this.#uids.map(uid => {
      const client = this.#users.lasting(uid)
      const shown = new Set<string>()
      client.on('presence', ({ uid: other, online }) => {
        if (online) shown.add(other)
        else shown.delete(other)
      })
      // A gateway also learns contacts from the messages that it pushes. Wait for those messages
      // before watching, so that only the set's response is tested.
      const awaited = new Set(othersOf(uid))
      onMessage(client, ({ from }) => {
        if (awaited.delete(from) && awaited.size === 0) client.watchPresence(othersOf(uid))
      })
      void connectPatiently(client)
      return { client, online: shown }
    })
  }

  /**
   * Checks that each user sees the others online, then hidden, and then online again. A gateway
   * that has stopped polling could show a single change by chance.
   */
  async judge(): Promise<void> {
    for (const { client } of this.#contacts) client.reconnect()
    await this.#show(true, 'contacts from before the faults are shown as online')
    await this.#hide(true)
    await this.#show(false, 'contacts who hide their presence are shown as offline')
    await this.#hide(false)
    await this.#show(true, 'contacts who no longer hide their presence are shown as online')
  }

  async #hide(hidden: boolean): Promise<void> {
    const timeoutMs = promptMs
    await Promise.all(
      this.#contacts.map(({ client }) => client.showPresence(!hidden, { timeoutMs }))
    )
  }

  async #show(online: boolean, what: string): Promise<void> {
    const expected = online ? this.#uids.length - 1 : 0
    await this.#users.soon(what, () =>
      this.#contacts.every(contact => contact.online.size === expected)
    )
  }
}
