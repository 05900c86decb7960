import { signal } from '@preact/signals'
import type { BasicClient } from '@ringset/sdk/client'
import { ExpiringSet } from './expiring-set.ts'

/** A user counts as typing for this time after each signal. */
const typingMs = 5_000
/** The minimum pause before screen readers announce typing again. */
const announcedMs = 60_000

/** Tracks who is online, who is typing, and whom the user has blocked. */
export class Contacts {
  /** Presence by uid. Users whose presence is not known yet are omitted. */
  readonly online = signal<ReadonlyMap<string, boolean>>(new Map())
  /** Whether others see when this user is online. Undefined until it is known. */
  readonly visible = signal<boolean | undefined>(undefined)
  readonly blocked = signal<ReadonlySet<string>>(new Set())
  /** Sessions in which another user is typing. */
  readonly typing = new ExpiringSet(typingMs)
  /** The subset that screen readers announce. */
  readonly announcedTyping = new ExpiringSet(typingMs)
  readonly #announced = new ExpiringSet(announcedMs)
  readonly #client: BasicClient
  #watched: string | undefined
  /** The value stored in the cluster. `visible` differs from it while changes are in progress. */
  #storedVisible: boolean | undefined
  #toggles = 0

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
      if (from === uid || this.blocked.peek().has(from)) return
      if (name === 'typing') this.#startsTyping(session)
      if (name === 'typing-end') this.#stopsTyping(session)
    })
    client.on('conversation', ({ peer, isBlocked }) => this.#noteBlocked(peer, isBlocked))
    client.on('message', ({ session, from }) => {
      if (from !== uid) this.#stopsTyping(session)
    })
  }

  /** @param groups small groups that some of the users are in. */
  watch(uids: readonly string[], groups: readonly string[] = []): void {
    const wanted = JSON.stringify([uids.toSorted(), groups])
    if (wanted === this.#watched) return
    this.#watched = wanted
    // Drop the other users, because the client no longer reports their changes.
    this.online.value = new Map([...this.online.peek()].filter(([uid]) => uids.includes(uid)))
    this.#client.watchPresence(uids, { groups })
  }

  /** Changes whether others see when this user is online. */
  async toggleVisible(): Promise<void> {
    const before = this.visible.peek()
    this.visible.value = !before
    this.#toggles++
    try {
      await this.#client.showPresence(!before)
    } catch {
      // If the change took effect after all, the client will report it.
    }
    if (--this.#toggles === 0) this.visible.value = this.#storedVisible
  }

  /** Loads the blocked users. On failure, the previous list is kept. */
  async loadBlocked(): Promise<void> {
    const uids = await this.#client.blocked().catch(() => undefined)
    if (uids) this.blocked.value = new Set(uids)
  }

  async setBlocked(uid: string, isBlocked: boolean): Promise<void> {
    await (isBlocked ? this.#client.block(uid) : this.#client.unblock(uid))
    this.#noteBlocked(uid, isBlocked)
  }

  #noteBlocked(uid: string, isBlocked: boolean): void {
    if (this.blocked.peek().has(uid) === isBlocked) return
    const others = [...this.blocked.peek()].filter(other => other !== uid)
    this.blocked.value = new Set(isBlocked ? [...others, uid] : others)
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
