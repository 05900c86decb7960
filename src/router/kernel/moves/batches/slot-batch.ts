/*
 * Moves several slots into this set together (../slot-mover.ts has the overview). Each move costs
 * log entries in both sets and a new epoch of the routing table, which is too much to pay for each
 * of thousands of small slots. A batch shares one seal and one `imported` step. Its phases are:
 *
 * 1. `copying`: each slot with sessions is pre-copied by its own `Arrival`, in passes, until a
 *    pass finds little to copy or `passesMax` is reached.
 * 2. `sealing`: the old set is asked to freeze the slots. From now on their users wait. It refuses
 *    if much has changed since the last pass, and the batch then returns to `copying`.
 * 3. `finishing`: the arrivals copy the rest. *Plain* slots, which have no sessions, are read now,
 *    many in one request.
 * 4. `imported`: that step is proposed. `SlotMover` reports it to the arbiters.
 *
 * Invariants:
 * - In the log, `imported` comes after all the data of the batch's slots.
 * - A batch exists only in memory. The log and the table track single slots, so a slot may leave
 *   its batch at any time, and the next leader may form other batches.
 */

import { assert } from '@ringset/base/errors.ts'
import type { PayloadOf } from '@ringset/protocol/packets/kinds.ts'
import { batchShare } from '@ringset/protocol/work/batch-sizes.ts'
import type { SetCall } from '#kernel/leader/set-calls.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import { progressOf } from '#kernel/state/moves/arrival-progress.ts'
import { type Arrival, type ArrivalPorts, pauseMs } from '../arrival/arrival.ts'
import { ScannedArrival } from '../arrival/scanned-arrival.ts'
import { StreamedArrival } from '../arrival/streamed-arrival.ts'
import { isDone, proposeStep } from '../step-proposal.ts'

type Answer = PayloadOf<'SLOT_READ_OK'>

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

