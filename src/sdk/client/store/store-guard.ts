import { type Log, RingsetError } from '@ringset/base'
import { parseJson } from '@ringset/base/input'
import type { StoreDamage } from '../api.ts'
import { signInKey } from '../connection/sign-in.ts'
import { unsentIdOf } from '../sending/unsent.ts'
import { repair } from './damage.ts'
import { deviceState, serverKey } from './device-state.ts'
import type { SavedState } from './saved-state.ts'
import { keptPrefix } from './saved-state.ts'
import type { StoredValues } from './store.ts'

interface GuardOptions {
  readonly entry: readonly string[] | undefined
  readonly addresses: readonly string[]
  readonly movedFrom: readonly string[]
  readonly messageStoreBytes: number
  readonly log: Log
}

interface ServerAddresses {
  readonly entries?: readonly string[] | undefined
  readonly gateways: readonly string[]
}

/**
 * Decides which server may get the content of a store, and what a revocation deletes (ADR 412).
 *
 * A server is identified by the URLs of its entry points: any server could claim a cluster id, and
 * a restore changes it. A client that only has the addresses of gateways stores no secret, and
 * those addresses change often. Its outbox may also go to new addresses of the same cluster.
 */
export class StoreGuard {
  /** The damage found when the store was loaded, if any. */
  damage: StoreDamage | undefined
  /** Whether `admit` has checked the store. */
  hasDecided = false
  /** Set if the store belongs to another server. This client must then not delete it. */
  refusal: RingsetError | undefined
  readonly #options: GuardOptions
  #owner: ServerAddresses | undefined
  /** If the outbox was written for other addresses, the only cluster that may receive it. */
  #required: { readonly cluster: string | undefined } | undefined

  constructor(options: GuardOptions) {
    this.#options = options
  }

  /** Returns the values to keep. Throws STORE_OF_OTHER_SERVER and FORMAT_TOO_NEW. */
  readonly admit = (found: StoredValues): StoredValues => {
    const { entry, addresses, movedFrom, log } = this.#options
    this.hasDecided = true
    const { values, damage } = repair(found)
    const { cluster } = deviceState(values)
    const hasUnsent = [...values.keys()].some(key => unsentIdOf(key) !== undefined)
    const hasSecret = parseJson<{ renewal?: string }>(values.get(signInKey))?.renewal !== undefined
    const owner = parseJson<ServerAddresses>(values.get(serverKey))
    const isAmong = (known: readonly string[], given: readonly string[]): boolean =>
      [...given, ...movedFrom].some(address => known.includes(address))
    this.#owner = owner
    if (owner?.entries && entry) {
      if (!isAmong(owner.entries, entry)) {
        if (hasSecret || hasUnsent) throw this.#refuse()
        // Drop the sign-in, so that the stored gateways never receive a token for this server.
        values.delete(signInKey)
        values.delete('deviceKey')
      }
    } else if (owner && hasUnsent) {
      const known = [...(owner.entries ?? []), ...owner.gateways]
      if (!isAmong(known, addresses)) this.#required = { cluster }
    }
    this.damage = damage
    if (damage) log.warn('client_store_damaged', { ...damage })
    return this.#required ? values : values.set(serverKey, this.#ownerText())
  }

  /**
   * Sets `refusal` for a client that has ended before it has read its store. An unreadable store is
   * not refused, so that signing out deletes it.
   * @param shared the store, if other tabs also write to it.
   */
  async inspect(saved?: SavedState, shared?: { peek(): Promise<StoredValues> }): Promise<void> {
    const read = shared ? shared.peek().then(this.admit) : saved?.keys()
    await read?.catch(() => {})
  }

  /**
   * Call after reaching a cluster, before sending to it. Returns an error if it is the wrong one.
   */
  checkCluster(clusterId: number, saved: SavedState | undefined): RingsetError | undefined {
    if (this.#required === undefined) return undefined
    if (Number.parseInt(this.#required.cluster ?? '', 16) !== clusterId) return this.#refuse()
    this.#required = undefined
    saved?.set(serverKey, this.#ownerText())
    return undefined
  }

  /** False while the client may be talking to another server, whose refusals delete nothing. */
  get isServerKnown(): boolean {
    return this.#required === undefined
  }

  /**
   * Whether a revocation deletes a value. A client without copies, such as a bot, keeps its
   * cursors: it would otherwise process all messages again when its access returns.
   */
  readonly isRevocable = (key: string): boolean => {
    if (this.#options.messageStoreBytes > 0) return key !== 'deviceKey' && key !== serverKey
    return key === signInKey || key.startsWith(keptPrefix) || unsentIdOf(key) !== undefined
  }

  #ownerText(): string {
    const { entry, addresses } = this.#options
    return JSON.stringify({ entries: entry ?? this.#owner?.entries, gateways: addresses })
  }

  #refuse(): RingsetError {
    const [owner] = this.#owner!.entries ?? this.#owner!.gateways
    const message = `this store belongs to ${owner}`
    this.refusal = new RingsetError('STORE_OF_OTHER_SERVER', message, { owner })
    return this.refusal
  }
}
