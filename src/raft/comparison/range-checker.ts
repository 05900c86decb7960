/*
 * Tells a leader whether its peers have the same rows in a few key ranges, before its host copies
 * or deletes them. A pass (pass-leader.ts) would answer that too, but reads the whole database.
 *
 * A check is one `compare` entry, which each replica answers with a hash, as in a pass. It stores
 * nothing and reaches no verdict: a difference only makes the leader start a pass.
 *
 * Invariants:
 * - Ranges are `equal` only if a majority of the voters has the leader's rows.
 * - A voter that is down or slow is left out, so it delays one check by one timeout at most.
 */

import { backoffMs, type Clock } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import type { RaftStatus } from '../raft-api.ts'
import type { MessageOf, ReplicaId } from '../types.ts'
import type { JudgedCopy, KeyRange, RangeCheck } from './comparison-api.ts'
import { encodeCheck } from './comparison-codec.ts'
import { compareKeys, rangesAfter, rangesThrough } from './range-view.ts'
import { isMajority, union } from './verdict.ts'

export interface RangeCheckerPorts {
  readonly clock: Clock
  status(): RaftStatus
  /** Proposes a `compare` entry. Returns its index, or undefined if it was refused. */
  propose(data: Buffer): number | undefined
  /** The replicas that the last pass has outvoted. Their differing rows are reported and kept. */
  outvoted(): readonly JudgedCopy[]
  onDifference(): void
}

type Answer = MessageOf<'compareAnswer'>

interface Request {
  readonly ranges: readonly KeyRange[]
  readonly done: (result: RangeCheck) => void
}

interface Round extends Request {
  /** Set if only the rows up to this key were asked for. */
  readonly through: string | undefined
  readonly index: number
  readonly answers: Map<ReplicaId, Answer>
  readonly deadlineMs: number
}

/** The timeout doubles after each unanswered check. */
const firstTimeoutMs = 1_000
const timeoutMaxMs = 30_000

/** Runs the range checks of one term, one at a time. */
export class RangeChecker {
  readonly #ports: RangeCheckerPorts
  readonly #waiting = new Queue<Request>()
  #round: Round | undefined
  #lastIndex = 0
  #timeouts = 0
  /** The voters that are not waited for, until they answer in time again. */
  readonly #silent = new Set<ReplicaId>()

  constructor(ports: RangeCheckerPorts) {
    this.#ports = ports
  }

  /** See `ReplicaApi.checkRanges`. */
  check(ranges: readonly KeyRange[], done: Request['done']): void {
    const sorted = ranges.toSorted((a, b) => compareKeys(a.after, b.after))
    this.#waiting.push({ ranges: sorted, done })
    this.#askNext()
  }

  onAnswer(answer: Answer): void {
    if (answer.index >= this.#lastIndex) this.#silent.delete(answer.from)
    if (this.#round?.index !== answer.index) return
    this.#round.answers.set(answer.from, answer)
    this.#review(this.#round, false)
  }

  tick(nowMs: number): void {
    if (this.#round !== undefined) this.#review(this.#round, nowMs >= this.#round.deadlineMs)
  }

  #askNext(): void {
    while (this.#round === undefined && this.#waiting.size > 0) this.#ask(this.#waiting.shift()!)
  }

  #ask({ ranges, done }: Request, through?: string): void {
    const { clock, propose } = this.#ports
    const index = propose(
      encodeCheck(through === undefined ? ranges : rangesThrough(ranges, through))
    )
    const deadlineMs = clock.nowMs() + backoffMs(this.#timeouts, firstTimeoutMs, timeoutMaxMs)
    if (index === undefined) done({ outcome: 'unanswered' })
    else this.#round = { ranges, done, through, index, answers: new Map(), deadlineMs }
  }

  /** Ends the round if it has all the answers that can be expected, or has timed out. */
  #review(round: Round, isLate: boolean): void {
    const status = this.#ports.status()
    const voters = union(status.membership.voters, status.membership.outgoing)
    const missed = voters.filter(id => !round.answers.has(id))
    const isEnough =
      round.answers.has(status.id) && isMajority([...round.answers.keys()], status.membership)
    const isAwaited = (peer: RaftStatus['progress'][number]): boolean =>
      missed.includes(peer.id) && peer.reachable && !peer.quarantined && !this.#silent.has(peer.id)
    if (!isLate && (!isEnough || status.progress.some(isAwaited))) return
    this.#round = undefined
    this.#lastIndex = round.index
    this.#timeouts = isEnough ? 0 : this.#timeouts + 1
    if (isEnough && isLate) for (const id of missed) this.#silent.add(id)
    if (isEnough) this.#judge(round, status, missed)
    else round.done({ outcome: 'unanswered' })
    this.#askNext()
  }

  #judge(round: Round, { id, membership }: RaftStatus, missed: readonly ReplicaId[]): void {
    const answers = [...round.answers.values()].filter(
      ({ from }) => membership.voters.includes(from) || membership.outgoing.includes(from)
    )
    const own = round.answers.get(id)!
    // Replicas that cut the ranges at different keys have hashed different rows.
    if (answers.some(({ cut }) => cut !== own.cut)) {
      this.#ask(round, [own, ...answers].flatMap(({ cut }) => cut ?? []).sort(compareKeys)[0])
      return
    }
    const isReported = ({ from, incarnation }: Answer): boolean =>
      this.#ports.outvoted().some(copy => copy.id === from && copy.incarnation === incarnation)
    const agreeing = answers.filter(({ data }) => data.equals(own.data)).map(({ from }) => from)
    const others = answers.filter(({ from }) => !agreeing.includes(from))
    const isExplained = others.length === 0 || (!isReported(own) && others.every(isReported))
    if (isExplained && isMajority(agreeing, membership)) {
      const end = own.cut ?? round.through
      const rest = end === undefined ? [] : rangesAfter(round.ranges, end)
      round.done({ outcome: 'equal', rest, missed })
      return
    }
    this.#ports.onDifference()
    round.done({ outcome: 'differing' })
  }
}
