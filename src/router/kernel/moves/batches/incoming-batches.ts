import { getOrInsert } from '@ringset/base/collections'
import type { TableView } from '@ringset/routing-table'
import { call } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import type { MoveTerm } from '../move-term.ts'
import { firstStep } from '../next-step.ts'
import { commitStep } from '../step-proposal.ts'
import { nextBatch } from './next-batch.ts'
import {
  type BatchedSlot,
  type BatchOrigin,
  type BatchTerm,
  batchRead,
  type MeasuredSlot,
  SlotBatch
} from './slot-batch.ts'

/** The maximum number of concurrent incoming batches. The old set keeps serving the other slots. */
const batchesMax = 4
/** The maximum number of batches sealed at once. A higher limit would prolong each seal. */
const sealsMax = 2
/** The retry delay after a failed size request. */
const retryMs = 100
/** A slot that could not move is measured again after this time. */
const heldMs = 500
/** The same for other slots. One that has grown while it waited must not be copied as if small. */
const measuredMs = 10_000

/** Unbatched slots that all need the same first step, or have already taken it. */
interface Waiting extends Omit<BatchOrigin, 'isResumed'> {
  readonly step: 'import' | 'rescue' | undefined
  slots: number[]
}

/** Slot → how long its users waited in its last move into this set under this replica's lead. */
export const slotPauses = () =>
  new Map<number, { readonly slotEpoch: number; readonly sealedMs: number }>()

/** A batch and its initial slots. The batch ends when none of these slots is still arriving. */
interface Running {
  readonly batch: SlotBatch
  readonly slots: readonly number[]
}

/**
 * The scheduler of moves into this set, for one Raft term. It asks the old sets for the sizes of
 * the waiting slots, groups them with `nextBatch`, logs their first step, and runs a `SlotBatch`
 * for each group. It limits how many batches run and how many are sealed, and allows a seal only
 * while an arbiter is reachable to complete the move.
 */
export class IncomingBatches {
  readonly #term: BatchTerm
  readonly #running = new Set<Running>()
  /** The batches that are sealed, or will be. */
  readonly #sealing = new Set<SlotBatch>()
  /** The slots of each batch whose first step is being logged. */
  readonly #beginning = new Set<readonly BatchedSlot[]>()
  /** Sizes of waiting slots as reported by their old sets, and the move they apply to. */
  readonly #measured = new Map<
    number,
    MeasuredSlot & { readonly move: number; readonly atMs: number }
  >()
  /** The old sets that are being asked for sizes. */
  readonly #surveyed = new Set<string>()

