import { isGroup } from '@ringset/protocol'
import { LRUCache } from 'lru-cache'
import type { LeftGroups } from '#conversation/groups/leader/left-groups.ts'
import type { Host } from '#conversation/host.ts'
import { listedParticipant } from '#conversation/messages/leader/user-views.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import type { ChangeIndex } from '#conversation/sync/leader/change-index.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import { listTimeOf } from '../state/stored-orders.ts'
import { ConversationOrder } from './conversation-order.ts'

/**
 * The maximum number of conversations across all cached lists. A list that exceeds this limit by
 * itself is still cached, but as the only entry.
 */
const orderedSessionsMax = 250_000

/**
 * One user's sorted conversation list. The user's requests share the work of building it, so a
 * request continues where a timed-out request stopped.
 */
export interface CachedOrder {
  readonly order: ConversationOrder
  readonly slotEpoch: number
  readonly onlyPresentGroups: boolean
  /** The changes up to this index of the log are in `order` or in `outdated`. */
  index: number
  readonly outdated: Set<string>
  /** How much of the user's index was examined. */
  readonly examined: { pairs: number; groups: number }
}

/** Restricts a list to some conversations, and follows its changes. */
interface Selection {
  /** Decides by the name alone, so that the rows of other conversations are not read. */
  includes(session: string): boolean
  /** @param atMs the conversation's time in the list; undefined if it is not listed. */
  placed(session: string, participant: Participant | undefined, atMs: number | undefined): void
}

/**
 * Caches the sorted conversation lists of users with many conversations. New messages do not update
 * the cache. Instead, the next list request updates it from the change log.
 */
export class OrderCache {
  readonly #host: Host
  readonly #changes: ChangeIndex
  readonly #leftGroups: LeftGroups
  readonly #cached = new LRUCache<string, CachedOrder>({ maxSize: orderedSessionsMax })

  constructor(host: Host, changes: ChangeIndex, leftGroups: LeftGroups) {
    this.#host = host
    this.#changes = changes
    this.#leftGroups = leftGroups
  }

  /**
   * Returns a user's sorted conversations, reflecting all entries that were applied before the
   * call. Each step examines one conversation.
   * @param onlyPresentGroups if true, includes only the user's current groups, because a stored
   *   order covers the other conversations.
   */
  *of(user: UserRef, onlyPresentGroups: boolean): Generator<void, ConversationOrder> {
    const { machine, rows } = this.#host
    const { slot, uid } = user
    const cached = yield* this.withChanges(user, this.#cached.get(uid), onlyPresentGroups)
    const { sessionCount, groupCount } = machine.users.counts(rows, slot, uid)
    const size = Math.min((onlyPresentGroups ? 0 : sessionCount) + groupCount, orderedSessionsMax)
    // Delete the entry first, because the cache ignores a new size for the same value.
    this.#cached.delete(uid)
    if (size > this.#host.limits.scannedSessions) this.#cached.set(uid, cached, { size })
    yield* this.update(user, cached)
    return cached.order
  }

  /**
   * Notes in a list which conversations have changed since its last request. Returns a new, empty
   * list if that is not known.
   */
  *withChanges(
    user: UserRef,
    cached: CachedOrder | undefined,
    onlyPresentGroups: boolean
  ): Generator<void, CachedOrder> {
    const { machine, replica, rows } = this.#host
    const slotEpoch = machine.ownership.slotEpoch(rows, user.slot)
    const isUsable =
      cached?.slotEpoch === slotEpoch && cached.onlyPresentGroups === onlyPresentGroups
    if (isUsable && (yield* this.#addChanges(user, cached))) return cached
    return {
      order: new ConversationOrder(),
      slotEpoch,
      onlyPresentGroups,
      index: replica.status().applied,
      outdated: new Set(),
      examined: { pairs: 0, groups: 0 }
    }
  }

  /**
   * Places the conversations that are new or outdated. Each step examines one conversation, and the
   * caller may stop after any step.
   */
  *update(user: UserRef, cached: CachedOrder, selection?: Selection): Generator<void, void> {
    const { machine, rows } = this.#host
    const { slot, uid } = user
    const { order, outdated, examined, onlyPresentGroups } = cached
    for (const type of ['pairs', 'groups'] as const) {
      while (type === 'groups' || !onlyPresentGroups) {
        if (onlyPresentGroups)
          examined.groups = machine.users.skipLeft(rows, slot, uid, examined.groups)
        const [session] = machine.users.ofType(rows, slot, uid, type === 'groups', examined[type])
        if (session === undefined) break
        examined[type]++
        outdated.delete(session)
        this.#place(user, cached, session, selection)
        yield
      }
    }
    for (const session of outdated) {
      outdated.delete(session)
      if (order.has(session) || isGroup(session)) this.#place(user, cached, session, selection)
      yield
    }
  }

  *#addChanges({ slot, uid }: UserRef, cached: CachedOrder): Generator<void, boolean> {
    const { machine, rows } = this.#host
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

  #place(user: UserRef, cached: CachedOrder, session: string, selection?: Selection): void {
    if (selection?.includes(session) === false) return
    const { machine, rows } = this.#host
    const participant = listedParticipant(this.#host, user.uid, session)
    if (!participant?.isPresent) this.#leftGroups.note(user.uid, session)
    const isShown =
      participant !== undefined && (participant.isPresent || !cached.onlyPresentGroups)
    const atMs = isShown ? listTimeOf(machine, rows, user, participant) : undefined
    cached.order.set(session, atMs)
    selection?.placed(session, participant, atMs)
  }
}
