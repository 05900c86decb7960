/*
 * The leader's path of a new message; `Writes` has that of all other changes. `onAppend` validates
 * and admits it. It then waits in a fair queue by sender, so that one user's burst cannot fill the
 * log, and its rows are prefetched meanwhile. `submit` writes it into a log entry, together with
 * its target sets and the sender's permissions. `executeAppend` applies it, and `settle` answers.
 *
 * Invariant: a queued message is admitted again before it is proposed, since its slot may have
 * moved.
 */

import { type ErrorCode, RingsetError } from '@ringset/base'
import { FairQueue } from '@ringset/base/collections'
import { type EndpointId, isBackEnd, isGroup, p2pSession } from '@ringset/protocol'
import { checkMessage } from '@ringset/protocol/content'
import {
  hardLimits,
  isAmendment,
  isContent,
  messageBytes,
  messageKinds,
  type Packet,
  type PayloadOf,
  plainHeader
} from '@ringset/protocol/packets'
import type { Readiness } from '@ringset/raft'
import type { GroupRequests } from '#conversation/groups/leader/group-requests.ts'
import { ArchivedTargets } from '#conversation/retention/leader/archived-targets.ts'
import type { StorageQuota } from '#conversation/retention/leader/storage-quota.ts'
import type { TenantQuota } from '#conversation/retention/leader/tenant-quota.ts'
import { SessionHome } from '#conversation/retention/state/tenant-bytes.ts'
import type { Term } from '#conversation/term.ts'
import {
  checkGroupFields,
  withIndexedMentions
} from '#conversation/threads/leader/thread-requests.ts'
import { hasErasedTenant, isErased } from '#conversation/users/leader/retired-uids.ts'
import { slotOf } from '#kernel/leader/requests/admit.ts'
import type { Writes } from '#kernel/leader/requests/writes.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import {
  type AppendResult,
  type AppendRouting,
  writeAppend
} from '#kernel/state/commands/append.ts'
import type { ArchivedTarget } from '#kernel/state/commands/append-layout.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { getMessage } from '#kernel/state/sessions/timelines.ts'
import { blocksAtHome, hasDeactivated, keysMaxOf } from './append-check.ts'
import { withMarkedRecall } from './marked-recall.ts'
import type { MessagePlans } from './message-plans.ts'
import type { Quotas } from './quotas.ts'

interface Ports extends Term {
  readonly writes: Writes
  readonly plans: MessagePlans
  readonly groups: GroupRequests
  readonly quotas: Quotas
  readonly storage: StorageQuota
  readonly tenantQuota: TenantQuota
}

/** Size of a waiting message, without its body. */
const appendCostBytes = 2_048
/** The quantum of the fair queue: the bytes that one sender may submit in each round. */
const quantumBytes = 8 * 1024
/**
 * A sender whose oldest message has waited this long must slow down. With a longer queue, messages
 * would reach the log after their senders have timed out and retried them.
 */
const waitMaxMs = 500

interface Pending {
  readonly from: EndpointId
  readonly request: Packet<'APPEND'>
  readonly route: SessionRoute
  readonly atMs: number
  readonly reads: Readiness
}

/** Handles APPEND. Throws RingsetError for malformed input. */
export class Appends {
  hasWork = false
  readonly #term: Ports
  /** The messages waiting to be added to a log entry, queued by sender. */
  readonly #appends = new FairQueue<Pending>(quantumBytes)
  readonly #targets: ArchivedTargets
  /** The requests that were proposed with a target from the archive. */
  readonly #fetched = new WeakSet<Packet>()

  constructor(term: Ports) {
    this.#targets = new ArchivedTargets(term)
    this.#term = term
  }

  /** The number of messages waiting to be added to a log entry. */
  get waiting(): number {
    return this.#appends.size
  }

