import type { LogicClient } from '@ringset/sdk/internal/backend'
import type { CheckUsers } from './check-users.ts'

/** The text of the messages that nobody reads, and that the fault `damageRow` may thus change. */
export const spareText = 'a spare message of a drill'

/** Stores a spare message in the set of each user. Rejects if a cluster request fails. */
export async function storeSpareMessages(
  users: CheckUsers,
  backend: LogicClient,
  uids: readonly string[]
): Promise<void> {
  await Promise.all(uids.map(uid => users.append(backend, { uid, to: uid, body: spareText })))
}