export interface BatchPorts extends ArrivalPorts {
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
): PayloadOf<'SLOT_READ'> {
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
  readonly #term: BatchPorts
  readonly #arrivals = new Map<number, Arrival>()
  /** The plain slots whose rows have not been proposed yet. */
  readonly #unread = new Set<number>()
  #phase: 'copying' | 'sealing' | 'finishing' | 'imported'
  #call: SetCall | undefined
  #passes = 0
  /** Whether the seal has been postponed since the last pass, because other batches were sealed. */
  #waited = false
  #pausedUntilMs = 0

  /**
   * Begins a batch.
   * @param slots the slots to move. A slot of unknown size gets its own `Arrival`.
   */
  constructor(origin: BatchOrigin, slots: readonly BatchedSlot[], term: BatchPorts) {
    this.origin = origin
    this.slots = new Set(slots.map(({ slot }) => slot))
    this.#term = term
    // Skip the pre-copy if an earlier leader already had slots sealed: their users are waiting.
    const isSealed = slots.some(({ isSealed }) => isSealed)
    if (origin.lost) this.#phase = 'finishing'
    else this.#phase = isSealed ? 'sealing' : 'copying'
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

  /** Retries steps that failed, and continues after waiting. */
  tick(): void {
    if (this.#phase !== 'sealing') for (const arrival of this.#arrivals.values()) arrival.tick()
    this.#advance()
  }

  /** Ends the work on a slot, because it is complete or its move is over. */
  remove(slot: number): void {
    this.slots.delete(slot)
    this.#unread.delete(slot)
    this.#arrivals.get(slot)?.stop()
    this.#arrivals.delete(slot)
    if (this.slots.size === 0) this.#term.calls.cancel(this.#call)
  }

  #addArrival(slot: number, isStreamed: boolean, sizeBytes?: number): Arrival {
    const { move, setId, lost } = this.origin
    const source = { setId, lost, share: batchShare(sizeBytes) }
    const Kind = isStreamed ? StreamedArrival : ScannedArrival
    const arrival = new Kind({ slot, move }, source, this.#term, this.#advance)
    arrival.restart()
    this.#arrivals.set(slot, arrival)
    return arrival
  }

  readonly #advance = (): void => {
    const isPaused = this.#term.env.nowMs() < this.#pausedUntilMs
    if (this.#call !== undefined || isPaused || this.slots.size === 0) return
    if (this.#phase === 'copying') this.#endPass()
    else if (this.#phase === 'sealing') this.#seal()
    else if (this.#phase !== 'finishing') return
    else if (this.#unread.size > 0) this.#readPlain()
    else if (this.#allAre('complete')) this.#finish()
  }

  #allAre(stage: Arrival['stage']): boolean {
    return [...this.#arrivals.values()].every(arrival => arrival.stage === stage)
  }

  /**
   * Once the current pass of every arriving slot is on disk, either requests the seal or starts
   * another pass.
   */
  #endPass(): void {
    if (!this.#allAre('copied')) return
    const arrivals = [...this.#arrivals.values()]
    const lag = arrivals.reduce((sum, arrival) => sum + arrival.lag, 0)
    const isCaughtUp = lag <= 1 || arrivals.some(({ passesMax }) => this.#passes + 1 >= passesMax)
    if (isCaughtUp && !this.#term.reserveSeal(this)) {
      this.#waited = arrivals.length > 0
      return
    }
    const seals = isCaughtUp && !this.#waited
    this.#passes++
    this.#waited = false
    if (seals) {
      this.#phase = 'sealing'
      this.#seal()
    } else for (const arrival of arrivals) arrival.copyAgain()
  }

  #seal(): void {
    const askedAtMs = this.#term.env.nowMs()
    const cursors = [...this.#arrivals].flatMap(([slot, { cursor }]) =>
      cursor ? { slot, cursor } : []
    )
    const request = batchRead('seal', [...this.slots], this.origin.move)
    this.#ask(cursors.length > 0 ? { ...request, cursors } : request, ({ sealed }) => {
      if (sealed) {
        this.#phase = 'finishing'
        this.sealedAtMs ??= askedAtMs
        for (const arrival of [...this.#arrivals.values()]) arrival.copyRest()
        this.#advance()
      } else if (cursors.length > 0) {
        this.#phase = 'copying'
        this.#term.releaseSeal(this)
        for (const arrival of [...this.#arrivals.values()]) arrival.copyAgain()
      } else this.#pause()
    })
  }

  /** Reads and imports plain slots. A slot that has gained a session gets an `Arrival`. */
  #readPlain(): void {
    const request = batchRead('plain', [...this.#unread].slice(0, plainSlotsMax), this.origin.move)
    this.#ask(request, ({ sealed, slots = [], rows }, call) => {
      if (!sealed) {
        this.#term.calls.avoid(call)
        this.#pause()
        return
      }
      const read = slots.filter(({ slot }) => this.#unread.has(slot))
      const plain = read.flatMap(({ slot, isPlain }) => (isPlain ? slot : []))
      if (!this.#importPlain(plain, rows)) return
      const added = read.flatMap(({ slot, isPlain }) =>
        isPlain ? [] : this.#addArrival(slot, false)
      )
      for (const { slot } of read) this.#unread.delete(slot)
      for (const arrival of added) arrival.copyRest()
      this.#advance()
    })
  }

  /**
   * Proposes a command that imports the plain slots' rows.
   * @returns false if the log has no room.
   */
  #importPlain(slots: readonly number[], rows: Answer['rows']): boolean {
    if (rows.length === 0) return true
    const writer = this.#term.proposals.open()
    if (writer === undefined) return false
    slotCommands.importSlots.write(writer, { move: this.origin.move, rows })
    this.#term.proposals.own(result => {
      if (isDone(result)) return
      for (const slot of slots) if (this.slots.has(slot)) this.#unread.add(slot)
      this.#pause()
    })
    return true
  }

  /**
   * Proposes `imported` without waiting for the imports to commit. This is safe because a command
   * is logged only together with all earlier commands that have not failed yet, and a failed import
   * makes its slot incomplete again.
   */
  #finish(): void {
    assert(this.origin.lost || this.sealedAtMs !== undefined, 'a batch is imported after its seal')
    const step = { step: 'imported', slots: [...this.slots], move: this.origin.move } as const
    const isProposed = proposeStep(this.#term, { ...step, epoch: 0 }, result => {
      if (!isDone(result)) {
        this.#phase = 'finishing'
        this.#pause()
      }
      this.#term.replan()
    })
    if (isProposed) this.#phase = 'imported'
    else this.#pause()
  }

  /** Sends SLOT_READ to the old set. After a failure, `tick` retries. */
  #ask(request: PayloadOf<'SLOT_READ'>, onAnswer: (answer: Answer, call: SetCall) => void): void {
    const { calls } = this.#term
    const { setId } = this.origin
    this.#call = calls.send(setId, 'SLOT_READ', request, { slot: request.slot }, (result, call) => {
      this.#call = undefined
      if (typeof result === 'string') this.#pause()
      else onAnswer(result, call)
    })
    if (this.#call === undefined) this.#pause()
  }

  #pause(): void {
    this.#pausedUntilMs = this.#term.env.nowMs() + pauseMs
  }
}

/** A slot of a batch. Until the slot has been measured, only its number is known. */
export type BatchedSlot = Pick<MeasuredSlot, 'slot'> & Partial<MeasuredSlot>