  /** Admits a message, and queues it for the next log entry. */
  onAppend(from: EndpointId, request: Packet<'APPEND'>): void {
    const { limits, replies } = this.#term
    const { payload } = request
    const route = this.#routeOfMessage(from, payload)
    checkDeviceId(payload.deviceId)
    // A message with a permit was accepted when it was scheduled, perhaps under a higher limit.
    if (payload.body.length > limits.bodyBytes && payload.header?.permit === undefined)
      throw new RingsetError('BODY_TOO_LARGE')
    // Validate the message here too, because logic clients send requests directly, bypassing the
    // logic's checks.
    checkMessage(payload, 'backEnd')
    checkGroupFields(payload)
    if (payload.header?.reminder && payload.session !== p2pSession(payload.uid, payload.uid))
      throw new RingsetError('BAD_PACKET', "a reminder must be sent to the user's own notes")
    if (!this.#admit(from, request, route.slot)) return
    const noRoom = this.#term.admission.room()
    if (noRoom !== undefined) {
      replies.error(from, request, noRoom)
      return
    }
    const { throttle } = this.#term.admission
    if (throttle.isActive && !throttle.admitsMessages([payload.session])) {
      this.#term.writes.refuse(from, request, route.slot, 'SLOT_SEALED')
      return
    }
    const { uid } = payload
    // Charge zero to mark the tenant as active in this process, so that other tenants here must
    // share with it. The real work is charged by the sender's gateway, perhaps elsewhere.
    const { tenantWork } = this.#term.env
    if (!isBackEnd(from)) tenantWork?.charge(tenantWork.tenantOf(uid), 0)
    const costBytes = messageBytes(payload) + appendCostBytes
    // A user may use at most as much queue space as is still free (Choudhury, Hahne 1998).
    const leftBytes = limits.pendingBytes - this.#appends.cost
    const atMs = this.#term.env.nowMs()
    const sinceMs = this.#appends.first(uid)?.atMs ?? atMs
    if (this.#appends.costOf(uid) + costBytes > leftBytes || atMs - sinceMs > waitMaxMs) {
      replies.error(from, request, 'OVERLOADED')
      return
    }
    const reads = this.#term.plans.readFor(from, payload, route)
    this.#appends.add(uid, { from, request, route, atMs, reads }, costBytes)
    this.hasWork = true
  }

  /** Like `forUser`. In a group, a back end needs no user for a notice, an edit or a recall. */
  #routeOfMessage(from: EndpointId, { session, uid, header }: PayloadOf<'APPEND'>): SessionRoute {
    const { kind, notice = false } = header ?? plainHeader
    const needsNoUser = notice || kind === messageKinds.edit || kind === messageKinds.recall
    const isAnonymous = uid === '' && needsNoUser && isGroup(session)
    const { routes } = this.#term
    if (!notice && !isAnonymous) return routes.forUser(session, uid)
    if (!isBackEnd(from)) throw new RingsetError('FORBIDDEN')
    return isAnonymous ? routes.byTable(session) : routes.forUser(session, uid)
  }

