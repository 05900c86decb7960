import { generateKeyPairSync } from 'node:crypto'
import {
  type Collection,
  ignoreUnavailable,
  type Records,
  type Sets
} from '@ringset/services/records'
import { type KeyPair, senderRecords } from './records.ts'

const keysOwner = 'push/keys'

/**
 * The VAPID keys of the cluster. They are stored as a record, and do not depend on the cluster
 * secret: a browser accepts only the key with which it has subscribed. Each set has a copy.
 */
export class VapidKeys {
  readonly #stored: Collection<KeyPair>
  readonly #copies: Collection<KeyPair>
  readonly #records: Records
  #wasUsed = false

  constructor(records: Records) {
    this.#records = records
    this.#stored = records.collection(senderRecords.keys)
    this.#copies = records.collection(senderRecords.keyCopies)
    records.onLayout(async sets => this.#distribute(sets, await this.#read()))
  }

  /** Returns the keys, creating them on first use. Rejects with router errors. */
  async get(): Promise<KeyPair> {
    const keys = await this.#read()
    const { sets } = this.#records
    // Distribute the copies now, before the first browser depends on the keys.
    if (sets && !this.#wasUsed) await this.#distribute(sets, keys).catch(ignoreUnavailable)
    this.#wasUsed = true
    return keys
  }

  async #read(): Promise<KeyPair> {
    try {
      // If the keys were lost with their set, restore them from a copy.
      return await this.#stored.update(
        keysOwner,
        '',
        async found => found ?? (await this.#copy()) ?? newKeys()
      )
    } catch (error) {
      ignoreUnavailable(error)
      return (await this.#copy()) ?? Promise.reject(error)
    }
  }

  async #copy(): Promise<KeyPair | undefined> {
    return (await this.#copies.find()).items[0]?.value
  }

  async #distribute(sets: Sets, keys: KeyPair): Promise<void> {
    await Promise.all(sets.ids().map(id => this.#copies.update(sets.ownerIn(id), '', () => keys)))
  }
}

/**
 * Generates a key pair without the Web Push library, so that only entry points that send have to
 * load it.
 */
function newKeys(): KeyPair {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const point = publicKey.export({ type: 'spki', format: 'der' }).subarray(-65)
  return {
    publicKey: point.toString('base64url'),
    privateKey: privateKey.export({ format: 'jwk' }).d!
  }
}
