/*
 * Moves several slots into this set together (../slot-mover.ts has the overview). Each move costs
 * log entries in both sets and a new epoch of the routing table, which is too much to pay for each
 * of thousands of small slots. A batch shares one seal and one `imported` step. Its phases are:
 *
 * 1. Each slot with sessions is pre-copied by its own `Arrival`, in passes, until a
 *    pass finds little to copy or `passesMax` is reached.
 * 2. The old set is asked to freeze the slots. From now on their users wait. It refuses
 *    if much has changed since the last pass, and the batch then returns to phase 1.
 * 3. The arrivals copy the rest. *Plain* slots, which have no sessions, are read now,
 *    many in one request.
 * 4. `imported` is proposed. `SlotMover` reports it to the arbiters.
 *
 * Invariants:
 * - In the log, `imported` comes after all the data of the batch's slots.
 * - A batch exists only in memory. The log and the table track single slots, so a slot may leave
 *   its batch at any time, and the next leader may form other batches.
 */

import { batchShare } from '@ringset/protocol/packets'
import type { Job, Steps, Wait } from '#kernel/leader/tasks.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { progressOf } from '#kernel/state/moves/arrival-progress.ts'
import { type Arrival, pauseMs } from '../arrival/arrival.ts'
import { ScannedArrival } from '../arrival/scanned-arrival.ts'
import { StreamedArrival } from '../arrival/streamed-arrival.ts'
import { type Answer, type MoveTerm, readSlot, type SlotRead, until } from '../move-term.ts'
import { commitStep, isDone } from '../step-proposal.ts'

/** A slot as its old set has measured it: see `SlotContents`. */
export type MeasuredSlot = NonNullable<Answer['slots']>[number]

/** The move and the source set that a batch's slots have in common. */
export interface BatchOrigin {
  readonly move: number
  readonly setId: string
  /** Whether the set is lost. One replica then serves its remaining data, which is frozen. */
  readonly lost: boolean
  /** Whether an earlier leader has begun to import the slots. */
  readonly isResumed: boolean
}

export interface BatchTerm extends MoveTerm {
  /**
   * Reserves a seal permit. Permits are limited, because a sealed batch blocks its users.
   * @returns false if the batch must not be sealed yet.
   */
  reserveSeal(batch: SlotBatch): boolean
  releaseSeal(batch: SlotBatch): void
}

/** Maximum plain slots per request. Their rows fill about one page. */
const plainSlotsMax = 1_024

/** Builds a SLOT_READ for whole slots. A single slot omits `slots`. */
export function batchRead(
  part: 'seal' | 'sizes' | 'plain',
  slots: readonly number[],
  move: number
): SlotRead {
  const request = { slot: slots[0]!, epoch: move, part, after: '', ranges: [] }
  return slots.length === 1 ? request : { ...request, slots: [...slots] }
}

/** Slots that arrive together, on the leader of their new set. */
export class SlotBatch {
  readonly origin: BatchOrigin
  /** The slots still arriving in this batch. Their logged state must be `importing`. */
  readonly slots: Set<number>
  /** When the seal was requested, or undefined if the old set has not confirmed it yet. */
  sealedAtMs: number | undefined
  readonly #term: BatchTerm
  readonly #arrivals = new Map<number, Arrival>()
  /** The plain slots whose rows have not been proposed yet. */
  readonly #unread = new Set<number>()
  /** Whether an earlier leader already had slots sealed. */
  readonly #wasSealed: boolean
  #job: Job | undefined
  #passes = 0
  /** Set while the job waits for the arrivals. */
  #resume: (() => void) | undefined

  /**
   * Prepares a batch. The first `update` begins it.
   * @param slots the slots to move. A slot of unknown size gets its own `Arrival`.
   */
  constructor(term: BatchTerm, origin: BatchOrigin, slots: readonly BatchedSlot[]) {
    this.origin = origin
    this.slots = new Set(slots.map(({ slot }) => slot))
    this.#term = term
    this.#wasSealed = slots.some(({ isSealed }) => isSealed)
    const { env, rows } = term
    const mayStream = term.limits.movedChanges > 0
    for (const { slot, isPlain, isSealed, sizeBytes } of slots) {
      // Only the write log can say which of the rows that have arrived were deleted since.
      const progress = origin.isResumed ? progressOf(rows, slot, origin.move) : undefined
      if (isSealed && progress?.servedAtMs) {
        const sinceMs = env.nowMs() - Math.max(env.wallMs() - progress.servedAtMs, 0)
        this.sealedAtMs = Math.min(this.sealedAtMs ?? sinceMs, sinceMs)
      }
      if (isPlain && progress === undefined) this.#unread.add(slot)
      else this.#addArrival(slot, !origin.lost && (mayStream || progress !== undefined), sizeBytes)
    }
  }

