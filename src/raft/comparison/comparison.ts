/*
 * Finds a replica whose rows differ from those of its peers, and has it rebuilt.
 *
 * Raft gives all replicas the same entries, but cannot know that they derive the same rows. A bug
 * in the storage engine or in the state machine, or a flipped bit in memory, leaves rows with valid
 * checksums, which snapshots and backups would then spread.
 *
 * The leader walks through all rows in a *pass* (pass-leader.ts). For each range it proposes a
 * `compare` entry, and each replica answers with the hash of that range as of the entry's index.
 * If the hashes differ, the leader asks again for the rows themselves, has its host keep those that
 * differ, and takes a vote on each. Every entry also stores the progress and the findings in a row,
 * so that a new leader continues the pass, and all replicas know the verdict.
 *
 * Invariants:
 * - A replica that a majority contradicts is *outvoted*. It leads only while no other voter can.
 *   Replicas that disagree on a row without a majority are *disputed*, until an operator *chooses*
 *   one, which then outvotes the others. Neither kind sends a snapshot.
 * - A verdict lasts until its replica is rebuilt, removed, or compared and found equal
 * (verdict.ts).
 * - An outvoted replica discards its rows only after a whole pass in which it answered for every
 * range, and in which
 *   every differing row was decided and kept. A majority can be wrong too, if a wrong leader
 *   has passed on its snapshot, so no version of a row may be lost.
 * - It discards them only in its repair turn (../replica/repair-turns.ts), and only once a majority
 *   without it has committed a later entry than any that it has acknowledged. It then returns
 *   through the quarantine. So the group keeps its majority and every committed entry.
 */

import type { RingsetError } from '@ringset/base'
import { fittest } from '../operator-rules.ts'
import type { Raft } from '../raft.ts'
import type { HeldRows } from '../replica/held-rows.ts'
import type { ReplicaOptions } from '../replica/replica-api.ts'
import { decodeRow, encodeRow, tryStored } from '../replica/row-format.ts'
import type { Vouching } from '../replica/vouching.ts'
import {
  entryKinds,
  type LogEntry,
  type MessageOf,
  type RaftMessage,
  type ReplicaId
} from '../types.ts'
import type {
  ComparisonStatus,
  JudgedCopy,
  KeyRange,
  Passes,
  RangeCheck
} from './comparison-api.ts'
import {
  decodeCheck,
  encodeRows,
  entryFormat,
  passesFormat,
  passesKey
} from './comparison-codec.ts'
import { PassLeader } from './pass-leader.ts'
import { RangeChecker } from './range-checker.ts'
import { endOfKeys, viewRanges } from './range-view.ts'
import { hasVerdict, inForce, membersOf } from './verdict.ts'

export interface ComparisonPorts
  extends Pick<
    ReplicaOptions,
    'config' | 'tickMs' | 'store' | 'clock' | 'log' | 'wake' | 'comparison'
  > {
  readonly rows: HeldRows
  raft(): Raft
  readonly vouching: Pick<Vouching, 'incarnation' | 'standing'>
  /** Begins or ends a quarantine that a restart also ends. */
  setTrusted(isTrusted: boolean): void
  /** Discards the log and the rows, so that the leader heals this replica. */
  discardLog(leader: ReplicaId): void
  send(message: RaftMessage): void
  /** Whether this replica must be rebuilt because it has stalled: see ../damage/damage.ts. */
  isStallLost(): boolean
}

/** Rows that the replicas compare at once. At the limit: the rest follows in the next range. */
const defaultRangeBytes = 128 * 1024
/** A replica that catches up meets many old questions. It skips those beyond this many at once. */
const viewsMax = 2
/** The interval between a replica's requests for another pass. */
const askEveryMs = 1_000
/** The interval between an outvoted leader's hand-overs. A failed one briefly blocks the group. */
const handOverEveryMs = 10_000
/** The interval between the log lines about a snapshot that is withheld. */
const explainEveryMs = 60_000

/** One replica's part in the comparisons of its group. */
export class Comparison {
  readonly #ports: ComparisonPorts
  readonly #startedMs: number
  #passes: Passes = {}
  #leader: PassLeader | undefined
  #checker: RangeChecker | undefined
  /** The term in which an operator has chosen this replica while it was the leader. */
  #chosenInTerm = 0
  /** Only later entries are answered: see `skipLog`. */
  #answersAfter = 0
  /** Set while the stored passes are unreadable, so that their verdicts are unknown. */
  damage: RingsetError | undefined
  #views = 0
  /** Whether this replica has entered quarantine in order to discard its rows. */
  #isLeaving = false
  /** The repair turn holds until then, unless a heartbeat renews it. */
  #turnUntilMs = 0
  #askAtMs = 0
  #handOverAtMs = 0
  #explainsAtMs = 0

