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
 * - A replica that a majority contradicts is *outvoted*. It sends no snapshot, serves no backup,
 *   and leads only while no other voter can.
 * - It discards its rows only after a whole pass in which it answered for every range, and in which
 *   every differing row had a majority and was kept. A majority can be wrong too, if a wrong leader
 *   has passed on its snapshot, so no version of a row may be lost.
 * - It discards them only in its repair turn (../replica/repair-turns.ts), and only once a majority
 *   without it has committed a later entry than any that it has acknowledged. It then returns
 *   through the quarantine. So the group keeps its majority and every committed entry.
 */

import { fittest } from '../operator-rules.ts'
import type { Raft } from '../raft.ts'
import type { HeldRows } from '../replica/held-rows.ts'
import type { ReplicaOptions } from '../replica/replica-api.ts'
import { decodeRow, encodeRow } from '../replica/row-format.ts'
import type { Vouching } from '../replica/vouching.ts'
import {
  entryKinds,
  type LogEntry,
  type MessageOf,
  type RaftMessage,
  type ReplicaId
} from '../types.ts'
import type { ComparisonStatus, OutvotedCopy, Passes } from './comparison-api.ts'
import {
  encodeRows,
  entryFormat,
  passesFormat,
  passesKey,
  type Question
} from './comparison-codec.ts'
import { PassLeader } from './pass-leader.ts'
import { viewRange } from './range-view.ts'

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

/** One replica's part in the comparisons of its group. */
export class Comparison {
  readonly #ports: ComparisonPorts
  readonly #startedMs: number
  #passes: Passes = {}
  #leader: PassLeader | undefined
  /** Only later entries are answered: see `skipLog`. */
  #answersAfter = 0
  #views = 0
  /** Whether this replica has entered quarantine in order to discard its rows. */
  #isLeaving = false
  /** The repair turn holds until then, unless a heartbeat renews it. */
  #turnUntilMs = 0
  #askAtMs = 0
  #handOverAtMs = 0

  constructor(ports: ComparisonPorts) {
    this.#ports = ports
    this.#startedMs = ports.clock.nowMs()
    this.load()
    this.skipLog()
  }

  /** Reads the passes from the store, at startup and whenever its rows are replaced. */
  load(): void {
    const row = this.#ports.store.getState(passesKey)
    this.#passes = row === undefined ? {} : decodeRow(passesFormat, row)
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
    const isDiffering = Boolean(running?.differingRows || last?.differingRows)
    return { ...this.#passes, isOutvoted: this.isOutvoted, isDiffering, isOverdue: this.#isOverdue }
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
    // If every voter is wrong somewhere, one of them must still lead and send snapshots.
    const { voters } = this.#ports.raft().status().membership
    return voters.some(voter => !outvoted.some(({ id }) => id === voter))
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
    if (!isLeading || options === undefined) return
    const propose = (data: Buffer): number | undefined => {
      const at = raft().propose([data], entryKinds.compare)
      wake()
      return typeof at === 'string' ? undefined : at.index
    }
    const ports = { options, store, clock, log, propose, status: () => raft().status() }
    const own = { rangeBytes: this.#rangeBytes, startedMs: this.#startedMs }
    this.#leader = new PassLeader({ ...ports, ...own }, this.#passes)
  }

  /** See `ReplicaApi.compare`. */
  request(number?: number): number | undefined {
    return this.#leader?.request(number)
  }

  apply({ index, data }: LogEntry): void {
    const { passes, question } = decodeRow(entryFormat, data)
    const wasOutvoted = this.isOutvoted
    this.#passes = passes
    this.#ports.rows.put(passesKey, encodeRow(passesFormat, passes))
    if (this.isOutvoted && !wasOutvoted) this.#ports.log.error('replica_outvoted', { index })
    if (this.#outvoted().length > 0 && this.#ports.store.firstIndex() === 1) this.#dropFirstEntry()
    if (question !== undefined && index > this.#answersAfter) this.#answer(index, question)
  }

  /** Handles a message if it belongs to a comparison or a rebuild, and returns whether it did. */
  takes(message: RaftMessage): boolean {
    if (message.type === 'heartbeat' && message.mayRepair) {
      const { clock, config, tickMs } = this.#ports
      this.#turnUntilMs = clock.nowMs() + config.electionTicks * tickMs
    }
    if (message.type === 'compareAnswer') this.#leader?.onAnswer(message)
    else if (message.type === 'compareAgain') this.#leader?.followUp(message.pass)
    else if (message.type === 'readIndexAnswer' && this.#isLeaving) {
      // The quarantine's request is answered once a majority has committed a new entry without us.
      this.#isLeaving = false
      this.#ports.discardLog(message.from)
    } else return false
    return true
  }

  tick(nowMs: number): void {
    this.#leader?.tick(nowMs)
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
    const raft = this.#ports.raft()
    const status = raft.status()
    const isSound = ({ id }: { id: ReplicaId }): boolean =>
      !this.#outvoted().some(it => it.id === id)
    const successor = fittest({ ...status, progress: status.progress.filter(isSound) })
    if (successor === undefined || raft.handOverLeadership(successor.id) !== undefined) return
    this.#handOverAtMs = nowMs + handOverEveryMs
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

  #answer(index: number, question: Question): void {
    const { comparison, config, raft, vouching, wake } = this.#ports
    const { leader, term, quarantined } = raft().status()
    if (comparison === undefined || leader === 0 || quarantined || this.#views >= viewsMax) return
    const head = { from: config.id, to: leader, term, index, incarnation: vouching.incarnation }
    this.#views++
    // The range has room to grow after the leader has chosen it.
    viewRange(this.#ports, question, 2 * this.#rangeBytes, ({ rows, cut }) => {
      this.#views--
      const encoded = encodeRows(cut === undefined ? rows : [])
      const data = question.wantsRows ? encoded : comparison.hash(encoded)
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
    const isRebuilt = last.outvoted.some(copy => copy.id === id && !this.#isOwn(copy))
    if (!isRebuilt && !last.missed.includes(id)) return
    const { leader, term, quarantined } = this.#ports.raft().status()
    if (leader === 0 || quarantined) return
    this.#toLeader({ type: 'compareAgain', from: id, to: leader, term, pass: last.number })
  }

  #toLeader(message: MessageOf<'compareAnswer' | 'compareAgain'>): void {
    if (message.to === message.from) this.takes(message)
    else this.#ports.send(message)
  }

  #outvoted(): readonly OutvotedCopy[] {
    const { running, last } = this.#passes
    const ofLast = last?.outvoted ?? none
    return running?.outvoted.length ? [...ofLast, ...running.outvoted] : ofLast
  }

  #isOwn({ id, incarnation }: OutvotedCopy): boolean {
    return id === this.#ports.config.id && incarnation === this.#ports.vouching.incarnation
  }

  get #rangeBytes(): number {
    return this.#ports.comparison?.rangeBytes ?? defaultRangeBytes
  }
}

const none: readonly OutvotedCopy[] = []
