import { TickList } from '@ringset/base/collections/tick-list.ts'
import type { Background, WorkKind } from '@ringset/base/collections/turn-budget.ts'
import type { EndpointId } from '@ringset/protocol/endpoint.ts'
import type { RouterLimits } from '../limits.ts'
import { InboxCache } from '../messaging/conversations/leader/inbox-cache.ts'
import { OrderBuilder } from '../messaging/conversations/leader/order-builder.ts'
import { OrderCache } from '../messaging/conversations/leader/order-cache.ts'
import { Quotas } from '../messaging/conversations/leader/quotas.ts'
import { RestrictionSender } from '../messaging/conversations/leader/restriction-sender.ts'
import { Eraser } from '../messaging/erasure/leader/eraser.ts'
import { ErasureRequests } from '../messaging/erasure/leader/erasure-requests.ts'
import { GroupRequests } from '../messaging/groups/leader/group-requests.ts'
import { LeftGroups } from '../messaging/groups/leader/left-groups.ts'
import { OnlineUsers } from '../messaging/groups/leader/online-users.ts'
import { RosterMaintenance } from '../messaging/groups/leader/roster-maintenance.ts'
import { EventSource } from '../messaging/journal/leader/event-source.ts'
import { JournalMaintenance } from '../messaging/journal/leader/journal-maintenance.ts'
import { Notifier } from '../messaging/notifications/leader/notifier.ts'
import { RecordRequests } from '../messaging/records/leader/record-requests.ts'
import { ArchiveWatch } from '../messaging/retention/leader/archive-watch.ts'
import { DeletionClock } from '../messaging/retention/leader/deletion-clock.ts'
import { Expiry } from '../messaging/retention/leader/expiry.ts'
import { JournalLimits } from '../messaging/retention/leader/journal-limits.ts'
import { KeyExpiry } from '../messaging/retention/leader/key-expiry.ts'
import { SlotPolicies } from '../messaging/retention/leader/slot-policies.ts'
import { StorageQuota } from '../messaging/retention/leader/storage-quota.ts'
import { TenantQuota } from '../messaging/retention/leader/tenant-quota.ts'
import { RevocationStart } from '../messaging/revocations/leader/revocation-start.ts'
import { RoomHome } from '../messaging/rooms/leader/room-home.ts'
import { SearchIndex } from '../messaging/search/leader/index/search-index.ts'
import { ActiveUsers } from '../messaging/statistics/leader/active-users.ts'
import { ThreadedSessions } from '../messaging/threads/leader/threaded-sessions.ts'
import { CopyDropper } from '../moves/recovery/copy-dropper.ts'
import { Relisting } from '../moves/recovery/relisting.ts'
import { SetResumption } from '../moves/recovery/set-resumption.ts'
import { SlotDivider } from '../moves/slot-divider.ts'
import { type MoverPorts, SlotMover } from '../moves/slot-mover.ts'
import type { EventOptions } from '../router-options.ts'
import type { Admission, RouterParts } from './admission.ts'
import { ChannelReceiver } from './channels/channel-receiver.ts'
import { ChannelSender } from './channels/channel-sender.ts'
import { CopyBarrier } from './channels/copy-barrier.ts'
import { GapPuller } from './channels/gap-puller.ts'
import { Delivery } from './delivery/delivery.ts'
import { Notices } from './delivery/notices.ts'
import { Receipts } from './delivery/receipts.ts'
import { Fence } from './fence/fence.ts'
import type { WarmUp } from './fence/warm-up.ts'
import { Witness } from './fence/witness.ts'
import { InitialOwnership } from './initial-ownership.ts'
import { type BalanceOptions, LeaderBalancer } from './leader-balancer.ts'
import { Leases } from './leases.ts'
import { Proposals } from './proposals.ts'
import { Proposer } from './proposer.ts'
import type { Replies } from './replies.ts'
import type { HandlerTable } from './requests/handler.ts'
import { createHandlerTable } from './requests/handler-table.ts'
import { MessagePlans } from './requests/message-plans.ts'
import { Reads } from './requests/reads.ts'
import { Requests } from './requests/requests.ts'
import { SequenceAllocator } from './requests/sequence-allocator.ts'
import { SessionRoutes } from './session-routes.ts'
import type { SharedPorts } from './shared-ports.ts'
import { BranchStart } from './sync/branch-start.ts'
import { ChangeIndex } from './sync/change-index.ts'
import { FormerChanges } from './sync/former-changes.ts'
import { StartTimes } from './sync/start-times.ts'
import { entryTimeMs, TimeCuts } from './sync/time-cuts.ts'

