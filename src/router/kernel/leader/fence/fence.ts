/*
 * Detects that a whole set (a Raft group of routers) has been rolled back, and stops it. Raft
 * assumes that disks never forget. If all replicas start from older copies of their data, they
 * agree with each other, and would reassign msgids that users have already seen.
 *
 * Only a process outside the set can detect such a rollback. Each leader begins a *branch* of the
 * log, with a random id. A branch and an index form a *mark*, which names one committed entry. The
 * set gives marks to its *witnesses*: the arbiters (`ArbiterWitness`) and the other sets
 * (`Witness`). In each term, and on each new link, the leader asks the witnesses for the marks that
 * they have stored. A mark that its log lacks is a *proof* of a rollback. The leader logs it
 * (`SetHistory`), and the set is *fenced*: it refuses all requests. It is also fenced while its
 * log contradicts the routing table (`TableCheck`).
 *
 * The first leader after a start waits up to `witnessWaitMs` for the responses. Then it serves
 * *unchecked* and keeps asking, so that a dead witness does not take this set down too. It waits
 * longer only if it is blind (`WarmUp`), and no witness has answered although there is another set.
 *
 * Invariants:
 * - A proof fences the set only once it is committed. A deposed leader lacks newer entries too, but
 *   cannot commit.
 * - An unchecked set gives a witness no mark before that witness has answered.
 * - No messages go to another set before it has answered in this term.
 * - A fence is lifted without an operator only if all witnesses agree with the log again, and no
 *   message was lost or accepted meanwhile.
 *
 * See docs/internals/lineage.md.
 */

import { backoffMs } from '@ringset/base'
import { restMs } from '@ringset/base/collections'
import { type EndpointId, isFrom, type SetMark } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import type { FieldsOf } from '#kernel/state/commands/command.ts'
import { isCommandError } from '#kernel/state/commands/command.ts'
import { fenceCommands } from '#kernel/state/fence/fence-commands.ts'
import { propose } from '../steps.ts'
import type { Job, Steps } from '../tasks.ts'
import type { KernelTerm } from '../term.ts'
import { ArbiterWitness, markReportMs } from './arbiter-witness.ts'
import type { BranchStart } from './branch-start.ts'
import { isAbandoned, TableCheck } from './table-check.ts'
import type { WarmUp } from './warm-up.ts'

/**
 * The minimum and maximum retry backoff for WITNESS. During a short wait, the backoff stays at
 * the minimum.
 */
const firstPauseMs = 50
const pauseMaxMs = 1_000
/** The witness name that denotes the arbiters in a proof. Other witnesses use their set id. */
const arbitersWitness = ''

/** The state of a WITNESS request to another set. */
interface Question {
  failures: number
  /** The time of the next request; infinite while a request is in flight. */
  dueAtMs: number
}

/** Checks the leader's log against the witnesses, and tells the router whether it may serve. */
export class Fence {
  /**
   * A leader that is not `open` refuses requests and does no background work.
   * - `waiting`: it is the first leader since startup, and a witness has not answered yet. Or it
   *   has an uncommitted proof of a rollback, which may just mean that a newer leader has replaced
   *   it.
   * - `fenced`: the log contains such a proof, belongs to an abandoned history, or contradicts the
   *   routing table.
   * - `resuming`: an operator has chosen this history, and `resumeSet` has not ended.
   */
  state: 'open' | 'waiting' | 'fenced' | 'resuming' = 'open'
  /**
   * Whether the leader is `waiting` beyond `witnessWaitMs`, until a witness or an operator acts.
   */
  awaitsWitness = false
  readonly #term: KernelTerm
  readonly #branchStart: BranchStart
  readonly #warmUp: WarmUp
  readonly #ofArbiters: ArbiterWitness
  readonly #tableCheck: TableCheck
  /** The other sets that have answered in this term, and those that have not. */
  readonly #answered = new Set<string>()
  #questions = new Map<string, Question>()
  /** The epoch of the table from which `#questions` and `#otherCount` were derived. */
  #listedEpoch = -1
  #otherCount = 0
  /** The job that logs each witness's newest proof. */
  readonly #proofs = new Map<string, Job>()
  /** The witnesses whose last response contained a mark that is missing from this log. */
  readonly #accusers = new Set<string>()
  /**
   * The era of the table's last recovery. A witness may have a different history after a recovery.
   */
  #era = 0
  /** Whether the log contains a proof, or is about to. */
  #hasProof = false
  /** Whether the set is serving even though a witness has not responded since the set started. */
  #isUnchecked = false
  /** Whether the current fence has been written to the process log. */
  #isReported = false
  /** Whether this leader stopped waiting before all witnesses answered. */
  #hasGivenUp = false
  /** The job that logs the last `setUnchecked` or `liftFence`. */
  #proposal: Job | undefined
  /** The deadline for the witnesses to respond, or 0 if the leader is not waiting. */
  #waitsUntilMs = 0

