import { signal } from '@preact/signals'
import type { BasicClient } from 'ringset/client'
import { ExpiringSet } from './expiring-set.ts'

/** A user counts as typing for this time after each signal. */
const typingMs = 5_000
/** Screen readers announce it again only after a longer pause. */
const announcedMs = 60_000
/** While the user types, one signal is sent per interval. */
const typingIntervalMs = 3_000
const typing = 'typing'

/** Who is online, and who is typing. */
export class Contacts {
  /** Users of whom nothing is known yet are missing. */
  readonly online = signal<ReadonlyMap<string, boolean>>(new Map())
  /** Whether others see when this user is online. Undefined until it is known. */
  readonly visible = signal<boolean | undefined>(undefined)
  /** Sessions in which the other user is typing. */
  readonly typing = new ExpiringSet(typingMs)
  /** Those of them that screen readers announce. */
  readonly announcedTyping = new ExpiringSet(typingMs)
  readonly #announced = new ExpiringSet(announcedMs)
  readonly #client: BasicClient
  #watched: string | undefined
  /** What the cluster has. `visible` differs from it while changes are in progress. */
  #storedVisible: boolean | undefined
  #toggles = 0
  #signalledAtMs = Number.NEGATIVE_INFINITY

  constructor(client: BasicClient, uid: string) {
    this.#client = client
    client.on('presence', ({ uid: contact, online }) => {
      this.online.value = new Map([...this.online.value, [contact, online]])
    })
    client.on('visibility', ({ visible }) => {
      this.#storedVisible = visible
      if (this.#toggles === 0) this.visible.value = visible
    })
    client.on('signal', ({ session, name, from }) => {
      if (name === typing && from !== uid) this.#startsTyping(session)
    })
    client.on('message', ({ session, from }) => {
      if (from !== uid) this.#stopsTyping(session)
    })
  }

  watch(uids: readonly string[]): void {
    const wanted = [...uids].sort().join('\n')
    if (wanted === this.#watched) return
    this.#watched = wanted
    // The client reports no more changes of the others.
    this.online.value = new Map([...this.online.peek()].filter(([uid]) => uids.includes(uid)))
    this.#client.watchPresence(uids)
  }

  /** Changes whether others see when this user is online. */
  async toggleVisible(): Promise<void> {
    const before = this.visible.peek()
    this.visible.value = !before
    this.#toggles++
    try {
      await this.#client.showPresence(!before)
    } catch {
      // The client reports it if the change has taken effect after all.
    }
    if (--this.#toggles === 0) this.visible.value = this.#storedVisible
  }

  /** The user of this page is typing. */
  signalTyping(session: string): void {
    if (performance.now() - this.#signalledAtMs < typingIntervalMs) return
    this.#signalledAtMs = performance.now()
    this.#client.sendSignal(session, typing)
  }

  /** The next typing signal is sent at once. */
  stopTyping(): void {
    this.#signalledAtMs = Number.NEGATIVE_INFINITY
  }

  #startsTyping(session: string): void {
    if (!this.#announced.has(session) || this.announcedTyping.has(session)) {
      this.announcedTyping.add(session)
    }
    this.#announced.add(session)
    this.typing.add(session)
  }

  #stopsTyping(session: string): void {
    this.typing.delete(session)
    this.announcedTyping.delete(session)
  }
}
