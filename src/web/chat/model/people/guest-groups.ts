import { signal } from '@preact/signals'
import type { Conversation, Team } from '@ringset/sdk/client'
import type { DraftStore } from '../draft.ts'

/** The maximum number of groups per request. */
const groupsAtOnce = 100
/** The recheck delay. The cluster flags a group a few seconds after a back end adds a guest. */
const recheckMs = 5_000
/**
 * The interval for refreshing all results, since no event reports a guest's expiry or promotion.
 */
const keptMs = 300_000
const storeKey = 'groups with guests'

/**
 * Tracks which of the user's groups have guests. This is persisted, because people can also write
 * while offline.
 */
export class GuestGroups {
  readonly #names = signal<ReadonlySet<string>>(new Set())
  #store: DraftStore | undefined
  readonly #team: Pick<Team, 'groupsWithGuests'>
  /** The number of members that each group had when it was last examined. */
  readonly #memberCounts = new Map<string, number>()
  readonly #rechecked = new Set<string>()
  readonly #renewal = setInterval(() => this.renew(), keptMs)
  #recheck: ReturnType<typeof setTimeout> | undefined

  constructor(team: Pick<Team, 'groupsWithGuests'>, store: DraftStore) {
    this.#store = store
    this.#names.value = new Set(store.draftOf(storeKey).split('\n').filter(Boolean))
    this.#team = team
  }

  has(name = ''): boolean {
    return this.#names.value.has(name)
  }

  /** Examines the groups that are new in the list, or whose number of members has changed. */
  watch(conversations: readonly Conversation[]): void {
    const changed = conversations
      .flatMap(({ group }) => group ?? [])
      .filter(({ name, memberCount }) => this.#memberCounts.get(name) !== memberCount)
    for (const { name, memberCount } of changed) {
      if (this.#memberCounts.has(name)) this.#rechecked.add(name)
      this.#memberCounts.set(name, memberCount)
    }
    // Skip known groups until the next recheck, because a busy group changes all the time.
    void this.#read(changed.map(({ name }) => name).filter(name => !this.#rechecked.has(name)))
    if (this.#rechecked.size === 0) return
    this.#recheck ??= setTimeout(() => {
      this.#recheck = undefined
      void this.#read([...this.#rechecked])
      this.#rechecked.clear()
    }, recheckMs)
  }

  /** Examines all groups again. */
  renew(): void {
    void this.#read([...this.#memberCounts.keys()])
  }

  stop(): void {
    // Drop the store, so that a late response cannot write to it after a sign-out.
    this.#store = undefined
    clearInterval(this.#renewal)
    clearTimeout(this.#recheck)
  }

  /**
   * Fetches which of these groups have guests. A group stays marked until a complete response omits
   * it.
   */
  async #read(names: readonly string[]): Promise<void> {
    for (let at = 0; at < names.length; at += groupsAtOnce) {
      const asked = names.slice(at, at + groupsAtOnce)
      const answer = await this.#team.groupsWithGuests(asked).catch(() => undefined)
      const { groups = [], isPartial = true } = answer ?? {}
      const before = [...this.#names.peek()]
      const after = new Set([
        ...before.filter(name => isPartial || !asked.includes(name)),
        ...groups
      ])
      const isSame = after.size === before.length && before.every(name => after.has(name))
      if (isSame) continue
      this.#names.value = after
      this.#store?.saveDraft(storeKey, [...after].join('\n'))
    }
  }
}
