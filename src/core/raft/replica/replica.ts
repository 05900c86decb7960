import { Queue } from '#base/collections/queue.ts'
import { SmallMap } from '#base/collections/small-map.ts'
import { assert } from '#base/errors.ts'
import type { Clock, Log, Metrics, Random } from '#base/ports.ts'
import { RoundTrip } from '#base/retry/round-trip.ts'
import { Evacuation } from '../evacuation.ts'
import { decodeMembership, encodeMembership } from '../membership-codec.ts'
import { handOverTarget } from '../operator-rules.ts'
import { Raft } from '../raft.ts'
import type { RaftConfig, RaftStatus, Ready, Refusal } from '../raft-api.ts'
import type { MembershipTarget } from '../types.ts'
import {
  entryKinds,
  type HardState,
  type LogEntry,
  type Membership,
  type RaftMessage,
  type ReplicaId,
  type Role
} from '../types.ts'
import { DiskDelay } from './disk-delay.ts'
import { Distance } from './distance.ts'
import { HeldRows } from './held-rows.ts'
import { MessageGate } from './message-gate.ts'
import type { Readiness } from './read-ahead.ts'
import { ReadQueue } from './read-queue.ts'
import type { ProposeOutcome, Refounding, ReplicaApi, Stability } from './replica-api.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'
import { defaultChunkBytes, SnapshotSender } from './snapshot-sender.ts'
import { Starvation } from './starvation.ts'
import type { ReadPlan, StateMachine } from './state-machine.ts'
import type { GroupStore, RowPage, RowRange, SnapshotSource } from './store.ts'
import { TickGrid } from './tick-grid.ts'
import { LogTrimmer, type TrimLimits } from './trim.ts'
import { Vouching } from './vouching.ts'

export interface ReplicaOptions {
  readonly config: RaftConfig
  readonly tickMs: number
  readonly store: GroupStore
  readonly machine: StateMachine
  /** Members of a group that has never run here. */
  readonly bootstrap: Membership
  /**
   * The configured replicas that join the group after its founding: see `VouchingPorts`. Default:
   * none.
   */
  readonly joiners?: readonly ReplicaId[]
  readonly clock: Clock
  /** Like `clock.nowMs`, but it also advances during a call. Default: that function. */
  runningMs?(): number
  readonly random: Random
  readonly log: Log
  readonly metrics: Metrics
  readonly trim: TrimLimits
  /** Approximate size of a snapshot's chunks; default 128 KiB. */
  readonly snapshotChunkBytes?: number
  /** Whether this replica should avoid leadership at present; called in every tick. */
  reluctant?(): boolean
  /** Whether a replica is in a drained zone; called in every tick. Default: none is. */
  readonly isDrained?: (id: ReplicaId) => boolean
  /**
   * The round trip to another replica; undefined if it is unknown. The replica calls this twice a
   * second.
   */
  roundTripMs?(id: ReplicaId): number | undefined
  /**
   * How long data waits on the link to another replica: see `LinkWindow.queueMs`. The replica calls
   * this twice a second.
   */
  queueMs?(id: ReplicaId): number
  /**
   * The bytes that may be in flight to another replica: see `RoleEnv.windowBytes`. A leader calls
   * this in every tick. Default: no limit.
   */
  readonly windowBytes?: (id: ReplicaId) => number
  /** Whether files of its database are damaged; called in every tick. */
  damaged?(): boolean
  /** Disk space that may be used, in bytes, without the reserve; unlimited by default. */
  spareBytes?(): number
  send(message: RaftMessage): void
  /**
   * Asks the role to flush soon, because there is work that did not start with one of its calls,
   * such as the end of a disk write.
   */
  wake(): void
  /** The replica began or ceased to lead and serve requests (see `leading`). */
  onLeadership?(leading: boolean): void
}

interface PendingProposal {
  readonly index: number
  readonly term: number
  readonly atMs: number
  readonly done: (outcome: ProposeOutcome) => void
}

/** Bounds of the time after which a leader sends an uncommitted entry to its spare followers. */
const overdueMinMs = 3
const overdueMaxMs = 50

/** Proposals of this replica that are not applied yet, by index. */
class PendingProposals {
  readonly #proposals = new SmallMap<number, PendingProposal>()
  readonly #commitTime = new RoundTrip()

