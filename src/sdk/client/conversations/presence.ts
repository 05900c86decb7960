import { RingsetError } from '@ringset/base'
import type { PayloadOf, Visibility } from '@ringset/protocol/packets'
import type { CallOptions, ClientEvents } from '../api.ts'
import type { ClientCore } from '../client-core.ts'
import type { Emitter } from '../emitter.ts'

interface PresenceOptions {
  readonly uid: () => string
  readonly events: Emitter<ClientEvents>
  readonly show: (
    request: PayloadOf<'VISIBILITY'>,
    options: CallOptions
  ) => Promise<PayloadOf<'VISIBILITY_OK'>>
}

const requestMs = 10_000
/**
 * The maximum attempts to change the visibility. The first may carry an outdated change counter.
 */
const showAttempts = 5
/** Delay after a request that has failed, for example because the user's set is unavailable. */
const pauseMs = 3_000
/** How often the visibility is reread. Changes made on other devices trigger no notice. */
const visibilityIntervalMs = 30_000

/** Tracks which watched users are online, and whether this user's presence is visible. */
export class Presence {
  readonly #options: PresenceOptions
  #watchedUids: string[] = []
  #watchedGroups: string[] | undefined
  /** The presence last reported to the application, by uid. */
  #reportedPresence = new Map<string, boolean>()
  #visibility: Visibility | undefined
  /**
   * The sequence number of the newest known visibility change. Responses can arrive out of order.
   */
  #newestChange = 0
  /** When the watch list must be sent next. */
  #dueAtMs = Number.POSITIVE_INFINITY
  #hasOpenRequest = false
  /** Whether the gateway has the current watch list. */
  #isListCurrent = false

  constructor(options: PresenceOptions) {
    this.#options = options
  }

  /** See `watchPresence`. @param groups their sessions. */
  watch(uids: readonly string[], groups: readonly string[] = []): void {
    this.#watchedGroups = groups.length > 0 ? [...groups] : undefined
    this.#watchedUids = [...new Set(uids)]
    this.#reportedPresence = new Map(
      [...this.#reportedPresence].filter(([uid]) => this.#watchedUids.includes(uid))
    )
    this.#isListCurrent = false
    this.#dueAtMs = 0
  }

  /** See `showPresence`. */
  async show(visible: boolean, options: CallOptions): Promise<void> {
    const uid = this.#options.uid()
    let known = this.#visibility ?? { visible: !visible, changes: 0 }
    // Retry, because another device may have changed the visibility in the meantime.
    for (let attempts = 0; attempts < showAttempts; attempts++) {
      const { changes } = known
      known = await this.#options.show({ uid, visible, changes }, options).catch(error => {
        // Refresh, because the failed request may still have taken effect.
        this.refresh()
        throw error
      })
      if (known.visible === visible) {
        this.#updateVisibility(known)
        return
      }
    }
    throw new RingsetError(
      'TIMEOUT',
      "every attempt conflicted with a change from another of the user's devices"
    )
  }

  /** Resends the watch list, which the gateway of a new connection does not know. */
  connected(): void {
    this.#isListCurrent = false
    // Reset the counter, because the cluster restarts it if the user's set was lost.
    this.#newestChange = 0
    this.refresh()
  }

  /** Reloads the presence state, if the application is subscribed to it. */
  refresh(): void {
    if (this.#watchedUids.length > 0 || this.#options.events.hasListener('visibility'))
      this.#dueAtMs = 0
  }

  tick(nowMs: number, core: ClientCore): void {
    if (nowMs < this.#dueAtMs || this.#hasOpenRequest || core.state !== 'connected') return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    this.#hasOpenRequest = true
    const uids = this.#watchedUids
    core.request('WATCH', { uids, groups: this.#watchedGroups }, requestMs, result => {
      this.#hasOpenRequest = false
      if (result instanceof RingsetError) this.#dueAtMs = Math.min(this.#dueAtMs, nowMs + pauseMs)
      else {
        this.#isListCurrent = uids === this.#watchedUids
        this.#updateVisibility(result)
        if (!this.#options.events.hasListener('visibility')) return
        this.#dueAtMs = Math.min(this.#dueAtMs, nowMs + visibilityIntervalMs)
      }
    })
  }

  /** Handles PRESENCE, which lists all online users that this tab or other tabs watch. */
  received(online: readonly string[]): void {
    if (!this.#isListCurrent) return
    const present = new Set(online)
    for (const uid of this.#watchedUids) {
      const isOnline = present.has(uid)
      if (this.#reportedPresence.get(uid) === isOnline) continue
      this.#reportedPresence.set(uid, isOnline)
      this.#options.events.emit('presence', { uid, online: isOnline })
    }
  }

  #updateVisibility(known: Visibility): void {
    if (known.changes < this.#newestChange) return
    const visible = this.#visibility?.visible
    this.#newestChange = known.changes
    this.#visibility = known
    if (known.visible !== visible) {
      this.#options.events.emit('visibility', { visible: known.visible })
    }
  }
}
