import { RingsetError } from '@ringset/base/errors.ts'
import { withDefaults } from '@ringset/base/live-options.ts'
import { Announcer, arbitersOf } from '@ringset/protocol/announcer.ts'
import { actorOf, type EndpointId, isFrom, routerEndpoint } from '@ringset/protocol/endpoint.ts'
import { isRequest, type PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { type Packet, packet, priorities } from '@ringset/protocol/packets/packet.ts'
import type { Role, RoleEnv } from '@ringset/protocol/role.ts'
import type { SetStats } from '@ringset/protocol/statistics/set-stats.ts'
import type { RaftMessage, ReplicaApi } from '@ringset/raft'
import { decodeRaftMessage, encodeRaftMessage, mayOvertake } from '@ringset/raft'
import { Admission, type RouterParts } from './leader/admission.ts'
import type { Fence } from './leader/fence/fence.ts'
import { historyReport } from './leader/fence/history-report.ts'
import { WarmUp } from './leader/fence/warm-up.ts'
import { LeaderHints } from './leader/leader-hints.ts'
import {
  createLeaderParts,
  type LeaderPart,
  type LeaderParts,
  type TurnSteps,
  turnStepsOf
} from './leader/leader-parts.ts'
import { Listing } from './leader/listing.ts'
import { isAnswer, Replies } from './leader/replies.ts'
import { ElectionQueue } from './leader/requests/election-queue.ts'
import {
  type HandledKind,
  type HandlerTable,
  handlerFor,
  isWrite
} from './leader/requests/handler.ts'
import { SetCalls } from './leader/set-calls.ts'
import { defaultRouterLimits } from './limits.ts'
import type { SinkStatus } from './messaging/journal/leader/event-source.ts'
import type { ArchiveHealth } from './messaging/retention/leader/archive-watch.ts'
import { BaseReaders } from './messaging/retention/leader/base-readers.ts'
import {
  type DeletionExtent,
  type DeletionLimits,
  measureDeletion
} from './messaging/retention/leader/deletion-extent.ts'
import type { PendingDeletion } from './messaging/retention/leader/grace.ts'
import { type SlotContents, scanSlots } from './moves/batches/slot-scan.ts'
import { type MovingSessions, sampleSessions } from './moves/session-sample.ts'
import type { SlotArrival } from './moves/slot-mover.ts'
import type { RouterOptions, RouterStatus } from './router-options.ts'
import { SlotLoads } from './slot-loads.ts'
import { RouterMachine } from './state/router-machine.ts'
import type { MachineListener } from './state/router-state.ts'

/** Hops per request. At the limit: `BAD_PACKET`. */
const hopsMax = 3
/** The number of queued messages at which a leader starts dropping signals. */
const busyRequests = 256
/** Timeout for transferring leadership during shutdown. */
const handOverMs = 3_000

/** A replica of a set's router group: see docs/architecture.md. */
export class Router implements Role {
  readonly loads = new SlotLoads()
  readonly #env: RoleEnv
  readonly #options: RouterOptions
  readonly #machine: RouterMachine
  readonly #replica: ReplicaApi
  readonly #parts: RouterParts
  readonly #hints = new LeaderHints()
  readonly #listing: Listing
  readonly #elections: ElectionQueue
  readonly #replies: Replies
  readonly #leader: LeaderParts
  /** The parts of `#leader`, in the order in which they are called. */
  readonly #leaderParts: readonly LeaderPart[]
  readonly #handlers: HandlerTable
  readonly #steps: TurnSteps
  readonly #announcer: Announcer
  readonly #warmUp: WarmUp
  #ledTerm = 0
  /** This set's router endpoints, indexed by replica id. Cached for sending Raft messages. */
  readonly #endpoints: EndpointId[] = []
  #isQuiet = false
  #messages = 0
  #splitCount = 0
  #stoppingSinceMs: number | undefined

  constructor(env: RoleEnv, options: RouterOptions) {
    this.#env = env
    this.#options = options
    const { setId, replicaId } = options
    this.#machine = new RouterMachine(this.#listener(), options.cacheBytes)
    this.#replica = options.replica(
      this.#machine,
      message => this.#sendRaft(message),
      () => this.#followLeadership()
    )
    const replica = this.#replica
    const machine = this.#machine
    const { work } = machine.catalog
    const rows = { get: (key: string) => work.read(replica.getRow(machine.keys.of(key))) }
    const readRows: RouterParts['readRows'] = (range, done) =>
      machine.keys.read(
        range,
        machine.ownership.newestSpace(rows),
        (piece, next) => replica.readRows(piece, next),
        done
      )
    const diskLow = (): boolean => options.diskLow?.() ?? false
    const calls = new SetCalls(env, this.#hints, options.identity.nodeId)
    const { archive, notifications, searchFiles } = options
    const limits = withDefaults(defaultRouterLimits, options.limits)
    const lacksArchive = (): boolean => archive === undefined && !limits.retention.archiveRemoved
    const parts = {
      env,
      setId,
      replicaId,
      replica,
      machine,
      rows,
      readRows,
      work,
      hints: this.#hints,
      calls,
      baseReaders: new BaseReaders(env),
      archive,
      lacksArchive,
      searchFiles,
      notifications,
      diskLow,
      isolatesTenants: () => limits.isolatesTenants
    }
    this.#parts = parts
    const admission = new Admission(parts)
    const arbiters = (): readonly EndpointId[] => arbitersOf(env.table(), options.arbiters)
    this.#listing = new Listing(parts)
    this.#elections = new ElectionQueue(env, admission)
    this.#replies = new Replies(env, () => replica.term(), work)
    this.#warmUp = new WarmUp(limits.witnessWaitMs)
    const { leader, handlers } = createLeaderParts({
      warmUp: this.#warmUp,
      parts,
      admission,
      arbiters,
      limits,
      replies: this.#replies,
      transferLeaseMs: options.transferLeaseMs,
      balance: options.balance,
      events: options.events ?? { keepMs: 0, backlogMs: 0, sinks: [] },
      arbiterReachable: () => this.#announcer.heard,
      survives: () => this.#listing.survivor && replica.abandon()
    })
    this.#leader = leader
    this.#handlers = handlers
    this.#leaderParts = Object.values(leader)
    this.#steps = turnStepsOf(this.#leaderParts, env.background)
    const announcement = () =>
      announcementOf(options, env.bootId, this.#stoppingSinceMs !== undefined)
    this.#announcer = new Announcer(env, arbiters, announcement, options.announceMs)
    this.#followSpace()
  }

  #listener(): MachineListener {
    return {
      appended: (row, msgid, message) => {
        this.#messages++
        this.#leader.delivery.appended(row, msgid, message, this.#isLeader())
        if (this.#ledTerm === 0) return
        this.#leader.notifier.appended(row, msgid, message)
        this.loads.count(row.slot)
      },
      accepted: () => {
        if (this.#ledTerm !== 0) this.#env.metrics.count('router_accepted_messages_total')
      },
      stored: (session, atMs) => this.#leader.startTimes.stored(session, atMs),
      changed: (row, members, isReceipt) => {
        const sinceMs = isReceipt ? this.#leader.receipts.unknownSinceMs(row, members) : 0
        this.#leader.notices.changed(row, members, this.#isLeader(), sinceMs)
      },
      queued: (targetSet, position, session, message) => {
        if (this.#ledTerm !== 0) this.#leader.sender.queued(targetSet, position, session, message)
      },
      registered: (route, replaced) => {
        this.#leader.leases.evictions.registered(route, replaced, this.#isLeader())
      },
      ended: (routes, reason) => {
        this.#leader.leases.evictions.ended(routes, reason, this.#isLeader())
      },
      unregistered: route => this.#leader.leases.evictions.unregistered(route),
      connectionsChanged: (slot, uid) => {
        this.#leader.online.connectionsChanged(slot, uid)
        this.#leader.delivery.connectionsChanged(slot, uid)
      },
      wasConnected: (uid, wallMs) => this.#leader.activeUsers.add(uid, wallMs),
      largeGroupChanged: () => this.#leader.online.request(),
      indexed: (slot, uid) => {
        if (this.#ledTerm !== 0) this.#leader.orderBuilder.examine({ slot, uid })
        this.#leader.searchIndex.listed(uid)
      },
      published: (row, message) => this.#leader.searchIndex.published(row.session, message),
      rowDeleted: key => this.#leader.searchIndex.rowDeleted(key),
      copyDropped: row => this.#leader.searchIndex.copyDropped(row.session),
      membersChanged: (row, uids) => {
        const { session } = row
        this.#leader.groups.memberSlots.membersChanged(row, uids)
        this.#leader.delivery.groups.membersChanged(session, uids)
        this.#leader.notifier.groups.membersChanged(session, uids)
      },
      recordChanged: (at, key, exists) => {
        if (this.#ledTerm !== 0) this.#leader.notifier.recordChanged(at, key, exists)
      },
      scheduled: dueMs => this.#leader.expiry.scheduled(dueMs),
      recordDue: dueAtMs => this.#leader.records.scheduled(dueAtMs),
      ownChanged: (row, uid) => {
        this.#leader.notices.ownChanged(row, uid, this.#isLeader())
        this.#leader.notifier.groups.ownChanged(row.session, uid)
      }
    }
  }

  start(): void {
    this.#env.log.info('router_started', {
      setId: this.#options.setId,
      replicaId: this.#options.replicaId
    })
  }

  tick(): void {
    this.tickRaft()
    this.#leader.resumption.followTable()
    if (this.#ledTerm !== 0) this.#tickLeader(this.#env.nowMs())
    if (!this.#isQuiet) this.#announcer.tick()
  }

  /** Ticks the leader's parts. A leader whose log may be stale only queries its witnesses. */
  #tickLeader(nowMs: number): void {
    const { fence, branchStart, calls, resumption, dropper } = this.#leader
    if (fence.state === 'open') this.#steps.ticks.tick(nowMs)
    else for (const part of [branchStart, calls, fence]) part.tick(nowMs)
    if (fence.state === 'resuming') resumption.advance(nowMs)
    dropper.advance()
  }

  tickRaft(): void {
    // A replica missing from the table was removed or has not been added yet. It sends nothing, so
    // that it can neither disrupt the group nor bootstrap a new group.
    this.#isQuiet = !this.listed() && !this.#isLeader()
    if (this.#listing.survivor) this.#replica.abandon()
    if (this.#isQuiet) this.#listing.noticeRemoval()
    else this.#replica.tick()
    this.#followLeadership()
    this.#elections.tick(this.#env.nowMs())
    if (this.#warmUp.isWarm) return
    const follows = this.#replica.leader() !== 0 && !this.#isLeader()
    this.#warmUp.follows(follows ? this.#replica.term() : 0, this.#env.nowMs())
  }

  ticksToNext(): number {
    return this.#replica.ticksToNext()
  }

  onPacket(from: EndpointId, received: Packet): void {
    if (this.#ledTerm !== 0 || !this.#elections.add(from, received)) this.#handle(from, received)
  }

  #handle(from: EndpointId, received: Packet): void {
    this.#parts.work.begin(0)
    try {
      this.#dispatch(from, received)
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code === 'INTERNAL') throw error
      this.#env.log.debug('router_refused_packet', { from, kind: received.kind, code: error.code })
      if (isAnswer(received)) return
      this.#replies.error(from, received, error.code, undefined, error.message.slice(0, 200))
    } finally {
      this.#parts.work.end()
    }
  }

  onPeer(peer: EndpointId, up: boolean, refused: boolean): void {
    const own = `router/${this.#options.setId}/`
    if (peer.startsWith(own)) {
      this.#replica.peer(Number(peer.slice(own.length)), up, refused && this.listed())
      this.#warmUp.onPeer(peer, up)
    } else if (isFrom(peer, 'router')) {
      this.#leader.calls.onPeer(peer, up)
      if (up) this.#leader.fence.onContact(peer)
    } else if (up && isFrom(peer, 'arbiter')) this.#leader.fence.onContact(peer)
  }

  onTable(): void {
    this.#hints.prune(this.#env.table())
    this.#followSpace()
    for (const part of this.#leaderParts) part.onTable?.()
    this.#steps.ticks.wake()
  }

  #followSpace(): void {
    const { table } = this.#env.table()
    if (table === undefined) return
    this.#machine.keys.useSlotCount(table.slotCount)
    this.#machine.ownership.expect(table)
    const splitCount = table.splits?.length ?? 0
    if (splitCount !== this.#splitCount) for (const part of this.#leaderParts) part.onSplit?.()
    this.#splitCount = splitCount
  }

  flush(): void {
    const { resume, flush } = this.#steps
    this.#submit()
    let hasCommands = this.#elections.hasWork && this.#handleWaiting()
    const isServing = this.#ledTerm !== 0 && this.#leader.fence.state === 'open'
    for (const part of resume) {
      if (isServing && part.hasWork && part.resume()) hasCommands = true
    }
    if (hasCommands) this.#submit()
    for (const part of flush) if (part.hasWork) part.flush(this.#ledTerm !== 0)
    // Trim the caches here too, because reads between entries also add rows to them.
    this.#machine.catalog.trim()
    const { work } = this.#parts
    if (work.storedRows > 0) this.#env.metrics.count('router_rows_read_total', work.storedRows)
    work.storedRows = 0
  }

  #submit(): void {
    const { submit } = this.#steps
    const { requests } = this.#leader
    do {
      for (const part of submit) if (part.hasWork) part.submit()
      this.#replica.flush()
      this.#followLeadership()
    } while (requests.hasWork && requests.maySubmit)
  }

  #handleWaiting(): boolean {
    const due = this.#elections.take()
    for (const { from, request } of due) this.#handle(from, request)
    return due.length > 0
  }

  stopping(): boolean {
    const nowMs = this.#env.nowMs()
    if (this.#stoppingSinceMs === undefined) {
      this.#stoppingSinceMs = nowMs
      this.#announcer.announceNow()
      this.#leader.fence.leave()
    }
    if (!this.#isLeader() || nowMs - this.#stoppingSinceMs > handOverMs) return true
    const refusal = this.#replica.handOverLeadership()
    return refusal === 'unsafe' || refusal === 'notMember'
  }

  /** Whether the routing table contains this replica; true while no table is known. */
  listed(): boolean {
    return this.#listing.listed
  }

  unsettledSlots(): readonly number[] {
    return this.#machine.ownership.unsettled({ get: key => this.#replica.getRow(key) })
  }

  /**
   * Returns the slots that the table assigns to this set, but that this replica does not own yet.
   */
  missingSlots(): number[] {
    const { runs = [] } = this.#env.table().table ?? {}
    const own = runs.filter(({ setId }) => setId === this.#options.setId)
    return this.#machine.ownership.missing({ get: key => this.#replica.getRow(key) }, own)
  }

  /** See `RouterMachine.appliedAtMs`. */
  appliedAtMs(): number | undefined {
    return this.#machine.appliedAtMs
  }

  history(): ReturnType<typeof historyReport> {
    return historyReport(this.#parts, this.#leader.fence)
  }

  /** The state of the sinks; empty unless this replica leads. */
  sinks(): SinkStatus[] {
    return this.#ledTerm === 0 ? [] : this.#leader.events.status()
  }

  /** The gateways through which users count as online; empty unless this replica leads. */
  gatewayLeases(): { transfer: string; connections: number | undefined }[] {
    return this.#leader.leases.list()
  }

  /** Returns the source of the daily statistics. Its methods read the current values. */
  figures(): SetStats {
    const { machine, rows } = this.#parts
    return {
      counts: partition => machine.dailyCounts.of(rows, partition),
      activeUsers: partition => this.#leader.activeUsers.of(partition),
      fileBytes: partition => machine.records.fileBytes.of(rows, partition),
      gateways: () => this.#leader.leases.reports()
    }
  }

  /** Reports what is delaying deletions. The report is empty unless this replica is the leader. */
  deletions(): { pendingDeletions: PendingDeletion[]; clockAheadMs: number } {
    const { clock, journalLimits, policies } = this.#leader
    const pendingDeletions = [...policies.grace.pending, ...journalLimits.grace.pending]
    return { pendingDeletions, clockAheadMs: clock.aheadMs }
  }

  measureDeletion(limits: DeletionLimits, done: (extent: DeletionExtent) => void): void {
    measureDeletion(this.#parts, limits, done)
  }

  /** Measures a subset of the given slots. Slots that this set does not hold are skipped. */
  measureSlots(slots: readonly number[], done: (found: readonly SlotContents[]) => void): void {
    const { machine, rows } = this.#parts
    const isHere = (slot: number): boolean =>
      ['owned', 'sealed'].includes(machine.ownership.state(rows, slot))
    scanSlots(this.#parts, slots.filter(isHere), done)
  }

  /** Estimates the conversations that would move with a slot. */
  measureSessions(slot: number, done: (found: MovingSessions) => void): void {
    sampleSessions(this.#parts, slot, done)
  }

  arrivals(slots: readonly number[]): SlotArrival[] {
    return this.#leader.mover.arrivals(slots)
  }

  /** The health of the archive; undefined unless this replica leads, and the set has an archive. */
  archive(): ArchiveHealth | undefined {
    return this.#ledTerm === 0 ? undefined : this.#leader.archiveWatch.health()
  }

  /** The size of the search index's segments. */
  searchIndex(): { memoryBytes: number; diskBytes: number } {
    const { memoryBytes, diskBytes } = this.#leader.searchIndex.store
    return { memoryBytes, diskBytes }
  }

  status(): RouterStatus {
    const { commit, applied, quarantined } = this.#replica.status()
    const rows = { get: (key: string) => this.#replica.getRow(key) }
    const { users, sessions } = this.#machine.counters.get(rows)
    return {
      setId: this.#options.setId,
      replicaId: this.#options.replicaId,
      leading: this.#replica.leading(),
      leader: this.#replica.leader(),
      term: this.#replica.term(),
      commit,
      applied,
      quarantined,
      slots: this.#machine.ownership.count(rows, 'owned'),
      leaving: this.#machine.ownership.count(rows, 'gone'),
      routeEpoch: this.#machine.ownership.routeEpoch(rows),
      users,
      sessions,
      messages: this.#messages,
      connections: this.#leader.leases.connections,
      pendingCommands: this.#leader.requests.waiting + this.#leader.proposals.pending,
      lastEntryCommands: this.#leader.proposals.lastBatch,
      fence: this.#machine.history.fence(rows),
      outboxes: this.#leader.sender.depths()
    }
  }

  #dispatch(from: EndpointId, received: Packet): void {
    if (actorOf(from) === undefined) throw new RingsetError('FORBIDDEN', 'unknown sender')
    if (received.hop > hopsMax) throw new RingsetError('BAD_PACKET', 'too many hops')
    const { requests, fence } = this.#leader
    if (fence.state !== 'open' && needsOpenSet(received))
      throw closedError(this.#options, fence.state)
    switch (received.kind) {
      case 'RAFT':
        this.#onRaft(from, received)
        break
      case 'APPEND':
        requests.onAppend(from, received)
        break
      case 'CHANNEL':
        this.#leader.receiver.onChannel(from, received)
        break
      case 'CHANNEL_END':
        this.#leader.barrier.onQuestion(from, received)
        break
      case 'TIME_FLOOR':
        this.#leader.timeCuts.onRequest(from, received)
        break
      case 'WITNESS':
        this.#leader.witness.onQuestion(from, received)
        break
      case 'TENANT_STORAGE':
        this.#leader.tenantQuota.onQuestion(from, received)
        break
      case 'SIGNAL':
        if (requests.waiting < busyRequests) this.#leader.notices.signal(from, received.payload)
        break
      case 'GROUP_RECEIPT':
        this.#leader.notices.takeReceipt(from, received.payload)
        break
      case 'RECEIPTS':
        this.#leader.receipts.take(from, received)
        break
      case 'INTEREST':
        this.#leader.delivery.takeInterests(from, received.payload)
        break
      case 'UNACKNOWLEDGED':
        this.#leader.notifier.onUnacknowledged(from, received)
        break
      case 'CLOCK':
      case 'CLOCK_OK':
        this.#leader.clock.take(from, received)
        break
      case 'OVERDUE_LEASES':
        this.#leader.leases.onOverdue(from, received)
        break
      case 'SLOT_READ':
        this.#leader.mover.source.onRead(from, received)
        break
      default:
        if (isRequest(received)) this.#onRequest(from, received)
        else if (isAnswer(received)) this.#onAnswer(from, received)
        else this.#replies.error(from, received, 'UNKNOWN_KIND')
    }
  }

  #onRequest(from: EndpointId, request: Packet<HandledKind>): void {
    const handler = handlerFor(this.#handlers, request)
    if ('take' in handler) handler.take(request, from)
    else if (isWrite(handler)) this.#leader.requests.take(from, request, handler)
    else this.#leader.reads.take(from, request, handler)
  }

  #onRaft(from: EndpointId, received: Packet<'RAFT'>): void {
    const message = decodeRaftMessage(received.payload.data)
    if (from !== this.#endpointOf(message.from) || message.to !== this.#options.replicaId) {
      this.#env.metrics.count('router_foreign_raft_messages_total')
      throw new RingsetError('FORBIDDEN')
    }
    const asksForVote = message.type === 'vote' || message.type === 'preVote'
    if (asksForVote && !this.listed()) return
    this.#replica.step(message)
  }

  #onAnswer(from: EndpointId, answer: Packet): void {
    if (answer.bootId !== this.#env.bootId || this.#announcer.onPacket(answer)) return
    if (answer.kind === 'WEB_PUSH_OK') this.#leader.notifier.output.onAnswer(from, answer)
    else if (this.#leader.calls.onAnswer(from, answer)) return
    if (answer.kind === 'WITNESS_OK') this.#leader.fence.onArbiterAnswer(from, answer)
    if (answer.kind === 'ERROR' || answer.kind === 'MOVE_REPORT_OK') {
      this.#leader.mover.onAnswer(answer)
    }
  }

  #sendRaft(message: RaftMessage): void {
    const to = this.#endpointOf(message.to)
    const priority = mayOvertake(message) ? priorities.urgent : priorities.normal
    this.#env.send(to, packet('RAFT', { data: encodeRaftMessage(message) }, { priority }))
  }

  #endpointOf(replicaId: number): EndpointId {
    this.#endpoints[replicaId] ??= routerEndpoint(this.#options.setId, replicaId)
    return this.#endpoints[replicaId]
  }

  /**
   * Tells the parts when a term of leadership has begun or ended, because their state in memory
   * belongs to one term.
   */
  #followLeadership(): void {
    const replica = this.#replica
    if (replica === undefined) return
    const ledTerm = replica.leading() ? replica.term() : 0
    if (ledTerm === this.#ledTerm) return
    this.#ledTerm = ledTerm
    const leading = ledTerm !== 0
    this.#env.log.info('router_leadership', { leading, term: replica.term() })
    for (const part of this.#leaderParts) part.onLeadership(leading)
    // Flush immediately, because a new leader has work to do even in an idle process.
    if (leading) this.#env.flushIn(0)
    this.#steps.ticks.wake()
  }

  /**
   * Whether Raft regards this replica as the leader. This is true even before it serves, while
   * entries of earlier terms are being applied.
   */
  #isLeader(): boolean {
    return this.#replica.leader() === this.#options.replicaId
  }
}

/**
 * Whether a request needs an open set. A stale set still acts as a witness, since its knowledge is
 * correct, although incomplete. Lease renewals are exempt too, so leases do not expire while the
 * leader waits.
 */
function needsOpenSet(received: Packet): boolean {
  if (received.kind === 'SLOT_READ') return received.payload.ofCopies !== true
  return received.kind !== 'WITNESS' && received.kind !== 'RENEW' && !isAnswer(received)
}

function closedError({ setId }: RouterOptions, state: Fence['state']): RingsetError {
  if (state === 'waiting') return new RingsetError('ROUTER_BEHIND', `set ${setId} is starting`)
  if (state === 'resuming') return new RingsetError('SET_UNAVAILABLE', `set ${setId} is resuming`)
  return new RingsetError('SET_UNAVAILABLE', `set ${setId} is fenced, because its data is outdated`)
}

/** Builds a router's announcement to the arbiters. */
function announcementOf(
  { setId, replicaId, identity }: RouterOptions,
  bootId: number,
  stopping: boolean
): PayloadOf<'ANNOUNCE'> {
  return {
    role: 'router',
    id: `${setId}/${replicaId}`,
    setId,
    nodeId: identity.nodeId,
    bootId,
    address: identity.address,
    clientAddresses: [],
    version: identity.version,
    stopping
  }
}
