import { p2pSession } from '@ringset/protocol/session.ts'
import type { LogicClient } from '@ringset/sdk/backend/logic-client.ts'
import type { BasicClient } from '@ringset/sdk/client/api.ts'
import { type CheckUsers, numberOf } from './check-users.ts'

/** Enough users that some are in moving slots if the scenario moves a tenth of all slots. */
const count = 40
const received = 3
const readTo = 1

interface Reader {
  readonly uid: string
  /**
   * A user in the same set. When the reader moves, the next set has no copy of the session yet, and
   * must take over the counts.
   */
  readonly friend: string
}

/**
 * Users who read a part of their messages and hide their presence before the faults. They are
 * offline until the end.
 */
export class KeptStates {
  readonly #users: CheckUsers
  readonly #readers: readonly Reader[]
  /** The readers who reached the expected read state before the faults. */
  readonly #ready = new Set<Reader>()

  constructor(users: CheckUsers, prefix: string, setOf: (uid: string) => string) {
    this.#users = users
    const uids = Array.from({ length: count }, (_, i) => `${prefix}reader-${i + 1}`)
    this.#readers = uids.flatMap(uid => {
      const near = uids.filter(other => setOf(other) === setOf(uid))
      // Require three readers, since two would be each other's friend and share a session.
      if (near.length < 3) return []
      return [{ uid, friend: near[(near.indexOf(uid) + 1) % near.length]! }]
    })
  }

  /** Sets up the users' states. Rejects if a cluster request fails. */
  async store(backend: LogicClient): Promise<void> {
    await this.#each(this.#readers, async (client, reader) => {
      const { uid, friend } = reader
      const msgids: number[] = []
      for (let i = 0; i < received; i++) {
        msgids.push((await backend.append({ uid: friend, to: uid, body: 'hello' })).msgid)
      }
      client.markRead(p2pSession(uid, friend), msgids[readTo - 1]!)
      await client.showPresence(false)
      await this.#users.soon('messages are marked as read', async () => {
        if (await isKept(client, friend)) this.#ready.add(reader)
        return this.#ready.has(reader)
      })
    })
  }

  /** Checks that the states survived. Rejects if a cluster request fails. */
  async judge(): Promise<void> {
    let unread = 0
    let shown = 0
    await this.#each([...this.#ready], async (client, { friend }) => {
      if (!(await isKept(client, friend))) unread++
      if (await this.#isVisible(client, friend)) shown++
    })
    const { wrong } = this.#users
    const all = this.#ready.size
    if (unread > 0) {
      wrong.push(`${unread} of ${all} users have different unread messages than at the start`)
    }
    if (shown > 0) wrong.push(`${shown} of ${all} users hid their presence, and no longer do`)
  }

  async #isVisible(client: BasicClient, friend: string): Promise<boolean> {
    const known: boolean[] = []
    client.on('visibility', ({ visible }) => known.push(visible))
    client.watchPresence([friend])
    await this.#users.soon('users see whether their presence is hidden', () => known.length > 0)
    return known[0] === true
  }

  async #each(
    readers: readonly Reader[],
    work: (client: BasicClient, reader: Reader) => Promise<void>
  ): Promise<void> {
    const all = readers.map(async reader => {
      const client = this.#users.lasting(reader.uid)
      await client.connect()
      await work(client, reader)
      await client.close()
    })
    await Promise.all(all)
  }
}

async function isKept(client: BasicClient, friend: string): Promise<boolean> {
  const { items } = await client.conversations()
  const found = items.find(({ peer }) => peer === friend)
  return found?.unread === received - readTo && numberOf(found.readTo) === readTo
}
