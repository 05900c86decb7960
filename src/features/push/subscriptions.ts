import { createHash } from 'node:crypto'
import type { RecordChange } from '@ringset/protocol/packets'
import { pushRecords, type Subscription, type ValueOfCollection } from '@ringset/protocol/records'
import {
  type Collection,
  compareAndSet,
  conflict,
  ignoreUnavailable,
  type Records,
  SharedIndex
} from '@ringset/services/records'
import { senderRecords } from './records.ts'

/**
 * Beyond this limit, a new subscription replaces the subscription that expires first.
 * @limit Events and push: subscriptions per user → the subscription that expires first is replaced
 */
export const subscriptionsPerUser = 10

/** If a request does not complete its claim, a task takes over after this long. */
const claimMs = 5_000

type Filter = (subscription: Subscription) => boolean

/** Returns the owner of the record that maps an address to its user. */
const ownerOf = (address: string): string =>
  `push/${createHash('sha256').update(address).digest('base64url')}`

/** The push subscriptions of all users. An address belongs to one device of one user. */
export class Subscriptions {
  readonly #records: Records
  readonly #lists: Collection<string[]>
  readonly #devices: Collection<Subscription>
  readonly #holders: Collection<ValueOfCollection<typeof senderRecords.holder>>
  readonly #index: SharedIndex<ValueOfCollection<typeof senderRecords.holder>>
  /** Pending claims by device, for addresses not yet removed from their previous user. */
  readonly #claims: Collection<ValueOfCollection<typeof senderRecords.claim>>
  readonly #wallMs: () => number

  constructor(records: Records, wallMs: () => number) {
    this.#wallMs = wallMs
    this.#records = records
    this.#lists = records.collection(pushRecords.list)
    this.#devices = records.collection(pushRecords.device)
    this.#index = new SharedIndex(records, senderRecords.holder)
    this.#holders = this.#index.entries
    records.onDue(this.#lists, async () => {})
    this.#claims = records.collection(senderRecords.claim)
    records.onDue(this.#claims, async ({ owner, value: { address, atMs } }) => {
      const own = (await this.of(owner)).find(one => one.address === address)
      if (own !== undefined) await this.#claim(owner, own, atMs, true)
    })
    records.onErase(uid => this.remove(uid, () => true))
  }

  async of(uid: string): Promise<Subscription[]> {
    return (await this.#devices.list(uid)).items.map(({ value }) => value)
  }

  /** Replaces the subscription of the device, and all others with its address. */
  async add(uid: string, added: Subscription): Promise<void> {
    const { deviceId, address } = added
    const atMs = this.#wallMs()
    const task = this.#claims.putting(deviceId, { address, atMs }, { dueAtMs: atMs + claimMs })
    const removed = await this.#change(
      uid,
      all => {
        const others = all.filter(one => one.deviceId !== deviceId && one.address !== address)
        return [added, ...others.sort((a, b) => b.expiresAtMs - a.expiresAtMs)].slice(
          0,
          subscriptionsPerUser
        )
      },
      [task]
    )
    // Do this after the write above, so that if two users register concurrently, the later one sees
    // it.
    try {
      await this.#claim(uid, added, atMs, false)
      const done = await this.#claims.get(uid, deviceId)
      if (done?.value.address === address) await this.#claims.delete(uid, deviceId, done.version)
    } catch (error) {
      // An unavailable set sends no notifications. The task unsubscribes the previous user later.
      ignoreUnavailable(error)
      for (const { owner } of (await this.#index.copies(ownerOf(address))).items) {
        if (owner !== uid) await this.#withdraw(owner, address)
      }
    }
    await this.#release(
      uid,
      removed.filter(one => one.address !== address)
    )
  }

  async remove(uid: string, isRemoved: Filter): Promise<void> {
    await this.#release(uid, await this.#change(uid, all => all.filter(one => !isRemoved(one))))
  }

  /** @param isLate if true, another user who has registered the address since `atMs` keeps it. */
  async #claim(
    uid: string,
    { address, expiresAtMs }: Subscription,
    atMs: number,
    isLate: boolean
  ): Promise<void> {
    const present = isLate ? (await this.#holders.get(ownerOf(address)))?.value : undefined
    if (present && present.uid !== uid && present.atMs > atMs)
      return void (await this.#withdraw(uid, address))
    const takeOver = async (before?: { uid: string }) => {
      if (before && before.uid !== uid) await this.#withdraw(before.uid, address)
      return { uid, atMs }
    }
    await this.#holders.update(ownerOf(address), '', takeOver, expiresAtMs)
  }

  async #withdraw(uid: string, address: string): Promise<void> {
    await this.#change(uid, all => all.filter(one => one.address !== address))
  }

  /**
   * Releases the addresses of removed subscriptions. A record in an unavailable set remains until
   * it expires, which is harmless.
   */
  async #release(uid: string, removed: readonly Subscription[]): Promise<void> {
    for (const { address, expiresAtMs } of removed) {
      const found = await this.#holders.get(ownerOf(address)).catch(ignoreUnavailable)
      // A different timestamp means that the user has re-registered the address.
      if (found?.value.uid !== uid || found.dueAtMs !== expiresAtMs) continue
      await this.#holders.delete(found.owner, '', found.version)
    }
  }

  /**
   * Writes a user's subscriptions and their list record. Returns the subscriptions that were
   * removed.
   */
  async #change(
    uid: string,
    change: (all: Subscription[]) => Subscription[],
    others: readonly RecordChange[] = []
  ): Promise<Subscription[]> {
    return compareAndSet<Subscription[]>(async () => {
      const list = await this.#lists.get(uid)
      const before = list === undefined ? [] : await this.of(uid)
      const after = change(before)
      const added = after.filter(one => !before.includes(one))
      const removed = before.filter(one => !after.includes(one))
      if (added.length + removed.length === 0) return []
      const ids = after.map(one => one.deviceId)
      const version = list?.version ?? 0
      const dueAtMs = Math.max(...after.map(one => one.expiresAtMs))
      const isApplied = await this.#records.write(uid, [
        ids.length > 0
          ? this.#lists.putting('', ids, { version, dueAtMs })
          : this.#lists.deleting('', version),
        ...others,
        ...removed.map(({ address }) => this.#index.copying({ owner: ownerOf(address) })),
        ...added.map(({ address, expiresAtMs: dueAtMs }) =>
          this.#index.copying({ owner: ownerOf(address), value: { uid, atMs: 0 }, dueAtMs })
        ),
        ...removed
          .filter(one => !ids.includes(one.deviceId))
          .map(one => this.#devices.deleting(one.deviceId)),
        ...added.map(one => this.#devices.putting(one.deviceId, one, { dueAtMs: one.expiresAtMs }))
      ])
      if (isApplied) return removed
      return conflict
    })
  }
}
