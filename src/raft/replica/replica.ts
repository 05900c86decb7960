/*
 * One replica of a replicated state machine. The application that owns it, its *host*, uses it
 * through `ReplicaApi` (replica-api.ts).
 *
 * The Raft core (../raft.ts) only decides what to write, send and apply. This file carries those
 * decisions out without waiting for writes. `step`, `tick` and `propose` feed the core. `flush`
 * then starts the log write, sends messages, and applies committed entries to the state machine,
 * whose state consists of key-value *rows*. A completed write calls `wake` to get another flush.
 *
 * Invariants:
 * - Entries are applied in index order, and only when they are committed and on the local disk.
 * - A leader serves requests only after it has applied an entry of its own term. Its rows then
 *   include everything that earlier leaders have committed.
 * - The log is compacted only as far as the rows have been written, so it can restore the rest.
 * - Neither log nor rows change while the store is replacing the log.
 *
 * The helpers, by task:
 * - Rows: `HeldRows` buffers writes, and `ReadAhead` prefetches.
 * - Compaction: `LogTrimmer`, `SnapshotSender` and `SnapshotReceiver`.
 * - Data loss: `Vouching` detects that this replica's disk has been rolled back, and `LineageGuard`
 *   detects that two replicas have different histories. An operator then *refounds* the group from
 *   one log, or *abandons* the group to read what is left.
 * - Wrong rows: `Comparison` finds a replica that a majority contradicts, which is then rebuilt.
 *   `Damage` decides what happens if an entry cannot be applied to them.
 * - Leadership: `Timeouts` adapts to a slow machine. `Evacuation` leaves drained zones.
 */

import { assert, type RingsetError } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import { Comparison } from '../comparison/comparison.ts'
import type { ComparisonStatus, KeyRange, RangeCheck } from '../comparison/comparison-api.ts'
import { Damage } from '../damage/damage.ts'
import { Evacuation } from '../evacuation.ts'
import { LineageGuard } from '../lineage/lineage-guard.ts'
import { beginsBranch, branchEntry, LocalLineage } from '../lineage/local-lineage.ts'
import { type Refounding, refoundingWrite } from '../lineage/refounding.ts'
import { decodeMembership } from '../membership-codec.ts'
import { handOverTarget } from '../operator-rules.ts'
import { Raft } from '../raft.ts'
import type { RaftStatus, Ready, Refusal } from '../raft-api.ts'
import { Timeouts } from '../timeouts/timeouts.ts'
import {
  entryKinds,
  type HardState,
  type LogEntry,
  type Membership,
  type MembershipTarget,
  type RaftMessage,
  type ReplicaId,
  type Role
} from '../types.ts'
import { HeldRows } from './held-rows.ts'
import { MessageGate } from './message-gate.ts'
import { PendingProposals } from './pending-proposals.ts'
import type { Readiness } from './read-ahead.ts'
import { ReadQueue } from './read-queue.ts'
import type {
  DamageStatus,
  LineageStatus,
  ProposeOutcome,
  ReplicaApi,
  ReplicaOptions,
  Stability
} from './replica-api.ts'
import { damagedKey } from './row-format.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'
import { defaultChunkBytes, SnapshotSender } from './snapshot-sender.ts'
import type { ReadPlan, StateMachine } from './state-machine.ts'
import type { ReplicaStore, RowPage, RowRange, SnapshotSource } from './store.ts'
import { TickGrid } from './tick-grid.ts'
import { LogTrimmer } from './trim.ts'
import { Vouching } from './vouching.ts'

interface PendingRefounding {
  readonly request: Refounding
  readonly done: () => void
  step: 'applying' | 'storing' | 'replacing'
}

/** Time slice for applying entries in one flush, so that packets and heartbeats are not delayed. */
const applySliceMs = 4

/** The size of the entries that are read from the log at once, after a stall. */
const rereadBytes = 1024 * 1024

const noResults: readonly unknown[] = []

export function createReplica(options: ReplicaOptions): ReplicaApi {
  return new Replica(options)
}

