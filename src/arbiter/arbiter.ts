/*
 * The arbiter role: one replica of the small Raft group that owns the routing table.
 *
 * All processes must agree on which set owns each slot, and on which processes are up. So every
 * change of the table goes through one Raft log. The arbiters are not on the path of a message:
 * while they are down, the table cannot change, but the cluster keeps serving with the last table.
 *
 * A change takes these steps:
 * - It reaches the leader: a process announces itself, the failure detector finds that a process is
 *   down (`Liveness`, `IndirectProbes`), or an operator or a router requests it
 *   (`OperatorChanges`).
 * - The leader checks it against the current table, and queues it by subject.
 * - `#propose` puts the queued changes into one log entry.
 * - Every replica applies the entry (arbiter-machine.ts), which gives the table its next *epoch*.
 * - `#publish` passes the table to this process, from where it spreads with normal traffic.
 *
 * Invariants:
 * - Only committed tables are published, and the leader has at most one proposal in flight.
 * - A timeout can mark a process down, but never changes a slot's owner.
 * - A leader proposes no change while its process knows a newer table than its log has, because one
 *   epoch would name two different tables. If this state persists (`LostState`), an operator must
 *   `recover`, unless the two tables differ only in the state of processes.
 */

import { assert, RingsetError } from '@ringset/base'
import {
  Announcer,
  arbiterEndpoint,
  arbitersOf,
  covers,
  type EndpointId,
  type Role,
  type RoleEnv
} from '@ringset/protocol'
import {
  answer,
  type Packet,
  type PacketHeader,
  type PayloadOf,
  packet,
  priorities
} from '@ringset/protocol/packets'
import type { ProposeOutcome, RaftMessage, ReplicaApi, StateMachine } from '@ringset/raft'
import {
  DamageGuard,
  decodeRaftMessage,
  encodeRaftMessage,
  mayOvertake,
  refoundingIndex
} from '@ringset/raft'
import {
  clusterVersionOf,
  featureLevels,
  hasLevel,
  highestLevel,
  oldestLevel,
  type ReplicaEntry,
  type RoutingTable,
  resumptionOf,
  servingLevel,
  type TableKeeper
} from '@ringset/routing-table'
import { encodeTable } from '@ringset/routing-table/codec'
import {
  type AnnouncedProcess,
  type ArbiterCommand,
  encodeCommands,
  fitsEntry,
  levelOf
} from './arbiter-commands.ts'
import {
  ArbiterMachine,
  type ArbiterResult,
  judgeAnnounce,
  storedTable,
  tableRow
} from './arbiter-machine.ts'
import {
  type Caller,
  Callers,
  type Change,
  codeOfRefusal,
  type Refused,
  refused
} from './callers.ts'
import { type BootstrapPlan, firstTable } from './first-table.ts'
import { IndirectProbes } from './indirect-probes.ts'
import { LevelPoll } from './level-poll.ts'
import { Listing } from './listing.ts'
import { Liveness } from './liveness.ts'
import { LostState } from './lost-state.ts'
import { leaseHolder } from './maintenance-lease.ts'
import { OperatorChanges } from './operator-changes.ts'
import { endpointOf, knownProcesses } from './processes.ts'
import { chosenTable, decisionsHash, hasLeader, judgeRecovery, type Recovery } from './recovery.ts'
import { StablePoll } from './stable-poll.ts'
import { stamped } from './table-revocations.ts'
import { marksOfSet } from './witnessed-sets.ts'

/**
 * Creates this arbiter's replica with its state machine. `onLeadership` must be called when
 * `leading()` changes.
 */
export type ReplicaFactory = (
  send: (message: RaftMessage) => void,
  machine: StateMachine,
  onLeadership: (leading: boolean) => void
) => ReplicaApi

