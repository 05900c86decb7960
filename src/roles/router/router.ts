import { RingsetError } from '../../base/errors.ts'
import { Announcer, arbitersOf } from '../../protocol/announcer.ts'
import { type EndpointId, routerEndpoint } from '../../protocol/endpoint.ts'
import type { PayloadOf } from '../../protocol/packets/kinds.ts'
import { type Packet, packet, priorities } from '../../protocol/packets/packet.ts'
import type { Role, RoleEnv } from '../../protocol/role.ts'
import { decodeRaftMessage, encodeRaftMessage, mayOvertake } from '../../raft/codec.ts'
import type { ReplicaApi } from '../../raft/replica/replica-api.ts'
import type { RaftMessage } from '../../raft/types.ts'
import { Admission, type RouterParts } from './leader/admission.ts'
import { ChannelReceiver } from './leader/channels/channel-receiver.ts'
import { ChannelSender } from './leader/channels/channel-sender.ts'
import { GapPuller } from './leader/channels/gap-puller.ts'
import { Delivery } from './leader/delivery/delivery.ts'
import { Notices } from './leader/delivery/notices.ts'
import { Receipts } from './leader/delivery/receipts.ts'
import { InitialOwnership } from './leader/initial-ownership.ts'
import { LeaderHints } from './leader/leader-hints.ts'
import { Leases } from './leader/leases.ts'
import { Listing } from './leader/listing.ts'
import { Proposals } from './leader/proposals.ts'
import { isAnswer, Replies } from './leader/replies.ts'
import { ElectionQueue } from './leader/requests/election-queue.ts'
import { Reads } from './leader/requests/reads.ts'
import { Requests } from './leader/requests/requests.ts'
import { SequenceAllocator } from './leader/requests/sequence-allocator.ts'
import { SessionRoutes } from './leader/session-routes.ts'
import { defaultRouterLimits, type RouterLimits } from './limits.ts'
import { SlotMover } from './moves/slot-mover.ts'
import type { RouterOptions, RouterStatus } from './router-options.ts'
import type { MachineListener } from './state/machine-listener.ts'
import { defaultCacheSizes, RouterMachine } from './state/router-machine.ts'

const hopsMax = 3
/** With this many waiting messages, a leader drops signals. */
const busyRequests = 256
/** Timeout of the hand-over of leadership when the process leaves. */
const handOverMs = 3_000

/** A replica of a set's router group: see docs/architecture.md. */
export class Router implements Role {
  readonly #env: RoleEnv
  readonly #options: RouterOptions
  readonly #limits: RouterLimits
  readonly #machine: RouterMachine
  readonly #replica: ReplicaApi
  readonly #hints = new LeaderHints()
  readonly #listing: Listing
  readonly #admission: Admission
  readonly #elections: ElectionQueue
  readonly #routes: SessionRoutes
  readonly #replies: Replies
  readonly #proposals: Proposals
  readonly #requests: Requests
  readonly #reads: Reads
  readonly #delivery: Delivery
  readonly #notices: Notices
  readonly #receipts: Receipts
  readonly #leases: Leases
  readonly #sequences: SequenceAllocator
  readonly #sender: ChannelSender
  readonly #receiver: ChannelReceiver
  readonly #puller: GapPuller
  readonly #slots: InitialOwnership
  readonly #mover: SlotMover
  readonly #announcer: Announcer
  #ledTerm = 0
  #sequence = 0
  #messages = 0
  #stoppingSinceMs: number | undefined