  /** Starts with no batches. @param arbiterReachable whether an arbiter could complete a move. */
  constructor(term: MoveTerm, arbiterReachable: () => boolean) {
    const reserveSeal = (batch: SlotBatch): boolean => {
      if (this.#sealing.size < sealsMax && arbiterReachable()) this.#sealing.add(batch)
      return this.#sealing.has(batch)
    }
    this.#term = { ...term, reserveSeal, releaseSeal: batch => this.#sealing.delete(batch) }
  }

  /** Reconciles with the table and the log, and starts more batches. */
  update(view: TableView): void {
    for (const running of this.#running) this.#prune(view, running)
    const nowMs = this.#term.env.nowMs()
    for (const [slot, { move, isHeld, atMs }] of this.#measured) {
      const isOutdated =
        view.move(slot)?.epoch !== move || nowMs - atMs > (isHeld ? heldMs : measuredMs)
      if (isOutdated) this.#measured.delete(slot)
    }
    if (this.#hasRoom()) for (const waiting of this.#waiting(view)) this.#beginBatches(waiting)
  }

  /** The slots that are still being copied although they are sealed. */
  sealedSlots(): number[] {
    return [...this.#running].flatMap(({ batch }) =>
      batch.sealedAtMs === undefined ? [] : [...batch.slots]
    )
  }

  #hasRoom(): boolean {
    return this.#running.size + this.#beginning.size < batchesMax
  }

  #prune(view: TableView, running: Running): void {
    const { env, machine, rows } = this.#term
    const { batch, slots } = running
    const { move, setId, lost } = batch.origin
    const stateOf = (slot: number) =>
      machine.ownership.move(rows, slot) === move ? machine.ownership.state(rows, slot) : undefined
    const isCurrent = (view.set(setId)?.state === 'lost') === lost
    batch.update(
      slot => isCurrent && view.move(slot)?.epoch === move && stateOf(slot) === 'importing'
    )
    if (batch.slots.size > 0 || slots.some(slot => stateOf(slot) === 'imported')) return
    this.#running.delete(running)
    this.#sealing.delete(batch)
    const taken = slots.filter(slot => stateOf(slot) === 'owned')
    if (batch.sealedAtMs === undefined || taken.length === 0) return
    // The slots' users have waited about this long.
    const sealedMs = Math.round((env.nowMs() - batch.sealedAtMs) * 10) / 10
    env.log.info('slot_taken', { slot: taken[0]!, count: taken.length, sealedMs })
    env.metrics.observe('router_slot_sealed_ms', sealedMs)
    const pauses = this.#term.lasting(slotPauses)
    for (const slot of taken) {
      pauses.set(slot, { slotEpoch: machine.ownership.slotEpoch(rows, slot), sealedMs })
    }
  }

  /**
   * The incoming slots without a batch, grouped by origin and first step. Those that an earlier
   * leader began to import come first, because they may be sealed.
   */
  #waiting(view: TableView): Waiting[] {
    const { machine, rows, setId: ownSet } = this.#term
    const { ownership } = machine
    const isClean = ownership.count(rows, 'gone') === 0
    const busy = new Set([...this.#running].flatMap(({ batch }) => [...batch.slots]))
    for (const slots of this.#beginning) for (const { slot } of slots) busy.add(slot)
    const groups = new Map<string, Waiting>()
    for (const { slot, to, epoch: move } of view.table!.moves) {
      if (to !== ownSet || busy.has(slot) || this.#measured.get(slot)?.isHeld) continue
      const state = ownership.state(rows, slot)
      const step = firstStep(view, slot, state)
      const hasBegun = state === 'importing' && ownership.move(rows, slot) === move
      if (step === undefined && !hasBegun) continue
      // An ordinary import waits until the rows of all slots that have left are deleted.
      if (step === 'import' && !isClean) continue
      const { setId } = view.owner(slot)!
      const group = getOrInsert(groups, `${setId} ${move} ${step}`, () => {
        return { setId, move, step, lost: view.set(setId)?.state === 'lost', slots: [] }
      })
      group.slots.push(slot)
    }
    const rank = ({ step }: Waiting): number => Number(step !== undefined)
    return [...groups.values()].sort((a, b) => rank(a) - rank(b) || a.move - b.move)
  }

  /**
   * Starts batches while there is room. A lost set's slots have several sources, and are moved one
   * at a time.
   */
  #beginBatches(waiting: Waiting): void {
    while (waiting.slots.length > 0 && this.#hasRoom()) {
      const slots = waiting.lost ? [{ slot: waiting.slots[0]! }] : this.#choose(waiting)
      if (slots.length === 0) return
      const chosen = new Set(slots.map(({ slot }) => slot))
      waiting.slots = waiting.slots.filter(slot => !chosen.has(slot))
      this.#term.tasks.start(this.#begin(waiting, slots))
    }
  }

  #choose(waiting: Waiting): MeasuredSlot[] {
    const measured = waiting.slots.flatMap(slot => this.#measured.get(slot) ?? [])
    const slots = nextBatch(measured, measured.length === waiting.slots.length)
    if (slots.length === 0) this.#term.tasks.start(this.#survey(waiting))
    return slots
  }

  *#survey({ setId, move, slots }: Waiting): Steps {
    if (this.#surveyed.has(setId)) return
    this.#surveyed.add(setId)
    const unmeasured = slots.filter(slot => !this.#measured.has(slot))
    const request = batchRead('sizes', unmeasured, move)
    const answer = yield* call(this.#term, setId, 'SLOT_READ', request, { slot: request.slot })
    const atMs = this.#term.env.nowMs()
    for (const slot of answer?.slots ?? []) this.#measured.set(slot.slot, { ...slot, move, atMs })
    if (!answer?.slots?.length) yield retryMs
    this.#surveyed.delete(setId)
    this.#term.replan()
  }

  *#begin({ move, setId, lost, step }: Waiting, batched: readonly BatchedSlot[]): Steps {
    const slots = batched.map(({ slot }) => slot)
    this.#beginning.add(batched)
    // If the step has failed for a slot, the next `update` removes it from the batch.
    if (step && !(yield* commitStep(this.#term, { step, slots, move, epoch: 0 }))) yield 0
    this.#beginning.delete(batched)
    const origin = { move, setId, lost, isResumed: step === undefined }
    this.#running.add({ batch: new SlotBatch(this.#term, origin, batched), slots })
    this.#term.replan()
  }
}
