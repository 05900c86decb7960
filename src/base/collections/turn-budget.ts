/*
 * One time budget for the background work of a process, so that it yields to messages. A message
 * needs several turns of the event loop on several nodes, and waits for every long one.
 *
 * Work that can be cut into steps is queued, and runs at the end of a turn, after its packets were
 * written. Work that belongs inside a role's tick or flush is measured there, and leaves less time
 * for the queue.
 *
 * Invariants:
 * - A turn in which the queue runs makes at least one step, so no work starves.
 * - The queue's share of a busy process does not depend on the length of its turns.
 */

import { Queue } from './queue.ts'

const workKinds = [
  'checkpoint',
  'reads',
  'receipts',
  'scrub',
  'search',
  'statistics',
  'sweep',
  'tick'
] as const
export type WorkKind = (typeof workKinds)[number]

/** The budget, as seen by those who have work. */
export interface Background {
  /** Whether this turn has no time left, so that work which can wait should wait. */
  readonly isSpent: boolean
  /** Calls `work` now, and deducts its time from this turn's budget. */
  measure<T>(kind: WorkKind, work: () => T): T
  /** Calls `step` until it returns false. A step should take about 0.1 ms. */
  run(kind: WorkKind, step: () => boolean): void
  /** Ends the rests until the queue is empty, because a request waits for queued work. */
  hurry(): void
}

/** No budget: all work is done immediately. For programs without messages to yield to. */
export const atOnce: Background = {
  isSpent: false,
  measure: (_, work) => work(),
  run(_, step) {
    while (step());
  },
  hurry() {}
}

/** The budget of a turn in a process that is not busy. */
const sliceMs = 0.5
/** The time between two slices, which spreads the work. */
const restMs = 3
/** In a busy process, a slice is this share of the time that other work took since the last one. */
const busyShare = 0.5
/** A turn that takes at least this long is reported. */
const longTurnMs = 5

export interface LongTurn {
  /** The work that took most of the turn. `requests` is all work that was not measured. */
  readonly cause: WorkKind | 'requests'
  readonly startMs: number
  readonly endMs: number
}

export interface TurnBudgetPorts {
  /** A clock that advances during a call. */
  nowMs(): number
  /** Asks for a turn after `delayMs`. */
  requestTurn(delayMs: number): void
  onLongTurn(turn: LongTurn): void
}

/** The budget of an event loop, whose owner calls `begin` and `end` for each turn. */
export class TurnBudget implements Background {
  readonly #ports: TurnBudgetPorts
  readonly #jobs = new Queue<{ readonly kind: WorkKind; readonly step: () => boolean }>()
  #isHurried = false
  #restsUntilMs = 0
  /** The time that turns have taken since the last slice, while jobs were waiting. */
  #busyMs = 0
  #startMs = 0
  /** The measured time of this turn, in all and for each of `workKinds`. */
  #spentMs = 0
  readonly #spentByKindMs = new Float64Array(workKinds.length)

  constructor(ports: TurnBudgetPorts) {
    this.#ports = ports
  }

  get isSpent(): boolean {
    return this.#spentMs >= sliceMs
  }

  measure<T>(kind: WorkKind, work: () => T): T {
    // The work may measure parts of itself, which must not count twice.
    const baseMs = this.#ports.nowMs() - this.#spentMs
    const result = work()
    const ownMs = this.#ports.nowMs() - this.#spentMs - baseMs
    this.#spentMs += ownMs
    this.#spentByKindMs[workKinds.indexOf(kind)]! += ownMs
    return result
  }

  run(kind: WorkKind, step: () => boolean): void {
    this.#jobs.push({ kind, step })
    this.#ports.requestTurn(0)
  }

  hurry(): void {
    if (this.#jobs.size === 0 || this.#isHurried) return
    this.#isHurried = true
    this.#ports.requestTurn(0)
  }

  begin(): void {
    this.#startMs = this.#ports.nowMs()
    if (this.#spentMs === 0) return
    this.#spentMs = 0
    this.#spentByKindMs.fill(0)
  }

  /** Gives the rest of the budget to the queue. Throws what a step throws, and drops that job. */
  end(): void {
    try {
      if (this.#jobs.size > 0) this.#runSlice()
    } finally {
      const endMs = this.#ports.nowMs()
      if (this.#jobs.size === 0) this.#isHurried = false
      else this.#ports.requestTurn(this.#isHurried ? 0 : Math.max(this.#restsUntilMs - endMs, 0))
      if (endMs - this.#startMs >= longTurnMs) this.#report(endMs)
    }
  }

  #runSlice(): void {
    const { nowMs } = this.#ports
    const startMs = nowMs()
    this.#busyMs += startMs - this.#startMs
    if (startMs < this.#restsUntilMs && !this.#isHurried) return
    const untilMs = startMs + Math.max(sliceMs - this.#spentMs, busyShare * this.#busyMs)
    this.#busyMs = 0
    do {
      const job = this.#jobs.shift()!
      if (this.measure(job.kind, job.step)) this.#jobs.push(job)
    } while (this.#jobs.size > 0 && nowMs() < untilMs)
    this.#restsUntilMs = nowMs() + restMs
  }

  #report(endMs: number): void {
    const mostMs = Math.max(...this.#spentByKindMs)
    const isMeasured = mostMs > endMs - this.#startMs - this.#spentMs
    const cause = isMeasured ? workKinds[this.#spentByKindMs.indexOf(mostMs)]! : 'requests'
    this.#ports.onLongTurn({ cause, startMs: this.#startMs, endMs })
  }
}