  /** Continues without the slots that are complete, or whose move is over. */
  update(isArriving: (slot: number) => boolean): void {
    for (const slot of this.slots) {
      if (isArriving(slot)) continue
      this.slots.delete(slot)
      this.#unread.delete(slot)
      this.#arrivals.get(slot)?.cancel()
      this.#arrivals.delete(slot)
    }
    if (this.slots.size === 0) this.#job?.cancel()
    else this.#job ??= this.#term.tasks.start(this.#run())
    this.#wake()
  }

  #addArrival(slot: number, isStreamed: boolean, sizeBytes?: number): Arrival {
    const { move, setId, lost } = this.origin
    const source = { setId, lost, share: batchShare(sizeBytes) }
    const Kind = isStreamed ? StreamedArrival : ScannedArrival
    const arrival = new Kind(this.#term, { slot, move }, source, this.#wake)
    this.#arrivals.set(slot, arrival)
    return arrival
  }

  /**
   * Waits until a pass ends or a slot is removed. A `Signal` would continue too late for `imported`
   * to share a log entry with the last import, which would prolong the seal.
   */
  readonly #nextChange: Wait = resume => {
    this.#resume = resume
  }

  readonly #wake = (): void => {
    const resume = this.#resume
    this.#resume = undefined
    resume?.()
  }

  #isCopying(): boolean {
    return this.#arrivals.values().some(({ isCopying }) => isCopying)
  }

  *#run(): Steps {
    if (!this.origin.lost) {
      // Skip the pre-copy of slots that are already sealed: their users are waiting.
      if (!this.#wasSealed) yield* this.#preCopy()
      while (!(yield* this.#seal())) {
        this.#term.releaseSeal(this)
        yield* this.#preCopy()
      }
    }
    for (const arrival of this.#arrivals.values()) arrival.copyRest()
    while (!(yield* this.#finish())) yield pauseMs
  }

  /** Runs passes until the slots may be sealed. */
  *#preCopy(): Steps {
    for (;;) {
      for (const arrival of this.#arrivals.values()) arrival.copy()
      while (this.#isCopying()) yield this.#nextChange
      this.#passes++
      const arrivals = [...this.#arrivals.values()]
      const lag = arrivals.reduce((sum, arrival) => sum + arrival.lag, 0)
      if (lag > 1 && arrivals.every(({ passesMax }) => this.#passes < passesMax)) continue
      if (this.#term.reserveSeal(this)) return
      // What changes during this wait needs another pass.
      yield* until(this.#term, () => this.#term.reserveSeal(this))
    }
  }

  /** @returns false if the old set has refused, because much has changed since the last pass. */
  *#seal(): Steps<boolean> {
    for (; ; yield pauseMs) {
      const askedAtMs = this.#term.env.nowMs()
      const cursors = [...this.#arrivals].flatMap(([slot, { cursor }]) =>
        cursor ? { slot, cursor } : []
      )
      const request = batchRead('seal', [...this.slots], this.origin.move)
      if (cursors.length > 0) request.cursors = cursors
      const answer = yield* readSlot(this.#term, this.origin.setId, request)
      if (answer?.sealed) this.sealedAtMs ??= askedAtMs
      if (answer !== undefined && (answer.sealed || cursors.length > 0)) return answer.sealed
    }
  }

  /**
   * Proposes `imported` after the remaining data, without waiting for the imports to commit. This
   * is safe because a command is logged only together with all earlier commands that have not
   * failed yet, and a failed import makes its slot incomplete again.
   * @returns false after a failure.
   */
  *#finish(): Steps<boolean> {
    while (this.#unread.size > 0 || this.#isCopying()) {
      if (this.#unread.size === 0) yield this.#nextChange
      else if (!(yield* this.#copyPlain())) return false
    }
    const step = { step: 'imported', slots: [...this.slots], move: this.origin.move } as const
    const isImported = yield* commitStep(this.#term, { ...step, epoch: 0 })
    this.#term.replan()
    return isImported
  }

  /**
   * Reads some plain slots, and proposes their rows. A slot that has gained a session gets an
   * `Arrival`.
   * @returns false after a failure.
   */
  *#copyPlain(): Steps<boolean> {
    const { move, setId } = this.origin
    const request = batchRead('plain', [...this.#unread].slice(0, plainSlotsMax), move)
    const answer = yield* readSlot(this.#term, setId, request, true)
    if (answer === undefined) return false
    const { slots = [], rows } = answer
    const read = slots.filter(({ slot }) => this.#unread.has(slot))
    const isProposed =
      rows.length === 0 ||
      this.#term.proposals.propose(slotCommands.importSlots, { move, rows }, result => {
        if (isDone(result)) return
        for (const { slot, isPlain } of read) {
          if (isPlain && this.slots.has(slot)) this.#unread.add(slot)
        }
      })
    if (!isProposed) return false
    for (const { slot, isPlain } of read) {
      this.#unread.delete(slot)
      if (!isPlain) this.#addArrival(slot, false).copyRest()
    }
    return true
  }
}

/** A slot of a batch. Until the slot has been measured, only its number is known. */
export type BatchedSlot = Pick<MeasuredSlot, 'slot'> & Partial<MeasuredSlot>
