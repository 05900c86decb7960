import { pause } from '@ringset/base/async'
import { signInKey } from '../connection/sign-in.ts'
import { readPrefix } from '../conversations/read-cursor-updates.ts'
import { unsentIdOf } from '../sending/unsent.ts'
import { serverKey } from '../store/device-state.ts'
import type { ClientStore, StoredValues } from '../store/store.ts'

/** The tabs of a browser that use the same store. */
export interface Tabs {
  /** This tab's id. */
  readonly id: string
  /**
   * Whether all tabs are one device. Otherwise they share only the sign-in, read cursors and unsent
   * messages.
   */
  readonly areOneDevice: boolean
  /** Whether this tab saves the device's state. */
  readonly primary: boolean
  /** Set by the store: whether this tab has loaded a device that has no start positions yet. */
  isNewDevice: boolean
  ready(): Promise<void>
  /** Ids of the open tabs. */
  open(): Promise<ReadonlySet<string>>
}

const startPollMs = 100
const startTimeoutMs = 10_000
/** Roughly the size of a new device's state. */
const probeLength = 2_048
/** Whether a value belongs to the user, and not to one device. */
const isUserKey = (key: string): boolean =>
  key === signInKey || key === serverKey || key.startsWith(readPrefix)
const isStarted = (values: StoredValues): boolean => Number(values.get('connSeq') ?? 0) > 0
/** Matches the key of an unsent message, capturing the tab id and the message key. */
const ownedKey = /^tab\/([^/]+)\/(.+)$/

/**
 * The store of several tabs. Unsent messages belong to a tab until it is closed. Another tab then
 * adopts them.
 */
export class TabStore implements ClientStore {
  readonly #store: ClientStore
  readonly #tabs: Tabs
  /**
   * The database keys of adopted messages that could not be moved because the database was full.
   */
  readonly #unmovedKeys = new Map<string, string>()

  constructor(store: ClientStore, tabs: Tabs) {
    this.#store = store
    this.#tabs = tabs
  }

  async load(): Promise<StoredValues> {
    await this.#tabs.ready()
    let values = await this.#store.load()
    if (this.#tabs.areOneDevice && !this.#tabs.primary)
      values = await this.#waitForDeviceStart(values)
    this.#tabs.isNewDevice = !isStarted(values)
    const adopted = await this.#adoptMessages(values)
    const shared = [...values].filter(([key]) => this.#isSharedKey(key) && !ownedKey.test(key))
    return new Map([...shared, ...adopted])
  }

  async save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    const { areOneDevice, primary } = this.#tabs
    const own = new Map<string, string | undefined>()
    for (const [key, value] of changes) {
      if (unsentIdOf(key) !== undefined) own.set(this.#ownKey(key), value)
      else if (isUserKey(key) || (areOneDevice && primary)) own.set(key, value)
    }
    if (own.size > 0) await this.#store.save(own)
  }

  /**
   * Only closes the store. The tab in which the user signs out deletes the database for all tabs:
   * see `signOutEverywhere`.
   */
  async clear(): Promise<void> {
    await this.close()
  }

  async close(): Promise<void> {
    await this.#store.close?.()
  }

  /** Deletes the selected values, whichever tab has written them. */
  async erase(selects: (key: string) => boolean): Promise<void> {
    const keys = [...(await this.#store.load()).keys()]
    const selected = keys.filter(key => selects(ownedKey.exec(key)?.[2] ?? key))
    await this.#store.save(new Map(selected.map(key => [key, undefined])))
  }

  /** Adopts and returns the unsent messages of closed tabs. */
  async orphans(): Promise<StoredValues> {
    return await this.#adoptMessages(await this.#store.load())
  }

  /** Returns the values stored by all tabs, or an empty map if the database is unreadable. */
  peek(): Promise<StoredValues> {
    return this.#store.load().catch(() => new Map())
  }

  /** Returns the ids of all tabs' unsent messages, or none if the database is unreadable. */
  async unsentIds(): Promise<number[]> {
    const values = await this.peek()
    const keys = [...values.keys()].flatMap(key => ownedKey.exec(key)?.[2] ?? [])
    return keys.flatMap(key => unsentIdOf(key) ?? [])
  }

  async #adoptMessages(values: StoredValues): Promise<Map<string, string>> {
    const open = await this.#tabs.open()
    const adopted = new Map<string, string>()
    const changes = new Map<string, string | undefined>()
    const oldKeys = new Map<string, string>()
    for (const [key, value] of values) {
      const [, tab = '', unsent = ''] = ownedKey.exec(key) ?? []
      if (tab === '' || open.has(tab) || this.#unmovedKeys.has(unsent)) continue
      oldKeys.set(unsent, key)
      adopted.set(unsent, value)
      changes.set(key, undefined).set(this.#ownKey(unsent), value)
    }
    if (changes.size === 0) return adopted
    await this.#store.save(changes).catch(() => {
      for (const [unsent, key] of oldKeys) this.#unmovedKeys.set(unsent, key)
    })
    return adopted
  }

  /** Waits until the primary tab has found a new device's start positions, which is done once. */
  async #waitForDeviceStart(first: StoredValues): Promise<StoredValues> {
    let values = first
    const untilMs = performance.now() + startTimeoutMs
    if (isStarted(values) || !(await this.#isWritable())) return values
    // If the primary tab closes in the meantime, this tab takes over.
    while (!isStarted(values) && !this.#tabs.primary && performance.now() < untilMs) {
      await pause(startPollMs)
      values = await this.#store.load()
    }
    return values
  }

  async #isWritable(): Promise<boolean> {
    // Use random data, because browsers compress stored values.
    const value = crypto.getRandomValues(new Uint32Array(probeLength / 8)).join('')
    try {
      await this.#store.save(new Map([['probe', value]]))
      await this.#store.save(new Map([['probe', undefined]]))
      return true
    } catch {
      return false
    }
  }

  #isSharedKey(key: string): boolean {
    return this.#tabs.areOneDevice || isUserKey(key)
  }

  #ownKey(key: string): string {
    return this.#unmovedKeys.get(key) ?? `tab/${this.#tabs.id}/${key}`
  }
}