  constructor(ports: ComparisonPorts) {
    this.#ports = ports
    this.#startedMs = ports.clock.nowMs()
    this.load()
    this.skipLog()
  }

  /** Reads the passes from the store, at startup and whenever its rows are replaced. */
  load(): void {
    const { value = {}, damage } = tryStored(passesFormat, passesKey, this.#ports.store)
    this.#passes = value
    this.damage = damage
  }

  /**
   * Leaves the questions that are in the log now unanswered. Immutable rows are stored ahead of the
   * applied index, so while entries are applied again, the store may have rows of later entries.
   */
  skipLog(): void {
    this.#answersAfter = this.#ports.store.lastIndex()
  }

  status(): ComparisonStatus {
    const { running, last } = this.#passes
    return {
      ...this.#passes,
      isOutvoted: this.isOutvoted,
      isDisputed: this.#isDisputed,
      outvoted: [...new Set(this.#outvoted().map(({ id }) => id))],
      isDiffering: hasVerdict(running) || hasVerdict(last),
      isOverdue: this.#isOverdue
    }
  }

  get #isOverdue(): boolean {
    const { comparison, clock, raft } = this.#ports
    const { voters, learners } = raft().status().membership
    const periodMs = comparison?.isEnabled() ? comparison.periodMs() : 0
    const sinceMs = this.#passes.last?.endedMs ?? this.#passes.running?.startedMs
    const uptimeMs = clock.nowMs() - this.#startedMs
    if (periodMs === 0 || voters.length + learners.length < 2) return false
    if (sinceMs === undefined) return uptimeMs > 2 * periodMs
    return uptimeMs > periodMs / 2 && clock.wallMs() - sinceMs > 2 * periodMs
  }

  get isOutvoted(): boolean {
    const outvoted = this.#outvoted()
    if (!outvoted.some(copy => this.#isOwn(copy))) return false
    // If every voter is wrong somewhere, one of them must still lead.
    const { voters } = this.#ports.raft().status().membership
    return voters.some(voter => !outvoted.some(({ id }) => id === voter))
  }

  get #isDisputed(): boolean {
    const { last } = this.#passes
    const doubted = [...this.#outvoted(), ...inForce(this.#passes, 'disputed')]
    // A pass that has not recorded its replicas does not name the parties to a dispute either.
    const isAnonymous = last !== undefined && last.covered.length === 0 && last.undecidedRows > 0
    return isAnonymous || doubted.some(copy => this.#isOwn(copy))
  }

  /** Whether this leader is outvoted and can hand over, so that a backup will get better rows. */
  get isYielding(): boolean {
    return this.isOutvoted && this.#successor() !== undefined
  }

  /**
   * Whether a follower may get this replica's rows. A copy of disputed rows would settle the
   * dispute with a false majority. While no replica can be chosen, that is the only way to settle
   * it.
   */
  maySendSnapshot(): boolean {
    const { comparison, clock, log, raft } = this.#ports
    const isInDoubt = comparison?.isExtended() ? this.#isDisputed : this.isOutvoted
    if (!isInDoubt || this.#chosenInTerm === raft().status().term) return true
    if (clock.nowMs() < this.#explainsAtMs) return false
    this.#explainsAtMs = clock.nowMs() + explainEveryMs
    log.warn('snapshot_waits', { why: 'the rows of this replica are disputed' })
    return false
  }

  /** Whether this replica must discard its rows, as soon as the leader gives it a repair turn. */
  get needsRebuild(): boolean {
    if (this.#ports.isStallLost()) return true
    const { running, last } = this.#passes
    if (running !== undefined || !last?.outvoted.some(copy => this.#isOwn(copy))) return false
    if (last.undecidedRows > 0 || last.missed.includes(this.#ports.config.id)) return false
    const { leader } = this.#ports.raft().status()
    return this.isOutvoted && !last.outvoted.some(({ id }) => id === leader)
  }

  /** Called when the replica starts or stops serving as leader. */
  setLeading(isLeading: boolean): void {
    const { comparison: options, store, clock, log, raft, wake } = this.#ports
    this.#leader?.stop()
    this.#leader = undefined
    this.#checker = undefined
    if (!isLeading || options === undefined) return
    const propose = (data: Buffer): number | undefined => {
      const at = raft().propose([data], entryKinds.compare)
      wake()
      return typeof at === 'string' ? undefined : at.index
    }
    const ports = { options, store, clock, log, propose, status: () => raft().status() }
    const own = { rangeBytes: this.#rangeBytes, startedMs: this.#startedMs }
    const leader = new PassLeader({ ...ports, ...own }, this.#passes)
    this.#leader = leader
    this.#checker = new RangeChecker({
      ...ports,
      propose: data => {
        raft().sendToAll()
        return propose(data)
      },
      outvoted: () => this.#passes.last?.outvoted ?? [],
      onDifference: () => leader.investigate()
    })
  }

  /** See `ReplicaApi.compare`. */
  request(number?: number, chosen?: ReplicaId): number | undefined {
    const { id, role, term } = this.#ports.raft().status()
    // The group may be unable to commit the choice until a follower has had a snapshot.
    if (chosen !== undefined) this.#chosenInTerm = chosen === id && role === 'leader' ? term : 0
    return this.#leader?.request(number, chosen)
  }

  /** See `ReplicaApi.checkRanges`. */
  checkRanges(ranges: readonly KeyRange[], done: (result: RangeCheck) => void): void {
    const { comparison, raft } = this.#ports
    const { voters, outgoing } = raft().status().membership
    const isAlone = voters.length === 1 && outgoing.length === 0
    if (!comparison?.isExtended() && this.#isDisputed) done({ outcome: 'differing' })
    else if (!comparison?.isExtended() || isAlone) done({ outcome: 'equal', rest: [], missed: [] })
    else if (this.#checker === undefined) done({ outcome: 'unanswered' })
    else this.#checker.check(ranges, done)
  }

  apply({ index, data }: LogEntry): void {
    const ranges = decodeCheck(data)
    if (ranges === undefined) this.#applyPass(index, data)
    else if (index > this.#answersAfter) {
      // The followers can answer only once they know that the entry is committed.
      this.#ports.raft().sendCommit()
      this.#ports.wake()
      this.#answer(index, ranges, 'prefix')
    }
  }

  #applyPass(index: number, data: Buffer): void {
    const { passes, question } = decodeRow(entryFormat, data)
    const wasOutvoted = this.isOutvoted
    this.#passes = passes
    this.damage = undefined
    this.#ports.rows.put(passesKey, encodeRow(passesFormat, passes))
    if (this.isOutvoted && !wasOutvoted) this.#ports.log.error('replica_outvoted', { index })
    if (this.#outvoted().length > 0 && this.#ports.store.firstIndex() === 1) this.#dropFirstEntry()
    if (!this.#isDisputed && this.#passes.running === undefined) this.#chosenInTerm = 0
    if (question === undefined || index <= this.#answersAfter) return
    const { after, through = endOfKeys, wantsRows } = question
    this.#answer(index, [{ after, through }], wantsRows ? 'rows' : 'hash')
  }

  /** Handles a message if it belongs to a comparison or a rebuild, and returns whether it did. */
  takes(message: RaftMessage): boolean {
    if (message.type === 'heartbeat' && message.mayRepair) {
      const { clock, config, tickMs } = this.#ports
      this.#turnUntilMs = clock.nowMs() + config.electionTicks * tickMs
    }
    if (message.type === 'compareAnswer') {
      this.#leader?.onAnswer(message)
      this.#checker?.onAnswer(message)
    } else if (message.type === 'compareAgain') this.#leader?.followUp(message.pass)
    else if (message.type === 'readIndexAnswer' && this.#isLeaving) {
      // The quarantine's request is answered once a majority has committed a new entry without us.
      this.#isLeaving = false
      this.#ports.discardLog(message.from)
    } else return false
    return true
  }

  tick(nowMs: number): void {
    this.#leader?.tick(nowMs)
    this.#checker?.tick(nowMs)
    if (nowMs >= this.#askAtMs) this.#askForFollowUp(nowMs)
    if (this.#isLeaving || this.needsRebuild) this.#followRepairTurn(nowMs)
    if (this.#leader !== undefined && nowMs >= this.#handOverAtMs && this.isOutvoted) {
      this.#handOver(nowMs)
    }
  }

  /** Enters quarantine in this replica's repair turn, and leaves it if the leader falls silent. */
  #followRepairTurn(nowMs: number): void {
    const { raft, vouching, setTrusted } = this.#ports
    const { mayRepair, quarantined } = raft().status()
    const hasTurn = mayRepair && nowMs < this.#turnUntilMs
    if (vouching.standing !== 'member') this.#isLeaving = false
    else if (this.#isLeaving ? !hasTurn : hasTurn && !quarantined) {
      this.#isLeaving = !this.#isLeaving
      setTrusted(!this.#isLeaving)
    }
  }

  #handOver(nowMs: number): void {
    const successor = this.#successor()
    if (successor === undefined || this.#ports.raft().handOverLeadership(successor) !== undefined)
      return
    this.#handOverAtMs = nowMs + handOverEveryMs
  }

  /** The fittest voter that is not outvoted. */
  #successor(): ReplicaId | undefined {
    const status = this.#ports.raft().status()
    const isSound = ({ id }: { id: ReplicaId }): boolean =>
      !this.#outvoted().some(it => it.id === id)
    return fittest({ ...status, progress: status.progress.filter(isSound) })?.id
  }

  /**
   * Makes sure that a rebuild copies the leader's rows. If it replayed the whole log instead, it
   * could arrive at its old rows again, and be outvoted for ever.
   */
  #dropFirstEntry(): void {
    const { rows, store, raft } = this.#ports
    rows.whenStored(() => {
      if (raft().status().applied > 0) store.write({ compactTo: 2, sync: false }, () => {})
    })
  }

  /**
   * @param wanted the rows, or their hash. If the ranges are too large, the answer has neither,
   *   except with `prefix`: it then has the hash of the rows up to the cut.
   */
  #answer(index: number, ranges: readonly KeyRange[], wanted: 'rows' | 'hash' | 'prefix'): void {
    const { comparison, config, raft, vouching, wake } = this.#ports
    const { leader, term, quarantined } = raft().status()
    if (comparison === undefined || leader === 0 || quarantined || this.#views >= viewsMax) return
    const head = { from: config.id, to: leader, term, index, incarnation: vouching.incarnation }
    this.#views++
    // The range has room to grow after the leader has chosen it.
    viewRanges(this.#ports, ranges, 2 * this.#rangeBytes, ({ rows, cut }) => {
      this.#views--
      const encoded = encodeRows(cut === undefined || wanted === 'prefix' ? rows : [])
      const data = wanted === 'rows' ? encoded : comparison.hash(encoded)
      this.#toLeader({ type: 'compareAnswer', ...head, cut, rows: rows.length, data })
      wake()
    })
  }

  /** Asks for another pass if this replica was rebuilt after the last one, or was absent in it. */
  #askForFollowUp(nowMs: number): void {
    const { running, last } = this.#passes
    const { id } = this.#ports.config
    this.#askAtMs = nowMs + askEveryMs
    if (running !== undefined || last === undefined) return
    const isRebuilt = [...last.outvoted, ...last.disputed].some(
      copy => copy.id === id && !this.#isOwn(copy)
    )
    if (!isRebuilt && !last.missed.includes(id)) return
    const { leader, term, quarantined } = this.#ports.raft().status()
    if (leader === 0 || quarantined) return
    this.#toLeader({ type: 'compareAgain', from: id, to: leader, term, pass: last.number })
  }

  #toLeader(message: MessageOf<'compareAnswer' | 'compareAgain'>): void {
    if (message.to === message.from) this.takes(message)
    else this.#ports.send(message)
  }

  #outvoted(): readonly JudgedCopy[] {
    const { running, last } = this.#passes
    // This runs in every tick.
    if (!running?.outvoted.length && !last?.outvoted.length) return none
    const members = membersOf(this.#ports.raft().status().membership)
    return inForce(this.#passes, 'outvoted').filter(({ id }) => members.includes(id))
  }

  #isOwn({ id, incarnation }: JudgedCopy): boolean {
    return id === this.#ports.config.id && incarnation === this.#ports.vouching.incarnation
  }

  get #rangeBytes(): number {
    return this.#ports.comparison?.rangeBytes ?? defaultRangeBytes
  }
}

const none: readonly JudgedCopy[] = []
