import { counted } from '@ringset/base/counted.ts'
import type { AppendOptions } from '@ringset/sdk/backend/append.ts'
import { allAnswered } from '@ringset/sdk/backend/calls/batches.ts'
import type { LogicClient } from '@ringset/sdk/backend/logic-client.ts'

/** Enough users that some are in moving slots if the scenario moves a tenth of all slots. */
const count = 40
const keyStart = 'an order in the shop at the railway station, number '

/**
 * Bans and message keys from before the faults. The cluster must still have them afterwards, even
 * if their slots have moved to another set.
 */
export class KeptData {
  readonly #uids: readonly string[]
  /** Message → its msgid. */
  readonly #sent = new Map<AppendOptions, number>()

  /** @param prefix the prefix for the names of users who never connect. */
  constructor(prefix: string) {
    this.#uids = Array.from({ length: count }, (_, i) => `${prefix}banned-${i + 1}`)
  }

  /** Stores the bans and keyed messages. Rejects if a cluster request fails. */
  async store(backend: LogicClient): Promise<void> {
    const stored = this.#uids.map(async (uid, i) => {
      const to = this.#uids[(i + 1) % count]!
      const message = { uid, to, body: 'your order', key: `${keyStart}18` }
      await backend.ban(uid)
      this.#sent.set(message, (await backend.append(message)).msgid)
      await backend.append({ ...message, body: 'your next order', key: `${keyStart}19` })
    })
    await Promise.all(stored)
  }

  /** Describes what is missing, and unbans the users. Rejects if a cluster request fails. */
  async lost(backend: LogicClient): Promise<string[]> {
    const users = allAnswered(await backend.lookup(this.#uids))
    const free = users.filter(({ bannedSinceMs }) => bannedSinceMs === 0)
    const repeated = [...this.#sent].map(async ([message, msgid]) => {
      return (await backend.append(message)).msgid === msgid
    })
    const twice = (await Promise.all(repeated)).filter(same => !same)
    await Promise.all(this.#uids.map(uid => backend.unban(uid)))
    const texts: string[] = []
    if (free.length > 0) {
      texts.push(`${counted(free.length, 'user')} of ${count} can connect although banned earlier`)
    }
    if (twice.length > 0) {
      texts.push(`${twice.length} of ${count} messages were stored again when they were retried`)
    }
    return texts
  }
}
