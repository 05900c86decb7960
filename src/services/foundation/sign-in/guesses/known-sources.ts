import { createHash } from 'node:crypto'
import { networkOf } from '@ringset/base'
import { accountRecords, type ValueOfCollection } from '@ringset/protocol/records'
import type { Collection } from '../../records/collection.ts'
import type { Records } from '../../records/records.ts'
import { SharedIndex } from '../../records/shared-index.ts'

/** The maximum number of devices, networks and names kept per user; the oldest is evicted. */
const knownMax = 10
/** How long known sources are kept after the user's last sign-in. */
const keepMs = 365 * 86_400_000

/** Where a sign-in comes from. */
export interface Source {
  readonly address: string
  /** A secret that the device has chosen. */
  readonly deviceKey?: string | undefined
}

/**
 * The devices and networks from which users have signed in. Methods reject with the same errors as
 * `Collection`.
 */
export class KnownSources {
  readonly #known: Collection<ValueOfCollection<typeof accountRecords.knownSource>>
  /** The uid of each user name that an operator's service has accepted. */
  readonly #uids: SharedIndex<string>
  readonly #wallMs: () => number

  constructor(records: Records, wallMs: () => number) {
    this.#wallMs = wallMs
    this.#known = records.collection(accountRecords.knownSource)
    this.#uids = new SharedIndex(records, accountRecords.knownName)
  }

  async uidOf(nameKey: string): Promise<string | undefined> {
    return (await this.#uids.list(nameKey)).items[0]?.value
  }

  /** Identifies the known device, or else the known network. */
  async find(uid: string, { address, deviceKey }: Source): Promise<string | undefined> {
    const found = (await this.#known.get(uid))?.value
    const device = deviceKey && hashOf(deviceKey)
    const network = networkOf(address)
    return (
      found?.devices.find(other => other === device) ??
      found?.networks.find(other => other === network)
    )
  }

  /** @param nameKey the key under which `uidOf` will find this user. */
  async add(uid: string, { address, deviceKey }: Source, nameKey?: string): Promise<void> {
    const dueAtMs = this.#wallMs() + keepMs
    await this.#known.update(
      uid,
      '',
      async before => {
        const names = withFirst(nameKey, before?.names)
        await this.#deleteNames(
          uid,
          before?.names.filter(name => !names.includes(name))
        )
        const devices = withFirst(deviceKey && hashOf(deviceKey), before?.devices)
        return { devices, networks: withFirst(networkOf(address), before?.networks), names }
      },
      dueAtMs
    )
    // Written last, so that an erasure finds each name. After a crash, the next sign-in writes it.
    if (nameKey) await this.#uids.write(uid, { owner: nameKey, value: uid, dueAtMs })
  }

  async forget(uid: string): Promise<void> {
    await this.#known.update(
      uid,
      '',
      async before => void (await this.#deleteNames(uid, before?.names))
    )
  }

  async #deleteNames(uid: string, names: readonly string[] = []): Promise<void> {
    await Promise.all(names.map(owner => this.#uids.write(uid, { owner })))
  }
}

function withFirst(first: string | undefined, others: string[] = []): string[] {
  return first ? [...new Set([first, ...others])].slice(0, knownMax) : others
}

export const hashOf = (text: string): string =>
  createHash('sha256').update(text).digest('base64url')