  constructor(env: RoleEnv, options: RouterOptions) {
    this.#env = env
    this.#options = options
    this.#limits = { ...defaultRouterLimits, ...options.limits }
    const { setId, replicaId } = options
    this.#machine = new RouterMachine(this.#listener(), options.cacheSizes ?? defaultCacheSizes)
    this.#replica = options.replica(
      this.#machine,
      message => this.#sendRaft(message),
      () => this.#followLeadership()
    )
    const replica = this.#replica
    const rows = { get: (key: string) => replica.getRow(key) }
    const machine = this.#machine
    const hints = this.#hints
    const diskLow = (): boolean => options.diskLow?.() ?? false
    const parts: RouterParts = { env, setId, replicaId, replica, machine, rows, hints, diskLow }
    const nextSequence = (): number => ++this.#sequence
    this.#listing = new Listing(parts)
    this.#admission = new Admission(parts)
    this.#elections = new ElectionQueue(env, this.#admission)
    this.#routes = new SessionRoutes(setId, () => env.table())
    this.#replies = new Replies(env, () => replica.term())
    this.#proposals = new Proposals({
      env,
      replica,
      limits: this.#limits,
      tenantsToTell: () =>
        machine.ownership.tenants(rows).length > 0 ? [] : (env.table().table?.tenants ?? []),
      settle: (caller, request, result) => this.#requests.settle(caller, request, result)
    })
    const admission = this.#admission
    const routes = this.#routes
    const replies = this.#replies
    const proposals = this.#proposals
    this.#delivery = new Delivery(parts, routes)
    this.#notices = new Notices(parts, routes, (uid, session) =>
      this.#receipts.deliveredTo(uid, session)
    )
    this.#receipts = new Receipts(parts, routes, proposals, this.#notices)
    const receipts = this.#receipts
    this.#reads = new Reads(
      { parts, admission, routes, replies, proposals, receipts },
      this.#limits
    )
    this.#leases = new Leases(parts, admission, proposals, replies, options.transferLeaseMs)
    this.#sequences = new SequenceAllocator(parts, proposals, this.#replies)
    this.#requests = new Requests({
      ...{ parts, admission, routes, proposals, replies },
      limits: this.#limits,
      leases: this.#leases,
      sequences: this.#sequences
    })
    this.#sender = new ChannelSender(parts, this.#routes, this.#limits, proposals, nextSequence)
    this.#receiver = new ChannelReceiver(parts, admission, routes, proposals, replies)
    this.#puller = new GapPuller(parts, this.#routes, proposals, nextSequence)
    this.#slots = new InitialOwnership(parts, proposals)
    const survives = (): boolean => this.#listing.survivor && replica.abandon()
    const moving = {
      ...{ parts, routes: this.#routes, proposals, nextSequence, survives },
      ...{ admission: this.#admission, replies: this.#replies },
      arbiterReachable: () => this.#announcer.heard
    }
    const arbiters = (): readonly EndpointId[] => arbitersOf(env.table(), options.arbiters)
    this.#mover = new SlotMover(moving, this.#puller, arbiters)
    const announcement = () =>
      announcementOf(options, env.bootId, this.#stoppingSinceMs !== undefined)
    this.#announcer = new Announcer(env, arbiters, announcement, options.announceMs)
  }

  #listener(): MachineListener {
    return {
      appended: (row, msgid, message) => {
        this.#messages++
        this.#delivery.appended(row, msgid, message, this.#isLeader())
      },
      changed: (row, members) => this.#notices.changed(row, members, this.#isLeader()),
      queued: (targetSet, position, session, message) => {
        if (this.#ledTerm !== 0) this.#sender.queued(targetSet, position, session, message)
      },
      registered: (route, replaced) => {
        this.#leases.evictions.registered(route, replaced, this.#isLeader())
      },
      ended: (routes, reason) => {
        this.#leases.evictions.ended(routes, reason, this.#isLeader())
      },
      unregistered: route => this.#leases.evictions.unregistered(route)
    }
  }

  start(): void {
    this.#env.log.info('router_started', {
      setId: this.#options.setId,
      replicaId: this.#options.replicaId
    })
  }

  tick(): void {
    // The replica is not in the table: not added yet, or removed. It sends nothing, so that it can
    // neither disturb the group nor found another one.
    const quiet = !this.listed() && !this.#isLeader()
    if (this.#listing.survivor) this.#replica.abandon()
    if (quiet) this.#listing.noticeRemoval()
    else this.#replica.tick()
    this.#followLeadership()
    if (this.#ledTerm !== 0) {
      this.#leases.tick()
      this.#receipts.tick()
      this.#sender.tick()
      this.#puller.tick()
      this.#slots.tick()
      this.#mover.tick()
    }
    if (!quiet) this.#announcer.tick()
  }

  ticksToNext(): number {
    return this.#replica.ticksToNext()
  }

  onPacket(from: EndpointId, received: Packet): void {
    if (this.#ledTerm !== 0 || !this.#elections.add(from, received)) this.#handle(from, received)
  }

  #handle(from: EndpointId, received: Packet): void {
    try {
      this.#dispatch(from, received)
    } catch (error) {
      if (!(error instanceof RingsetError) || error.code === 'INTERNAL') throw error
      this.#env.log.debug('router_refused_packet', { from, kind: received.kind, code: error.code })
      if (isAnswer(received)) return
      this.#replies.error(from, received, error.code, undefined, error.message.slice(0, 200))
    }
  }

  onPeer(peer: EndpointId, up: boolean, refused: boolean): void {
    const own = `router/${this.#options.setId}/`
    if (peer.startsWith(own)) {
      this.#replica.peer(Number(peer.slice(own.length)), up, refused && this.listed())
    } else if (!up && peer.startsWith('router/')) {
      this.#sender.onPeerDown(peer)
    }
  }

  onTable(): void {
    this.#hints.prune(this.#env.table())
    this.#slots.onTable()
    this.#mover.onTable()
  }

  flush(): void {
    this.#advance()
    const released = this.#handleWaiting()
    const moved = this.#ledTerm !== 0 && this.#mover.flush()
    if (released || moved) this.#advance()
    this.#reads.answer()
    this.#delivery.flush()
    this.#notices.flush(this.#ledTerm !== 0)
    if (this.#ledTerm !== 0) {
      this.#receipts.flush()
      this.#sender.flush()
    }
    this.#machine.trim()
  }

  #advance(): void {
    do {
      this.#requests.flush()
      this.#proposals.flush()
      this.#reads.flush()
      this.#sequences.flush()
      this.#replica.flush()
      this.#followLeadership()
    } while (this.#requests.waiting > 0 && this.#proposals.hasRoom())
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
    }
    if (!this.#isLeader() || nowMs - this.#stoppingSinceMs > handOverMs) return true
    const refusal = this.#replica.transferLeadership()
    return refusal === 'unsafe' || refusal === 'notMember'
  }

  /** Whether the routing table contains this replica; true while no table is known. */
  listed(): boolean {
    return this.#listing.listed
  }

  unsettledSlots(): readonly number[] {
    return this.#machine.ownership.unsettled({ get: key => this.#replica.getRow(key) })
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
      users,
      sessions,
      messages: this.#messages,
      connections: this.#leases.connections,
      pendingCommands: this.#requests.waiting + this.#proposals.pending,
      lastEntryCommands: this.#proposals.lastBatch,
      outboxes: this.#sender.depths()
    }
  }

  #dispatch(from: EndpointId, received: Packet): void {
    if (received.hop > hopsMax) throw new RingsetError('BAD_PACKET', 'too many hops')
    switch (received.kind) {
      case 'RAFT':
        this.#onRaft(from, received)
        break
      case 'CHANNEL':
        this.#receiver.onChannel(from, received)
        break
      case 'SIGNAL':
        if (this.#requests.waiting < busyRequests) this.#notices.signal(from, received.payload)
        break
      case 'RECEIPTS':
        this.#receipts.take(from, received)
        break
      case 'RENEW':
        this.#leases.onRenew(from, received)
        break
      case 'SLOT_READ':
        this.#mover.source.onRead(from, received)
        break
      case 'SLOT_READ_OK':
      case 'MOVE_REPORT_OK':
        this.#mover.onAnswer(from, received)
        break
      case 'CHANNEL_OK':
      case 'HISTORY_READ_OK':
      case 'ERROR':
      case 'ANNOUNCE_OK':
        this.#onAnswer(from, received)
        break
      default:
        if (this.#requests.take(from, received) || this.#reads.take(from, received)) return
        if (isAnswer(received)) return
        this.#replies.error(from, received, 'UNKNOWN_KIND')
    }
  }

  #onRaft(from: EndpointId, received: Packet<'RAFT'>): void {
    const message = decodeRaftMessage(received.payload.data)
    const { setId, replicaId } = this.#options
    if (from !== routerEndpoint(setId, message.from) || message.to !== replicaId) {
      this.#env.metrics.count('router_foreign_raft_messages_total')
      throw new RingsetError('FORBIDDEN')
    }
    const asksForVote = message.type === 'vote' || message.type === 'preVote'
    if (asksForVote && !this.listed()) return
    this.#replica.step(message)
  }

  #onAnswer(
    from: EndpointId,
    answer: Packet<'CHANNEL_OK' | 'HISTORY_READ_OK' | 'ERROR' | 'ANNOUNCE_OK'>
  ): void {
    if (answer.bootId !== this.#env.bootId || this.#announcer.onPacket(answer)) return
    if (answer.kind === 'ANNOUNCE_OK') return
    if (answer.kind === 'ERROR' && this.#mover.onAnswer(from, answer)) return
    if (answer.kind !== 'HISTORY_READ_OK' && this.#sender.onAnswer(from, answer)) return
    if (answer.kind !== 'CHANNEL_OK') this.#puller.onAnswer(from, answer)
  }

  #sendRaft(message: RaftMessage): void {
    const to = routerEndpoint(this.#options.setId, message.to)
    const priority = mayOvertake(message) ? priorities.urgent : priorities.normal
    this.#env.send(to, packet('RAFT', { data: encodeRaftMessage(message) }, { priority }))
  }

  /** State in a leader's memory begins and ends with a term of leadership. */
  #followLeadership(): void {
    const replica = this.#replica
    if (replica === undefined) return
    const ledTerm = replica.leading() ? replica.term() : 0
    if (ledTerm === this.#ledTerm) return
    this.#ledTerm = ledTerm
    const leading = ledTerm !== 0
    this.#env.log.info('router_leadership', { leading, term: replica.term() })
    this.#requests.onLeadership()
    this.#proposals.onLeadership()
    this.#delivery.onLeadership(leading)
    this.#notices.onLeadership(leading)
    this.#receipts.onLeadership()
    this.#leases.onLeadership(leading)
    this.#sequences.onLeadership()
    this.#sender.onLeadership(leading)
    this.#receiver.onLeadership()
    this.#puller.onLeadership()
    this.#slots.onLeadership(leading)
    this.#mover.onLeadership()
  }

  /** True also before it serves, while entries of earlier terms are being applied. */
  #isLeader(): boolean {
    return this.#replica.leader() === this.#options.replicaId
  }
}

/** The announcement of a router to the arbiters. */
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