  add(proposal: PendingProposal): void {
    this.#proposals.set(proposal.index, proposal)
  }

  /** Whether this proposal has taken much longer than the earlier ones. */
  isOverdue(index: number, clock: Clock): boolean {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return false
    return clock.nowMs() - proposal.atMs > this.#commitTime.timeoutMs(overdueMinMs, overdueMaxMs)
  }

  applied({ index, term }: LogEntry, results: readonly unknown[], clock: Clock): void {
    const proposal = this.#proposals.get(index)
    if (proposal === undefined) return
    this.#proposals.delete(index)
    this.#commitTime.sample(clock.nowMs() - proposal.atMs)
    proposal.done(proposal.term === term ? { results } : 'lost')
  }

  /**
   * Ends the pending proposals with an unknown outcome.
   * @param but keep those of this term, in which the replica leads.
   */
  lose(but: number | undefined): void {
    for (const proposal of this.#proposals.values()) {
      if (proposal.term === but) continue
      this.#proposals.delete(proposal.index)
      proposal.done('lost')
    }
  }
}

/** Time slice for applying entries in one flush, so that packets and heartbeats are not delayed. */
const applySliceMs = 4

const noResults: readonly unknown[] = []

export function createReplica(options: ReplicaOptions): ReplicaApi {
  return new Replica(options)
}

class Replica implements ReplicaApi {
  readonly #options: ReplicaOptions
  #raft: Raft
  readonly #store: GroupStore
  readonly #machine: StateMachine
  readonly #sender: SnapshotSender
  readonly #receiver: SnapshotReceiver
  readonly #trimmer: LogTrimmer
  readonly #vouching: Vouching
  readonly #gate: MessageGate
  readonly #evacuation: Evacuation

  #role: Role = 'follower'
  #leader: ReplicaId = 0
  #term: number
  #serving = false
  #appending = 0
  #isApplying = false
  #quarantined: boolean
  #applied: number
  readonly #grid: TickGrid
  readonly #starvation: Starvation
  readonly #distance: Distance
  readonly #diskDelay: DiskDelay

  readonly #proposals = new PendingProposals()
  readonly #reads = new ReadQueue()

  #abandoned = false
  #refounding = false
  #applyQueue = new Queue<LogEntry>()
  /**
   * The reads that entries wait for. The entries from each `index` on are applied only when its
   * reads are ready.
   */
  readonly #awaitedReads = new Queue<{ readonly index: number; readonly reads: Readiness }>()
  readonly #rows: HeldRows
  #membership: Membership | undefined

