/*
 * The write path of a router's leader; `Reads` is its counterpart. A request that changes state
 * passes four stages:
 *
 * 1. Its `WriteHandler` validates it, and `Admission` checks that this leader owns its slot.
 * 2. It is encoded as a command and handed to `Proposals`. Messages first wait in a fair queue by
 *    sender, so that one user's burst cannot fill the log. Their rows are prefetched meanwhile.
 * 3. Every replica applies the committed command (state/commands).
 * 4. `settle` turns the result into the response.
 *
 * APPEND has no handler: `onAppend` is its first stage, and this class has all its other steps.
 *
 * Invariants:
 * - A request that becomes a command succeeds only after that command is committed and applied.
 * - Whatever depends on the routing table or the configuration, such as target sets and quotas, is
 *   decided here and written into the command, so that all replicas apply it identically.
 * - A queued message is admitted again before it is proposed, since its slot may have moved.
 */

import { FairQueue } from '@ringset/base/collections/fair-queue.ts'
import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { assert, RingsetError } from '@ringset/base/errors.ts'
import { checkMessage } from '@ringset/protocol/content/message-check.ts'
import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import { isBackEnd } from '@ringset/protocol/endpoint.ts'
import { answerTo, type KindName, type PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { hardLimits } from '@ringset/protocol/packets/layouts.ts'
import {
  isContent,
  messageBytes,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets/message-header.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import { isGroup, p2pSession } from '@ringset/protocol/session.ts'
import type { Readiness } from '@ringset/raft'
import { isOutsideTenant } from '../../messaging/conversations/leader/access.ts'
import {
  blocksAtHome,
  hasDeactivated,
  keepsKey
} from '../../messaging/conversations/leader/append-check.ts'
import { withMarkedRecall } from '../../messaging/conversations/leader/marked-recall.ts'
import type { Quotas } from '../../messaging/conversations/leader/quotas.ts'
import type { ArchivedTarget } from '../../messaging/conversations/state/amendment-rules.ts'
import type { GroupRequests } from '../../messaging/groups/leader/group-requests.ts'
import { ArchivedTargets } from '../../messaging/retention/leader/archived-targets.ts'
import type { StorageQuota } from '../../messaging/retention/leader/storage-quota.ts'
import type { TenantQuota } from '../../messaging/retention/leader/tenant-quota.ts'
import {
  checkGroupFields,
  withIndexedMentions
} from '../../messaging/threads/leader/thread-requests.ts'
import { type AppendResult, type AppendRouting, writeAppend } from '../../state/commands/append.ts'
import { isCommandError } from '../../state/commands/command.ts'
import type { SessionRoute } from '../session-routes.ts'
import type { SharedPorts } from '../shared-ports.ts'
import { slotOf } from './admit.ts'
import {
  type HandledKind,
  type HandlerTable,
  handlerFor,
  isWrite,
  proposeAgain,
  type WriteHandler
} from './handler.ts'
import type { MessagePlans } from './message-plans.ts'

interface RequestPorts extends SharedPorts {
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

/** Handles the requests that change state. Throws RingsetError for malformed input. */
export class Requests {
  hasWork = false
  readonly #with: RequestPorts
  readonly #handlers: () => HandlerTable
  /** The messages waiting to be added to a log entry, queued by sender. */
  readonly #appends = new FairQueue<Pending>(quantumBytes)
  readonly #targets: ArchivedTargets
  /** The requests that were proposed with a target from the archive. */
  readonly #fetched = new WeakSet<Packet>()

  /** @param handlers returns the table, which is created later because it needs the other parts. */
  constructor(ports: RequestPorts, handlers: () => HandlerTable) {
    this.#handlers = handlers
    this.#targets = new ArchivedTargets(ports.parts)
    this.#with = ports
  }

  /** The number of messages waiting to be added to a log entry. */
  get waiting(): number {
    return this.#appends.size
  }

  /** Admits a request other than APPEND, and lets its handler execute it. */
  take(from: EndpointId, request: Packet<HandledKind>, handler: WriteHandler): void {
    const { admission, proposer } = this.#with
    const { throttle } = admission
    const { code, slot } = handler.admit(request)
    const { payload } = request
    const checksBan = !handler.skipsBanCheck && 'uid' in payload
    const refusal =
      code ??
      this.#tenantRefusal(from, request) ??
      (checksBan && admission.isBanned(from, payload.uid) ? 'BANNED' : undefined) ??
      (throttle.isActive && !throttle.admits([slot]) ? 'SLOT_SEALED' : undefined)
    if (refusal !== undefined) this.#refuse(from, request, slot, refusal)
    else if ('execute' in handler) {
      handler.execute(request, from, result => this.settle(from, request, result))
    } else {
      const command = handler.command(request, from)
      if (typeof command === 'string') this.#refuse(from, request, slot, command)
      else proposer.propose(from, request, command)
    }
  }

  /** Admits a message, and queues it for the next log entry. */
  onAppend(from: EndpointId, request: Packet<'APPEND'>): void {
    const { limits, replies } = this.#with
    const { payload } = request
    const route = this.#routeOfMessage(from, payload)
    checkDeviceId(payload.deviceId)
    // A message with a permit was accepted when it was scheduled, perhaps under a higher limit.
    if (payload.body.length > limits.bodyBytes && payload.header?.permit === undefined)
      throw new RingsetError('BODY_TOO_LARGE')
    // Validate the message here too, because logic clients send requests directly, bypassing the
    // logic's checks.
    checkMessage(payload)
    checkGroupFields(payload)
    if (payload.header?.reminder && payload.session !== p2pSession(payload.uid, payload.uid))
      throw new RingsetError('BAD_PACKET', "a reminder must be sent to the user's own notes")
    if (!this.#admit(from, request, route.slot)) return
    const noRoom = this.#with.admission.room()
    if (noRoom !== undefined) {
      replies.error(from, request, noRoom)
      return
    }
    const { throttle } = this.#with.admission
    if (throttle.isActive && !throttle.admitsMessages([payload.session])) {
      this.#refuse(from, request, route.slot, 'SLOT_SEALED')
      return
    }
    const { uid } = payload
    // Charge zero to mark the tenant as active in this process, so that other tenants here must
    // share with it. The real work is charged by the sender's gateway, perhaps elsewhere.
    const { tenantWork } = this.#with.parts.env
    if (!isBackEnd(from)) tenantWork?.charge(tenantWork.tenantOf(uid), 0)
    const costBytes = messageBytes(payload) + appendCostBytes
    // A user may use at most as much queue space as is still free (Choudhury, Hahne 1998).
    const leftBytes = limits.pendingBytes - this.#appends.cost
    const atMs = this.#with.parts.env.nowMs()
    const sinceMs = this.#appends.first(uid)?.atMs ?? atMs
    if (this.#appends.costOf(uid) + costBytes > leftBytes || atMs - sinceMs > waitMaxMs) {
      replies.error(from, request, 'OVERLOADED')
      return
    }
    const reads = this.#with.plans.readFor(from, payload, route)
    this.#appends.add(uid, { from, request, route, atMs, reads }, costBytes)
    this.hasWork = true
  }

  /** Like `forUser`. In a group, a back end needs no user for a notice, an edit or a recall. */
  #routeOfMessage(from: EndpointId, { session, uid, header }: PayloadOf<'APPEND'>): SessionRoute {
    const { kind, notice = false } = header ?? plainHeader
    const needsNoUser = notice || kind === messageKinds.edit || kind === messageKinds.recall
    const isAnonymous = uid === '' && needsNoUser && isGroup(session)
    const { routes } = this.#with
    if (!notice && !isAnonymous) return routes.forUser(session, uid)
    if (!isBackEnd(from)) throw new RingsetError('FORBIDDEN')
    return isAnonymous ? routes.byTable(session) : routes.forUser(session, uid)
  }

  /** Whether the next message's rows are loaded, and the next log entry has room for it. */
  get maySubmit(): boolean {
    if (this.#appends.size === 0 || !this.#with.proposals.hasRoom()) return false
    return this.#appends.peek()!.reads.isReady
  }

  /** Fills the next log entry with waiting messages, sharing it fairly among senders. */
  submit(): void {
    const nowMs = this.#with.parts.env.nowMs()
    while (this.#appends.size > 0 && this.maySubmit) {
      const { from, request, route, atMs } = this.#appends.take()!
      const { deadlineMs } = request
      if (deadlineMs === 0 || nowMs - atMs < deadlineMs) this.#append(from, request, route)
    }
    this.hasWork = this.#appends.size > 0
  }

  /**
   * Refuses the waiting messages. They are not in the log, so their senders may safely retry
   * elsewhere.
   */
  onLeadership(): void {
    for (
      let pending = this.#appends.take();
      pending !== undefined;
      pending = this.#appends.take()
    ) {
      this.#refuse(pending.from, pending.request, pending.request.slot, 'NO_LEADER')
    }
  }

  #append(
    from: EndpointId,
    request: Packet<'APPEND'>,
    known?: SessionRoute,
    archived?: ArchivedTarget
  ): void {
    const isCurrent = known?.epoch === this.#with.parts.env.table().epoch
    const route = isCurrent ? known : this.#with.routes.route(request.payload.session)
    // Check admission again, because leadership or slot ownership may have changed in the meantime.
    if (!this.#admit(from, request, route.slot)) return
    const payload = withMarkedRecall(this.#with.parts, route.slot, request.payload)
    const isExempt = isBackEnd(from)
    const { admission } = this.#with
    // Refuse a banned user's reminder even from a back end. Erasing a user also bans the user, and
    // the reminder would store that user's text again.
    const isBanned = payload.header?.reminder
      ? admission.hasBan(payload.uid)
      : admission.isBanned(from, payload.uid)
    let refusal: ErrorCode | undefined
    if (isBanned) refusal = 'BANNED'
    else if (!isExempt) refusal = this.#takeQuota(payload, route)
    if (refusal !== undefined) {
      this.#with.replies.error(from, request, refusal)
      return
    }
    const { session } = payload
    let routing: AppendRouting = route
    if (isGroup(session)) {
      this.#with.parts.env.metrics.count('group_messages_total')
      const targetSets = this.#with.groups.targetSets({ ...route, session }, request.slotEpoch)
      routing = { localMembers: 0, targetSets }
    }
    const { 0: blocksPeer, 1: withheld } = blocksAtHome(this.#with.parts, route, payload)
    const isRecall = payload.header?.kind === messageKinds.recall
    const isFree = isExempt || isRecall
    const { length } = payload.body
    const { storage, tenantQuota } = this.#with
    const isFull = !isFree && storage.isExceeded(payload.header?.onBehalfOf ?? payload.uid, length)
    const ofTenant = isFull || isRecall ? undefined : tenantQuota.refusal(route.slot, length)
    const { editWindowMs, idempotencyKeys } = this.#with.limits
    const isToDeactivated = !isFree && hasDeactivated(this.#with.parts, route.members)
    const permissions = {
      isBackEnd: isExempt,
      blocksPeer,
      isOverQuota: isFull || ofTenant !== undefined,
      isToDeactivated,
      statesLifetime: true,
      editWindowMs,
      keysMax: keepsKey(payload) ? idempotencyKeys : undefined,
      archived
    }
    const header = withheld ? { ...(payload.header ?? plainHeader), withheld } : payload.header
    const message = withheld ? { ...payload, header } : withIndexedMentions(payload)
    if (archived !== undefined) this.#fetched.add(request)
    const writer = ofTenant === 'ROUTER_BEHIND' ? undefined : this.#with.proposals.open()
    if (writer === undefined) {
      this.#with.proposer.refuse(
        from,
        request,
        ofTenant === 'ROUTER_BEHIND' ? ofTenant : 'OVERLOADED'
      )
      return
    }
    writeAppend(writer, route.slot, request.slotEpoch, routing, message, permissions)
    this.#with.proposals.request(from, request)
  }

  /**
   * Retries an amendment (an edit, recall, reaction or pin) that failed because its target message
   * is no longer in the routers. It fetches the target from the archive, and proposes it together
   * with the amendment.
   * @returns false if that cannot help, and the caller must report the failure.
   */
  #retryWithArchivedTarget(from: EndpointId, request: Packet): boolean {
    if (request.kind !== 'APPEND' || this.#fetched.delete(request)) return false
    if (!this.#targets.isNeededFor(request.payload)) return false
    this.#targets.fetch(request.payload, found => {
      if (typeof found === 'string') this.#refuse(from, request, request.slot, found)
      else this.#append(from, request, undefined, found)
      this.#with.parts.env.flushIn(0)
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
    const { limits, parts, quotas } = this.#with
    const { machine, rows } = parts
    const { uid, session } = message
    if (limits.newConversationsPerHour === 0 && !limits.refusesUnknownUsers) return undefined
    if (message.counted === true) return undefined
    if (isGroup(session) || !isContent(message)) return undefined
    if (machine.sessions.get(rows, route.slot, session).latest > 0) return undefined
    const isHere = machine.ownership.state(rows, slotOf(this.#with, uid)) === 'owned'
    return isHere && !limits.refusesUnknownUsers ? quotas.take(uid, [session]) : 'QUOTA_NEEDED'
  }

  /** Handles a command's result, which is a `CommandError` if it was refused or lost. */
  settle(caller: EndpointId, request: Packet, result: unknown): void {
    const { replies } = this.#with
    if (isCommandError(result)) {
      if (result.error === 'MESSAGE_NOT_FOUND' && this.#retryWithArchivedTarget(caller, request))
        return
      this.#refuse(caller, request, request.slot, result.error)
      return
    }
    if (request.kind === 'APPEND') replies.ok(caller, request, 'APPEND_OK', result as AppendResult)
    else this.#answer(caller, request as Packet<HandledKind>, result)
  }

  #answer(caller: EndpointId, request: Packet<HandledKind>, result: unknown): void {
    const { parts, replies } = this.#with
    const handler = handlerFor(this.#handlers(), request)
    assert(isWrite(handler), 'only a write is settled', { kind: request.kind })
    const answer = handler.answer === undefined ? result : handler.answer(request, result)
    if (answer === proposeAgain) {
      this.take(caller, request, handler)
      parts.env.flushIn(0)
    } else if (answer === undefined || typeof answer === 'string') {
      this.#refuse(caller, request, request.slot, (answer ?? 'MOVED') as ErrorCode)
    } else replies.ok(caller, request, answerTo[request.kind], answer as PayloadOf<KindName>)
  }

  /**
   * Refuses a request that must not be executed here; see the status matrix in
   * docs/internals/routing-table.md.
   */
  #admit(from: EndpointId, request: Packet, slot: number): boolean {
    const code = this.#with.admission.refusal(request, slot) ?? this.#tenantRefusal(from, request)
    if (code === undefined) return true
    this.#refuse(from, request, slot, code)
    return false
  }

  #tenantRefusal(from: EndpointId, request: Packet): ErrorCode | undefined {
    const isOutside = !isBackEnd(from) && isOutsideTenant(this.#with.parts, request)
    return isOutside ? 'OUTSIDE_TENANT' : undefined
  }

  #refuse(to: EndpointId, request: Packet, slot: number, code: ErrorCode): void {
    this.#with.proposer.refuse(to, request, code, slot)
    const { env } = this.#with.parts
    if (code === 'ROUTER_BEHIND' && request.epoch > env.table().epoch) {
      env.send(to, packet('TABLE_PULL', {}))
    }
  }
}

export function checkDeviceId(deviceId: string): void {
  // A UTF-16 code unit takes at most three bytes, so short ids need not be measured.
  const mayBeLong = 3 * deviceId.length > hardLimits.deviceIdBytes
  if (deviceId === '' || (mayBeLong && Buffer.byteLength(deviceId) > hardLimits.deviceIdBytes)) {
    throw new RingsetError('BAD_PACKET', 'a deviceId must be 1 to 64 bytes long')
  }
}
