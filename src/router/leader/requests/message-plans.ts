import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import { firstKeyId } from '@ringset/protocol/message-key.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { isGroup } from '@ringset/protocol/session.ts'
import type { Attempt, ReadPlan } from '@ringset/raft'
import { type Readiness, ready } from '@ringset/raft'
import {
  blocksAtHome,
  hasDeactivated,
  senderOf
} from '../../messaging/conversations/leader/append-check.ts'
import type { Notifier } from '../../messaging/notifications/leader/notifier.ts'
import { type PlannedMessage, planMessage } from '../../state/commands/message-rows.ts'
import { backEndSender } from '../../state/sessions/dedup.ts'
import type { SessionRoute } from '../session-routes.ts'
import type { SharedPorts } from '../shared-ports.ts'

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
  readonly #ports: SharedPorts
  readonly #notifier: Pick<Notifier, 'prepare'>

  constructor(ports: SharedPorts, notifier: Pick<Notifier, 'prepare'>) {
    this.#ports = ports
    this.#notifier = notifier
  }

  /**
   * Invalidates all prefetch plans, because a leader needs more rows for a message than a follower
   * has read.
   */
  onLeadership(): void {
    this.#ports.parts.machine.sessions.coolDown()
  }

  /** Prefetches the rows for a message whose home is this set. */
  readFor(from: EndpointId, payload: PayloadOf<'APPEND'>, route: SessionRoute): Readiness {
    const { env, machine, replica } = this.#ports.parts
    const isPlain = payload.header === undefined && !payload.hasKey
    if (isPlain && machine.sessions.isWarm(payload.session)) return ready
    const reads = replica.readAhead(this.#ofAppend(from, payload, route))
    if (!reads.isReady) env.metrics.count('router_uncached_messages_total')
    return reads
  }

  #ofAppend(from: EndpointId, payload: PayloadOf<'APPEND'>, route: SessionRoute): ReadPlan {
    const { admission, parts } = this.#ports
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
      if (payload.hasKey) {
        attempt(() => parts.machine.keptKeys.find(parts.rows, message, uid, payload.clientMsgId))
      }
      if (isGroup(session)) attempt(() => parts.machine.groups.home(parts.rows, { slot, session }))
      else attempt(() => blocksAtHome(parts, route, payload))
      attempt(() => admission.isBanned(from, uid))
      attempt(() => hasDeactivated(parts, route.members))
    }
  }

  /** The plan for any message, including one that arrives through a channel. */
  ofMessage(message: PlannedMessage, { members, memberSlots }: SessionRoute): ReadPlan {
    const { env, machine: state, rows } = this.#ports.parts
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
    const { machine, rows } = this.#ports.parts
    attempt(() => this.#notifier.prepare(uid))
    return attempt(() => machine.presence.ofSlot(rows, slot, uid).routes.length > 0) !== false
  }

  #planAudience(attempt: Attempt, group: PlannedMessage): void {
    const { env, machine, rows } = this.#ports.parts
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