class Replica implements ReplicaApi {
  readonly #options: ReplicaOptions
  #raft: Raft
  readonly #store: ReplicaStore
  readonly #machine: StateMachine
  readonly #sender: SnapshotSender
  readonly #receiver: SnapshotReceiver
  readonly #trimmer: LogTrimmer
  readonly #vouching: Vouching
  readonly #lineage: LocalLineage
  readonly #askReadIndex = (token: number): boolean => this.#raft.readIndex(token) === undefined
  readonly #guard: LineageGuard
  readonly #gate: MessageGate
  readonly #evacuation: Evacuation
  readonly #comparison: Comparison
  readonly #damage: Damage

  #role: Role = 'follower'
  #leader: ReplicaId = 0
  #term: number
  #serving = false
  #appending = 0
  #isApplying = false
  #quarantined: boolean
  #applied: number
  readonly #grid: TickGrid
  readonly #timeouts: Timeouts

  readonly #proposals = new PendingProposals()
  readonly #reads = new ReadQueue()

  #abandoned = false
  #refounding: PendingRefounding | undefined
  #applyQueue = new Queue<LogEntry>()
  /** After a stall, entries are read from the log instead of being queued, up to this index. */
  #rereadTo: number | undefined
  /** The prefetches in progress. Applying pauses at each `index` until its rows are in memory. */
  readonly #awaitedReads = new Queue<{ readonly index: number; readonly reads: Readiness }>()
  readonly #rows: HeldRows
  #unwrittenMembership: Membership | undefined