/**
 * A component of the leader. It exists on every replica, and its state is only in memory. A turn of
 * the router calls `submit`, flushes the replica, and then calls `resume` and `flush`.
 */
export interface LeaderPart {
  /**
   * A part that has `submit`, `resume` or `flush` sets this flag. The router calls these methods
   * only while it is true.
   */
  readonly hasWork?: boolean
  /** Called when leadership is gained or lost. Must discard the previous term's state. */
  onLeadership(leading: boolean): void
  /** Called when the process adopts a newer routing table. */
  onTable?(): void
  /** Called before `onTable` if the new table adds a split, which changes some names' slots. */
  onSplit?(): void
  /** Handles timeouts and background work, only on the leader. See `Ticking`. */
  tick?(nowMs: number): number
  readonly workKind?: WorkKind
  /** Submits this turn's commands and reads to the replica. May be called several times. */
  submit?(): void
  /**
   * Continues work that has waited for entries to be applied, only on the leader.
   * @returns true if there may be new commands: the router then calls `submit` again.
   */
  resume?(): boolean
  /** Sends the packets of this turn. */
  flush?(leading: boolean): void
}

export interface LeaderPorts {
  readonly parts: RouterParts
  readonly limits: RouterLimits
  readonly admission: Admission
  readonly replies: Replies
  readonly warmUp: WarmUp
  readonly transferLeaseMs: number
  readonly events: EventOptions
  readonly balance: BalanceOptions | undefined
  arbiters(): readonly EndpointId[]
  arbiterReachable(): boolean
  /** Whether the set is lost, and this replica provides its remaining data. */
  survives(): boolean
}

export type LeaderParts = ReturnType<typeof createLeaderParts>['leader']

/**
 * Constructs the parts, and the request handlers that use them. The router calls each method on all
 * parts, in their order in `leader`.
 */
export function createLeaderParts(ports: LeaderPorts) {
  const { parts, limits, admission, replies } = ports
  const routes = new SessionRoutes(parts)
  const proposals: Proposals = new Proposals({
    env: parts.env,
    replica: parts.replica,
    work: parts.work,
    limits,
    loggedSpace: () => parts.machine.ownership.space(parts.rows),
    timeMs: () => entryTimeMs(parts, limits.clockMarginMs),
    settle: (caller, request, result) => requests.settle(caller, request, result)
  })
  const clock = new DeletionClock(parts, limits, proposals)
  const journalLimits = new JournalLimits(parts, limits, proposals, ports.events)
  const proposer = new Proposer(admission, proposals, replies)
  const shared = { parts, limits, admission, routes, proposals, proposer, replies, clock }
  const notices: Notices = new Notices(parts, routes, (uid, session) =>
    receipts.deliveredTo(uid, session)
  )
  const receipts = new Receipts(shared, notices)
  const leases = new Leases(shared, ports.transferLeaseMs)
  const sequences = new SequenceAllocator(shared)
  const groups = new GroupRequests(parts, proposals, limits)
  const quotaParts = createQuotas(shared)
  const { tenantQuota } = quotaParts
  const notifier = new Notifier(shared, ports.transferLeaseMs)
  const plans = new MessagePlans(shared, notifier)
  const requests = new Requests({ ...shared, ...quotaParts, groups, plans }, () => handlers)
  const puller = new GapPuller(parts, routes, proposals)
  const eraser = new Eraser(parts, proposals)
  const indexes = createIndexes(shared)
  const online = new OnlineUsers(parts)
  const fencing = createFencing(shared, ports)
  const leader = {
    plans,
    // Fills the entry that `proposals` submits.
    requests,
    // Fails the old term's unlogged commands before later parts propose in the new term.
    proposals,
    ...fencing,
    revocationStart: new RevocationStart(shared),
    groups,
    online,
    activeUsers: new ActiveUsers(parts),
    rosters: new RosterMaintenance(shared, groups),
    ...indexes,
    searchIndex: new SearchIndex(parts, limits),
    reads: new Reads(shared),
    // Comes before `notices`, so that messages are sent before the notices that refer to them.
    delivery: new Delivery(parts, routes, limits, online),
    notices,
    leases,
    receipts,
    sequences,
    ...quotaParts,
    clock,
    journalLimits,
    ...createExpiry(shared, groups),
    archiveWatch: new ArchiveWatch(parts, proposals),
    records: new RecordRequests(shared, fencing.fence, tenantQuota),
    rooms: new RoomHome(shared, tenantQuota),
    notifier,
    events: new EventSource(shared),
    journalMaintenance: new JournalMaintenance(shared, journalLimits),
    // Comes before the parts below, so that timed-out calls fail before those parts retry them.
    calls: parts.calls,
    ...createChannels(shared, plans, fencing, puller),
    puller,
    restrictions: new RestrictionSender(parts, proposals),
    eraser,
    erasureRequests: new ErasureRequests({ ...shared, groups, eraser }),
    initialOwnership: new InitialOwnership(parts, proposals),
    balancer: new LeaderBalancer(parts, ports.balance),
    ...createMoves({ ...ports, ...shared, ...fencing, ...indexes }, puller, ports.arbiters)
  } satisfies Record<string, LeaderPart>
  const handlers: HandlerTable = createHandlerTable({ ...shared, ...leader })
  return { leader, handlers }
}