export interface ArbiterOptions {
  readonly replica: ReplicaFactory
  readonly replicaId: number
  /** This arbiter's node and the current address of its peer port. */
  readonly identity: Pick<ReplicaEntry, 'nodeId' | 'address'>
  /** The initial arbiters of a new cluster, used until a routing table exists. */
  readonly founders: readonly ReplicaEntry[]
  /**
   * The plan for the first table. Pass it only for a cluster that has never run: starting again at
   * epoch 1 under an old cluster id would reuse epochs for different tables.
   */
  readonly bootstrap?: BootstrapPlan | undefined
  /** How often each process announces itself. */
  readonly announceMs: number
  /**
   * A process that is silent for this long is marked down, unless other nodes can reach it. At
   * least 2 × `announceMs`.
   */
  readonly downAfterMs: number
  /** The process's table keeper, which receives every applied table. */
  readonly keeper: TableKeeper
  /** The highest feature level the node supports. Defaults to this release's level. */
  readonly knownLevel?: number | undefined
  /**
   * If true, the feature level is raised beyond `servingLevel` only after `permitLevel` is called.
   * By default it is raised as soon as all nodes support it.
   */
  readonly holdsLevel?: boolean | undefined
  /** Nodes outside the table that must also support a level before the cluster adopts it. */
  readonly nodes?: readonly string[] | undefined
  /** Returns the prefixes of the namespaces that are declared now. */
  readonly namespaces?: (() => string[]) | undefined
}

const changesPerEntry = 1_024
const changesWaiting = 4_096
const soonMs = 100
/** How long `stopping` tries to transfer leadership. */
const handOverMs = 2_000
const arbiterPrefix = 'arbiter/'

/** One replica of the arbiter group. Only the leader accepts changes; all publish tables. */
export class Arbiter implements Role {
  readonly #env: RoleEnv
  readonly #options: ArbiterOptions
  readonly #machine: ArbiterMachine
  readonly #replica: ReplicaApi
  readonly #damage: DamageGuard
  readonly #callers: Callers
  readonly #listing: Listing
  readonly #liveness: Liveness
  readonly #probes: IndirectProbes
  readonly #levelPoll: LevelPoll
  readonly #stablePoll: StablePoll
  readonly #lostState: LostState
  readonly #announcer: Announcer
  /** Changes that operators and routers request, apart from announcements. */
  readonly changes: OperatorChanges
  readonly #waiting = new Map<string, Change>()
  #inFlight = false
  /** The first table of a new cluster; undefined once the group has a table. */
  #firstTable: RoutingTable | undefined
  #publishedEpoch = 0
  #lastTickMs: number
  #checkedMs = Number.NEGATIVE_INFINITY
  #stoppingSinceMs: number | undefined

