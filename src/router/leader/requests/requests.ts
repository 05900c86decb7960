/*
 * The write path of a router's leader; `Reads` is its counterpart. A request that changes state
 * passes four stages:
 *
 * 1. `take` validates it, and `Admission` checks that this leader owns its slot.
 * 2. It is encoded as a command and handed to `Proposals`. Messages first wait in a fair queue by
 *    sender, so that one user's burst cannot fill the log. Their rows are prefetched meanwhile.
 * 3. Every replica applies the committed command (state/commands).
 * 4. `settle` turns the result into the response.
 *
 * Invariants:
 * - A request that becomes a command succeeds only after that command is committed and applied.
 * - Whatever depends on the routing table or the configuration, such as target sets and quotas, is
 *   decided here and written into the command, so that all replicas apply it identically.
 * - A queued message is admitted again before it is proposed, since its slot may have moved.
 */

import { FairQueue } from '@ringset/base/collections/fair-queue.ts'
import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import { checkMessage } from '@ringset/protocol/content/message-check.ts'
import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import { isBackEnd } from '@ringset/protocol/endpoint.ts'
import {
  answerTo,
  type KindName,
  type PayloadOf,
  type RequestKind
} from '@ringset/protocol/packets/kinds.ts'
import { hardLimits, type ReadState } from '@ringset/protocol/packets/layouts.ts'
import {
  isContent,
  messageBytes,
  messageKinds,
  plainHeader
} from '@ringset/protocol/packets/message-header.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import type { RetentionPolicy } from '@ringset/protocol/packets/retention-kinds.ts'
import { checkUid, isGroup, memberIndexOf, p2pSession } from '@ringset/protocol/session.ts'
import { workOfValue } from '@ringset/protocol/work/work.ts'
import type { Readiness } from '@ringset/raft'
import { featureLevels, hasLevel } from '@ringset/routing-table/feature-level.ts'
import { isOutsideTenant } from '../../messaging/conversations/leader/access.ts'
import {
  blocksAtHome,
  hasDeactivated,
  keepsKey
} from '../../messaging/conversations/leader/append-check.ts'
import { withMarkedRecall } from '../../messaging/conversations/leader/marked-recall.ts'
import type { Quotas } from '../../messaging/conversations/leader/quotas.ts'
import {
  answerOf,
  checkedKey,
  commandOf,
  isSettingsRequest,
  type SettingsRequest
} from '../../messaging/conversations/leader/settings-requests.ts'
import { blocks, readStateFor } from '../../messaging/conversations/leader/user-views.ts'
import type { ArchivedTarget } from '../../messaging/conversations/state/amendment-rules.ts'
import { unbanRefusal } from '../../messaging/erasure/leader/retired-uids.ts'
import { ChangeBudget } from '../../messaging/groups/leader/change-budget.ts'
import {
  checkChange,
  checkDeactivated,
  checkSettingLevels,
  type GroupRequests
} from '../../messaging/groups/leader/group-requests.ts'
import { ArchivedTargets } from '../../messaging/retention/leader/archived-targets.ts'
import {
  checkRetention,
  needsQuota,
  retentionOf
} from '../../messaging/retention/leader/policy-requests.ts'
import type { StorageQuota } from '../../messaging/retention/leader/storage-quota.ts'
import type { TenantQuota } from '../../messaging/retention/leader/tenant-quota.ts'
import {
  checkGroupFields,
  withIndexedMentions
} from '../../messaging/threads/leader/thread-requests.ts'
import { type AppendResult, type AppendRouting, writeAppend } from '../../state/commands/append.ts'
import { isCommandError } from '../../state/commands/command.ts'
import { writeCommand } from '../../state/commands.ts'
import { rulesOf } from '../../state/participants/session-rules.ts'
import type { Registration } from '../../state/users/presence.ts'
import type { Leases } from '../leases.ts'
import type { SessionRoute } from '../session-routes.ts'
import type { SharedPorts } from '../shared-ports.ts'
import { isRolledBack } from '../sync/branch-start.ts'
import type { MessagePlans } from './message-plans.ts'
import { type SequenceAllocator, sequenceCountMax } from './sequence-allocator.ts'