  constructor(
    term: KernelTerm,
    { branchStart, warmUp }: { readonly branchStart: BranchStart; readonly warmUp: WarmUp },
    arbiters: () => readonly EndpointId[]
  ) {
    this.#term = term
    this.#branchStart = branchStart
    this.#warmUp = warmUp
    this.#ofArbiters = new ArbiterWitness(term, arbiters)
    this.#tableCheck = new TableCheck(term)
    branchStart.onBegun = () => this.tick(term.env.nowMs())
  }

  start(): void {
    const { env, limits } = this.#term
    this.#era = env.table().table?.recovery?.era ?? 0
    if (!this.#warmUp.isWarm) this.#waitsUntilMs = env.nowMs() + limits.witnessWaitMs
    try {
      this.#update()
    } catch (error) {
      // A damaged row may hide a fence.
      this.state = 'waiting'
      throw error
    }
  }

  onTable(): void {
    const era = this.#term.env.table().table?.recovery?.era ?? 0
    if (era !== this.#era) {
      this.#answered.clear()
      this.#questions.clear()
      this.#listedEpoch = -1
    }
    this.#era = era
    this.#update()
  }

  /** Queries a witness again when its link opens, since it may have restarted on a newer disk. */
  onContact(peer: EndpointId): void {
    if (isFrom(peer, 'arbiter')) {
      this.#ofArbiters.askAgain()
      return
    }
    const setId = peer.split('/')[1]!
    const question = this.#questions.get(setId)
    if (this.#answered.delete(setId)) this.#listedEpoch = -1
    else if (question === undefined || question.dueAtMs === Number.POSITIVE_INFINITY) return
    this.#questions.set(setId, { failures: 0, dueAtMs: 0 })
    this.tick(this.#term.env.nowMs())
  }

  /** Advances the check against the witnesses. The router calls this regardless of `state`. */
  tick(nowMs: number): number {
    this.#update()
    if (!this.#branchStart.isWitnessed) return restMs
    if (this.#proposal?.isDone !== false) {
      if (this.state === 'open') this.#proposeCheck()
      else if (this.state === 'fenced') this.#proposeLift()
    }
    for (const [setId, question] of this.#openQuestions()) this.#ask(setId, question, nowMs)
    this.#ofArbiters.ask(this.#markForArbiters(), this.#isHurried ? firstPauseMs : markReportMs)
    return this.state === 'waiting' ? 0 : restMs
  }

  /** Reports the newest mark to the arbiters at once, because the process is about to stop. */
  leave(): void {
    if (this.#branchStart.isWitnessed) this.#ofArbiters.ask(this.#markForArbiters(), 0)
  }

  /**
   * The mark to report to the arbiters, if any. Suppose the set runs on old disks by mistake: a new
   * mark would fence it after the right disks are restored. So an unchecked set reports no mark
   * until the arbiters have answered and it has a new message to protect.
   *
   * The mark names the last change by a user or an operator, because the loss of later elections
   * and housekeeping is no reason to fence a set.
   */
  #markForArbiters(): SetMark | undefined {
    const { machine, replica, rows } = this.#term
    const isIdle = this.#isUnchecked && !machine.history.hasAssigned(rows)
    const mark = isIdle || this.mayBeOutdated ? undefined : this.mark()
    if (mark === undefined) return undefined
    const index = Math.min(mark.index, replica.lineage().lastChangeIndex)
    return { ...mark, ...machine.branches.markOf(rows, index) }
  }

  /**
   * The mark of the last applied entry, for the witnesses. Undefined unless this replica leads an
   * `open` set: a mark from outdated disks would fence the newer disks when they are restored.
   */
  mark(): SetMark | undefined {
    const { machine, rows, replica } = this.#term
    // Require current leadership, because a deposed leader may have applied entries from the next
    // term, which are not in its branch.
    const isOwn = this.#branchStart.isWitnessed && replica.leading()
    if (this.state !== 'open' || !isOwn) return undefined
    return machine.history.mark(rows, machine.index)
  }

  /**
   * Whether the channel to a set may carry items. That set must have answered in this term, so that
   * its copies never mix the messages of two histories.
   */
  maySendTo(setId: string): boolean {
    return this.state === 'open' && !this.#openQuestions().has(setId)
  }

  /**
   * Whether items from a set may be accepted. Their acknowledgement carries a mark, so an unchecked
   * set first waits for the sender's response as a witness.
   */
  mayReceiveFrom(setId: string): boolean {
    return !this.#isUnchecked || this.maySendTo(setId)
  }

  /** Whether the set has been serving since startup without the arbiters confirming its log. */
  get mayBeOutdated(): boolean {
    return this.#isUnchecked && !this.#ofArbiters.hasAnswered
  }

  /** Handles an arbiter's WITNESS_OK. Every response is checked, not just the first in a term. */
  onArbiterAnswer(from: EndpointId, answer: Packet<'WITNESS_OK'>): void {
    if (!isFrom(from, 'arbiter') || !this.#branchStart.isWitnessed) return
    this.#ofArbiters.onAnswer(from, answer)
    this.#check(arbitersWitness, answer.payload.marks)
  }

  /** Fences this set because another set has applied items that are missing from our outbox. */
  onLostItems(witness: string): void {
    this.#addProof({ witness, lost: undefined })
  }

  get #isHurried(): boolean {
    return this.state === 'waiting' && !this.awaitsWitness
  }

  /** The other sets that have not answered. Only a new table makes this visit all sets. */
  #openQuestions(): ReadonlyMap<string, Question> {
    const { epoch, table } = this.#term.env.table()
    if (epoch === this.#listedEpoch) return this.#questions
    const { sets = [] } = table ?? {}
    const others = sets.filter(({ id, state }) => id !== this.#term.setId && state !== 'lost')
    this.#listedEpoch = epoch
    this.#otherCount = others.length
    this.#questions = new Map(
      others
        .filter(({ id }) => !this.#answered.has(id))
        .map(({ id }) => [id, this.#questions.get(id) ?? { failures: 0, dueAtMs: 0 }])
    )
    return this.#questions
  }

  #ask(setId: string, question: Question, nowMs: number): void {
    if (nowMs < question.dueAtMs) return
    const { env, calls } = this.#term
    const pause = (): void => {
      const failures = this.#isHurried ? 0 : question.failures++
      question.dueAtMs = env.nowMs() + backoffMs(failures, firstPauseMs, pauseMaxMs)
    }
    question.dueAtMs = Number.POSITIVE_INFINITY
    const call = calls.send(setId, 'WITNESS', { mark: undefined }, {}, result => {
      if (result === 'failed') pause()
      else if (result === 'redirected') {
        question.dueAtMs = 0
        this.#ask(setId, question, env.nowMs())
      } else {
        // A question from before a recovery does not count.
        if (this.#questions.get(setId) === question) {
          this.#questions.delete(setId)
          this.#answered.add(setId)
        }
        this.#check(setId, result.marks)
      }
    })
    if (call === undefined) pause()
  }

  /**
   * Compares a witness's marks with the log, and records a proof if a mark is missing. Marks from
   * before the last resumption are ignored: the operator has abandoned those histories.
   */
  #check(witness: string, marks: readonly SetMark[]): void {
    const { machine, rows } = this.#term
    const abandonedTo = machine.resumption.ofGroup(rows).index
    const lacking = marks.filter(
      mark => mark.index > abandonedTo && machine.branches.lacks(rows, mark, machine.index)
    )
    this.#accusers.delete(witness)
    const lost = lacking.sort((a, b) => b.index - a.index)[0]
    if (lost !== undefined) this.#addProof({ witness, lost })
    else this.#update()
  }

  #addProof(proof: FieldsOf<typeof fenceCommands.fence>): void {
    this.#hasProof = true
    this.#accusers.add(proof.witness)
    this.#update()
    this.#proofs.get(proof.witness)?.cancel()
    this.#proofs.set(proof.witness, this.#start(this.#logProof(proof)))
  }

  *#logProof(proof: FieldsOf<typeof fenceCommands.fence>): Steps {
    while (isCommandError(yield* propose(this.#term, fenceCommands.fence, proof))) yield 0
    this.#update()
  }

  #start(steps: Steps<unknown>): Job {
    return this.#term.tasks.start(steps, { ignoresFence: true })
  }

  /**
   * Records in the Raft log whether the set is serving without confirmation from all witnesses.
   * Otherwise a second restart would hide that the rollback may have happened at the first restart.
   */
  #proposeCheck(): void {
    const wasUnchecked = this.#term.machine.history.isUnchecked(this.#term.rows)
    const isUnchecked = (wasUnchecked || this.#hasGivenUp) && this.#silentWitnesses().length > 0
    if (!isUnchecked) this.#hasGivenUp = false
    if (isUnchecked === wasUnchecked) return
    this.#proposal = this.#start(propose(this.#term, fenceCommands.setUnchecked, { isUnchecked }))
  }

  /** Lifts a fence when its witnesses have returned to the history of this set. */
  #proposeLift(): void {
    if (this.#accusers.size + this.#silentWitnesses().length > 0) return
    if (!this.#proofs.values().every(({ isDone }) => isDone)) return
    if (!this.#term.machine.history.mayLiftFence(this.#term.rows)) return
    this.#proposal = this.#start(this.#lift())
  }

  *#lift(): Steps {
    this.#hasProof = false
    yield* propose(this.#term, fenceCommands.liftFence, {})
    this.#update()
  }

  /** The witnesses that have not answered in this term. */
  #silentWitnesses(): string[] {
    const sets = [...this.#openQuestions().keys()]
    return this.#ofArbiters.hasAnswered ? sets : [...sets, 'arbiters']
  }

  /** Recomputes `state` from the log, the routing table and the responses so far. */
  #update(): void {
    const { env, machine, rows, setId } = this.#term
    const facts = this.#term.isLeading ? machine.history.fence(rows) : undefined
    if (facts !== undefined && !this.#isReported) env.log.error('set_fenced', { setId, ...facts })
    if (facts === undefined && this.#isReported) env.log.info('set_fence_lifted', { setId })
    this.#isReported = facts !== undefined
    if (!this.#term.isLeading) this.state = 'open'
    else if (facts !== undefined || isAbandoned(this.#term)) this.state = 'fenced'
    else if (machine.resumption.ofGroup(rows).isRunning) this.state = 'resuming'
    else if (this.#tableCheck.hasFailed()) this.state = 'fenced'
    else if (this.#hasProof) this.state = 'waiting'
    else this.state = this.#advanceWait() ? 'waiting' : 'open'
    this.awaitsWitness &&= this.state === 'waiting' && !this.#hasProof
    this.#isUnchecked =
      this.#term.isLeading && (this.#hasGivenUp || machine.history.isUnchecked(rows))
  }

  /**
   * Ends the initial wait once all witnesses have answered or it has timed out.
   * @returns true if the leader must keep waiting.
   */
  #advanceWait(): boolean {
    if (this.#waitsUntilMs === 0) return false
    const { env, limits, setId } = this.#term
    // A replica with an empty data directory learns its witnesses from the first table.
    if (env.table().table === undefined) {
      this.#waitsUntilMs = env.nowMs() + limits.witnessWaitMs
      return false
    }
    const silent = this.#silentWitnesses()
    const others = this.#otherCount
    const isAlone = others > 0 && silent.length > others
    // The first witness to answer may not be the one that knows most, so the others get their time.
    if (this.awaitsWitness && !isAlone) this.#waitsUntilMs = env.nowMs() + limits.witnessWaitMs
    const isOver = env.nowMs() >= this.#waitsUntilMs
    const awaitsWitness = this.#warmUp.isBlind && isAlone && isOver
    if (awaitsWitness && !this.awaitsWitness) env.log.warn('set_awaits_witness', { setId })
    this.awaitsWitness = awaitsWitness
    if (awaitsWitness || (silent.length > 0 && !isOver)) return true
    const hasWaited = this.state === 'waiting' && silent.length > 0
    if (hasWaited) env.log.warn('set_serves_unchecked', { setId, silent: silent.join(' ') })
    this.#hasGivenUp = silent.length > 0
    this.#waitsUntilMs = 0
    this.#warmUp.isWarm = true
    this.#warmUp.isBlind = false
    return false
  }
}
