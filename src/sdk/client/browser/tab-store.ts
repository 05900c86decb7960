import type { Log } from '../../../base/ports.ts'
import { signInKey } from '../connection/sign-in.ts'
import { readPrefix } from '../conversations/conversations.ts'
import { unsentPrefix } from '../sending/unsent.ts'
import { type ClientStore, MemoryStore, type StoredValues } from '../store/store.ts'

/** The tabs of a browser that use the same store. */
export interface Tabs {
  /** The id of this tab. */
  readonly id: string
  /**
   * Whether all tabs are one device. Otherwise they share only the sign-in, read cursors and unsent
   * messages.
   */
  readonly areOneDevice: boolean
  /** Whether this tab saves the state of the device. */
  readonly primary: boolean
  ready(): Promise<void>
  /** Ids of the open tabs. */
  open(): Promise<ReadonlySet<string>>
}

const startPollMs = 100
const startTimeoutMs = 10_000
/** Whether a value belongs to the user, and not to one device. */
const isOfUser = (key: string): boolean => key === signInKey || key.startsWith(readPrefix)
/** An unsent message: the id of its tab, and its key. */
const ownedKey = /^tab\/([^/]+)\/(.+)$/

/**
 * The store of several tabs. Unsent messages belong to a tab until it is closed. Another tab then
 * adopts them. Without a database, as in some private windows, the state ends with the tab.
 */
export class TabStore implements ClientStore {
  #store: ClientStore
  readonly #tabs: Tabs
  readonly #log: Log

  constructor(store: ClientStore, tabs: Tabs, log: Log) {
    this.#store = store
    this.#tabs = tabs
    this.#log = log
  }

  async load(): Promise<StoredValues> {
    await this.#tabs.ready()
    let values = await this.#store.load().catch(error => {
      this.#log.warn('client_store_failed', { error: `${error}` })
      this.#store = new MemoryStore()
      return this.#store.load()
    })
    if (this.#tabs.areOneDevice && !this.#tabs.primary) values = await this.#started(values)
    const adopted = await this.#adopt(values)
    const shared = [...values].filter(([key]) => this.#isShared(key) && !ownedKey.test(key))
    return new Map([...shared, ...adopted])
  }

  async save(changes: ReadonlyMap<string, string | undefined>): Promise<void> {
    const { areOneDevice, primary } = this.#tabs
    const own = new Map<string, string | undefined>()
    for (const [key, value] of changes) {
      if (key.startsWith(unsentPrefix)) own.set(this.#ownKey(key), value)
      else if (isOfUser(key) || (areOneDevice && primary)) own.set(key, value)
    }
    if (own.size > 0) await this.#store.save(own)
  }

  async clear(): Promise<void> {
    await this.#store.clear()
  }

  async close(): Promise<void> {
    await this.#store.close?.()
  }

  /** The unsent messages of tabs that were closed. They belong to this tab now. */
  async orphans(): Promise<StoredValues> {
    return await this.#adopt(await this.#store.load())
  }

  async #adopt(values: StoredValues): Promise<Map<string, string>> {
    const open = await this.#tabs.open()
    const adopted = new Map<string, string>()
    const changes = new Map<string, string | undefined>()
    for (const [key, value] of values) {
      const [, tab = '', unsent = ''] = ownedKey.exec(key) ?? []
      if (tab === '' || open.has(tab)) continue
      adopted.set(unsent, value)
      changes.set(key, undefined).set(this.#ownKey(unsent), value)
    }
    if (changes.size > 0) await this.#store.save(changes)
    return adopted
  }

  /** A new device finds its start positions only once: waits until the first tab has done this. */
  async #started(first: StoredValues): Promise<StoredValues> {
    let values = first
    const untilMs = performance.now() + startTimeoutMs
    const isStarted = (): boolean => Number(values.get('connSeq') ?? 0) > 0
    // This tab becomes the first one if the other is closed meanwhile.
    while (!isStarted() && !this.#tabs.primary && performance.now() < untilMs) {
      await new Promise(resolve => setTimeout(resolve, startPollMs))
      values = await this.#store.load()
    }
    return values
  }

  #isShared(key: string): boolean {
    return this.#tabs.areOneDevice || isOfUser(key)
  }

  #ownKey(key: string): string {
    return `tab/${this.#tabs.id}/${key}`
  }
}