interface RequestHandlers extends SharedPorts {
  readonly plans: MessagePlans
  readonly leases: Leases
  readonly sequences: SequenceAllocator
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
  readonly #with: RequestHandlers
  /** The messages waiting to be added to a log entry, queued by sender. */
  readonly #appends = new FairQueue<Pending>(quantumBytes)
  readonly #targets: ArchivedTargets
  readonly #changes: ChangeBudget
  /** The requests that were proposed with a target from the archive. */
  readonly #fetched = new WeakSet<Packet>()

  constructor(handlers: RequestHandlers) {
    this.#targets = new ArchivedTargets(handlers.parts)
    this.#changes = new ChangeBudget(
      handlers.parts,
      handlers.limits,
      handlers.storage,
      handlers.tenantQuota
    )
    this.#with = handlers
  }

  /** The number of messages waiting to be added to a log entry. */
  get waiting(): number {
    return this.#appends.size
  }

  /** Handles a request that changes state. @returns false for a packet of another kind. */
  take(from: EndpointId, received: Packet): boolean {
    switch (received.kind) {
      case 'APPEND':
        this.#onAppend(from, received)
        break
      case 'REGISTER':
      case 'UNREGISTER':
        this.#onConnection(from, received)
        break
      case 'USER_CHANGE':
      case 'END_SIGN_INS':
        this.#onUserChange(from, received)
        break
      case 'VISIBILITY':
        this.#onVisibility(from, received)
        break
      case 'READ':
        this.#onRead(from, received)
        break
      case 'THREAD_MARK':
        this.#onThreadMark(from, received)
        break
      case 'GROUP_CHANGE':
        this.#onGroupChange(from, received)
        break
      case 'SETTINGS':
      case 'RESTRICT':
        this.#onSettings(from, received)
        break
      case 'PRIVACY': {
        const { firstMessage, groupAdds, notify } = received.payload
        // Without a change, the request is a read, which `Reads` answers.
        if ((firstMessage ?? groupAdds ?? notify) === undefined) return false
        this.#onSettings(from, received)
        break
      }
      case 'RETENTION':
        // Without a policy, the request is a read, which `Reads` answers.
        if (received.payload.policy === undefined) return false
        this.#onRetention(from, received, received.payload.policy)
        break
      case 'IMPORT':
        this.#onImport(from, received)
        break
      case 'QUOTA':
        this.#onQuota(from, received)
        break
      case 'SEQUENCE':
        this.#onSequence(from, received)
        break
      default:
        return false
    }
    return true
  }

  #onAppend(from: EndpointId, request: Packet<'APPEND'>): void {
    const { limits, replies } = this.#with
    const { payload } = request
    const route = this.#routeOfMessage(from, payload)
    checkDeviceId(payload.deviceId)
    if (payload.body.length > limits.bodyBytes) throw new RingsetError('BODY_TOO_LARGE')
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

  /** Like `#routeOf`. In a group, a back end needs no user for a notice, an edit or a recall. */
  #routeOfMessage(from: EndpointId, { session, uid, header }: PayloadOf<'APPEND'>): SessionRoute {
    const { kind, notice = false } = header ?? plainHeader
    const needsNoUser = notice || kind === messageKinds.edit || kind === messageKinds.recall
    const isAnonymous = uid === '' && needsNoUser && isGroup(session)
    if (!notice && !isAnonymous) return this.#routeOf(session, uid)
    if (!isBackEnd(from)) throw new RingsetError('FORBIDDEN')
    return isAnonymous ? this.#with.routes.byTable(session) : this.#routeOf(session, uid)
  }

  /**
   * Returns the route of a session that a user specified. Throws BAD_SESSION, or FORBIDDEN if the
   * session is between two other users.
   */
  #routeOf(session: string, uid: string): SessionRoute {
    const route = this.#with.routes.byTable(session)
    if (route.members.includes(uid)) return route
    checkUid(uid)
    if (rulesOf(session).mayInclude(session, uid)) return route
    throw new RingsetError('FORBIDDEN')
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
    const isOverQuota =
      (!isFree &&
        this.#with.storage.isExceeded(payload.header?.onBehalfOf ?? payload.uid, length)) ||
      (!isRecall && this.#with.tenantQuota.isExceeded(route.slot, length))
    const { editWindowMs, idempotencyKeys } = this.#with.limits
    const isToDeactivated = !isFree && hasDeactivated(this.#with.parts, route.members)
    const permissions = {
      isBackEnd: isExempt,
      blocksPeer,
      isOverQuota,
      isToDeactivated,
      statesLifetime: true,
      editWindowMs,
      keysMax: keepsKey(this.#with.parts, payload) ? idempotencyKeys : undefined,
      archived
    }
    const header = withheld ? { ...(payload.header ?? plainHeader), withheld } : payload.header
    const message = withheld ? { ...payload, header } : withIndexedMentions(payload)
    if (archived !== undefined) this.#fetched.add(request)
    const writer = this.#with.proposals.open()
    if (writer === undefined) {
      this.#with.proposer.refuse(from, request, 'OVERLOADED')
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
    const isHere = machine.ownership.state(rows, this.#slotOf(uid)) === 'owned'
    return isHere && !limits.refusesUnknownUsers ? quotas.take(uid, [session]) : 'QUOTA_NEEDED'
  }

  /** Handles IMPORT. Only nodes send it, and the server API has checked its messages. */
  #onImport(from: EndpointId, request: Packet<'IMPORT'>): void {
    const { admission, groups, parts, proposer, routes } = this.#with
    const { slot, slotEpoch, payload } = request
    const { session } = payload
    const route = routes.route(session)
    if (!this.#admit(from, request, route.slot)) return
    const refusal = blocksAtHome(parts, route, { session, uid: '' }).includes(true)
      ? 'USER_BLOCKED'
      : admission.room()
    if (refusal !== undefined) throw new RingsetError(refusal)
    if (this.#with.tenantQuota.isExceeded(route.slot, workOfValue(payload, 0))) {
      throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
    }
    const command = {
      slot,
      slotEpoch,
      ...groups.routing(routes, { slot, slotEpoch, session }),
      ...payload
    }
    proposer.propose(from, request, writer => writeCommand(writer, 'appendImported', command))
  }

  #onQuota(from: EndpointId, request: Packet<'QUOTA'>): void {
    const { admission, quotas, replies } = this.#with
    const { uid, session, newPeers } = request.payload
    this.#routeOf(session, uid)
    const sessions = newPeers?.map(other => p2pSession(uid, other)) ?? [session]
    if (!this.#admit(from, request, this.#slotOf(uid))) return
    const refusal = admission.isBanned(from, uid) ? 'BANNED' : quotas.take(uid, sessions)
    if (refusal === undefined) replies.ok(from, request, 'QUOTA_OK', {})
    else replies.error(from, request, refusal)
  }

  #onSettings(from: EndpointId, request: SettingsRequest): void {
    const { admission, parts, replies } = this.#with
    if (!this.#admit(from, request, this.#slotOf(checkedKey(request)))) return
    const refusal = admission.isBanned(from, request.payload.uid) ? 'BANNED' : admission.room()
    if (refusal === undefined) this.#with.proposer.propose(from, request, commandOf(parts, request))
    else replies.error(from, request, refusal)
  }

  #onRetention(from: EndpointId, request: Packet<'RETENTION'>, policy: RetentionPolicy): void {
    const { admission, groups, limits, routes } = this.#with
    const { payload } = request
    const { uid, session, version } = payload
    checkRetention(payload)
    const route = routes.route(session)
    if (!this.#admit(from, request, route.slot)) return
    const { slot, slotEpoch } = request
    const isUser = !isBackEnd(from)
    if (admission.isBanned(from, uid)) throw new RingsetError('BANNED')
    if (isUser && !limits.retention.usersMaySet) {
      throw new RingsetError('FORBIDDEN', 'users may not set a retention policy in this cluster')
    }
    const blocks = isUser ? blocksAtHome(this.#with.parts, route, { session, uid }) : [false]
    if (blocks[0]) throw new RingsetError('USER_BLOCKED')
    // A blocked user must not delete the blocker's messages through a retention policy. The
    // response looks like a version conflict, so that it does not reveal the block.
    if (blocks.includes(true)) {
      this.settle(from, request, {})
      return
    }
    if (
      isUser &&
      needsQuota(this.#with.parts, payload, policy) &&
      (this.#with.storage.isExceeded(uid, 0) ||
        this.#with.tenantQuota.isExceeded(slot, 0, 'rationed'))
    ) {
      throw new RingsetError('STORAGE_QUOTA_EXCEEDED')
    }
    const { targetSets } = groups.routing(routes, { slot, slotEpoch, session })
    const command = { slot, slotEpoch, targetSets, session, uid, version, ...policy }
    this.#with.proposer.propose(from, request, writer =>
      writeCommand(writer, 'sessionTimer', command)
    )
  }

  #onGroupChange(from: EndpointId, request: Packet<'GROUP_CHANGE'>): void {
    const { admission, groups, replies, routes } = this.#with
    const { uid, session } = request.payload
    if (!isGroup(session)) throw new RingsetError('BAD_SESSION')
    checkChange(request.payload)
    if (!this.#admit(from, request, routes.homeSlot(session))) return
    checkSettingLevels(this.#with.parts, request.payload.change.settings)
    const refusal = admission.isBanned(from, uid) ? 'BANNED' : admission.room()
    const isUser = !isBackEnd(from)
    checkDeactivated(this.#with.parts, request.payload.change, isUser)
    const charge =
      refusal ??
      this.#changes.tenantRefusal(request.payload) ??
      (isUser ? this.#changes.take(request.payload, groups.isSettled(session)) : undefined)
    if (typeof charge === 'string') {
      replies.error(from, request, charge)
      return
    }
    groups.propose(request, (result, changed) => {
      if (!changed) charge?.giveBack()
      this.settle(from, request, result)
    })
  }

  #slotOf(key: string): number {
    return this.#with.parts.env.table().slotOf(key)
  }

  #onConnection(from: EndpointId, request: Packet<'REGISTER'> | Packet<'UNREGISTER'>): void {
    const { uid, route } = request.payload
    checkUid(uid)
    checkDeviceId(route.deviceId)
    if (!this.#admit(from, request, this.#slotOf(uid))) return
    if (request.kind === 'REGISTER' && this.#isGatewayOfOtherSet(route.transferId)) {
      // This is a late request from a gateway in the slot's previous set.
      this.#refuse(from, request, request.slot, 'MOVED')
      return
    }
    const { slot, slotEpoch, payload } = request
    this.#with.proposer.propose(from, request, writer => {
      if (request.kind === 'REGISTER') {
        const devicesMax = this.#with.limits.devices[route.class]
        const { accountId, ...fields } = { slot, slotEpoch, ...request.payload, devicesMax }
        if (accountId === undefined) writeCommand(writer, 'register', fields)
        else writeCommand(writer, 'registerAccount', { ...fields, accountId })
      } else writeCommand(writer, 'unregister', { slot, slotEpoch, ...payload })
    })
  }

  #onUserChange(from: EndpointId, request: Packet<'USER_CHANGE'> | Packet<'END_SIGN_INS'>): void {
    const { uid } = request.payload
    checkUid(uid)
    if (!this.#admit(from, request, this.#slotOf(uid))) return
    if (request.kind === 'USER_CHANGE') {
      const { parts } = this.#with
      const isTooNew =
        request.payload.change.startsWith('tenant-') &&
        !hasLevel(parts.env.table().table, featureLevels.tenantControl)
      const refusal = isTooNew ? 'FEATURE_DISABLED' : unbanRefusal(parts, request.payload)
      if (refusal) throw new RingsetError(refusal)
    }
    const { slot, slotEpoch } = request
    this.#with.proposer.propose(from, request, writer => {
      if (request.kind === 'USER_CHANGE') {
        const revokes = ['sign-out', 'ban', 'tenant-ban'].includes(request.payload.change)
        writeCommand(writer, revokes ? 'revokeUser' : 'userChange', {
          slot,
          slotEpoch,
          ...request.payload
        })
        return
      }
      const { ids, beforeMs } = request.payload
      if (beforeMs === undefined) writeCommand(writer, 'endSignIns', { slot, slotEpoch, uid, ids })
      else writeCommand(writer, 'endEarlierSignIns', { slot, slotEpoch, uid, ids, beforeMs })
    })
  }

  #onVisibility(from: EndpointId, request: Packet<'VISIBILITY'>): void {
    const { uid } = request.payload
    checkUid(uid)
    if (!this.#admit(from, request, this.#slotOf(uid))) return
    const { slot, slotEpoch, payload } = request
    if (this.#with.admission.isBanned(from, uid)) this.#refuse(from, request, slot, 'BANNED')
    else {
      this.#with.proposer.propose(from, request, writer =>
        writeCommand(writer, 'visibility', { slot, slotEpoch, ...payload })
      )
    }
  }

  #onRead(from: EndpointId, request: Packet<'READ'>): void {
    const { uid, session } = request.payload
    const route = this.#routeOf(session, uid)
    if (!this.#admit(from, request, this.#slotOf(uid))) return
    const { slot, slotEpoch, payload } = request
    if (this.#with.admission.isBanned(from, uid)) this.#refuse(from, request, slot, 'BANNED')
    else if (isGroup(session)) {
      const command = { slot, slotEpoch, homeSlot: route.slot, ...payload }
      this.#with.proposer.propose(from, request, writer =>
        writeCommand(writer, 'groupRead', command)
      )
    } else {
      this.#with.proposer.propose(from, request, writer => {
        const { localMembers, targetSets, slot: homeSlot } = route
        const position = memberIndexOf(session, uid)
        const routing = { localMembers, targetSets, homeSlot, position }
        // While the reader blocks the other member, msgid 0 leaves the read cursor unchanged. The
        // blocked user would otherwise see what has been read.
        const isFrozen = blocks(this.#with.parts, uid, route.members[1 - position]!)
        const msgid = isFrozen ? 0 : payload.msgid
        writeCommand(writer, 'read', { slot, slotEpoch, ...routing, session, msgid })
      })
    }
  }

  #onThreadMark(from: EndpointId, request: Packet<'THREAD_MARK'>): void {
    const { admission, proposer } = this.#with
    const { slot, slotEpoch, payload } = request
    const homeSlot = this.#routeOf(payload.session, payload.uid).slot
    if (!this.#admit(from, request, this.#slotOf(payload.uid))) return
    if (admission.isBanned(from, payload.uid)) throw new RingsetError('BANNED')
    const command = { slot, slotEpoch, homeSlot, ...payload }
    proposer.propose(from, request, writer => writeCommand(writer, 'markThread', command))
  }

  #onSequence(from: EndpointId, request: Packet<'SEQUENCE'>): void {
    const { name, count } = request.payload
    if (name === '' || count < 1 || count > sequenceCountMax) {
      throw new RingsetError('BAD_PACKET', 'a sequence request requires a name and a valid count')
    }
    if (this.#admit(from, request, this.#slotOf(name)))
      this.#with.sequences.onRequest(from, request)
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
    else if (request.kind === 'REGISTER') this.#registered(caller, request, result as Registration)
    else if (request.kind === 'READ') this.#settleRead(caller, request, result as ReadState)
    else if (request.kind === 'RETENTION') {
      const answer = retentionOf(this.#with.parts, this.#with.limits, request.payload)
      if (typeof answer === 'string') replies.error(caller, request, answer)
      else replies.ok(caller, request, 'RETENTION_OK', answer)
    } else {
      const answer = isSettingsRequest(request) ? answerOf(this.#with.parts, request) : result
      const kind = answerTo[request.kind as RequestKind]
      if (answer === undefined) this.#refuse(caller, request, request.slot, 'MOVED')
      else replies.ok(caller, request, kind, answer as PayloadOf<KindName>)
    }
  }

  /**
   * Answers READ, or proposes it again if the cursor has not reached its target: one command
   * advances a cursor only by a limited number of messages.
   */
  #settleRead(caller: EndpointId, request: Packet<'READ'>, stored: ReadState): void {
    const { parts, replies } = this.#with
    const { uid, session, msgid } = request.payload
    // Read the state again, because later commands in the entry may have changed the rows from
    // which mentions are counted.
    const state = readStateFor(parts, uid, session) ?? stored
    if (state.readTo < msgid && msgid <= state.latest && state.settings?.blocked !== true) {
      this.#onRead(caller, request)
      parts.env.flushIn(0)
    } else replies.ok(caller, request, 'READ_OK', state)
  }

  #isGatewayOfOtherSet(transferId: string): boolean {
    const { env, setId } = this.#with.parts
    const sets = env.table().table?.sets ?? []
    return sets.some(
      set => set.id !== setId && set.transfers.some(transfer => transfer.id === transferId)
    )
  }

  #registered(caller: EndpointId, request: Packet<'REGISTER'>, result: Registration): void {
    const { leases, parts, replies } = this.#with
    const { uid, route, highWaterMark } = request.payload
    const newerConnSeq = 'newerConnSeq' in result ? result.newerConnSeq : 0
    if (newerConnSeq === 0) leases.registered(route.transferId, route.transferBootId)
    const { access, index, branches } = parts.machine
    const position = { slotEpoch: request.slotEpoch, index, branch: branches.current(parts.rows) }
    replies.ok(caller, request, 'REGISTER_OK', {
      newerConnSeq,
      position,
      isRolledBack:
        isRolledBack(parts, { slot: request.slot, uid }, highWaterMark, position) || undefined,
      guest: access.guestStatus(parts.rows, request.slot, uid, parts.env.wallMs())
    })
  }

  /**
   * Refuses a request that must not be executed here; see the status matrix in
   * docs/internals/routing-table.md.
   */
  #admit(from: EndpointId, request: Packet, slot: number): boolean {
    const { admission, parts } = this.#with
    let code = admission.refusal(request, slot)
    if (!code && !isBackEnd(from) && isOutsideTenant(parts, request)) code = 'OUTSIDE_TENANT'
    if (code === undefined) return true
    this.#refuse(from, request, slot, code)
    return false
  }

  #refuse(to: EndpointId, request: Packet, slot: number, code: ErrorCode): void {
    this.#with.proposer.refuse(to, request, code, slot)
    const { env } = this.#with.parts
    if (code === 'ROUTER_BEHIND' && request.epoch > env.table().epoch) {
      env.send(to, packet('TABLE_PULL', {}))
    }
  }
}

function checkDeviceId(deviceId: string): void {
  // A UTF-16 code unit takes at most three bytes, so short ids need not be measured.
  const mayBeLong = 3 * deviceId.length > hardLimits.deviceIdBytes
  if (deviceId === '' || (mayBeLong && Buffer.byteLength(deviceId) > hardLimits.deviceIdBytes)) {
    throw new RingsetError('BAD_PACKET', 'a deviceId must be 1 to 64 bytes long')
  }
}
