import { backoffMs, type Clock, type Log } from '@ringset/base'
import type { RaftStatus } from '../raft-api.ts'
import { encodeRow } from '../replica/row-format.ts'
import type { ReplicaStore } from '../replica/store.ts'
import type { MessageOf, ReplicaId } from '../types.ts'
import type { ComparisonOptions, DifferingRow, JudgedCopy, Pass, Passes } from './comparison-api.ts'
import { decodeRows, entryFormat, type Question } from './comparison-codec.ts'
import { compareKeys, endOfKeys } from './range-view.ts'
import {
  differingRows,
  hasVerdict,
  isMajority,
  membersOf,
  partiesTo,
  union,
  withEarlierVerdicts
} from './verdict.ts'

export interface PassLeaderPorts {
  readonly options: ComparisonOptions
  readonly rangeBytes: number
  readonly store: ReplicaStore
  readonly clock: Clock
  readonly log: Log
  /** When the replica started, by `clock.nowMs`. */
  readonly startedMs: number
  status(): RaftStatus
  /** Proposes a `compare` entry. Returns its index, or undefined if it was refused. */
  propose(data: Buffer): number | undefined
}

type Answer = MessageOf<'compareAnswer'>

/** One question, from its proposal to the last answer. */
interface Round {
  readonly question: Question
  /** Undefined if the proposal was refused. */
  readonly index: number | undefined
  readonly answers: Map<ReplicaId, Answer>
  /** The number of earlier attempts, which have timed out. */
  readonly retries: number
  readonly deadlineMs: number
}

/** The timeout doubles with each retry, so a silent replica is left out after 31 seconds. */
const firstTimeoutMs = 1_000
const retriesMax = 4
/**
 * The pause between two ranges at the start of a pass, as a share of the period: half a second for
 * a day. It halves `halvingsPerPeriod` times in a period, so that a small database is read slowly,
 * and a large one still ends in time, without an estimate of its size.
 */
const firstRestShare = 1 / 172_800
const halvingsPerPeriod = 10
/** A new leader waits this long, so that the host's first entry directly follows the term's. */
const termStartMs = 1_000
/** A pass that is due waits this share of the period after the start of the process. */
const startShare = 1 / 144
/** A replica that was absent gets another pass after this share of the period. */
const missedShare = 1 / 24
/** While a verdict is open, range checks that find a difference start a pass at most this often. */
const investigateEveryMs = 600_000

/** Leads the passes of a group for one term. One range is compared at a time. */
export class PassLeader {
  readonly #ports: PassLeaderPorts
  /** The state that the next entry stores. */
  #passes: Passes
  /** Whether the end of a pass has yet to be proposed. */
  #hasEnded = false
  #round: Round | undefined
  #lastIndex = 0
  /** Whether a read of the store, or the host's `keep`, is in progress. */
  #isBusy = false
  #isStopped = false
  #restUntilMs: number
  /** The passes up to this number were requested, and so run without pauses. */
  #requested = 0
  /** The operator's choice of a replica, for the pass with this number. */
  #choice: { readonly pass: number; readonly chosen: ReplicaId } | undefined
  #isFollowUpWanted = false
  #investigatesAtMs = 0
  /** The membership for which the open verdicts were reached. Another one may decide them. */
  #judgedMembership: string
  /** The members that are not waited for, until they answer in time again. */
  readonly #silent = new Set<ReplicaId>()

  constructor(ports: PassLeaderPorts, passes: Passes) {
    this.#ports = ports
    this.#passes = passes
    this.#restUntilMs = ports.clock.nowMs() + termStartMs
    const { membership } = ports.status()
    const { covered = [], outvoted = [], disputed = [] } = passes.last ?? {}
    const judged = [...covered, ...[...outvoted, ...disputed].map(({ id }) => id)]
    const hasShrunk =
      membership.voters.length === 1 || judged.some(id => !membersOf(membership).includes(id))
    this.#judgedMembership = hasShrunk ? '' : JSON.stringify(membership)
  }

  stop(): void {
    this.#isStopped = true
  }

