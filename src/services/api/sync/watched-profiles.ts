import type { Profile } from '@ringset/protocol/features'
import { currentWork, stepBytes, uncharged } from '../../foundation/budgets/call-work.ts'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { checksumOf } from '../answers/shown-conversation.ts'
import { eventAt, type SyncEvent } from './events.ts'

/**
 * Profile changes are not pushed, so a device polls its profiles. The interval grows with the
 * number of profiles, so that a device causes at most one read per `perUserMs`.
 */
const profileInterval = { minMs: 15_000, perUserMs: 1_500 } as const

interface Watched {
  /** The profile as it was last read. Undefined before the first successful read. */
  read?: { readonly profile: Profile | undefined; readonly checksum: number }
  /** The checksum of the profile that the client has. */
  given?: number | undefined
}

/** The profiles of a device's user, and of the users that it watches. */
export class WatchedProfiles {
  readonly #context: ServiceContext
  readonly #uid: string
  readonly #onChange: () => void
  #watched = new Map<string, Watched>()
  /** The `checksum` of the client's position, until the first reads have ended. */
  #presented: number | undefined
  #dueAtMs = Number.POSITIVE_INFINITY

  constructor(context: ServiceContext, uid: string, presented: number, onChange: () => void) {
    this.#context = context
    this.#uid = uid
    this.#presented = presented
    this.#onChange = onChange
  }

  /** The sum of the checksums of the profiles that the client has. */
  get checksum(): number {
    return this.#presented ?? this.#sumOf(({ given }) => given)
  }

  /**
   * Sets the watched users. Reads for new users are charged to the current call, but not awaited.
   */
  watch(uids: readonly string[]): void {
    const before = this.#watched
    this.#watched = new Map([this.#uid, ...uids].map(uid => [uid, before.get(uid) ?? {}]))
    const added = [...this.#watched].filter(([uid]) => !before.has(uid))
    if (added.length === 0) return
    currentWork()?.debit(added.length * stepBytes)
    void this.#read(added)
  }

  tick(nowMs: number): void {
    if (nowMs < this.#dueAtMs) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    void this.#read([...this.#watched])
  }

  take(): SyncEvent[] {
    if (this.#presented !== undefined) return []
    return [...this.#watched].flatMap(([from, watched]) => {
      const { read, given } = watched
      if (read === undefined || read.checksum === given) return []
      watched.given = read.checksum
      return eventAt(this.#context.clock.wallMs(), 'profile', { from, profile: read.profile })
    })
  }

  /** Reads these profiles. If a profile's set is down, the read is retried in the next interval. */
  async #read(entries: readonly (readonly [string, Watched])[]): Promise<void> {
    const { directory, clock } = this.#context
    await Promise.allSettled(
      entries.map(async ([uid, watched]) => {
        const profile = await uncharged(() => directory.profile(uid, this.#uid))
        watched.read = { profile, checksum: checksumOf([uid, profile]) }
      })
    )
    if (this.#presented === this.#sumOf(({ read }) => read?.checksum)) {
      for (const watched of this.#watched.values()) watched.given = watched.read?.checksum
    }
    this.#presented = undefined
    const { minMs, perUserMs } = profileInterval
    const intervalMs = Math.max(minMs, perUserMs * this.#watched.size)
    this.#dueAtMs = Math.min(this.#dueAtMs, clock.nowMs() + intervalMs)
    this.#onChange()
  }

  #sumOf(checksum: (watched: Watched) => number | undefined): number {
    return [...this.#watched.values()].reduce((sum, watched) => sum + (checksum(watched) ?? 0), 0)
  }
}