  /** Whether the next message's rows are loaded, and the next log entry has room for it. */
  get maySubmit(): boolean {
    if (this.#appends.size === 0 || !this.#term.proposals.hasRoom()) return false
    return this.#appends.peek()!.reads.isReady
  }

  /** Fills the next log entry with waiting messages, sharing it fairly among senders. */
  submit(): void {
    const nowMs = this.#term.env.nowMs()
    while (this.#appends.size > 0 && this.maySubmit) {
      const { from, request, route, atMs } = this.#appends.take()!
      const { deadlineMs } = request
      try {
        if (deadlineMs === 0 || nowMs - atMs < deadlineMs) this.#append(from, request, route)
      } catch (error) {
        this.#term.replies.error(from, request, this.#term.damage.report(error).code)
      }
    }
    this.hasWork = this.#appends.size > 0
  }

  /**
   * Refuses the waiting messages. They are not in the log, so their senders may safely retry
   * elsewhere.
   */
  end(): void {
    for (
      let pending = this.#appends.take();
      pending !== undefined;
      pending = this.#appends.take()
    ) {
      this.#term.writes.refuse(pending.from, pending.request, pending.request.slot, 'NO_LEADER')
    }
  }

  #append(
    from: EndpointId,
    request: Packet<'APPEND'>,
    known?: SessionRoute,
    archived?: ArchivedTarget
  ): void {
    const isCurrent = known?.epoch === this.#term.env.table().epoch
    const route = isCurrent ? known : this.#term.routes.route(request.payload.session)
    // Check admission again, because leadership or slot ownership may have changed in the meantime.
    if (!this.#admit(from, request, route.slot)) return
    const payload = withMarkedRecall(this.#term, route.slot, request.payload)
    const isExempt = isBackEnd(from)
    const { admission } = this.#term
    // Refuse a banned user's reminder even from a back end. Erasing a user also bans the user, and
    // the reminder would store that user's text again.
    const isBanned = payload.header?.reminder
      ? admission.hasBan(payload.uid)
      : admission.isBanned(from, payload.uid)
    const isRecall = payload.header?.kind === messageKinds.recall
    let refusal: ErrorCode | undefined
    if (isBanned) refusal = 'BANNED'
    else if (!isRecall && hasErasedTenant(this.#term, route.members)) refusal = 'UID_RETIRED'
    else if (!isExempt) refusal = this.#takeQuota(payload, route)
    else if (!isRecall && isErased(this.#term, payload.uid)) refusal = 'UID_RETIRED'
    if (refusal !== undefined) {
      this.#term.replies.error(from, request, refusal)
      return
    }
    const { session } = payload
    // A damaged target throws here. In the log it would stall the replicas, and the sender could
    // not tell whether the amendment was stored.
    if (payload.header && isAmendment(payload.header.kind) && archived === undefined) {
      getMessage(this.#term.rows, route.slot, session, payload.header.target)
    }
    let routing: AppendRouting = route
    if (isGroup(session)) {
      this.#term.env.metrics.count('group_messages_total')
      const targetSets = this.#term.groups.targetSets({ ...route, session }, request.slotEpoch)
      routing = { localMembers: 0, targetSets }
    }
    const { 0: blocksPeer, 1: withheld } = blocksAtHome(this.#term, route, payload)
    const isFree = isExempt || isRecall
    const { length } = payload.body
    const { storage, tenantQuota } = this.#term
    const isFull = !isFree && storage.isExceeded(payload.header?.onBehalfOf ?? payload.uid, length)
    const ofTenant =
      isFull || isRecall || !tenantQuota.isUsed
        ? undefined
        : tenantQuota.refusal(new SessionHome({ slot: route.slot, session }), length)
    const { editWindowMs } = this.#term.limits
    const isToDeactivated = !isFree && hasDeactivated(this.#term, route.members)
    const permissions = {
      isBackEnd: isExempt,
      blocksPeer,
      isOverQuota: isFull || ofTenant !== undefined,
      isToDeactivated,
      statesLifetime: true,
      editWindowMs,
      keysMax: keysMaxOf(this.#term, payload),
      archived
    }
    const header = withheld ? { ...(payload.header ?? plainHeader), withheld } : payload.header
    const message = withheld ? { ...payload, header } : withIndexedMentions(payload)
    if (archived !== undefined) this.#fetched.add(request)
    const writer = ofTenant === 'ROUTER_BEHIND' ? undefined : this.#term.proposals.open()
    if (writer === undefined) {
      this.#term.proposer.refuse(
        from,
        request,
        ofTenant === 'ROUTER_BEHIND' ? ofTenant : 'OVERLOADED'
      )
      return
    }
    writeAppend(writer, route.slot, request.slotEpoch, routing, message, permissions)
    this.#term.proposals.request(from, request)
  }

  /**
   * Retries an amendment (an edit, recall, reaction or pin) that failed because its target message
   * is no longer in the routers. It fetches the target from the archive, and proposes it together
   * with the amendment.
   * @returns false if that cannot help, and the caller must report the failure.
   */
  #retryWithArchivedTarget(from: EndpointId, request: Packet<'APPEND'>): boolean {
    if (this.#fetched.delete(request)) return false
    if (!this.#targets.isNeededFor(request.payload)) return false
    this.#targets.fetch(request.payload, found => {
      if (typeof found === 'string') this.#term.writes.refuse(from, request, request.slot, found)
      else this.#append(from, request, undefined, found)
      this.#term.env.flushIn(0)
    })
    return true
  }

  /**
   * Charges the first message of a direct conversation to the sender's quota of new conversations.
   * @returns the refusal, if any. QUOTA_NEEDED means that this set cannot decide, because the
   *   sender's quota is in another set or the recipient's profile must be checked. The logic then
   *   performs both checks, and retries with `counted`.
   */
  #takeQuota(message: PayloadOf<'APPEND'>, route: SessionRoute): ErrorCode | undefined {
    const { limits, quotas } = this.#term
    const { machine, rows } = this.#term
    const { uid, session } = message
    if (limits.newConversationsPerHour === 0 && !limits.refusesUnknownUsers) return undefined
    if (message.counted === true) return undefined
    if (isGroup(session) || !isContent(message)) return undefined
    if (machine.sessions.get(rows, route.slot, session).latest > 0) return undefined
    const isHere = machine.ownership.state(rows, slotOf(this.#term, uid)) === 'owned'
    return isHere && !limits.refusesUnknownUsers ? quotas.take(uid, [session]) : 'QUOTA_NEEDED'
  }

  /** Answers with the command's result, which is a `CommandError` if it was refused or lost. */
  settle(caller: EndpointId, request: Packet<'APPEND'>, result: unknown): void {
    const { replies, writes } = this.#term
    if (!isCommandError(result)) replies.ok(caller, request, 'APPEND_OK', result as AppendResult)
    else if (
      result.error !== 'MESSAGE_NOT_FOUND' ||
      !this.#retryWithArchivedTarget(caller, request)
    ) {
      writes.refuse(caller, request, request.slot, result.error)
    }
  }

  /**
   * Refuses a request that must not be executed here; see the status matrix in
   * docs/internals/routing-table.md.
   */
  #admit(from: EndpointId, request: Packet, slot: number): boolean {
    const code =
      this.#term.admission.refusal(request, slot) ?? this.#term.writes.tenantRefusal(from, request)
    if (code === undefined) return true
    this.#term.writes.refuse(from, request, slot, code)
    return false
  }
}

export function checkDeviceId(deviceId: string): void {
  // A UTF-16 code unit takes at most three bytes, so short ids need not be measured.
  const mayBeLong = 3 * deviceId.length > hardLimits.deviceIdBytes
  if (deviceId === '' || (mayBeLong && Buffer.byteLength(deviceId) > hardLimits.deviceIdBytes)) {
    throw new RingsetError('BAD_PACKET', 'a deviceId must be 1 to 64 bytes long')
  }
}
