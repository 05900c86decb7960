import { restMs } from '#base/collections/tick-list.ts'
import { backoffMs } from '#base/retry/backoff.ts'
import { type EndpointId, isFrom } from '#protocol/endpoint.ts'
import type { Packet } from '#protocol/packets/packet.ts'
import type { SetMark } from '#protocol/witnesses/set-marks.ts'
import { isCommandError } from '../../state/commands/command.ts'
import { type CommandOf, writeCommand } from '../../state/commands.ts'
import type { SharedPorts } from '../shared-ports.ts'
import type { BranchStart } from '../sync/branch-start.ts'
import { ArbiterWitness, markReportMs } from './arbiter-witness.ts'
import type { WarmUp } from './warm-up.ts'

/** The pauses before a witness is asked again. While the leader waits, they do not grow. */
const firstPauseMs = 50
const pauseMaxMs = 1_000

/** The state of the question to another set. */
interface Question {
  hasAnswer: boolean
  failures: number
  /** The time of the next request; infinite while a request is in flight. */
  dueAtMs: number
}

/**
 * Stops a set that has gone back in time (ADR 320). In each term the leader asks its *witnesses*,
 * the arbiters and the other sets, for the marks that they have of its log. If the log lacks one,
 * all replicas have lost committed entries, and the leader fences the set permanently.
 */
export class Fence {
  /**
   * A leader that is not `open` refuses requests and does no background work.
   * - `waiting`: it is the first one after a start, and a witness has not answered yet. Or it has
   *   a proof that is not committed, and may only be deposed.
   * - `fenced`: the log has a proof.
   */
  state: 'open' | 'waiting' | 'fenced' = 'open'
  readonly #ports: SharedPorts
  readonly #branchStart: BranchStart
  readonly #warmUp: WarmUp
  readonly #arbiters: () => readonly EndpointId[]
  #ofArbiters: ArbiterWitness
  readonly #questions = new Map<string, Question>()
  /** Witness → its proof, until that is proposed. */
  readonly #proofs = new Map<string, CommandOf<'fence'>>()
  #isLeading = false
  #hasProof = false
  #isReported = false
  /** The wait of this leader has ended without the answers of all witnesses. */
  #hasGivenUp = false
  #isProposingCheck = false
  /** The end of the wait for the witnesses; 0 if the leader does not wait. */
  #waitsUntilMs = 0

  constructor(
    ports: SharedPorts,
    { branchStart, warmUp }: { readonly branchStart: BranchStart; readonly warmUp: WarmUp },
    arbiters: () => readonly EndpointId[]
  ) {
    this.#ports = ports
    this.#branchStart = branchStart
    this.#warmUp = warmUp
    this.#arbiters = arbiters
    this.#ofArbiters = new ArbiterWitness(ports.parts, arbiters)
    branchStart.onBegun = () => this.tick(ports.parts.env.nowMs())
  }

  onLeadership(leading: boolean): void {
    const { parts, limits } = this.#ports
    this.#isLeading = leading
    this.#hasProof = false
    this.#isReported = false
    this.#hasGivenUp = false
    this.#questions.clear()
    this.#proofs.clear()
    this.#ofArbiters = new ArbiterWitness(parts, this.#arbiters)
    const waits = leading && !this.#warmUp.isWarm
    this.#waitsUntilMs = waits ? parts.env.nowMs() + limits.witnessWaitMs : 0
    this.#update()
  }

  onTable(): void {
    this.#update()
  }

