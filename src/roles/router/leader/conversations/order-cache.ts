import { LRUCache } from 'lru-cache'
import type { RouterLimits } from '../../limits.ts'
import type { UserRef } from '../../state/conversations/user-settings.ts'
import type { RouterParts } from '../admission.ts'
import type { LeftGroups } from '../groups/left-groups.ts'
import type { ChangeIndex } from '../sync/change-index.ts'
import { ConversationOrder } from './conversation-order.ts'
import { listedParticipant, userOf } from './user-views.ts'

/** The conversations in all orders of a leader. A larger order is kept alone. */
const orderedSessionsMax = 250_000
/** Added to the time of a pinned conversation. */
const pinnedMs = 2 ** 48

/** Requests of one user share the work on it, and continue that of a request that has timed out. */
interface CachedOrder {
  readonly order: ConversationOrder
  readonly slotEpoch: number
  /** The changes up to this index of the log are in `order` or in `outdated`. */
  index: number
  readonly outdated: Set<string>
  /** How much of the user's index was examined. */
  readonly examined: { pairs: number; groups: number }
}

/**
 * The order of the conversations of users who have many. A message does not touch it: the next
 * request of the list updates it from the change log (ADR 164).
 */
export class OrderCache {
  readonly #parts: RouterParts
  readonly #limits: RouterLimits
  readonly #changes: ChangeIndex
  readonly #leftGroups: LeftGroups
  readonly #cached = new LRUCache<string, CachedOrder>({ maxSize: orderedSessionsMax })

  constructor(
    parts: RouterParts,
    limits: RouterLimits,
    changes: ChangeIndex,
    leftGroups: LeftGroups
  ) {
    this.#parts = parts
    this.#limits = limits
    this.#changes = changes
    this.#leftGroups = leftGroups
  }

  onLeadership(): void {
    this.#cached.clear()
  }

  /** Includes all entries that were applied before the call. Examines one conversation per step. */
  *of(uid: string): Generator<void, ConversationOrder> {
    const { machine, rows } = this.#parts
    const user = userOf(this.#parts, uid)
    const { order, outdated, examined } = yield* this.#withChanges(user)
    for (const type of ['pairs', 'groups'] as const) {
      for (;;) {
        const [session] = machine.users.ofType(
          rows,
          user.slot,
          uid,
          type === 'groups',
          examined[type]
        )
        if (session === undefined) break
        examined[type]++
        outdated.delete(session)
        order.set(session, this.#timeOf(user, session))
        yield
      }
    }
    for (const session of outdated) {
      outdated.delete(session)
      if (order.has(session)) order.set(session, this.#timeOf(user, session))
      yield
    }
    return order
  }

  /** Begins anew if the changes since the last request are not known. */
  *#withChanges(user: UserRef): Generator<void, CachedOrder> {
    const { machine, replica, rows } = this.#parts
    const { slot, uid } = user
    const slotEpoch = machine.ownership.slotEpoch(rows, slot)
    let cached = this.#cached.get(uid)
    if (cached?.slotEpoch !== slotEpoch || !(yield* this.#addChanges(user, cached))) {
      cached = {
        order: new ConversationOrder(),
        slotEpoch,
        index: replica.status().applied,
        outdated: new Set(),
        examined: { pairs: 0, groups: 0 }
      }
    }
    const { sessionCount, groupCount } = machine.users.counts(rows, slot, uid)
    const size = Math.min(sessionCount + groupCount, orderedSessionsMax)
    // The cache ignores a new size for the same value.
    this.#cached.delete(uid)
    if (size > this.#limits.scannedSessions) this.#cached.set(uid, cached, { size })
    return cached
  }

  *#addChanges({ slot, uid }: UserRef, cached: CachedOrder): Generator<void, boolean> {
    const { machine, rows } = this.#parts
    const { index, sessions, groups } = yield* this.#changes.changesOf(
      uid,
      cached.index,
      Number.POSITIVE_INFINITY,
      machine.users.groups(rows, slot, uid),
      { size: cached.examined.groups, has: session => cached.order.has(session) }
    )
    if (sessions === undefined) return false
    for (const session of [...sessions, ...groups]) cached.outdated.add(session)
    cached.index = index
    return true
  }

  #timeOf(user: UserRef, session: string): number | undefined {
    const { machine, rows } = this.#parts
    const participant = listedParticipant(this.#parts, user.uid, session)
    if (!participant?.isPresent) this.#leftGroups.note(user.uid, session)
    const preview = participant?.preview(rows)
    return (
      preview && preview.atMs + (machine.settings.of(rows, user, session)?.pinned ? pinnedMs : 0)
    )
  }
}