function createExpiry(shared: SharedPorts, groups: GroupRequests) {
  return {
    policies: new SlotPolicies(shared),
    expiry: new Expiry(shared, groups),
    keyExpiry: new KeyExpiry(shared)
  }
}

function createQuotas(shared: SharedPorts) {
  const { parts, limits } = shared
  return {
    quotas: new Quotas(parts.env, limits),
    storage: new StorageQuota(parts, limits),
    tenantQuota: new TenantQuota(shared)
  }
}

/** Creates the parts that detect a rollback of this set or of another set. */
function createFencing(shared: SharedPorts, { warmUp, arbiters }: LeaderPorts) {
  const branchStart = new BranchStart(shared.parts, shared.proposals, warmUp)
  const fence = new Fence(shared, { branchStart, warmUp }, arbiters)
  return { branchStart, fence, witness: new Witness(shared) }
}

function createChannels(
  shared: SharedPorts,
  plans: MessagePlans,
  fencing: ReturnType<typeof createFencing>,
  puller: GapPuller
) {
  const sender = new ChannelSender(shared, fencing)
  const receiver = new ChannelReceiver(shared, plans, fencing)
  const barrier = new CopyBarrier(shared, sender, puller)
  return { sender, receiver, barrier, timeCuts: new TimeCuts(shared) }
}

function createMoves(ports: MoverPorts, puller: GapPuller, arbiters: LeaderPorts['arbiters']) {
  const mover = new SlotMover(ports, puller, arbiters)
  const dropper = new CopyDropper(ports)
  const resumption = new SetResumption(ports)
  return {
    divider: new SlotDivider(ports),
    relisting: new Relisting(ports),
    resumption,
    dropper,
    mover
  }
}

/** Lists the parts that implement each step of a turn or tick. */
export function turnStepsOf(parts: readonly LeaderPart[], background?: Background) {
  const having = <K extends keyof LeaderPart>(step: K) =>
    parts.filter((part): part is LeaderPart & Required<Pick<LeaderPart, K>> => step in part)
  return {
    ticks: new TickList(having('tick'), background),
    submit: having('submit'),
    resume: having('resume'),
    flush: having('flush')
  }
}

export type TurnSteps = ReturnType<typeof turnStepsOf>

/** Creates the indexes that let a read avoid scanning all of its user's conversations. */
function createIndexes(shared: SharedPorts) {
  const { parts, limits, clock } = shared
  const leftGroups = new LeftGroups(shared)
  const orderBuilder = new OrderBuilder(shared)
  const changes = new ChangeIndex(parts, limits.indexedChanges)
  const orders = new OrderCache(parts, limits, changes, leftGroups)
  const inboxes = new InboxCache(parts, limits, orders)
  const threaded = new ThreadedSessions(parts, limits, orders)
  const startTimes = new StartTimes(parts, clock, limits.clockMarginMs)
  const formerChanges = new FormerChanges(parts, limits, changes)
  return { changes, formerChanges, orders, inboxes, threaded, orderBuilder, leftGroups, startTimes }
}