  constructor(options: ReplicaOptions) {
    const { store, bootstrap, log, send, wake } = options
    const { hardState, applied, membership, quarantine } = store.recovered
    this.#options = options
    this.#gate = new MessageGate(send)
    this.#evacuation = new Evacuation({
      id: options.config.id,
      isDrained: options.isDrained ?? (() => false),
      raft: () => this.#raft,
      onReplacing: leader => log.warn('replacing_drained_leader', { leader })
    })
    this.#store = store
    this.#machine = options.machine
    this.#term = hardState.term
    if (quarantine !== undefined) log.warn('replica_quarantined', { why: quarantine })
    this.#applied = applied
    const nowMs = options.clock.nowMs()
    this.#grid = new TickGrid(options.tickMs, options.config.heartbeatTicks, nowMs)
    const { electionTicks, heartbeatTicks } = options.config
    const electionMs = options.config.electionTicks * options.tickMs
    this.#distance = new Distance(electionMs, id => options.roundTripMs?.(id))
    this.#diskDelay = new DiskDelay(electionMs)
    this.#starvation = new Starvation(
      nowMs,
      ((electionTicks + heartbeatTicks) * options.tickMs) / 2
    )
    this.#rows = new HeldRows(store, nowMs, applied, wake)
    const joins = bootstrap.learners.includes(options.config.id)
    // A new learner without data may have been started under another configuration before.
    const recovered = joins && applied === 0 && store.lastIndex() === 0 ? undefined : membership
    if (recovered === undefined) {
      store.write({ rows: new Map(), applied, membership: bootstrap, sync: false }, () => {})
    }
    this.#vouching = this.#vouchingFor(recovered ?? bootstrap)
    this.#quarantined = this.#vouching.standing !== 'member'
    this.#raft = this.#core(hardState, recovered ?? bootstrap)
    const ports = { id: options.config.id, store, log, send, wake }
    const chunkBytes = options.snapshotChunkBytes ?? defaultChunkBytes
    this.#sender = new SnapshotSender({
      ...ports,
      chunkBytes: peer => Math.min(chunkBytes, options.windowBytes?.(peer) ?? chunkBytes),
      term: () => this.#term,
      whenStored: read => this.#rows.whenStored(read),
      match: peer => this.#raft.status().progress.find(({ id }) => id === peer)?.match ?? 0,
      onEnd: (peer, ok, index) => this.#raft.reportSnapshot(peer, ok, index)
    })
    this.#receiver = new SnapshotReceiver({
      ...ports,
      spareBytes: options.spareBytes,
      hardState: () => {
        const { term, vote, commit } = this.#raft.status()
        return { term, vote, commit }
      },
      needed: meta => this.#raft.needsSnapshot(meta),
      onInstalled: meta => {
        this.#applied = meta.index
        this.#rows.reset(meta.index)
        this.#applyQueue = new Queue()
        this.#machine.reset()
        this.#raft.restored(meta)
        this.#vouching.reached(this.#term, meta.term, meta.index)
        this.#trimmer.reset(meta.index)
      }
    })
    this.#trimmer = new LogTrimmer(options.trim, options.spareBytes)
  }

  #core(hardState: HardState, membership: Membership): Raft {
    const { config, random } = this.#options
    const { amnesiac } = this.#vouching
    const quarantined = this.#quarantined
    const initial = { hardState, applied: this.#applied, membership, quarantined, amnesiac }
    return new Raft(config, initial, this.#store, random)
  }

  #vouchingFor(membership: Membership): Vouching {
    return new Vouching({
      ...this.#options,
      id: this.#options.config.id,
      founders: this.#options.bootstrap.voters,
      membership,
      members: () => this.#raft.status().membership,
      acknowledged: peer => this.#raft.acknowledged(peer),
      trust: () => {
        this.#quarantined = false
        this.#raft.trust()
      },
      distrust: () => {
        this.#quarantined = true
        this.#raft.distrust()
      }
    })
  }

  leading(): boolean {
    return this.#serving
  }

  leader(): ReplicaId {
    return this.#leader
  }

  term(): number {
    return this.#term
  }

  status(): RaftStatus {
    const status = this.#evacuation.corrected(this.#raft.status())
    const { remains } = this.#store.recovered
    if (remains === undefined || status.lastIndex > 0) return status
    return { ...status, ...remains, damaged: true }
  }

  stability(): Stability {
    const { recentElections, factor } = this.#starvation
    const isAlone = this.#raft.status().membership.voters.length === 1
    return { recentElections, timeoutFactor: isAlone ? 1 : factor }
  }

  getRow(key: string): Buffer | undefined {
    return this.#rows.get(key)
  }

  readAhead(plan: ReadPlan): Readiness {
    return this.#rows.ahead.add(plan)
  }

  readBeforeApply(plan: ReadPlan, index = this.#store.lastIndex() + 1): void {
    const reads = this.readAhead(plan)
    if (!reads.isReady) this.#awaitedReads.push({ index, reads })
  }

  readRows(range: RowRange, done: (page: RowPage) => void): void {
    const read = (): void =>
      this.#store.readRange(range, page => {
        done(page)
        this.#options.wake()
      })
    if (range.isContinued) read()
    else this.#rows.whenStored(read, range)
    this.#writeRows()
  }

  openSnapshot(done: (source: SnapshotSource | undefined) => void): void {
    this.#rows.whenStored(() => done(this.#serving ? this.#store.openSnapshot() : undefined))
    this.#writeRows()
  }

  propose(data: Buffer, done: (outcome: ProposeOutcome) => void): Refusal | undefined {
    const at = this.#raft.propose([data])
    if (typeof at === 'string') return at
    this.#proposals.add({ index: at.index, term: at.term, atMs: this.#options.clock.nowMs(), done })
    return undefined
  }

  read(done: (confirmed: boolean) => void): Refusal | undefined {
    if (this.#role !== 'leader') return 'notLeader'
    this.#reads.add(done)
    return undefined
  }

  roundTripMs(): number {
    return this.#distance.roundTripMs
  }

  appending(): boolean {
    return this.#appending > 0
  }

  handOverLeadership(to?: ReplicaId): Refusal | undefined {
    const target = to ?? handOverTarget(this.status())
    return target === undefined ? 'unsafe' : this.#raft.handOverLeadership(target)
  }

  replaceLeader(isAvoided: (id: ReplicaId) => boolean): void {
    if (!this.#abandoned && !this.#replacesLog) this.#evacuation.replaceLeader(isAvoided)
  }

  changeMembers(target: MembershipTarget): Refusal | undefined {
    return this.#raft.proposeMembership(target)
  }

  abandon(): boolean {
    if (!this.#abandoned) this.#salvage()
    this.#abandoned = true
    const { lastIndex } = this.#raft.status()
    // Refuse while the store is empty after damage: the original database may still be restored.
    if (lastIndex === 0 && this.#store.recovered.quarantine !== undefined) return false
    return !this.#receiver.finishing && this.#applied === lastIndex
  }

  #salvage(): void {
    // Data that a leader has already sent takes precedence over the damaged remains.
    if (!this.#receiver.finishing) this.#drain()
    const applied = this.#store.salvage()
    this.#options.log.warn('group_abandoned', { applied: applied ?? this.#applied })
    if (applied === undefined) return
    const { term, vote, membership } = this.#raft.status()
    this.#applied = applied
    this.#rows.reset(applied)
    this.#machine.reset()
    this.#raft = this.#core({ term, vote, commit: applied }, membership)
  }

  refound({ learners, term: known, data }: Refounding, done: () => void): boolean {
    if (this.#replacesLog) return false
    this.#drain()
    const { id, commit, lastIndex, membership, term: own } = this.#raft.status()
    const term = Math.max(own, known) + 1
    const members = encodeMembership({ voters: [id], outgoing: [], learners })
    const entries: LogEntry[] = [
      { index: commit + 1, term, kind: entryKinds.config, data: members },
      { index: commit + 2, term, kind: entryKinds.normal, data }
    ]
    const hardState = { term, vote: id, commit: commit + entries.length }
    const dropped = lastIndex > commit ? { truncateFrom: commit + 1 } : {}
    const healed = { healed: true, standing: this.#vouching.healed() }
    this.#refounding = true
    this.#quarantined = false
    this.#applyQueue = new Queue()
    this.#changed({ role: 'follower', leader: 0, term })
    this.#trimmer.grown(entries)
    this.#store.write({ hardState, ...dropped, entries, ...healed, sync: true }, () => {
      this.#refounding = false
      this.#vouching.reached(term, term, hardState.commit)
      this.#raft = this.#core(hardState, membership)
      this.#options.wake()
      done()
    })
    return true
  }

  /** Log and rows must not change until the disk has completed the replacement. */
  get #replacesLog(): boolean {
    return this.#refounding || this.#receiver.finishing
  }

  step(message: RaftMessage): void {
    if (this.#abandoned || this.#refounding) return
    if (message.type === 'claim' || message.type === 'claimAnswer') {
      this.#vouching.step(message)
      return
    }
    if (message.type === 'snapshotAnswer') {
      this.#sender.onAnswer(message)
      return
    }
    if (this.#receiver.finishing) return
    this.#raft.lateTicks = this.#grid.behind(this.#options.clock.nowMs())
    this.#raft.step(message)
    this.#evacuation.stepped(message, this.#role === 'leader')
    if (message.type !== 'snapshot') return
    // Earlier decisions of the core must reach the disk before the log is replaced.
    this.#drain()
    const { term, commit } = this.#raft.status()
    if (message.term === term) this.#receiver.onChunk(message, commit)
  }

  tick(): void {
    if (this.#abandoned || this.#replacesLog) return
    this.#gate.tick()
    const nowMs = this.#options.clock.nowMs()
    const damaged = this.#options.damaged?.() === true
    this.#raft.damaged = damaged
    const { config, isDrained } = this.#options
    const isReluctant = damaged || this.#options.reluctant?.() === true
    this.#raft.reluctant = isReluctant || isDrained?.(config.id) === true
    this.#raft.lateTicks = 0
    this.#evacuation.tick(nowMs, this.#leader, isReluctant)
    this.#starvation.tick(nowMs)
    const distance = this.#distance
    if (nowMs >= distance.checkAtMs) this.#checkDistance(nowMs)
    // A leader must still notice soon that its disk is slower than the others.
    const isLeader = this.#role === 'leader'
    const ofDisk = isLeader ? 1 : this.#diskDelay.factor
    const ofZone = isLeader ? 1 : this.#evacuation.timeoutFactor
    this.#raft.timeoutFactor = ofZone * Math.max(this.#starvation.factor, distance.factor, ofDisk)
    const { windowBytes } = this.#options
    if (this.#role === 'leader' && windowBytes !== undefined) this.#raft.setWindows(windowBytes)
    const ticks = this.#grid.advance(nowMs, heartbeatDue => this.#raft.tick(heartbeatDue))
    if (ticks === 0) return
    this.#sender.tick()
    this.#vouching.tick(ticks)
  }

  /**
   * A leader needs a majority, and a follower only its leader. So one slow link does not delay a
   * failover among the other replicas.
   */
  #checkDistance(nowMs: number): void {
    const { voters } = this.#raft.status().membership
    const queueOf = (id: ReplicaId): number => this.#options.queueMs?.(id) ?? 0
    const ofMajority = voters.map(queueOf).sort((a, b) => a - b)[voters.length >> 1] ?? 0
    this.#distance.check(nowMs, voters, Math.max(ofMajority, queueOf(this.#leader)))
  }

  ticksToNext(): number {
    const sends = this.#sender.logNeededFrom() !== Number.POSITIVE_INFINITY
    if (sends || this.#gate.waiting) return 1
    const ticks = this.#raft.ticksToNext()
    return this.#role === 'leader' ? Math.min(ticks, this.#grid.ticksToHeartbeat()) : ticks
  }

  /**
   * Ends the quarantine of a replica that has caught up from a leader. It sends messages again once
   * that is durable.
   */
  #heal(): void {
    this.#quarantined = false
    this.#gate.close()
    this.#options.log.info('replica_healed', { applied: this.#applied })
    this.#store.write({ healed: true, standing: this.#vouching.healed(), sync: true }, () => {
      this.#gate.open()
      this.#options.wake()
    })
  }

  peer(id: ReplicaId, up: boolean, refused: boolean): void {
    if (this.#abandoned) return
    this.#evacuation.peer(id, up)
    if (up) {
      this.#vouching.peerUp(id)
      return
    }
    this.#raft.reportUnreachable(id)
    if (!refused || id !== this.#leader) return
    this.#raft.lateTicks = this.#grid.behind(this.#options.clock.nowMs())
    const others = this.#raft.status().membership.voters.filter(voter => voter !== id)
    const rank = this.#evacuation.rankAmong(others)
    this.#raft.forgetLeader(this.#grid.staggerTicks(rank, this.#distance.roundTripMs))
  }

  flush(): void {
    if (this.#replacesLog) return
    if (this.#abandoned) this.#raft.abandon()
    if (this.#reads.isDue) this.#reads.ask(token => this.#raft.readIndex(token) === undefined)
    this.#drain()
    const isWaiting = this.#applyQueue.size === 0 && this.#role === 'leader'
    if (isWaiting && this.#proposals.isOverdue(this.#applied + 1, this.#options.clock)) {
      this.#raft.sendToAll()
      this.#drain()
    }
    if (this.#mayApply()) this.#applySlice()
    this.#writeRows()
    this.#rows.ahead.submit()
    if (this.#mayApply()) this.#options.wake()
  }

  /** Whether the next entry is committed, and the rows that it needs are in memory. */
  #mayApply(): boolean {
    const awaited = this.#awaitedReads
    while (awaited.peek()?.reads.isReady) awaited.shift()
    const next = this.#applyQueue.peek()
    return next !== undefined && next.index < (awaited.peek()?.index ?? Number.POSITIVE_INFINITY)
  }

  #drain(): void {
    while (this.#raft.hasReady()) this.#handle(this.#raft.ready())
  }

  #handle(ready: Ready): void {
    // `#raft` may be replaced before the write is durable. Its completion belongs to this core.
    const raft = this.#raft
    if (this.#quarantined && !raft.status().quarantined) this.#heal()
    const { append, afterAppend } = ready
    assert(append !== undefined || afterAppend.length === 0, 'only a write delays messages')
    if (append !== undefined) {
      this.#trimmer.grown(append.entries)
      if (this.#role === 'follower') this.#readAheadFor(append.entries)
      this.#appending++
      const { hardState, truncateFrom, entries, mustSync: sync } = append
      const { clock } = this.#options
      const startedMs = clock.nowMs()
      this.#store.write({ hardState, truncateFrom, entries, sync }, () => {
        this.#appending--
        if (sync) this.#diskDelay.synced(clock.nowMs() - startedMs)
        const { term, lastTerm, lastIndex } = append.ack
        this.#vouching.reached(term, lastTerm, lastIndex)
        raft.appended(append.ack)
        this.#gate.sendAll(afterAppend)
        this.#options.wake()
      })
    }
    if (ready.now.length > 0) this.#gate.sendAll(ready.now)
    if (ready.change !== undefined) this.#changed(ready.change)
    for (const entry of ready.committed) this.#applyQueue.push(entry)
    if (ready.reads.length + ready.droppedReads.length + ready.snapshotsWanted.length === 0) return
    for (const { token, index } of ready.reads) this.#reads.confirm(token, index, this.#applied)
    for (const token of ready.droppedReads) this.#reads.drop(token)
    for (const peer of ready.snapshotsWanted) this.#sender.start(peer)
  }

  /**
   * Reads the rows that new entries will need. A follower has time for that until the entries are
   * committed. A leader has read them before it proposed the entries.
   */
  #readAheadFor(entries: readonly LogEntry[]): void {
    for (const { index, kind, data } of entries) {
      if (kind !== entryKinds.normal) continue
      this.readBeforeApply(attempt => this.#machine.plan?.(data, this.#rows, attempt), index)
    }
  }

  #changed(change: { role: Role; leader: ReplicaId; term: number }): void {
    const ledBefore = this.#role === 'leader' && this.#term === change.term
    if (change.term !== this.#term) this.#starvation.termChanged()
    this.#role = change.role
    this.#leader = change.leader
    this.#term = change.term
    if (change.role === 'leader' && ledBefore) return
    this.#sender.stopAll()
    this.#setServing(false)
    this.#proposals.lose(change.role === 'leader' ? change.term : undefined)
    if (change.role !== 'leader') this.#reads.dropAll()
  }

  #setServing(serving: boolean): void {
    if (this.#serving === serving) return
    this.#serving = serving
    this.#options.onLeadership?.(serving)
  }

  #applySlice(): void {
    const queue = this.#applyQueue
    const untilMs = queue.size > 1 ? this.#runningMs() + applySliceMs : 0
    this.#isApplying = true
    do this.#apply(queue.shift()!)
    while (this.#mayApply() && this.#runningMs() < untilMs)
    this.#isApplying = false
    this.#raft.applied(this.#applied)
    this.#reads.release(this.#applied)
  }

  #runningMs(): number {
    return this.#options.runningMs?.() ?? this.#options.clock.nowMs()
  }

  #apply(entry: LogEntry): void {
    if (entry.index !== this.#applied + 1) {
      assert(false, 'entries are applied in order', { index: entry.index, applied: this.#applied })
    }
    let results = noResults
    if (entry.kind === entryKinds.normal) {
      results = this.#machine.apply(entry.index, entry.data, this.#rows)
    } else if (entry.kind === entryKinds.config) {
      this.#membership = decodeMembership(entry.data)
      this.#raft.applied(entry.index, this.#membership)
    }
    this.#applied = entry.index
    this.#proposals.applied(entry, results, this.#options.clock)
    if (this.#role === 'leader' && entry.term === this.#term) this.#setServing(true)
  }

  #writeRows(): void {
    // Rows must not change while the disk switches to a snapshot.
    if (this.#receiver.finishing) return
    // A callback of an entry may ask for rows. They are written after the slice, when the core
    // knows the applied index.
    if (this.#isApplying) return
    const nowMs = this.#options.clock.nowMs()
    const written = this.#rows.write(nowMs, this.#applied, this.#membership, this.#trimmer.isDue)
    if (written === undefined) return
    if (written === this.#applied) this.#membership = undefined
    const compactTo = this.#trimmer.compactTo(written, this.#sender.logNeededFrom())
    if (compactTo === undefined) return
    this.#store.write({ compactTo, sync: false }, () => {})
    this.#raft.compacted(compactTo)
  }
}