  constructor(env: RoleEnv, options: ArbiterOptions) {
    this.#env = env
    this.#options = options
    const {
      bootstrap,
      founders,
      identity,
      replicaId,
      knownLevel = highestLevel,
      holdsLevel = false,
      nodes = []
    } = options
    this.#machine = new ArbiterMachine(knownLevel)
    this.#levelPoll = new LevelPoll(env, {
      knownLevel,
      holdsLevel,
      nodes,
      roundMs: options.announceMs
    })
    if (bootstrap !== undefined) {
      const clusterId = env.random.id48().toString(16).padStart(12, '0')
      this.#firstTable = firstTable({ clusterId, ...bootstrap }, founders)
    }
    this.#lastTickMs = env.nowMs()
    const { downAfterMs } = options
    this.#listing = new Listing(env, replicaId)
    this.#liveness = new Liveness(downAfterMs)
    this.#probes = new IndirectProbes(env, identity.nodeId, downAfterMs)
    const announcement = () => announcementOf(options, env.bootId)
    this.#announcer = new Announcer(env, () => this.#arbiters(), announcement, options.announceMs)
    this.#callers = new Callers(env, replicaId, () => this.#replica)
    this.#lostState = new LostState(env, downAfterMs)
    const reportDamage = (error: RingsetError): void => this.#replica.reportDamage(error)
    this.#damage = new DamageGuard({ reportDamage }, { lastKey: tableRow })
    this.changes = new OperatorChanges({
      damage: this.#damage,
      callers: this.#callers,
      nowMs: () => env.nowMs(),
      wallMs: () => env.wallMs(),
      leading: () => this.#replica.leading(),
      replaceLeaderOn: nodes => this.#replaceLeaderOn(nodes),
      frozen: () => this.#lostState.lost,
      table: () => this.#table(),
      getRow: this.#getRow,
      enqueue: change => {
        this.#callers.refuse(this.#waiting.get(change.subject)?.caller, 'CANCELLED')
        return this.#enqueue(change)
      }
    })
    this.#stablePoll = new StablePoll(env, this.changes)
    this.#replica = options.replica(
      message => this.#sendRaft(message),
      this.#machine,
      leading => this.#onLeadership(leading)
    )
  }

  start(): void {
    this.#publish()
  }

  tickRaft(): void {
    // Keep ticking a leader that was removed from the table, so that it notices that it has no
    // quorum.
    if (this.#replica.leader() === this.#options.replicaId || this.listed()) this.#replica.tick()
  }

  tick(): void {
    this.tickRaft()
    if (!this.listed()) {
      this.#listing.noticeRemoval(this.#replica.term())
      this.#resignIfSuperseded()
      return
    }
    if (this.#listing.hasMoved(this.#options.identity)) this.#announcer.tick()
    const nowMs = this.#env.nowMs()
    const { downAfterMs } = this.#options
    const wasStalled = nowMs - this.#lastTickMs > downAfterMs / 4
    if (wasStalled) {
      this.#liveness.grace(nowMs)
      this.changes.onStall(nowMs - this.#lastTickMs)
    }
    this.#lastTickMs = nowMs
    if (!this.#replica.leading() || nowMs - this.#checkedMs < downAfterMs / 20) return
    this.#checkedMs = nowMs
    this.#lostState.check(this.#table()?.epoch ?? 0, this.#options.keeper.view().epoch)
    if (this.#lostState.lost) this.#skipIdleTables()
    this.#proposeFirstTable()
    this.#markDownOverdue(nowMs)
    this.#raiseLevel(nowMs)
    this.#damage.run(() => this.changes.expireLease())
  }

  ticksToNext(): number {
    return this.#replica.ticksToNext()
  }

  onPacket(from: EndpointId, packet: Packet): void {
    switch (packet.kind) {
      case 'RAFT':
        this.#onRaft(from, packet.payload.data)
        break
      case 'ANNOUNCE':
        this.#onAnnounce(from, packet, packet.payload)
        break
      case 'MOVE_REPORT':
        this.changes.onReport(from, packet)
        break
      case 'TAKEOVER_REPORT':
        this.changes.onReplaced(from, packet.payload.knownEpoch)
        break
      case 'ZONE_REPORT':
        this.changes.onZoneReport(from, packet.payload.zone)
        break
      case 'STABLE_REPORT':
      case 'STABLE_CHECK_OK':
        if (this.#replica.leading()) this.#stablePoll.onPacket(from, packet)
        break
      case 'WITNESS':
        this.#onWitness(from, packet)
        break
      case 'OBSERVE_OK':
        this.#probes.onAnswer(from, packet)
        this.#checkedMs = Number.NEGATIVE_INFINITY
        break
      case 'PROBE_OK':
        this.#levelPoll.onAnswer(from, packet)
        break
      case 'NEWEST_EPOCH': {
        const epoch = this.#replica.leading() && this.#table()?.epoch
        if (epoch) this.#env.send(from, answer(packet, 'NEWEST_EPOCH_OK', { epoch }))
        break
      }
      case 'TABLE_PULL':
        this.#env.send(from, answer(packet, 'TABLE', {}))
        break
      case 'ANNOUNCE_OK':
      case 'ERROR':
        this.#announcer.onPacket(packet)
        break
      default:
        if (packet.sequence !== 0)
          this.#callers.refuse({ from, request: packet, ok: 'ANNOUNCE_OK' }, 'UNEXPECTED_PACKET')
    }
  }

  onPeer(peer: EndpointId, up: boolean, refused: boolean): void {
    if (peer.startsWith(arbiterPrefix)) {
      this.#replica.peer(Number(peer.slice(arbiterPrefix.length)), up, refused && this.listed())
    }
    const table = this.#table()
    if (up || !refused || table === undefined || !this.#replica.leading()) return
    if (knownProcesses(table).some(known => known.endpoint === peer)) {
      this.#liveness.gone(peer)
      this.#checkedMs = Number.NEGATIVE_INFINITY
    }
  }

  onTable(): void {}

  flush(): void {
    this.#propose()
    this.#replica.flush()
    // Propose the changes that were queued behind the last entry, without waiting for a packet.
    if (!this.#inFlight && this.#waiting.size > 0) {
      this.#propose()
      this.#replica.flush()
    }
    this.#publish()
  }

  stopping(): boolean {
    if (!this.#replica.leading() || this.#arbiters().length === 1) return true
    this.#stoppingSinceMs ??= this.#env.nowMs()
    if (this.#replica.handOverLeadership() === 'unsafe') return true
    return this.#env.nowMs() - this.#stoppingSinceMs >= handOverMs
  }

  /** The newest table that the group has committed, encoded; undefined while there is none. */
  issuedTable(): Buffer | undefined {
    return this.#table() && this.#damage.run(() => storedTable(this.#getRow))
  }

  /** What the holder of the maintenance lease does; undefined if this arbiter cannot tell. */
  maintenance(): string | undefined {
    if (!this.#replica.leading()) return undefined
    return this.#damage.run(() => leaseHolder(this.#getRow))?.description
  }

  /** Returns the facts needed to choose between histories; see `ArbiterStatus` in control.proto. */
  history(): { decisionsHash: number; witnessed: { set: string; messages: number }[] } {
    const table = this.#table()
    const witnessed = (table?.sets ?? []).map(({ id }) => {
      const from = resumptionOf(table, id)?.index ?? 0
      const all = this.#damage.run(() => marksOfSet(table!, id, this.#getRow)) ?? []
      const marks = all.filter(({ index }) => index > from)
      return { set: id, messages: Math.max(0, ...marks.map(({ messages }) => messages)) }
    })
    const isHalted = table !== undefined && this.#replica.lineage().rivals.length > 0
    return { decisionsHash: isHalted ? decisionsHash(table) : 0, witnessed }
  }

  /** Whether the routing table lists this arbiter; true while no table is known. */
  listed(): boolean {
    return this.#listing.has(this.#options.replicaId)
  }

  /** Whether this arbiter leads but its log is behind the nodes' table, which blocks changes. */
  get stateLost(): boolean {
    return this.#lostState.lost
  }

  /**
   * Recovers the group with this replica as its only voter, after the permanent loss of its
   * majority or its state. `done` is called when that is durable. The caller must then flush the
   * arbiter. Throws ARBITERS_ALIVE, CHANGE_PENDING, and the errors of `judgeRecovery`.
   */
  recover(recovery: Recovery, done: () => void): void {
    const { replicaId, identity, keeper } = this.#options
    if (this.listed() && hasLeader(this.#replica.status()) && !this.stateLost) {
      const text = `arbiter ${this.#replica.leader()} is the leader`
      throw new RingsetError('ARBITERS_ALIVE', text)
    }
    if (!this.listed() && this.#replica.status().lastIndex > 0) {
      throw new RingsetError('REPLICA_USED', `arbiter ${replicaId} was removed`)
    }
    const own = { replicaId, nodeId: identity.nodeId, address: identity.address }
    const { newest, arbiters } = judgeRecovery(recovery, own, keeper.view().table)
    const { rivals, lastIndex } = this.#replica.lineage()
    const isFork = rivals.length > 0
    const data = (): Buffer => {
      const table = isFork ? chosenTable(this.#table() ?? newest, newest) : newest
      return encodeCommands([{ type: 'recover', table: encodeTable(table), arbiters }])
    }
    const index = refoundingIndex(Math.max(lastIndex, recovery.lastIndex))
    // After a crash, the entries beyond the commit index may include acknowledged ones. In a fork,
    // the table comes from this log, so they are kept. Otherwise it comes from the nodes, and
    // applying one could create an epoch that the lost majority has issued with different content.
    const params = { learners: recovery.kept, term: recovery.term, index, keepsTail: isFork, data }
    if (!this.#replica.refound(params, done)) {
      throw new RingsetError('CHANGE_PENDING', 'the arbiter is replacing its log')
    }
    this.#env.log.warn('arbiter.recovering', { epoch: newest.epoch, kept: recovery.kept.join(' ') })
  }

  #replaceLeaderOn(nodes: readonly string[]): void {
    const { arbiters = [] } = this.#env.table().table ?? {}
    const there = arbiters.filter(({ nodeId }) => nodes.includes(nodeId))
    this.#replica.replaceLeader(id => there.some(({ replicaId }) => replicaId === id))
  }

  #arbiters(): readonly EndpointId[] {
    const founders = this.#options.founders.map(({ replicaId }) => arbiterEndpoint(replicaId))
    return arbitersOf(this.#env.table(), founders)
  }

  /**
   * A removed leader may never miss a quorum: it may have started from a disk on which it is the
   * only voter. A recovering arbiter is not listed either, but its table is the newest.
   */
  #resignIfSuperseded(): void {
    if (!this.#replica.leading()) return
    if ((this.#table()?.epoch ?? 0) < this.#env.table().epoch) this.#replica.resign()
  }

  /** A leader whose table is damaged has none, and so behaves like one that has lost its state. */
  #table(): RoutingTable | undefined {
    return this.#damage.run(() => this.#machine.table(this.#getRow))
  }

  readonly #getRow = (key: string): Buffer | undefined => this.#replica.getRow(key)

  #sendRaft(message: RaftMessage): void {
    if (!this.listed()) return
    const data = encodeRaftMessage(message)
    const { to, term } = message
    const priority = mayOvertake(message) ? priorities.urgent : priorities.normal
    this.#env.send(arbiterEndpoint(to), packet('RAFT', { data }, { priority, term }))
  }

  #onRaft(from: EndpointId, data: Buffer): void {
    let message: RaftMessage
    try {
      message = decodeRaftMessage(data)
    } catch (error) {
      if (!(error instanceof RingsetError)) throw error
      this.#env.metrics.count('arbiter_bad_raft_messages_total')
      this.#env.log.warn('arbiter.bad_raft_message', { from, code: error.code })
      return
    }
    const { replicaId } = this.#options
    if (message.to !== replicaId || from !== arbiterEndpoint(message.from)) {
      this.#env.metrics.count('arbiter_bad_raft_messages_total')
      this.#env.log.warn('arbiter.misaddressed_raft_message', { from, to: message.to })
      return
    }
    // Accept Raft messages only between arbiters that the table lists. That covers all members,
    // which are listed before they join and until they have left. It excludes an arbiter that a
    // recovery has dropped, whose log may contradict this one.
    if (this.listed() && this.#listing.has(message.from)) this.#replica.step(message)
  }

  #onLeadership(leading: boolean): void {
    this.#env.log.info('arbiter.leadership', { leading, term: this.#replica.term() })
    const nowMs = this.#env.nowMs()
    if (leading) this.#liveness.begin(nowMs)
    this.changes.onLeadership()
    this.#probes.reset()
    this.#levelPoll.reset()
    this.#checkedMs = Number.NEGATIVE_INFINITY
    this.#lostState.reset()
    const waiting = [...this.#waiting.values()]
    this.#waiting.clear()
    for (const change of waiting) this.#callers.refuse(change.caller, 'NOT_LEADER')
  }

  /**
   * Stores how far a set has committed its log (a mark), and answers with the marks stored so far.
   * From those, the set can detect that its disks have been rolled back. Only the leader answers,
   * and the set retries until a response includes its mark.
   */
  #onWitness(from: EndpointId, request: Packet<'WITNESS'>): void {
    const [role, setId = ''] = from.split('/')
    const table = this.#replica.leading() ? this.#table() : undefined
    if (role !== 'router' || !table?.sets.some(({ id }) => id === setId)) return
    // An empty answer would vouch for the set, so damaged marks give none.
    const marks = this.#damage.run(() => [...marksOfSet(table, setId, this.#getRow)])
    if (marks !== undefined) this.#env.send(from, answer(request, 'WITNESS_OK', { marks }))
    const { mark } = request.payload
    if (mark === undefined || covers(marks ?? [], mark) || this.#lostState.lost) return
    const command = { type: 'mark', setId, mark } as const
    this.#enqueue({ subject: `mark/${setId}`, command, caller: undefined })
  }

  #onAnnounce(from: EndpointId, request: PacketHeader, process: PayloadOf<'ANNOUNCE'>): void {
    const caller: Caller = { from, request, ok: 'ANNOUNCE_OK' }
    const refusal =
      from === endpointOf(process)
        ? this.#handleAnnouncement(process, caller)
        : refused('FORBIDDEN')
    if (refusal !== undefined) this.#callers.refuse(caller, refusal.code, refusal.retryAfterMs)
  }

  #handleAnnouncement(process: AnnouncedProcess, caller: Caller): Refused | undefined {
    if (!this.#replica.leading()) return refused('NOT_LEADER')
    const table = this.#table()
    if (table === undefined) return refused('NO_TABLE', soonMs)
    const next = this.#judgeAnnounce(table, process)
    if (typeof next === 'string') return refused(codeOfRefusal[next], soonMs)
    const nowMs = this.#env.nowMs()
    const endpoint = endpointOf(process)
    this.#liveness.heard(endpoint, nowMs)
    if (this.#probes.heard(process.nodeId, nowMs)) this.#liveness.grace(nowMs)
    if (next === table) {
      if (this.#waiting.get(endpoint)?.command.type === 'down') this.#waiting.delete(endpoint)
      this.#callers.accept(caller)
      return undefined
    }
    if (this.#lostState.lost) return refused('EPOCH_CONFLICT')
    const waitMs = this.#liveness.changeWaitMs(endpoint, nowMs)
    if (waitMs > 0 && !process.stopping) {
      this.#env.metrics.count('arbiter_flaps_damped_total')
      return refused('RATE_LIMITED', waitMs)
    }
    return this.#enqueue({ subject: endpoint, command: { type: 'announce', process }, caller })
  }

  /** The result of a dry run; undefined if it meets a damaged row, so that the log must decide. */
  #judgeAnnounce(
    table: RoutingTable,
    process: AnnouncedProcess
  ): ReturnType<typeof judgeAnnounce> | undefined {
    return this.#damage.run(() => judgeAnnounce(table, process, this.#getRow))
  }

  #enqueue(change: Change): Refused | undefined {
    const { subject, command } = change
    const level = levelOf(command) ?? oldestLevel
    if (!hasLevel(this.#table(), level)) return refused('FEATURE_DISABLED')
    if (this.#waiting.size >= changesWaiting && !this.#waiting.has(subject)) {
      return refused('OVERLOADED', soonMs)
    }
    // A change replaces any queued change with the same subject. A replaced announcement times out,
    // while a request from `OperatorChanges` has already been refused with CANCELLED.
    this.#waiting.set(subject, change)
    return undefined
  }

  /**
   * Proposes the waiting changes as one entry, unless one is in flight. A burst of changes thus
   * creates few epochs, and few tables have to be distributed.
   */
  #propose(): void {
    const table = this.#table()
    if (this.#inFlight || this.#waiting.size === 0 || table === undefined) return
    // If the next epoch already exists, this leader was deposed or its log was rolled back.
    if (this.#options.keeper.view().epoch > table.epoch) return
    const batch: Change[] = []
    for (const [subject, change] of this.#waiting) {
      if (batch.length === changesPerEntry) break
      this.#waiting.delete(subject)
      const { command } = change
      const settled =
        command.type === 'announce' && this.#judgeAnnounce(table, command.process) === table
      if (settled) this.#callers.accept(change.caller)
      else batch.push(change)
    }
    if (batch.length > 0) this.#proposeBatch(batch)
  }

  #proposeBatch(changes: readonly Change[]): void {
    assert(!this.#inFlight, 'an arbiter has at most one proposal in flight')
    const all = new Map(changes.map(change => [change, this.#commandsOf(change)]))
    const batch = changes.filter(change => {
      const fits = fitsEntry(all.get(change)!)
      if (!fits) this.#callers.refuse(change.caller, 'BAD_PACKET')
      return fits
    })
    if (batch.length === 0) return
    const data = encodeCommands(batch.flatMap(change => all.get(change)!))
    const refusal = this.#replica.propose(data, outcome => this.#onOutcome(batch, outcome))
    if (refusal === undefined) {
      this.#inFlight = true
      this.#env.metrics.observe('arbiter_changes_per_entry', batch.length)
      return
    }
    const code = refusal === 'overloaded' ? 'OVERLOADED' : 'NOT_LEADER'
    for (const change of batch) this.#callers.refuse(change.caller, code, soonMs)
  }

  /**
   * Returns a change's command, plus a second command that logs its revocations in the same entry.
   */
  #commandsOf({ command, accessChanges }: Change): Change['command'][] {
    const table = this.#table()!
    const changes = accessChanges?.(table) ?? []
    if (changes.length === 0) return [command]
    const stamp = { atMs: Math.floor(this.#env.wallMs()), branch: this.#env.random.id48() }
    const logged = this.#damage.run(() => stamped(changes, stamp, this.#getRow))
    // No damage may hold up a revocation.
    return [
      command,
      { type: 'logRevocations', logged: logged ?? stamped(changes, stamp, () => undefined) }
    ]
  }

  #onOutcome(batch: readonly Change[], outcome: ProposeOutcome): void {
    this.#inFlight = false
    this.#publish()
    const nowMs = this.#env.nowMs()
    for (const [i, { subject, caller }] of batch.entries()) {
      if (outcome === 'lost') {
        this.#callers.refuse(caller, 'PROPOSAL_DROPPED', soonMs)
        continue
      }
      const result = outcome.results[i] as ArbiterResult
      if (result !== 'done') {
        this.#callers.refuse(caller, codeOfRefusal[result], soonMs)
        continue
      }
      this.#liveness.changed(subject, nowMs)
      this.#callers.accept(caller)
    }
  }

  /** Passes the applied table to the process, which sends it with its packets. */
  #publish(): void {
    const table = this.#table()
    if (table === undefined || table.epoch === this.#publishedEpoch) return
    // A table with too old a feature level stops the node. A follower may just be replaying the log
    // from before an upgrade, so only a leader, whose table is the latest, publishes it.
    if (table.level < servingLevel && !this.#replica.leading()) return
    this.#publishedEpoch = table.epoch
    this.#env.metrics.gauge('arbiter_epoch', table.epoch)
    const adoption = this.#options.keeper.adopt(storedTable(this.#getRow)!)
    if (adoption === 'conflict' || adoption === 'foreign' || adoption === 'malformed') {
      this.#env.metrics.count('arbiter_tables_refused_total')
      this.#env.log.error('arbiter.table_refused', { adoption, epoch: table.epoch })
    }
  }

  /**
   * Skips the epochs that are missing from the log, provided that their tables differ only in
   * process states.
   */
  #skipIdleTables(): void {
    const own = this.#table()
    const { table, encoded } = this.#options.keeper.view()
    if (this.#inFlight || !own || !table || decisionsHash(own) !== decisionsHash(table)) return
    const command = {
      type: 'recover',
      table: encoded,
      arbiters: [...own.arbiters]
    } satisfies Change['command']
    this.#env.log.warn('arbiter.idle_tables_skipped', { own: own.epoch, known: table.epoch })
    this.#proposeBatch([{ subject: 'recover', command, caller: undefined }])
  }

  #proposeFirstTable(): void {
    const first = this.#firstTable
    if (first === undefined || this.#inFlight || this.#lostState.behind) return
    if (this.#table() !== undefined) {
      this.#firstTable = undefined
      return
    }
    const data = encodeCommands([{ type: 'bootstrap', table: encodeTable(first) }])
    const refusal = this.#replica.propose(data, () => {
      this.#inFlight = false
    })
    this.#inFlight = refusal === undefined
  }

  /** Lets this leader raise the feature level up to `level`, once all nodes support it. */
  permitLevel(level: number): void {
    this.#levelPoll.permit(level)
  }

  #raiseLevel(nowMs: number): void {
    const table = this.#table()
    if (table === undefined || this.#lostState.lost) return
    const level = this.#levelPoll.poll(table, nowMs)
    if (level === undefined) return
    this.#env.log.info('arbiter.finalizing_upgrade', { clusterVersion: clusterVersionOf(level) })
    const { formerMembers } = featureLevels
    const isCrossing = !hasLevel(table, formerMembers) && level >= formerMembers
    const namespaces = (isCrossing && this.#options.namespaces?.()) || []
    const command: ArbiterCommand =
      namespaces.length > 0
        ? { type: 'levelWithNamespaces', level, namespaces }
        : { type: 'level', level }
    this.#enqueue({ subject: 'level', command, caller: undefined })
  }

  #markDownOverdue(nowMs: number): void {
    const table = this.#table()
    if (table === undefined || this.#lostState.lost) return
    const suspected = knownProcesses(table).filter(
      ({ endpoint, state }) => state !== 'down' && this.#liveness.suspect(endpoint, nowMs)
    )
    this.#probes.attend(table, suspected, nowMs)
    for (const process of suspected) {
      const { endpoint, bootId } = process
      if (!this.#liveness.overdue(endpoint, nowMs)) continue
      if (this.#waiting.has(endpoint) || this.#liveness.changeWaitMs(endpoint, nowMs) > 0) continue
      if (!this.#probes.agree(process, nowMs, this.#liveness.isGone(endpoint))) continue
      this.#env.log.warn('arbiter.process_down', { endpoint, bootId })
      this.#enqueue({
        subject: endpoint,
        command: { type: 'down', endpoint, bootId },
        caller: undefined
      })
    }
  }
}

function announcementOf(
  { replicaId, identity: { nodeId, address } }: ArbiterOptions,
  bootId: number
): PayloadOf<'ANNOUNCE'> {
  const unused = { setId: '', clientAddresses: [], version: '', stopping: false }
  return { role: 'arbiter', id: `${replicaId}`, nodeId, bootId, address, ...unused }
}
