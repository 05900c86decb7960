import { type EndpointId, firstKeyId, isBackEnd, isGroup } from '@ringset/protocol'
import type { PayloadOf } from '@ringset/protocol/packets'
import type { Attempt, ReadPlan } from '@ringset/raft'
import { type Readiness, ready } from '@ringset/raft'
import type { Term } from '#conversation/term.ts'
import { hasErasedTenant, isErased } from '#conversation/users/leader/retired-uids.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import type { PlannedMessage } from '#kernel/state/commands/command.ts'
import { planMessage } from '#kernel/state/commands/message-rows.ts'
import { backEndSender } from '#kernel/state/sessions/dedup.ts'
import { keyHolder } from '#kernel/state/sessions/kept-keys.ts'
import { blocksAtHome, hasDeactivated, keysMaxOf, senderOf } from './append-check.ts'

/**
 * The largest group whose members are prefetched. Members of larger groups are looked up over
 * several turns, during delivery.
 */
const plannedMembersMax = 256

/**
 * Prefetches the rows that a leader needs to admit, apply and deliver a message, so that these
 * steps do not block the event loop on the disk.
 */
export class MessagePlans {
  readonly #term: Term

  constructor(term: Term) {
    this.#term = term
  }

  /**
   * Invalidates all prefetch plans, because a leader needs more rows for a message than a follower
   * has read.
   */
  start(): void {
    this.#term.machine.sessions.coolDown()
  }

  /** Prefetches the rows for a message whose home is this set. */
  readFor(from: EndpointId, payload: PayloadOf<'APPEND'>, route: SessionRoute): Readiness {
    const { env, machine, replica } = this.#term
    const isPlain = payload.header === undefined && payload.hasKey === undefined
    if (isPlain && machine.sessions.isWarm(payload.session)) return ready
    const reads = replica.readAhead(this.#ofAppend(from, payload, route))
    if (!reads.isReady) env.metrics.count('router_uncached_messages_total')
    return reads
  }

  #ofAppend(from: EndpointId, payload: PayloadOf<'APPEND'>, route: SessionRoute): ReadPlan {
    const { admission } = this.#term
    const { session, uid, deviceId, order, header } = payload
    const senders = (): string[] => {
      if (order === undefined) return [senderOf(payload)]
      const isOfBackEnd = order.connSeq === 0
      const device = { uid, deviceId, clientMsgId: 0 }
      return [senderOf(payload), isOfBackEnd ? backEndSender(order.stream) : senderOf(device)]
    }
    const { slot, localMembers } = route
    const isKeyed = payload.clientMsgId >= firstKeyId
    const message = { slot, session, localMembers, from: () => uid, senders, isKeyed, header }
    const stored = this.ofMessage(message, route)
    return attempt => {
      stored(attempt)
      if (payload.hasKey !== undefined) {
        const holder = keyHolder(uid, keysMaxOf(this.#term, payload))
        attempt(() =>
          this.#term.machine.keptKeys.find(this.#term.rows, message, holder, payload.clientMsgId)
        )
      }
      if (isGroup(session))
        attempt(() => this.#term.machine.groups.home(this.#term.rows, { slot, session }))
      else attempt(() => blocksAtHome(this.#term, route, payload))
      attempt(() => (isBackEnd(from) ? isErased(this.#term, uid) : admission.hasBan(uid)))
      attempt(() => hasDeactivated(this.#term, route.members))
      attempt(() => hasErasedTenant(this.#term, route.members))
    }
  }

  /** The plan for any message, including one that arrives through a channel. */
  ofMessage(message: PlannedMessage, { members, memberSlots }: SessionRoute): ReadPlan {
    const { env, machine: state, rows } = this.#term
    // Only idle groups need their members prefetched, because the leader caches the online members
    // of active groups.
    const isIdleGroup = isGroup(message.session) && !state.sessions.ifCached(message.session)
    return attempt => {
      planMessage({ state, rows, space: env.table().table!, attempt }, message)
      if (isIdleGroup) this.#planAudience(attempt, message)
      for (let i = 0; i < members.length; i++) {
        if ((message.localMembers & (1 << i)) === 0) continue
        this.#planUser(attempt, memberSlots[i]!, members[i]!)
        // Read each member's ban now, because a reply in this session is admitted without a plan.
        attempt(() => state.access.bannedSinceMs(rows, memberSlots[i]!, members[i]!))
      }
    }
  }

  /**
   * Prefetches the rows needed to deliver to a user.
   * @returns false if the user is known to be offline.
   */
  #planUser(attempt: Attempt, slot: number, uid: string): boolean {
    const { machine, rows } = this.#term
    attempt(() => machine.listener.planRecipient?.(uid))
    return attempt(() => machine.presence.ofSlot(rows, slot, uid).routes.length > 0) !== false
  }

  #planAudience(attempt: Attempt, group: PlannedMessage): void {
    const { env, machine, rows } = this.#term
    const info = attempt(() => machine.groups.info(rows, group))
    if (info === undefined || info.isLarge || info.memberCount > plannedMembersMax) return
    // A non-member's message will be refused, so skip the remaining reads.
    if (attempt(() => machine.groups.member(rows, group, group.from())) === undefined) return
    for (const shard of info.shards) {
      for (const uid of attempt(() => machine.groups.shard(rows, group, shard))?.keys() ?? []) {
        const slot = env.table().slotOf(uid)
        if (machine.ownership.state(rows, slot) !== 'owned') continue
        if (!this.#planUser(attempt, slot, uid)) continue
        attempt(() => machine.copies.listing(rows, slot, uid, group.session))
      }
    }
  }
}
