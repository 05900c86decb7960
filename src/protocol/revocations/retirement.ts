/*
 * A uid is never reused (I-10).
 *
 * Conversations, groups, scheduled messages and devices refer to a person by uid, so a second
 * person with the same uid would inherit all of that. The uid of an erased user or a deleted bot is
 * thus *retired*: it is banned, and its set refuses to lift the ban.
 *
 * The uid of an account is derived from its user name. If that uid is retired, the name passes to a
 * *successor*, such as `ann~417`. Successors are computed, so no index has to survive a restore.
 */

import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import { isUid } from '../session.ts'

/**
 * Maximum number of times a user name can be reused. A sign-in reads the tombstones of all previous
 * owners.
 */
export const successorsMax = 20

/** What a set stores about a banned user. Times are wall-clock times, and 0 means never. */
interface BanFacts {
  readonly bannedSinceMs: number
  readonly isBeingErased: boolean
  /** When the last erasure finished. */
  readonly erasedAtMs: number
  /** Whether the record `teamRecords.tombstone` exists. */
  readonly hasTombstone: boolean
}

/**
 * Whether a ban retires its uid. Version 3.0 could unban an erased uid and give it to another
 * person. If that person is banned, the ban is newer than the erasure, and is not permanent.
 */
export function isPermanentBan(facts: BanFacts): boolean {
  const { bannedSinceMs, isBeingErased, erasedAtMs, hasTombstone } = facts
  return bannedSinceMs > 0 && (hasTombstone || isBeingErased || erasedAtMs >= bannedSinceMs)
}

/**
 * Yields the uids for the successive owners of a user name. All are in the same slot as the name,
 * so a sign-in needs only one set. The list is shorter if the name leaves no room for a suffix.
 *
 * Accounts are stored under these uids, so the results must never change.
 */
export function* uidsOfName(userName: string, space: SlotSpace): Generator<string> {
  yield userName
  const slot = slotOfKey(userName, space)
  for (let number = 2, found = 0; found < successorsMax && number < 10 ** 7; number++) {
    const uid = `${userName}~${number}`
    if (slotOfKey(uid, space) !== slot) continue
    if (!isUid(uid)) return
    found++
    yield uid
  }
}
