import { FairQueue } from '@ringset/base/collections/fair-queue.ts'
import type { ErrorCode } from '@ringset/base/error-codes/error-codes.ts'
import { RingsetError } from '@ringset/base/errors.ts'
import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import { actorOf, isFrom } from '@ringset/protocol/endpoint.ts'
import { answerTo, type KindName, type PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { type Packet, packet } from '@ringset/protocol/packets/packet.ts'
import { checkUid, isGroup } from '@ringset/protocol/session.ts'
import { readKinds } from '@ringset/protocol/work/effects.ts'
import { prices } from '@ringset/protocol/work/work.ts'
import { tenantOfSlot } from '@ringset/routing-table/tenants/placements.ts'
import type { RouterLimits } from '../../limits.ts'
import { isOutsideTenant } from '../../messaging/conversations/leader/access.ts'
import { checkAppend } from '../../messaging/conversations/leader/append-check.ts'
import {
  findAddRefusals,
  readPins,
  readReactions
} from '../../messaging/conversations/leader/conversation-reads.ts'
import { guestScope } from '../../messaging/conversations/leader/guest-scope.ts'
import type { OrderBuilder } from '../../messaging/conversations/leader/order-builder.ts'
import type { OrderCache } from '../../messaging/conversations/leader/order-cache.ts'
import { privacyOf } from '../../messaging/conversations/leader/user-views.ts'
import type { ArchivedTarget } from '../../messaging/conversations/state/amendment-rules.ts'
import { userDataOf } from '../../messaging/erasure/leader/user-data.ts'
import { GroupReads } from '../../messaging/groups/leader/group-reads.ts'
import {
  checkRecordNames,
  findLocalRecords,
  readRecords
} from '../../messaging/records/leader/record-reads.ts'
import { extentOf } from '../../messaging/retention/leader/archived-history.ts'
import { ArchivedTargets } from '../../messaging/retention/leader/archived-targets.ts'
import { checkRetention, retentionOf } from '../../messaging/retention/leader/policy-requests.ts'
import type { StorageQuota } from '../../messaging/retention/leader/storage-quota.ts'
import { storageOf } from '../../messaging/retention/leader/storage-quota.ts'
import {
  checkOpenSearch,
  checkSearch,
  search,
  searchOpenGroups
} from '../../messaging/search/leader/search.ts'
import type { Wait } from '../../messaging/search/leader/searched-session.ts'
import type { ActiveUsers } from '../../messaging/statistics/leader/active-users.ts'
import {
  listMentions,
  listThreads,
  readThread
} from '../../messaging/threads/leader/thread-requests.ts'
import { writeCommand } from '../../state/commands.ts'
import { rulesOf } from '../../state/participants/session-rules.ts'
import { accountIdOf } from '../../state/users/account-id.ts'
import type { Admission, RouterParts } from '../admission.ts'
import type { Receipts } from '../delivery/receipts.ts'
import { type Proposals, refusalCode } from '../proposals.ts'
import type { Replies } from '../replies.ts'
import type { SessionRoutes } from '../session-routes.ts'
import type { SyncPorts } from '../sync/device-sync.ts'
import { DeviceSync } from '../sync/device-sync.ts'
import { MessagePages } from '../sync/message-pages.ts'
import { Contacts } from './contacts.ts'
import { ConversationList, placeOf } from './conversation-list.ts'
import { HistoryAnswers } from './history-answers.ts'
import { slotNames } from './slot-names.ts'

/** Reads that may examine many sessions, members or messages, or wait for the disk. */
const longKinds = [
  'HISTORY_READ',
  'GROUP_MEMBERS',
  'GUEST_SCOPE',
  'THREADS',
  'MENTIONS',
  'SYNC',
  'CONVERSATIONS',
  'SEARCH',
  'SEARCH_OPEN',
  'NAMES',
  'RECORDS_FIND',
  'RECORDS_READ'
] as const
type LongRead = Packet<(typeof longKinds)[number]>
type ReadPacket = Packet<(typeof readKinds)[number]>

interface ReadHandlers extends SyncPorts {
  readonly storage: StorageQuota
  readonly activeUsers: ActiveUsers
  readonly orders: OrderCache
  readonly orderBuilder: OrderBuilder
}

interface PendingRead {
  readonly from: EndpointId
  readonly request: ReadPacket
}

interface DueRead extends PendingRead {
  /** The term in which leadership was confirmed; 0 if it was not. */
  readonly term: number
  /** The time at which the caller stops waiting for the response. */
  readonly lateMs: number
  /** The remaining steps of a long read in progress. */
  rest: Generator<unknown, object | ErrorCode> | undefined
  /** The work done by the read's earlier steps. */
  workBytes: number
  /** Whether the read has left the queue to wait for an event. */
  isWaiting?: boolean
}

/** The time slice for reads. After each slice, other work gets the same amount of time. */
const sliceMs = 2
/**
 * The minimum time given to a read, even at the end of a slice, so that a short read finishes in
 * one turn.
 */
const turnMinMs = 0.5

/**
 * Linearizable reads. The reads of one turn share one ReadIndex round, and are answered from the
 * rows after it is confirmed. Admission is checked on receipt and whenever work on the response
 * continues, because the slot may have moved in the meantime.
 */
export class Reads {
  hasWork = false
  readonly #parts: RouterParts
  readonly #admission: Admission
  readonly #routes: SessionRoutes
  readonly #replies: Replies
  readonly #limits: RouterLimits
  readonly #proposals: Proposals
  readonly #receipts: Receipts
  readonly #storage: StorageQuota
  readonly #activeUsers: ActiveUsers
  readonly #history: HistoryAnswers
  readonly #sync: DeviceSync
  readonly #conversations: ConversationList
  readonly #contacts: Contacts
  readonly #groups: GroupReads
  readonly #targets: ArchivedTargets
  #batch: PendingRead[] = []
  /** Reads that are confirmed or refused but still unanswered, queued fairly by user. */
  readonly #due = new FairQueue<DueRead>(1)
  /** The long reads in `#due`, by `attemptKey`. */
  readonly #longReads = new Set<string>()
  /** The route epoch that is being written to the log. */
  #raising = 0
  #pending = 0
  /** The time until which reads have exceeded their 50% share of the running time. */
  #busyUntilMs = 0
  #wakesAtMs = 0

  constructor(handlers: ReadHandlers) {
    const { parts, limits, admission, routes, replies, proposals, receipts } = handlers
    this.#parts = parts
    this.#admission = admission
    this.#routes = routes
    this.#replies = replies
    this.#limits = limits
    this.#proposals = proposals
    this.#receipts = receipts
    this.#storage = handlers.storage
    this.#activeUsers = handlers.activeUsers
    const pages = new MessagePages(parts, limits)
    this.#history = new HistoryAnswers(handlers, pages)
    this.#sync = new DeviceSync(handlers, pages)
    this.#conversations = new ConversationList(
      parts,
      limits,
      handlers.orders,
      handlers.orderBuilder
    )
    this.#contacts = new Contacts(parts, routes, limits)
    this.#targets = new ArchivedTargets(parts)
    this.#groups = new GroupReads(parts, routes)
  }

  /**
   * Handles a read. Throws RingsetError if it is malformed.
   * @returns false for a packet of another kind.
   */
  take(from: EndpointId, received: Packet): boolean {
    if (!(readKinds as readonly KindName[]).includes(received.kind)) return false
    const request = received as ReadPacket
    if (request.kind !== 'CONVERSATIONS' || !this.#settles(from, request)) {
      this.#onRequest(from, request)
    }
    return true
  }

  /**
   * Delays a conversation list request until the user's receipts are stored. The user may have seen
   * receipts that are only in memory, and the list must include them. Reads of specific sessions
   * are exempt: they follow every message, so they must not create log entries.
   * @returns false if the request need not wait.
   */
  #settles(from: EndpointId, request: Packet<'CONVERSATIONS'>): boolean {
    if (request.payload.sessions !== undefined) return false
    if (this.#check(request).code !== undefined) return false
    return this.#receipts.settle(request.payload.uid, () => {
      this.#onRequest(from, request)
      this.#parts.env.flushIn(0)
    })
  }

  #onRequest(from: EndpointId, request: ReadPacket): void {
    const checked = this.#check(request)
    const { slot } = checked
    const code = checked.code ?? this.#routingRefusal(from, request)
    if (code !== undefined) {
      this.#refuse(from, request, code, slot)
      return
    }
    if (this.#pending >= this.#limits.pendingReads) {
      this.#refuse(from, request, 'OVERLOADED', slot)
      return
    }
    this.#pending++
    this.#batch.push({ from, request })
    this.hasWork = true
  }

  /**
   * A router that renews a copy needs all messages that were not sent to it. So any message routed
   * with a table older than the requester's must already be in the log, and that table must no
   * longer be used for routing.
   */
  #routingRefusal(from: EndpointId, request: ReadPacket): ErrorCode | undefined {
    if (request.kind !== 'HISTORY_READ' || !isFrom(from, 'router')) return undefined
    const { env, machine, rows } = this.#parts
    const { epoch } = env.table()
    if (request.epoch > epoch) env.send(from, packet('TABLE_PULL', {}))
    else if (request.epoch <= machine.ownership.routeEpoch(rows)) return undefined
    else if (this.#raising < epoch) {
      const writer = this.#proposals.open()
      if (writer !== undefined) {
        this.#raising = epoch
        writeCommand(writer, 'routeEpoch', { epoch })
        this.#proposals.own(() => {
          this.#raising = 0
        })
      }
    }
    return 'ROUTER_BEHIND'
  }

  /** Nothing to reset: each read records the term that confirmed it, and fails in any other. */
  onLeadership(): void {}

  submit(): void {
    if (this.#batch.length === 0) return
    const batch = this.#batch
    this.#batch = []
    const { env, replica } = this.#parts
    env.metrics.count('router_reads_total', batch.length)
    const term = replica.term()
    const nowMs = env.nowMs()
    const refusal = replica.read(confirmed => {
      for (const read of batch) {
        if (this.#isRepeated(read)) {
          this.#pending--
          continue
        }
        const lateMs = nowMs + (read.request.deadlineMs || Number.POSITIVE_INFINITY)
        this.#addDue({ ...read, term: confirmed ? term : 0, lateMs, rest: undefined, workBytes: 0 })
      }
    })
    if (refusal === undefined) return
    this.#pending -= batch.length
    for (const { from, request } of batch) {
      this.#refuse(from, request, refusalCode(refusal), request.slot)
    }
  }

  /**
   * Whether a read duplicates a read in progress. Callers retry slow reads, and one response serves
   * all attempts. Executing every attempt would make a busy leader even slower.
   */
  #isRepeated(read: PendingRead): boolean {
    if (!isLong(read.request)) return false
    const { size } = this.#longReads
    return this.#longReads.add(attemptKey(read)).size === size
  }

  /** Answers confirmed reads for one time slice; the remaining reads are answered later. */
  flush(): void {
    this.hasWork = this.#batch.length + this.#due.size > 0
    if (this.#due.size === 0) return
    const { env, work } = this.#parts
    const startMs = env.runningMs()
    let nowMs = startMs
    const untilMs = startMs + sliceMs - Math.max(this.#busyUntilMs - startMs, 0)
    while (nowMs < untilMs) {
      const read = this.#due.take()
      if (read === undefined) break
      work.begin(read.workBytes)
      const isOver = nowMs >= read.lateMs || this.#serve(read, Math.max(untilMs, nowMs + turnMinMs))
      read.workBytes = work.end()
      if (isOver) {
        this.#pending--
        if (isLong(read.request)) this.#longReads.delete(attemptKey(read))
      } else if (read.isWaiting !== true) this.#addDue(read)
      nowMs = env.runningMs()
    }
    this.#busyUntilMs = Math.max(this.#busyUntilMs, startMs) + 2 * (nowMs - startMs)
    if (this.#due.size > 0 && nowMs >= this.#wakesAtMs) {
      this.#wakesAtMs = Math.max(this.#busyUntilMs, nowMs)
      env.flushIn(this.#wakesAtMs - nowMs)
    }
  }

  #addDue(read: DueRead): void {
    const { payload } = read.request
    // A tenant's unfinished reads share one fair-queue key. Otherwise a tenant could delay every
    // other read by one slice for each of its users.
    const tenant = read.rest && tenantOfSlot(this.#parts.env.table().table!, read.request.slot)
    const caller = 'uid' in payload ? payload.uid : read.from
    this.#due.add(tenant ? `\n${tenant.id}` : caller, read, 1)
    this.hasWork = true
  }

  /**
   * Executes or continues a read. The rows only advance after the confirmation, so they may be used
   * while this replica still leads in the same term.
   * @returns true once the read is answered.
   */
  #serve(read: DueRead, untilMs: number): boolean {
    const { from, request } = read
    const { replica } = this.#parts
    const { code, slot } = this.#check(request)
    const leads = read.term === replica.term()
    const refusal = code ?? (leads ? this.#accessRefusal(from, request) : 'NO_LEADER')
    if (refusal !== undefined) {
      this.#refuse(from, request, refusal, slot)
      return true
    }
    if (isLong(request)) return this.#continue(read, request, untilMs)
    this.#execute(from, request)
    return true
  }

  #accessRefusal(from: EndpointId, request: ReadPacket): ErrorCode | undefined {
    const { kind, payload } = request
    // The users that ONLINE names are the subject of the request, not its sender, so their bans do
    // not matter.
    if (!('uid' in payload) || kind === 'ONLINE') return undefined
    if (this.#admission.isBanned(from, payload.uid)) return 'BANNED'
    // Routers are exempt, because they read to update their copies. A back end that names a user
    // reads as that user.
    if (isFrom(from, 'router')) return undefined
    return isOutsideTenant(this.#parts, request) ? 'OUTSIDE_TENANT' : undefined
  }

  /**
   * Continues a long read until `untilMs`.
   * @returns true once the read is answered.
   */
  #continue(read: DueRead, request: LongRead, untilMs: number): boolean {
    read.rest ??= this.#steps(read.from, request)
    do {
      this.#parts.work.bytes += prices.step
      const { done, value } = read.rest.next()
      if (!done && value === undefined) continue
      if (!done) {
        this.#wait(read, value as Wait)
        return false
      }
      this.#answer(read.from, request, value)
      return true
    } while (this.#parts.env.runningMs() < untilMs)
    return false
  }

  #wait(read: DueRead, wait: Wait): void {
    read.isWaiting = true
    wait(() => {
      read.isWaiting = false
      // The archive's callback resumes the request.
      read.workBytes = Math.max(read.workBytes, this.#parts.work.ofRequest)
      this.#addDue(read)
    })
  }

  #steps(from: EndpointId, request: LongRead): NonNullable<DueRead['rest']> {
    if (request.kind === 'HISTORY_READ') return this.#history.answer(from, request.payload)
    if (request.kind === 'SYNC') {
      const isHeartbeat = actorOf(from) === 'user'
      if (isHeartbeat) this.#activeUsers.add(request.payload.uid, this.#parts.env.wallMs())
      return this.#sync.answer(request.payload)
    }
    if (request.kind === 'CONVERSATIONS') return this.#conversations.page(request.payload)
    if (request.kind === 'RECORDS_READ') return readRecords(this.#parts, from, request.payload)
    if (request.kind === 'RECORDS_FIND') return findLocalRecords(this.#parts, request.payload)
    if (request.kind === 'THREADS') return listThreads(this.#parts, request.payload)
    if (request.kind === 'MENTIONS')
      return listMentions(this.#parts, request.payload, this.#limits.pageBytes)
    if (request.kind === 'GROUP_MEMBERS') return this.#groups.members(request.payload)
    if (request.kind === 'GUEST_SCOPE') return guestScope(this.#parts, request.payload)
    if (request.kind === 'NAMES') return slotNames(this.#parts, request.payload)
    if (request.kind === 'SEARCH_OPEN')
      return searchOpenGroups(this.#parts, request.payload, this.#limits.pageBytes)
    return search(this.#parts, request.payload, this.#limits.pageBytes)
  }

  #refuse(from: EndpointId, request: ReadPacket, code: ErrorCode, slot: number): void {
    this.#replies.error(from, request, code, this.#admission.hint(code, slot))
  }

  #check(request: ReadPacket): { code: ErrorCode | undefined; slot: number } {
    switch (request.kind) {
      case 'LOOKUP':
        for (const uid of request.payload.uids) checkUid(uid)
        return this.#checkAll(request, request.payload.uids, uid => this.#slotOf(uid))
      case 'LATEST':
        return this.#checkAll(
          request,
          request.payload.sessions,
          one => this.#routes.route(one).slot
        )
      case 'HISTORY_READ':
        return this.#checkHistory(request)
      case 'ONLINE': {
        const uids = [request.payload.uid, ...request.payload.others]
        for (const uid of uids) checkUid(uid)
        return this.#checkAll(request, uids, uid => this.#slotOf(uid))
      }
      case 'GROUP_INFO':
      case 'GROUP_MEMBERS':
      case 'GROUP_READERS':
        return this.#checkGroup(request)
      case 'EXTENT':
      case 'APPEND_CHECK': {
        const slot = this.#routes.homeSlot(request.payload.session)
        return { code: this.#admission.refusal(request, slot), slot }
      }
      case 'NAMES': {
        const { slot } = request.payload
        return { code: this.#admission.refusal(request, slot), slot }
      }
      case 'SEARCH_OPEN':
        checkUid(request.payload.uid)
        checkOpenSearch(request.payload)
        return { code: this.#admission.refusal(request, request.slot), slot: request.slot }
      case 'RECORDS_FIND': {
        const code = this.#parts.env.table().epoch === 0 ? 'NO_TABLE' : this.#admission.leadership()
        return { code, slot: request.slot }
      }
      case 'RECORDS_READ': {
        const { owner, key, after } = request.payload
        checkRecordNames(owner, [key, after])
        return this.#checkAll(request, [owner], one => this.#slotOf(one))
      }
      case 'MAY_ADD':
        for (const uid of [request.payload.by, ...request.payload.uids]) checkUid(uid)
        return this.#checkAll(request, request.payload.uids, uid => this.#slotOf(uid))
      case 'THREAD':
      case 'PINS':
      case 'REACTIONS': {
        const { uid, session } = request.payload
        checkUid(uid)
        // A visitor of a group sends this read to the group's home.
        const home = this.#routes.homeSlot(session)
        const own = this.#slotOf(uid)
        const slot = isGroup(session) ? this.#admission.homeOrOwn(request, home, own) : own
        return { code: this.#admission.refusal(request, slot), slot }
      }
      case 'RETENTION': {
        checkRetention(request.payload)
        const slot = this.#routes.homeSlot(request.payload.session)
        return { code: this.#admission.refusal(request, slot), slot }
      }
      default: {
        if (request.kind === 'SEARCH') checkSearch(request.payload)
        if (request.kind === 'CONVERSATIONS') placeOf(request.payload.after)
        if (request.kind === 'CONTACTS') for (const uid of request.payload.uids) checkUid(uid)
        checkUid(request.payload.uid)
        const slot = this.#slotOf(request.payload.uid)
        return { code: this.#admission.refusal(request, slot), slot }
      }
    }
  }

  /** A member can also read from the copy, by routing the packet to the member's own slot. */
  #checkGroup(request: Packet<'GROUP_INFO' | 'GROUP_MEMBERS' | 'GROUP_READERS'>) {
    const { kind, payload } = request
    const home = this.#routes.homeSlot(payload.session)
    if (!isGroup(payload.session)) throw new RingsetError('BAD_SESSION')
    if (kind === 'GROUP_READERS')
      return this.#checkAll(request, payload.uids, uid => this.#slotOf(uid))
    const slot = this.#admission.homeOrOwn(request, home, this.#slotOf(payload.uid))
    const code = this.#admission.refusal(request, slot)
    const isOutsider =
      !code && slot !== home && !this.#groups.hasMember(payload.session, payload.uid)
    return { code: isOutsider ? ('NOT_MEMBER' as const) : code, slot }
  }

  /** The packet is routed by its first key, but this set must own the slots of all its keys. */
  #checkAll(
    request: ReadPacket,
    keys: readonly string[],
    slotOf: (key: string) => number
  ): { code: ErrorCode | undefined; slot: number } {
    if (keys.length === 0) throw new RingsetError('BAD_PACKET', 'the key list is empty')
    const { machine, rows } = this.#parts
    let first = -1
    for (const key of keys) {
      const slot = slotOf(key)
      if (first < 0) {
        const code = this.#admission.refusal(request, slot)
        if (code !== undefined) return { code, slot }
        first = slot
      } else if (slot !== first && machine.ownership.state(rows, slot) !== 'owned') {
        const sealed = machine.ownership.state(rows, slot) === 'sealed'
        return { code: sealed ? 'SLOT_SEALED' : 'MOVED', slot }
      }
    }
    return { code: undefined, slot: first }
  }

  #checkHistory(request: Packet<'HISTORY_READ'>): { code: ErrorCode | undefined; slot: number } {
    const { uid, session, copy } = request.payload
    const route = this.#routes.route(session)
    if (!rulesOf(session).mayInclude(session, uid)) {
      checkUid(uid)
      throw new RingsetError('FORBIDDEN')
    }
    const slot = copy ? this.#slotOf(uid) : route.slot
    return { code: this.#admission.refusal(request, slot), slot }
  }

  #execute(from: EndpointId, request: Exclude<ReadPacket, LongRead>): void {
    switch (request.kind) {
      case 'LOOKUP':
        this.#replies.ok(from, request, 'LOOKUP_OK', this.#lookup(request.payload.uids))
        return
      case 'LATEST':
        this.#replies.ok(from, request, 'LATEST_OK', this.#latest(request.payload.sessions))
        return
      case 'CONTACTS':
        this.#answer(from, request, this.#contacts.of(request.payload))
        return
      case 'ONLINE':
        this.#replies.ok(from, request, 'ONLINE_OK', this.#contacts.online(request.payload))
        return
      case 'RETENTION':
        this.#answer(from, request, retentionOf(this.#parts, this.#limits, request.payload))
        return
      case 'STORAGE':
        this.#answer(from, request, storageOf(this.#parts, this.#limits, request.payload.uid))
        return
      case 'PRIVACY':
        this.#answer(from, request, privacyOf(this.#parts, request.payload.uid))
        return
      case 'PINS':
        this.#answer(from, request, readPins(this.#parts, request.payload, this.#limits.pageBytes))
        return
      case 'REACTIONS':
        readReactions(this.#parts, request.payload, this.#answerLater(from, request))
        return
      case 'THREAD':
        readThread(
          this.#parts,
          request.payload,
          this.#limits.pageBytes,
          this.#answerLater(from, request)
        )
        return
      case 'USER_DATA':
        this.#answer(from, request, userDataOf(this.#parts, request.payload))
        return
      case 'EXTENT':
        this.#answer(from, request, extentOf(this.#parts, request.payload.session))
        return
      case 'APPEND_CHECK':
        this.#checkAppend(from, request)
        return
      case 'MAY_ADD':
        this.#answer(from, request, findAddRefusals(this.#parts, this.#limits, request.payload))
        return
      case 'GROUP_INFO':
        this.#answer(from, request, this.#groups.info(request.payload))
        return
      case 'GROUP_READERS':
        this.#answer(from, request, this.#groups.readers(request.payload))
        return
      default:
        throw new RingsetError('UNKNOWN_KIND')
    }
  }

  #answer(from: EndpointId, request: ReadPacket, result: object | ErrorCode): void {
    if (typeof result === 'string') this.#replies.error(from, request, result)
    else this.#replies.ok(from, request, answerTo[request.kind], result as PayloadOf<KindName>)
  }

  /** The read stays pending until the returned function is called. */
  #answerLater(from: EndpointId, request: ReadPacket): (result: object | ErrorCode) => void {
    this.#pending++
    return result => {
      this.#pending--
      this.#answer(from, request, result)
    }
  }

  #checkAppend(from: EndpointId, request: Packet<'APPEND_CHECK'>): void {
    const { payload } = request
    const route = this.#routes.route(payload.session)
    const check = (archived?: ArchivedTarget) =>
      checkAppend(this.#parts, route, payload, this.#limits.editWindowMs, archived)
    const answer = this.#answerLater(from, request)
    const result = check()
    const { uid, header, body } = payload
    const isNew = typeof result !== 'string' && result.stored === undefined && body.length > 0
    if (
      isNew &&
      this.#storage.isExceeded(header?.onBehalfOf ?? uid, body.length, { counts: false })
    ) {
      answer('STORAGE_QUOTA_EXCEEDED')
      return
    }
    if (result !== 'MESSAGE_NOT_FOUND' || !this.#targets.isNeededFor(payload)) answer(result)
    else
      this.#targets.fetch(payload, found =>
        answer(typeof found === 'string' ? found : check(found))
      )
  }

  #lookup(uids: readonly string[]): PayloadOf<'LOOKUP_OK'> {
    const { env, machine, rows } = this.#parts
    const users = uids.map(uid => {
      const slot = this.#slotOf(uid)
      const routes = machine.presence.routes(rows, slot, uid)
      const access = machine.access.of(rows, slot, uid, env.wallMs())
      return {
        uid,
        routes: routes.map(({ signInId: _, ...route }) => route),
        bannedSinceMs: access.bannedSinceMs,
        notBeforeMs: access.notBeforeMs,
        changes: machine.access.changes(rows, slot, uid),
        guest: access.guest,
        isTenantBan: access.isTenantBan || undefined,
        ...(uids.length === 1 && {
          endedSignIns: access.endedSignIns?.slice(),
          accountId: accountIdOf(machine.records, rows, { slot, owner: uid }),
          routeSignIns: routes.map(({ signInId }) => signInId)
        })
      }
    })
    return { users }
  }

  #latest(sessions: readonly string[]): PayloadOf<'LATEST_OK'> {
    const { machine, rows } = this.#parts
    const cursors = sessions.map(session => {
      const { slot } = this.#routes.route(session)
      return { session, msgid: machine.sessions.get(rows, slot, session).latest }
    })
    return { cursors }
  }

  #slotOf(key: string): number {
    return this.#parts.env.table().slotOf(key)
  }
}

/** A key that is the same for all attempts of a request. */
function attemptKey({ from, request }: PendingRead): string {
  return `${from} ${request.bootId} ${request.sequence}`
}

function isLong(request: ReadPacket): request is LongRead {
  return (longKinds as readonly KindName[]).includes(request.kind)
}
