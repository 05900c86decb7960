/*
 * Moves several slots into this set together (../slot-mover.ts has the overview). Each move costs
 * log entries in both sets and a new epoch of the routing table, which is too much to pay for each
 * of thousands of small slots. A batch shares one seal and one `imported` step. Its phases are:
 *
 * 1. `copying`: each slot with sessions is pre-copied by its own `SlotArrival`, in passes, until a
 *    pass finds little to copy or `passesMax` is reached.
 * 2. `sealing`: the old set is asked to freeze the slots. From now on their users wait.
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
import type { SetCall } from '../../leader/set-calls.ts'
import { writeCommand } from '../../state/commands.ts'
import { type ArrivalPorts, lagMessages, pauseMs, SlotArrival } from '../slot-arrival.ts'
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
}

export interface BatchPorts extends ArrivalPorts {
  /**
   * Reserves a seal permit. Permits are limited, because a sealed batch blocks its users.
   * @returns false if the batch must not be sealed yet.
   */
  reserveSeal(batch: SlotBatch): boolean
}

const passesMax = 8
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
  /** When the old set confirmed the seal, or undefined if it has not yet. */
  sealedAtMs: number | undefined
  readonly #ports: BatchPorts
  readonly #arrivals = new Map<number, SlotArrival>()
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
   * @param slots the slots to move. A slot of unknown size gets its own `SlotArrival`.
   */
  constructor(origin: BatchOrigin, slots: readonly BatchedSlot[], ports: BatchPorts) {
    this.origin = origin
    this.slots = new Set(slots.map(({ slot }) => slot))
    this.#ports = ports
    // Skip the pre-copy if an earlier leader already had slots sealed: their users are waiting.
    const isSealed = slots.some(({ isSealed }) => isSealed)
    if (origin.lost) this.#phase = 'finishing'
    else this.#phase = isSealed ? 'sealing' : 'copying'
    for (const { slot, isPlain, sizeBytes } of slots) {
      if (isPlain) this.#unread.add(slot)
      else this.#addArrival(slot, sizeBytes)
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
    if (this.slots.size === 0) this.#ports.parts.calls.cancel(this.#call)
  }

  #addArrival(slot: number, sizeBytes?: number): SlotArrival {
    const { move, setId, lost } = this.origin
    const source = { setId, lost, share: batchShare(sizeBytes) }
    const arrival = new SlotArrival({ slot, move }, source, this.#ports, this.#advance)
    this.#arrivals.set(slot, arrival)
    return arrival
  }

  readonly #advance = (): void => {
    const isPaused = this.#ports.parts.env.nowMs() < this.#pausedUntilMs
    if (this.#call !== undefined || isPaused || this.slots.size === 0) return
    if (this.#phase === 'copying') this.#endPass()
    else if (this.#phase === 'sealing') this.#seal()
    else if (this.#phase !== 'finishing') return
    else if (this.#unread.size > 0) this.#readPlain()
    else if (this.#allAre('complete')) this.#finish()
  }

  #allAre(stage: SlotArrival['stage']): boolean {
    return [...this.#arrivals.values()].every(arrival => arrival.stage === stage)
  }

  /**
   * Once the current pass of every arriving slot is on disk, either requests the seal or starts
   * another pass.
   */
  #endPass(): void {
    if (!this.#allAre('copied')) return
    const arrivals = [...this.#arrivals.values()]
    const copied = arrivals.reduce((sum, arrival) => sum + arrival.copied, 0)
    const isCaughtUp = copied <= lagMessages || this.#passes + 1 >= passesMax
    if (isCaughtUp && !this.#ports.reserveSeal(this)) {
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
    this.#ask('seal', [...this.slots], () => {
      this.#phase = 'finishing'
      this.sealedAtMs = this.#ports.parts.env.nowMs()
      for (const arrival of [...this.#arrivals.values()]) arrival.copyRest()
      this.#advance()
    })
  }

  /** Reads and imports plain slots. A slot that has gained a session gets a `SlotArrival`. */
  #readPlain(): void {
    this.#ask('plain', [...this.#unread].slice(0, plainSlotsMax), ({ slots = [], rows }) => {
      const read = slots.filter(({ slot }) => this.#unread.has(slot))
      const plain = read.flatMap(({ slot, isPlain }) => (isPlain ? slot : []))
      if (!this.#importPlain(plain, rows)) return
      const added = read.flatMap(({ slot, isPlain }) => (isPlain ? [] : this.#addArrival(slot)))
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
    const writer = this.#ports.proposals.open()
    if (writer === undefined) return false
    writeCommand(writer, 'importSlots', { move: this.origin.move, rows })
    this.#ports.proposals.own(result => {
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
    const isProposed = proposeStep(this.#ports, { ...step, epoch: 0 }, result => {
      if (!isDone(result)) {
        this.#phase = 'finishing'
        this.#pause()
      }
      this.#ports.replan()
    })
    if (isProposed) this.#phase = 'imported'
    else this.#pause()
  }

  /**
   * Sends SLOT_READ to the old set.
   * @param onSealed called only with a response from a replica on which all these slots are sealed.
   */
  #ask(part: 'seal' | 'plain', slots: number[], onSealed: (answer: Answer) => void): void {
    const { calls } = this.#ports.parts
    const { setId, move } = this.origin
    const request = batchRead(part, slots, move)
    this.#call = calls.send(setId, 'SLOT_READ', request, { slot: request.slot }, (result, call) => {
      this.#call = undefined
      if (typeof result !== 'string' && result.sealed) return onSealed(result)
      if (typeof result !== 'string' && part === 'plain') calls.avoid(call)
      this.#pause()
    })
    if (this.#call === undefined) this.#pause()
  }

  #pause(): void {
    this.#pausedUntilMs = this.#ports.parts.env.nowMs() + pauseMs
  }
}

/** A slot of a batch. Until the slot has been measured, only its number is known. */
export type BatchedSlot = Pick<MeasuredSlot, 'slot'> & Partial<MeasuredSlot>
