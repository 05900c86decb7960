/*
 * A uid stays in conversation ids and group changes after its user's erasure, and every member and
 * guest of a conversation sees it. So a person who is invited by e-mail address gets a random uid,
 * and two records connect it with the address. An erasure deletes both.
 *
 * The uid is in the slot of the address, so a sign-in needs one set, and a backup has both records
 * or neither.
 */

import { randomBytes } from 'node:crypto'
import { userNameOf } from '@ringset/protocol'
import { accountRecords } from '@ringset/protocol/records'
import { compareAndSet, conflict } from './compare-and-set.ts'
import { placedId } from './placed-id.ts'
import type { Records } from './records.ts'

/** A uid that was chosen for an invitation is forgotten after this time, if that has failed. */
const reservedMs = 600_000
/** The lengths of a uid, of the part that `placedId` chooses, and of all its random digits. */
const [uidLength, placedLength, randomLength] = [64, 12, 32]

/** The part of a routing table that places a uid. */
interface Slots {
  readonly table: { readonly slotCount: number } | undefined
  slotOf(name: string): number
}

export const isAddress = (userName: string): boolean => userName.indexOf('@') > 0

export class Addresses {
  readonly #records: Records
  readonly #uids
  readonly #userNames

  constructor(records: Records) {
    this.#records = records
    this.#uids = records.collection(accountRecords.opaqueUid)
    this.#userNames = records.collection(accountRecords.userName)
  }

  /** The opaque uid for a user name in its stored form, if it has one. */
  async uidOf(userName: string): Promise<string | undefined> {
    return isAddress(userName) ? (await this.#uids.get(userName))?.value : undefined
  }

  /** The name with which any built-in account signs in. */
  async userNameOf(uid: string): Promise<string> {
    return (await this.#addressOf(uid)) ?? userNameOf(uid)
  }

  /**
   * Chooses a uid for an address. Concurrent calls get the same one.
   * @param prefix that of the address's tenant.
   * @param retired the address's present uid, if that is being erased.
   */
  reserve(address: string, prefix: string, view: Slots, retired?: string): Promise<string> {
    const digits = Math.min(randomLength, uidLength - prefix.length) - placedLength
    const start = prefix + randomBytes(randomLength).toString('hex').slice(0, Math.max(digits, 0))
    const dueAtMs = this.#records.wallMs() + reservedMs
    const choose = async (): Promise<string> => {
      const slot = view.slotOf(address)
      const uid = start + placedId(view.table!.slotCount, id => view.slotOf(start + id) === slot)
      await this.#userNames.put(uid, '', address, { dueAtMs })
      return uid
    }
    return compareAndSet(async () => {
      const stored = await this.#uids.get(address)
      if (stored !== undefined && stored.value !== retired) return stored.value
      const uid = await choose()
      // Only `update` can replace a record that has just expired.
      const kept = await this.#uids.update(
        address,
        '',
        now => (now === stored?.value ? uid : now),
        dueAtMs
      )
      return kept === uid ? uid : conflict
    })
  }

  /** Makes a reservation permanent. Resolves with the address, or undefined for any other uid. */
  async keep(uid: string): Promise<string | undefined> {
    const address = await this.#addressOf(uid)
    if (address === undefined) return undefined
    await this.#userNames.put(uid, '', address)
    await this.#uids.update(address, '', (now = uid) => now, 0)
    return address
  }

  /** Frees the address of an erased user. The other record is deleted with the user's own. */
  async erase(uid: string): Promise<void> {
    const address = await this.#addressOf(uid)
    if (address !== undefined)
      await this.#uids.update(address, '', now => (now === uid ? undefined : now))
  }

  async #addressOf(uid: string): Promise<string | undefined> {
    return /[0-9a-f]{12}$/.test(uid) ? (await this.#userNames.get(uid))?.value : undefined
  }
}