  constructor(options: ReplicaOptions) {
    const { store, bootstrap, log, wake, trim, checkpoints } = options
    const { hardState, applied, membership, quarantine } = store.recovered
    this.#options = options
    this.#lineage = new LocalLineage(options.machine)
    this.#guard = this.#createGuard()
    const { send } = this.#guard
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
    this.#timeouts = new Timeouts(options, nowMs)
    this.#rows = new HeldRows(store, nowMs, applied, wake, checkpoints)
    const joins = bootstrap.learners.includes(options.config.id)
    // A learner without data ignores its stored membership, which may be left from a start with
    // another configuration.
    const recovered = joins && applied === 0 && store.lastIndex() === 0 ? undefined : membership
    if (recovered === undefined) {
      store.write({ rows: new Map(), applied, membership: bootstrap, sync: false }, () => {})
    }
    this.#vouching = this.#createVouching(recovered ?? bootstrap)
    this.#quarantined = this.#vouching.standing !== 'member'
    this.#raft = this.#createCore(hardState, recovered ?? bootstrap)
    const ports = { id: options.config.id, store, log, send, wake }
    const chunkBytes = options.snapshotChunkBytes ?? defaultChunkBytes
    this.#sender = new SnapshotSender({
      ...ports,
      chunkBytes: peer => Math.min(chunkBytes, options.windowBytes?.(peer) ?? chunkBytes),
      term: () => this.#term,
      maySend: () => !this.#damage.isStalled && this.#comparison.maySendSnapshot(),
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
        this.#restartAt(meta.index)
        this.#raft.restored(meta)
        this.#lineage.load(store, this.#raft.status())
        this.#vouching.reached(this.#term, meta.term, meta.index)
      }
    })
    this.#trimmer = new LogTrimmer(trim, options.spareBytes, checkpoints?.intervalShare)
    this.#comparison = new Comparison({
      ...options,
      rows: this.#rows,
      send,
      raft: () => this.#raft,
      vouching: this.#vouching,
      setTrusted: isTrusted => this.#setTrusted(isTrusted),
      discardLog: leader => this.#discardLog('outvoted_rows_discarded', leader),
      isStallLost: () => this.#damage.needsRebuild
    })
    this.#damage = new Damage({
      ...options,
      rows: this.#rows,
      send,
      raft: () => this.#raft,
      compare: () => this.compare() !== undefined
    })
  }

  #createCore(hardState: HardState, membership: Membership): Raft {
    const { config, random } = this.#options
    const { amnesiac } = this.#vouching
    const quarantined = this.#quarantined
    const initial = { hardState, applied: this.#applied, membership, quarantined, amnesiac }
    const newBranch = (): Buffer => branchEntry(random.id48(), this.#lineage.refoundedAt)
    const raft = new Raft(config, { ...initial, branchEntry: newBranch }, this.#store, random)
    this.#lineage.load(this.#store, raft.status())
    return raft
  }

  #createGuard(): LineageGuard {
    const { config, store, log, send } = this.#options
    return new LineageGuard({
      id: config.id,
      own: this.#lineage,
      log,
      send,
      rivals: store.recovered.standing?.rivals ?? [],
      peers: () => this.#vouching.others(),
      membership: () => this.#raft.status().membership,
      term: () => this.#term,
      onRivals: rivals => {
        this.#withdraw()
        this.#vouching.storeRivals(rivals)
      },
      onSuperseded: () => {
        this.#withdraw()
        this.#vouching.forgetPeers()
        this.#vouching.awaitHealing()
      },
      onYield: leader => {
        if (this.#replacesLog || this.#appending > 0) return
        this.#discardLog('idle_history_discarded', leader)
      }
    })
  }

  /** Discards the log as if the disk were empty, but keeps the term and vote. */
  #discardLog(event: string, leader: ReplicaId): void {
    const { bootstrap, log } = this.#options
    log.warn(event, { leader, lastIndex: this.#lineage.lastIndex })
    this.#vouching.awaitHealing()
    this.#receiver.installEmpty(bootstrap, hardState => {
      this.#unwrittenMembership = undefined
      this.#restartAt(0)
      this.#guard.reset()
      this.#vouching.forgetPeers()
      this.#vouching.reached(hardState.term, 0, 0)
      this.#raft = this.#createCore(hardState, bootstrap)
    })
  }

  #withdraw(): void {
    this.#raft.withdraw()
    this.#onRoleChange({ role: 'follower', leader: 0, term: this.#term })
  }

  #createVouching(membership: Membership): Vouching {
    return new Vouching({
      ...this.#options,
      id: this.#options.config.id,
      send: this.#guard.send,
      founders: this.#options.bootstrap.voters,
      membership,
      members: () => this.#raft.status().membership,
      acknowledged: peer => this.#raft.acknowledged(peer),
      trust: () => this.#setTrusted(true),
      distrust: () => this.#setTrusted(false)
    })
  }

  #setTrusted(isTrusted: boolean): void {
    this.#quarantined = !isTrusted
    this.#comparison.skipLog()
    if (isTrusted) this.#raft.trust()
    else this.#raft.distrust()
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

  lineage(): LineageStatus {
    const needsHealing = ['new', 'waiting'].includes(this.#vouching.standing)
    return { ...this.#lineage.copy(), rivals: this.#guard.rivals, needsHealing }
  }

  stability(): Stability {
    const { recentElections, factor } = this.#timeouts.starvation
    const isAlone = this.#raft.status().membership.voters.length === 1
    return { recentElections, timeoutFactor: isAlone ? 1 : factor }
  }

  comparison(): ComparisonStatus {
    return this.#comparison.status()
  }

  compare(pass?: number, chosen?: ReplicaId): number | undefined {
    return this.#comparison.request(pass, chosen)
  }

  checkRanges(ranges: readonly KeyRange[], done: (result: RangeCheck) => void): void {
    this.#comparison.checkRanges(ranges, done)
  }

  damage(): DamageStatus {
    return this.#damage.status()
  }

  reportDamage(error: RingsetError): void {
    this.#damage.report(error)
  }

  awaitsRepair(): boolean {
    return this.#damage.awaitsRepair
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

  openSnapshot(done: (source: SnapshotSource | undefined) => void, isLocal = false): void {
    const mayOpen = (): boolean =>
      isLocal ? !this.#receiver.finishing : this.#serving && !this.#comparison.isYielding
    this.#rows.whenStored(() => done(mayOpen() ? this.#store.openSnapshot() : undefined))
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
    return this.#timeouts.distance.roundTripMs
  }

  appending(): boolean {
    return this.#appending > 0
  }

  handOverLeadership(to?: ReplicaId): Refusal | undefined {
    const target = to ?? handOverTarget(this.status())
    return target === undefined ? 'unsafe' : this.#raft.handOverLeadership(target)
  }

  resign(): void {
    this.#raft.resign()
  }

  replaceLeader(isAvoided: (id: ReplicaId) => boolean): void {
    if (!this.#isWithdrawn && !this.#replacesLog) this.#evacuation.replaceLeader(isAvoided)
  }

  changeMembers(target: MembershipTarget): Refusal | undefined {
    // A new replica would get no snapshot from a stalled leader.
    return this.#damage.isStalled ? 'unsafe' : this.#raft.proposeMembership(target)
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
    // After damage, the store quarantines its old data, and `salvage` restores it as a last resort.
    // Write pending entries first: data received from a leader supersedes that damaged copy.
    if (!this.#receiver.finishing) this.#drainReady()
    const applied = this.#store.salvage()
    this.#options.log.warn('group_abandoned', { applied: applied ?? this.#applied })
    if (applied === undefined) return
    const { term, vote, membership } = this.#raft.status()
    this.#applied = applied
    this.#rows.reset(applied)
    this.#machine.reset()
    this.#raft = this.#createCore({ term, vote, commit: applied }, membership)
  }

  refound(request: Refounding, done: () => void): boolean {
    if (this.#refounding !== undefined || this.#receiver.finishing) return false
    if (request.keepsTail) this.#raft.abandon()
    else this.#raft.withdraw()
    this.#refounding = { request, done, step: 'applying' }
    this.#options.wake()
    return true
  }

  /** Replaces the log once the effects of all committed entries are in the database. */
  #advanceRefounding(refounding: PendingRefounding): void {
    if (refounding.step !== 'applying' || this.#applied < this.#raft.status().commit) return
    refounding.step = 'storing'
    this.#rows.whenStored(() => {
      const { request, done } = refounding
      const status = this.#raft.status()
      const branch = branchEntry(this.#options.random.id48(), request.index)
      const write = refoundingWrite(request, status, branch)
      const { term, commit } = write.hardState
      refounding.step = 'replacing'
      this.#guard.reset()
      this.#vouching.forgetPeers()
      this.#store.write({ ...write, standing: this.#vouching.healed() }, () => {
        this.#refounding = undefined
        this.#quarantined = false
        this.#restartAt(request.index)
        this.#onRoleChange({ role: 'follower', leader: 0, term })
        this.#vouching.reached(term, term, commit)
        this.#raft = this.#createCore(write.hardState, write.membership)
        this.#options.wake()
        done()
      })
    })
  }

  /** Resets the in-memory state, because the store's log now begins after this applied index. */
  #restartAt(index: number): void {
    this.#applied = index
    this.#rows.reset(index)
    this.#applyQueue = new Queue()
    this.#rereadTo = undefined
    this.#damage.reset()
    this.#machine.reset()
    this.#trimmer.reset(index)
    this.#comparison.load()
  }

  /** Whether the replica is currently withdrawn from its group. */
  get #isWithdrawn(): boolean {
    return this.#abandoned || this.#refounding !== undefined || this.#guard.rivals.length > 0
  }

  /** Whether a snapshot or a refounding is replacing the log. Log and rows must not change then. */
  get #replacesLog(): boolean {
    return this.#refounding?.step === 'replacing' || this.#receiver.finishing
  }

  step(message: RaftMessage): void {
    if (this.#abandoned || this.#refounding !== undefined || !this.#guard.admits(message)) return
    if (message.type === 'claim' || message.type === 'claimAnswer') {
      this.#vouching.step(message)
      return
    }
    if (message.type === 'snapshotAnswer') {
      this.#sender.onAnswer(message)
      return
    }
    if (this.#receiver.finishing || this.#comparison.takes(message)) return
    if (this.#damage.takes(message)) return
    this.#raft.lateTicks = this.#grid.behind(this.#options.clock.nowMs())
    const rule = this.#raft.step(message)
    if (rule !== undefined) {
      this.#guard.reportViolation(message.from, rule)
      return
    }
    this.#evacuation.stepped(message, this.#role === 'leader')
    if (message.type !== 'snapshot') return
    // The core's pending writes must reach the disk before the log is replaced.
    this.#drainReady()
    const { term, commit } = this.#raft.status()
    if (message.term === term) this.#receiver.onChunk(message, commit)
  }

  tick(): void {
    const nowMs = this.#options.clock.nowMs()
    this.#guard.tick(nowMs)
    if (this.#isWithdrawn || this.#replacesLog) return
    this.#gate.tick()
    const damaged = this.#options.damaged?.() === true
    this.#raft.damaged = damaged || this.#comparison.needsRebuild
    const { config, isDrained } = this.#options
    const isReluctant =
      damaged ||
      this.#damage.isStalled ||
      this.#comparison.isOutvoted ||
      this.#options.reluctant?.() === true
    this.#raft.reluctant = isReluctant || isDrained?.(config.id) === true
    this.#raft.lateTicks = 0
    this.#evacuation.tick(nowMs, this.#leader, isReluctant)
    this.#timeouts.tick(nowMs, this.#raft, this.#role === 'leader', this.#evacuation.timeoutFactor)
    const { windowBytes } = this.#options
    if (this.#role === 'leader' && windowBytes !== undefined) this.#raft.setWindows(windowBytes)
    const ticks = this.#grid.advance(nowMs, heartbeatDue => this.#raft.tick(heartbeatDue))
    if (ticks === 0) return
    this.#sender.tick()
    this.#vouching.tick(ticks)
    this.#comparison.tick(nowMs)
    this.#damage.tick(nowMs)
  }

  isDue(): boolean {
    const nowMs = this.#options.clock.nowMs()
    // One more, because the host may call this slightly before the time of a tick.
    if (this.#grid.behind(nowMs) + 1 >= this.ticksToNext()) return true
    // A skipped tick is no stall.
    this.#timeouts.starvation.tick(nowMs)
    return false
  }

  ticksToNext(): number {
    const sends = this.#sender.logNeededFrom() !== Number.POSITIVE_INFINITY
    if (sends || this.#gate.waiting) return 1
    const ticks = this.#raft.ticksToNext()
    return this.#role === 'leader' ? Math.min(ticks, this.#grid.ticksToHeartbeat()) : ticks
  }

  /**
   * Ends the quarantine of a replica that has caught up from a leader. The replica resumes sending
   * messages once this change is durable.
   */
  #heal(): void {
    this.#quarantined = false
    this.#comparison.skipLog()
    this.#gate.close()
    this.#options.log.info('replica_healed', { applied: this.#applied })
    this.#store.write({ healed: true, standing: this.#vouching.healed(), sync: true }, () => {
      this.#gate.open()
      this.#options.wake()
    })
  }

  peer(id: ReplicaId, up: boolean, refused: boolean): void {
    this.#evacuation.peer(id, up)
    if (this.#isWithdrawn) return
    if (up) {
      this.#vouching.peerUp(id)
      return
    }
    this.#raft.reportUnreachable(id)
    if (!refused || id !== this.#leader) return
    this.#raft.lateTicks = this.#grid.behind(this.#options.clock.nowMs())
    const others = this.#raft.status().membership.voters.filter(voter => voter !== id)
    const rank = this.#evacuation.rankAmong(others)
    this.#raft.forgetLeader(this.#grid.staggerTicks(rank, this.roundTripMs()))
  }

  flush(): void {
    if (this.#replacesLog) return
    if (this.#abandoned) this.#raft.abandon()
    if (this.#reads.isDue) this.#reads.ask(this.#askReadIndex)
    this.#drainReady()
    const isWaiting = this.#applyQueue.size === 0 && this.#role === 'leader'
    if (isWaiting && this.#proposals.isOverdue(this.#applied + 1, this.#options.clock)) {
      this.#raft.sendToAll()
      this.#drainReady()
    }
    if (this.#abandoned || this.#refounding !== undefined) this.#damage.markAlone()
    if (this.#rereadTo !== undefined) this.#damage.search(this.#rereadTo)
    if (this.#mayApply()) this.#applySlice()
    if (this.#refounding !== undefined) this.#advanceRefounding(this.#refounding)
    this.#writeRows()
    this.#rows.ahead.submit()
    if (this.#mayApply()) this.#options.wake()
  }

  /** Whether the next entry is committed, and the rows that it needs are in memory. */
  #mayApply(): boolean {
    const awaited = this.#awaitedReads
    while (awaited.peek()?.reads.isReady) awaited.shift()
    if (this.#rereadTo !== undefined && this.#applyQueue.size === 0) this.#reread(this.#rereadTo)
    const next = this.#applyQueue.peek()
    return next !== undefined && next.index < (awaited.peek()?.index ?? Number.POSITIVE_INFINITY)
  }

  #reread(committed: number): void {
    const last = Math.min(committed, this.#damage.lastApplicable)
    if (this.#applied === committed) this.#rereadTo = undefined
    if (this.#applied === last) return
    for (const entry of this.#store.entries(this.#applied + 1, last + 1, rereadBytes)) {
      this.#applyQueue.push(entry)
    }
  }

  #drainReady(): void {
    while (this.#raft.hasReady()) this.#handleReady(this.#raft.ready())
  }

  #handleReady(ready: Ready): void {
    if (this.#quarantined && !this.#raft.status().quarantined) this.#heal()
    const { append, afterAppend } = ready
    assert(append !== undefined || afterAppend.length === 0, 'only a write delays messages')
    if (append !== undefined) this.#writeLog(append, afterAppend)
    if (ready.now.length > 0) this.#gate.sendAll(ready.now)
    if (ready.change !== undefined) this.#onRoleChange(ready.change)
    for (const entry of ready.committed) {
      if (this.#rereadTo === undefined) this.#applyQueue.push(entry)
      else this.#rereadTo = entry.index
      if (entry.index > this.#lineage.commit) this.#lineage.commit = entry.index
    }
    if (ready.reads.length + ready.droppedReads.length + ready.snapshotsWanted.length === 0) return
    for (const { token, index } of ready.reads) this.#reads.confirm(token, index, this.#applied)
    for (const token of ready.droppedReads) this.#reads.drop(token)
    for (const peer of ready.snapshotsWanted) this.#sender.start(peer)
  }

  /** Writes to the log, and sends the messages `afterAppend` once the write is durable. */
  #writeLog(append: NonNullable<Ready['append']>, afterAppend: Ready['afterAppend']): void {
    // Capture the core: `#raft` may be replaced before this write completes.
    const raft = this.#raft
    this.#trimmer.grown(append.entries)
    this.#lineage.append(append.entries)
    if (this.#role === 'follower') this.#readAheadFor(append.entries)
    this.#appending++
    const { hardState, truncateFrom, entries, mustSync: sync } = append
    const { clock } = this.#options
    const startedMs = clock.nowMs()
    this.#store.write({ hardState, truncateFrom, entries, sync }, () => {
      this.#appending--
      if (sync) this.#timeouts.diskDelay.synced(clock.nowMs() - startedMs)
      const { term, lastTerm, lastIndex } = append.ack
      this.#vouching.reached(term, lastTerm, lastIndex)
      raft.appended(append.ack)
      this.#gate.sendAll(afterAppend)
      this.#options.wake()
    })
  }

  /**
   * Prefetches the rows that new entries will need, while a follower waits for their commit. A
   * leader has already read them before proposing.
   */
  #readAheadFor(entries: readonly LogEntry[]): void {
    for (const { index, kind, data } of entries) {
      if (kind !== entryKinds.normal) continue
      this.readBeforeApply(attempt => this.#machine.plan?.(data, this.#rows, attempt), index)
    }
  }

  #onRoleChange(change: { role: Role; leader: ReplicaId; term: number }): void {
    const ledBefore = this.#role === 'leader' && this.#term === change.term
    if (change.term !== this.#term) this.#timeouts.starvation.termChanged()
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
    this.#comparison.setLeading(serving)
    this.#options.onLeadership?.(serving)
  }

  #applySlice(): void {
    const untilMs = this.#applyQueue.size > 1 ? this.#runningMs() + applySliceMs : 0
    this.#isApplying = true
    do this.#apply(this.#applyQueue.shift()!)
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
    try {
      if (this.#damage.takeMarks(entry.index)) this.#machine.reset()
      this.#damage.mustBeMarked(this.#lineage.damage)
      this.#damage.mustBeMarked(this.#comparison.damage)
      if (entry.kind !== entryKinds.normal) this.#applyOwn(entry)
      else results = this.#machine.apply(entry.index, entry.data, this.#rows)
    } catch (error) {
      if (damagedKey(error) === undefined) throw error
      this.#stall(entry.index, error as RingsetError)
      return
    }
    this.#applied = entry.index
    this.#proposals.applied(entry, results, this.#options.clock)
    const isOwn = this.#role === 'leader' && entry.term === this.#term
    if (isOwn && this.#term !== this.#damage.stalledTerm) this.#setServing(true)
  }

  /** Applies an entry of this library. */
  #applyOwn(entry: LogEntry): void {
    if (entry.kind === entryKinds.config) {
      this.#unwrittenMembership = decodeMembership(entry.data)
      // After a stall, the core may already have this membership, or a later one.
      const isNew = entry.index > this.#raft.status().applied
      if (isNew) this.#raft.applied(entry.index, this.#unwrittenMembership)
    } else if (entry.kind === entryKinds.compare) {
      this.#comparison.apply(entry)
    } else if (entry.kind === entryKinds.damage) {
      this.#damage.apply(entry)
      // A replica that replayed the whole log would not have the damaged row, and would stall here.
      this.#rows.whenStored(() => {
        if (this.#applied > 0) this.#store.write({ compactTo: 2, sync: false }, () => {})
      })
    } else if (beginsBranch(entry)) {
      this.#lineage.apply(entry, this.#rows)
      this.#guard.review()
    }
  }

  /**
   * Undoes an entry that has failed halfway. As after a crash, the replica returns to the stored
   * rows, and applies the log from there, but only up to the entry before this one.
   */
  #stall(index: number, error: RingsetError): void {
    this.#raft.applied(index - 1)
    this.#rereadTo ??= index + this.#applyQueue.size
    this.#applyQueue = new Queue()
    this.#applied = this.#rows.rollBack()
    this.#unwrittenMembership = undefined
    this.#machine.reset()
    this.#comparison.skipLog()
    this.#damage.stall(index, error, this.#applied)
    this.#sender.stopAll()
    this.#setServing(false)
    this.#proposals.lose(undefined)
    this.#reads.dropAll()
  }

  #writeRows(): void {
    // Rows must not change while the disk switches to a snapshot.
    if (this.#replacesLog) return
    // An entry's callback may request rows. Defer the write until after the time slice, when the
    // core knows the applied index.
    if (this.#isApplying) return
    const nowMs = this.#options.clock.nowMs()
    const written = this.#rows.write(
      nowMs,
      this.#applied,
      this.#unwrittenMembership,
      this.#trimmer.isDue
    )
    if (written === undefined) return
    if (written === this.#applied) this.#unwrittenMembership = undefined
    const compactTo = this.#trimmer.compactTo(written, this.#sender.logNeededFrom())
    if (compactTo === undefined) return
    assert(compactTo <= written, 'the log keeps the entries whose rows are not written')
    this.#store.write({ compactTo, sync: false }, () => {})
    this.#raft.compacted(compactTo)
  }
}