  /** See `ReplicaApi.compare`. */
  request(number?: number, chosen?: ReplicaId): number {
    const next = ((this.#passes.running ?? this.#passes.last)?.number ?? 0) + 1
    const wanted = Math.min(number ?? next, next)
    this.#requested = Math.max(this.#requested, wanted)
    if (chosen !== undefined) this.#choice = { pass: wanted, chosen }
    this.#restUntilMs = 0
    return wanted
  }

  /**
   * Requests a pass because a range check has found a difference. Only a pass reaches a verdict.
   */
  investigate(): void {
    const nowMs = this.#ports.clock.nowMs()
    const { last } = this.#passes
    if (this.#requested > (last?.number ?? 0)) return
    if (hasVerdict(last) && nowMs < this.#investigatesAtMs) return
    this.#investigatesAtMs = nowMs + investigateEveryMs
    this.request()
  }

  /** Notes that a replica was rebuilt since the pass `number`, or has missed a part of it. */
  followUp(number: number): void {
    const { running, last } = this.#passes
    if (running === undefined && last?.number === number) this.#isFollowUpWanted = true
  }

  tick(nowMs: number): void {
    if (this.#round !== undefined) {
      if (nowMs >= this.#round.deadlineMs) this.#onTimeout(this.#round)
    } else if (this.#hasEnded) this.#proposeEnd()
    else if (!this.#isBusy && nowMs >= this.#restUntilMs) {
      if (this.#passes.running === undefined && this.#isDue(nowMs)) this.#beginPass()
      if (this.#passes.running !== undefined) this.#beginRange(this.#passes.running.after)
    }
  }

  onAnswer(answer: Answer): void {
    if (answer.index >= this.#lastIndex) this.#silent.delete(answer.from)
    const round = this.#round
    if (round?.index !== answer.index || !this.#members().includes(answer.from)) return
    round.answers.set(answer.from, answer)
    if (this.#awaited(round).length === 0) this.#compareAnswers(round)
  }

  #isDue(nowMs: number): boolean {
    const { options, clock, startedMs } = this.#ports
    const { last } = this.#passes
    const periodMs = options.periodMs()
    // A time in the future comes from a wrong clock, and must not postpone the next pass.
    const sinceMs = (atMs = 0): number => Math.abs(clock.wallMs() - atMs)
    const isFollowUp =
      this.#isFollowUpWanted &&
      (hasVerdict(last) || (periodMs > 0 && sinceMs(last!.endedMs) > missedShare * periodMs))
    const isScheduled =
      periodMs > 0 &&
      (last === undefined || sinceMs(last.startedMs) >= periodMs) &&
      nowMs - startedMs >= startShare * periodMs
    if (this.#requested > (last?.number ?? 0)) return options.isEnabled()
    const isOpen = hasVerdict(last)
    const isRegrouped =
      isOpen && JSON.stringify(this.#ports.status().membership) !== this.#judgedMembership
    if (!isFollowUp && !isScheduled && !isRegrouped) return false
    // A group of one has nothing to compare, unless it has shrunk since a difference was found.
    return options.isEnabled() && (isOpen || this.#members().length > 1)
  }

  #beginPass(): void {
    const number = (this.#passes.last?.number ?? 0) + 1
    const isExtended = this.#ports.options.isExtended()
    const running: Pass = {
      number,
      startedMs: Math.floor(this.#ports.clock.wallMs()),
      endedMs: 0,
      after: '',
      rows: 0,
      missed: [],
      covered: isExtended ? this.#members() : [],
      differingRows: 0,
      undecidedRows: 0,
      outvoted: [],
      disputed: [],
      chosen: isExtended ? this.#chosenFor(number) : 0,
      keptBy: []
    }
    this.#isFollowUpWanted = false
    this.#judgedMembership = JSON.stringify(this.#ports.status().membership)
    this.#passes = { ...this.#passes, running }
  }

  /**
   * An operator's choice holds until the replicas that agree with the chosen one are a majority.
   */
  #chosenFor(number: number): ReplicaId {
    if (this.#choice?.pass === number) return this.#choice.chosen
    const { last } = this.#passes
    if (last === undefined || !hasVerdict(last) || !this.#members().includes(last.chosen)) return 0
    const doubted = [...last.outvoted, ...last.disputed].map(({ id }) => id)
    const agreeing = last.covered.filter(id => !doubted.includes(id))
    return isMajority(agreeing, this.#ports.status().membership) ? 0 : last.chosen
  }

  /** Chooses the end of the next range from the stored rows, which need not be current. */
  #beginRange(after: string): void {
    const { store, rangeBytes } = this.#ports
    this.#isBusy = true
    store.readRange({ after, before: endOfKeys, maxBytes: rangeBytes }, ({ rows, more }) => {
      this.#isBusy = false
      this.#ask({ after, through: more ? rows.at(-1)![0] : undefined, wantsRows: false })
    })
  }

  #ask(question: Question, retries = 0): void {
    if (this.#isStopped) return
    const index = this.#ports.propose(encodeRow(entryFormat, { passes: this.#passes, question }))
    const deadlineMs = this.#ports.clock.nowMs() + backoffMs(retries, firstTimeoutMs)
    this.#round = { question, index, answers: new Map(), retries, deadlineMs }
  }

  #members(): ReplicaId[] {
    return this.#ports.status().progress.map(({ id }) => id)
  }

  #awaited({ answers }: Round): ReplicaId[] {
    return this.#members().filter(id => !answers.has(id) && !this.#silent.has(id))
  }

  #onTimeout(round: Round): void {
    const { id: own, progress } = this.#ports.status()
    // Until this replica has answered, the entry may not even be committed.
    if (round.answers.has(own)) {
      const awaited = this.#awaited(round)
      for (const { id, reachable } of progress) {
        const isGivenUp = round.retries === retriesMax || (!reachable && this.#isUrgent)
        if (isGivenUp && awaited.includes(id)) this.#silent.add(id)
      }
    }
    if (round.answers.has(own) && this.#awaited(round).length === 0) this.#compareAnswers(round)
    else this.#ask(round.question, Math.min(round.retries + 1, retriesMax))
  }

  #compareAnswers(round: Round): void {
    const { question } = round
    const answers = [...round.answers.values()]
    const [cut] = answers.flatMap(answer => answer.cut ?? []).sort(compareKeys)
    this.#round = undefined
    this.#lastIndex = round.index!
    if (cut !== undefined) this.#ask({ ...question, through: cut })
    else if (answers.every(({ data }) => data.equals(answers[0]!.data))) this.#endRange(round)
    else if (!question.wantsRows) this.#ask({ ...question, wantsRows: true })
    else this.#keepDifference(round)
  }

  /** Has the host store the differing rows, and only then records the verdict. */
  #keepDifference(round: Round): void {
    const { options, status } = this.#ports
    const copies = new Map([...round.answers].map(([id, { data }]) => [id, decodeRows(data)]))
    const rows = differingRows(copies, status().membership, this.#passes.running!.chosen)
    this.#isBusy = true
    options.keep({ pass: this.#passes.running!.number, index: round.index!, rows }, isKept => {
      this.#isBusy = false
      if (this.#isStopped) return
      this.#recordVerdict(round, rows, isKept)
      this.#endRange(round)
    })
  }

  #recordVerdict({ answers, index }: Round, rows: readonly DifferingRow[], isKept: boolean): void {
    const pass = this.#passes.running!
    const losers = [...new Set(rows.flatMap(({ outvoted }) => outvoted))]
    const undecided = rows.filter(({ outvoted }) => !isKept || outvoted.length === 0).length
    const copyOf = (id: ReplicaId): JudgedCopy => ({
      id,
      incarnation: answers.get(id)!.incarnation
    })
    const added = (copies: readonly JudgedCopy[], ids: readonly ReplicaId[]): JudgedCopy[] => [
      ...copies.filter(({ id }) => !ids.includes(id)),
      ...ids.map(copyOf)
    ]
    const known = (this.#passes.last?.outvoted ?? []).filter(
      ({ id, incarnation }) => answers.get(id)?.incarnation === incarnation
    )
    const parties = [...new Set(rows.flatMap(row => partiesTo(row, known)))]
    const running: Pass = {
      ...pass,
      differingRows: pass.differingRows + rows.length,
      undecidedRows: pass.undecidedRows + undecided,
      outvoted: added(pass.outvoted, losers),
      disputed: this.#ports.options.isExtended() ? added(pass.disputed, parties) : [],
      keptBy: union(pass.keptBy, isKept ? [this.#ports.status().id] : [])
    }
    this.#passes = { ...this.#passes, running }
    const facts = { index: index!, rows: rows.length, undecided, outvoted: losers.join(' ') }
    this.#ports.log.error('rows_differ', facts)
  }

  #endRange({ question: { through }, answers }: Round): void {
    const { clock, options } = this.#ports
    const before = this.#passes.running!
    const absent = this.#members().filter(id => !answers.has(id))
    const pass: Pass = {
      ...before,
      after: through ?? '',
      endedMs: through === undefined ? Math.max(Math.floor(clock.wallMs()), 1) : 0,
      rows: before.rows + Math.max(...[...answers.values()].map(({ rows }) => rows)),
      missed: union(before.missed, absent),
      covered: before.covered.filter(id => answers.has(id))
    }
    if (through === undefined) {
      this.#endPass(pass, answers)
      return
    }
    this.#passes = { ...this.#passes, running: pass }
    if (this.#isUrgent) {
      this.#beginRange(through)
      return
    }
    const periodMs = options.periodMs()
    const halvings =
      (halvingsPerPeriod * Math.abs(clock.wallMs() - pass.startedMs)) / (periodMs || 1)
    this.#restUntilMs = clock.nowMs() + (firstRestShare * periodMs) / 2 ** halvings
  }

  #endPass(pass: Pass, answers: Round['answers']): void {
    const { status, log } = this.#ports
    const incarnations = new Map([...answers].map(([id, { incarnation }]) => [id, incarnation]))
    const last = withEarlierVerdicts(pass, this.#passes.last, status().membership, incarnations)
    const lastDiffering = last.differingRows > 0 ? last : this.#passes.lastDiffering
    this.#passes = { running: undefined, last, lastDiffering }
    this.#silent.clear()
    const { number, rows, differingRows, missed } = last
    log.info('replicas_compared', { pass: number, rows, differingRows, missed: missed.join(' ') })
    this.#proposeEnd()
  }

  #proposeEnd(): void {
    const data = encodeRow(entryFormat, { passes: this.#passes, question: undefined })
    this.#hasEnded = this.#ports.propose(data) === undefined
  }

  /** Whether an operator or a repair waits for the running pass. */
  get #isUrgent(): boolean {
    const { running, last } = this.#passes
    const isRepairing = hasVerdict(running) || hasVerdict(last)
    return isRepairing || this.#requested >= running!.number
  }
}