  /** A link to a router of another set has opened: that set is asked without a pause. */
  onContact(setId: string): void {
    const question = this.#questions.get(setId)
    if (question === undefined || question.dueAtMs === Number.POSITIVE_INFINITY) return
    question.dueAtMs = 0
    this.tick(this.#ports.parts.env.nowMs())
  }

  /** Advances the check of the set. The router calls this method in each `state`. */
  tick(nowMs: number): number {
    this.#update()
    if (!this.#branchStart.isWitnessed) return restMs
    this.#proposeProofs()
    this.#proposeCheck()
    for (const setId of this.#otherSets()) this.#ask(setId, nowMs)
    this.#ofArbiters.ask(this.mark(), this.state === 'waiting' ? firstPauseMs : markReportMs)
    return this.state === 'waiting' ? 0 : restMs
  }

  /** Reports the newest mark to the arbiters at once, because the process is about to stop. */
  leave(): void {
    if (this.#branchStart.isWitnessed) this.#ofArbiters.ask(this.mark(), 0)
  }

  /**
   * The mark for the witnesses. A set that may be outdated gives none: its newer disks, if they are
   * put back, lack the present branch.
   */
  mark(): SetMark | undefined {
    const { machine, rows, replica } = this.#ports.parts
    // A deposed leader may have applied entries of the next term, which are not in its branch.
    const isOwn = this.#branchStart.isWitnessed && replica.leading()
    if (this.state !== 'open' || !isOwn) return undefined
    return machine.history.mark(rows, machine.index)
  }

  /**
   * Whether the channel to a set may carry items. That set must have answered in this term, so that
   * its copies never mix the messages of two histories.
   */
  maySendTo(setId: string): boolean {
    if (this.state !== 'open') return false
    if (this.#questions.get(setId)?.hasAnswer) return true
    return !this.#otherSets().includes(setId)
  }

  /** Whether the set has served since a start, and the arbiters have not confirmed its log. */
  get mayBeOutdated(): boolean {
    const { machine, rows } = this.#ports.parts
    if (this.#ofArbiters.hasAnswered) return false
    return this.#hasGivenUp || machine.history.isUnchecked(rows)
  }

  /** Takes WITNESS_OK of an arbiter. Each answer is checked, not only the first one of a term. */
  onArbiterAnswer(from: EndpointId, answer: Packet<'WITNESS_OK'>): void {
    if (!isFrom(from, 'arbiter') || !this.#branchStart.isWitnessed) return
    this.#ofArbiters.onAnswer(from, answer)
    this.#check('', answer.payload.marks)
  }

  /** Fences the set, because another one has applied items that its outbox lacks. */
  onLostItems(witness: string): void {
    this.#addProof({ witness, lost: undefined })
  }

  #otherSets(): string[] {
    const { env, setId } = this.#ports.parts
    const { sets = [] } = env.table().table ?? {}
    return sets.filter(({ id, state }) => id !== setId && state !== 'lost').map(({ id }) => id)
  }

  #ask(setId: string, nowMs: number): void {
    const question = this.#questions.get(setId) ?? { hasAnswer: false, failures: 0, dueAtMs: 0 }
    this.#questions.set(setId, question)
    if (question.hasAnswer || nowMs < question.dueAtMs) return
    const { env, calls } = this.#ports.parts
    const pause = (): void => {
      const failures = this.state === 'waiting' ? 0 : question.failures++
      question.dueAtMs = env.nowMs() + backoffMs(failures, firstPauseMs, pauseMaxMs)
    }
    question.dueAtMs = Number.POSITIVE_INFINITY
    const call = calls.send(setId, 'WITNESS', { mark: undefined }, {}, result => {
      if (result === 'failed') pause()
      else if (result === 'redirected') {
        question.dueAtMs = 0
        this.#ask(setId, env.nowMs())
      } else {
        question.hasAnswer = true
        this.#check(setId, result.marks)
      }
    })
    if (call === undefined) pause()
  }

  #check(witness: string, marks: readonly SetMark[]): void {
    const { machine, rows } = this.#ports.parts
    const lacking = marks.filter(mark => machine.branches.lacks(rows, mark, machine.index))
    const lost = lacking.sort((a, b) => b.index - a.index)[0]
    if (lost !== undefined) this.#addProof({ witness, lost })
    else this.#update()
  }

  #addProof(proof: CommandOf<'fence'>): void {
    this.#hasProof = true
    this.#proofs.set(proof.witness, proof)
    this.#update()
    this.#proposeProofs()
  }

  #proposeProofs(): void {
    const { proposals } = this.#ports
    for (const [witness, proof] of this.#proofs) {
      const writer = proposals.open()
      if (writer === undefined) return
      this.#proofs.delete(witness)
      writeCommand(writer, 'fence', proof)
      // A new term clears the proofs after it has failed the commands of the previous one.
      const term = this.#ofArbiters
      proposals.own(result => {
        if (isCommandError(result) && term === this.#ofArbiters) this.#proofs.set(witness, proof)
        this.#update()
      })
    }
  }

  /** Logs whether the set serves unchecked, so that a further start does not hide this one. */
  #proposeCheck(): void {
    if (this.state !== 'open' || this.#isProposingCheck) return
    const { proposals, parts } = this.#ports
    const wasUnchecked = parts.machine.history.isUnchecked(parts.rows)
    const isUnchecked = (wasUnchecked || this.#hasGivenUp) && this.#silent().length > 0
    if (!isUnchecked) this.#hasGivenUp = false
    const writer = isUnchecked === wasUnchecked ? undefined : proposals.open()
    if (writer === undefined) return
    this.#isProposingCheck = true
    writeCommand(writer, 'setUnchecked', { isUnchecked })
    proposals.own(() => {
      this.#isProposingCheck = false
    })
  }

  /** The witnesses that have not answered in this term. */
  #silent(): string[] {
    const sets = this.#otherSets().filter(id => !this.#questions.get(id)?.hasAnswer)
    return this.#ofArbiters.hasAnswered ? sets : [...sets, 'arbiters']
  }

  #update(): void {
    const { env, machine, rows, setId } = this.#ports.parts
    const facts = this.#isLeading ? machine.history.fence(rows) : undefined
    if (facts !== undefined && !this.#isReported) {
      this.#isReported = true
      env.log.error('set_fenced', { setId, ...facts })
    }
    if (facts !== undefined) this.state = 'fenced'
    else this.state = this.#hasProof || this.#isWaiting() ? 'waiting' : 'open'
  }

  #isWaiting(): boolean {
    if (this.#waitsUntilMs === 0) return false
    const { env, setId } = this.#ports.parts
    // A replica with an empty folder learns its witnesses from the first table.
    if (env.table().table === undefined) {
      this.#waitsUntilMs = env.nowMs() + this.#ports.limits.witnessWaitMs
      return false
    }
    const silent = this.#silent()
    if (silent.length > 0 && env.nowMs() < this.#waitsUntilMs) return true
    const hasWaited = this.state === 'waiting' && silent.length > 0
    if (hasWaited) env.log.warn('set_serves_unchecked', { setId, silent: silent.join(' ') })
    this.#hasGivenUp = silent.length > 0
    this.#waitsUntilMs = 0
    this.#warmUp.isWarm = true
    return false
  }
}
