import type { GapPuller } from '#kernel/leader/channels/gap-puller.ts'
import { commit, resultOf } from '#kernel/leader/steps.ts'
import type { Job, Steps } from '#kernel/leader/tasks.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import type { MoveTerm } from '../move-term.ts'
import type { LoggedSlot } from '../next-step.ts'
import { OutboxScanner } from '../outbox-scanner.ts'
import { mayDeleteRows, SlotCleaner } from '../slot-cleaner.ts'
import { differingPauseMs, type SizedSlot, type SlotComparer } from '../slot-comparer.ts'
import { SlotSettler } from '../slot-settler.ts'
import { commitStep, logSlotStep } from '../step-proposal.ts'
import { type SlotContents, scanSlots } from './slot-scan.ts'

const retryMs = 100
/** The maximum number of slots that one command settles or forgets. */
const slotsMax = 4_096

/**
 * Settles the slots that have arrived, and deletes those that have left. One scan finds the slots
 * without sessions, and one command ends their moves. Every other slot gets a `SlotSettler` or a
 * `SlotCleaner`. No slot is deleted before its replicas are found equal.
 */
export class FinishedMoves {
  readonly #term: MoveTerm
  readonly #puller: GapPuller
  readonly #comparer: SlotComparer
  readonly #outboxes: OutboxScanner
  /** The settler or the cleaner of each slot. */
  readonly #workers = new Map<number, { readonly logged: LoggedSlot; readonly job: Job }>()
  readonly #scans = new Map<LoggedSlot['state'], Job>()
  /** The slot epochs in which slots that have left were found equal, until they are forgotten. */
  readonly #compared = new Map<number, number>()

  constructor(term: MoveTerm, puller: GapPuller, comparer: SlotComparer) {
    this.#comparer = comparer
    this.#term = term
    this.#puller = puller
    this.#outboxes = new OutboxScanner(term)
  }

  /** @param unsettled all slots whose move has not ended in the log. */
  update(unsettled: readonly LoggedSlot[]): void {
    for (const [slot, { logged, job }] of this.#workers) {
      if (this.#isUnchanged(logged)) continue
      this.#workers.delete(slot)
      job.cancel()
    }
    for (const slot of this.#compared.keys()) {
      if (this.#term.machine.ownership.state(this.#term.rows, slot) !== 'gone')
        this.#compared.delete(slot)
    }
    for (const state of ['owned', 'gone'] as const) {
      if (this.#scans.get(state)?.isDone === false) continue
      const waiting = unsettled.filter(it => it.state === state && !this.#workers.has(it.slot))
      if (waiting.length === 0 || (state === 'gone' && !mayDeleteRows(this.#term))) continue
      this.#scans.set(state, this.#term.tasks.start(this.#scan(waiting)))
    }
  }

  /** Lets the cleaners' `OutboxScanner` advance. Call it in each tick. */
  readOutboxes(): void {
    if (this.#term.machine.ownership.count(this.#term.rows, 'gone') === 0) this.#outboxes.forget()
    else if (mayDeleteRows(this.#term)) this.#outboxes.read()
  }

  cancel(): void {
    for (const job of this.#scans.values()) job.cancel()
    for (const { job } of this.#workers.values()) job.cancel()
  }

  /** Scans waiting slots that have the same state and epoch. */
  *#scan(waiting: readonly LoggedSlot[]): Steps {
    const term = this.#term
    const { state, slotEpoch: epoch } = waiting[0]!
    const same = waiting.filter(({ slotEpoch }) => slotEpoch === epoch).slice(0, slotsMax)
    const before = new Map(same.map(logged => [logged.slot, logged]))
    const found = yield* resultOf<SlotContents[]>(done => scanSlots(term, [...before.keys()], done))
    const isCurrent = ({ slot }: SizedSlot): boolean => this.#isUnchanged(before.get(slot)!)
    const isDoubted = ({ slot }: SizedSlot): boolean =>
      state === 'gone' && this.#compared.get(slot) !== epoch
    const due = found.filter(it => isCurrent(it) && isDoubted(it))
    if (due.length > 0) {
      for (const slot of yield* this.#comparer.equalSlots(due)) this.#compared.set(slot, epoch)
      for (const it of due.filter(it => isCurrent(it) && isDoubted(it))) {
        const job = term.tasks.start(this.#awaitEqual(it, epoch))
        this.#workers.set(it.slot, { logged: before.get(it.slot)!, job })
      }
      // Scan again, because the rows may have changed meanwhile.
      term.replan()
      return
    }
    const current = found.filter(isCurrent)
    for (const { slot, isPlain } of current) if (!isPlain) this.#addWorker(before.get(slot)!)
    const plain = current.filter(({ isPlain }) => isPlain)
    const end = state === 'gone' ? this.#forget(plain, epoch) : this.#settle(plain, epoch)
    if (plain.length > 0 && !(yield* end)) yield retryMs
    term.replan()
  }

  /** Stands in as the worker of a slot whose replicas differ, so that the scans pass it by. */
  *#awaitEqual({ slot, sizeBytes }: SlotContents, epoch: number): Steps {
    do yield differingPauseMs
    while ((yield* this.#comparer.equalSlots([{ slot, sizeBytes }])).length === 0)
    this.#compared.set(slot, epoch)
    this.#workers.delete(slot)
    this.#term.replan()
  }

  #addWorker(logged: LoggedSlot): void {
    const { slot, state, slotEpoch } = logged
    const worker =
      state === 'gone'
        ? new SlotCleaner(this.#term, slot, slotEpoch, this.#outboxes)
        : new SlotSettler(this.#term, slot, slotEpoch, this.#puller)
    this.#workers.set(slot, { logged, job: this.#term.tasks.start(worker.run()) })
  }

  #isUnchanged({ slot, state, slotEpoch, move }: LoggedSlot): boolean {
    const { machine, rows } = this.#term
    const { ownership } = machine
    if (ownership.state(rows, slot) !== state || ownership.move(rows, slot) !== move) return false
    return ownership.slotEpoch(rows, slot) === slotEpoch
  }

  #settle(plain: readonly SlotContents[], epoch: number): Steps<boolean> {
    const slots = plain.map(({ slot }) => slot)
    return commitStep(this.#term, { step: 'settle', slots, move: 0, epoch })
  }

  *#forget(plain: readonly SlotContents[], epoch: number): Steps<boolean> {
    this.#outboxes.read()
    const drained = plain.filter(({ slot }) => this.#outboxes.drained([slot]))
    if (drained.length === 0) return false
    const slots = drained.map(({ slot }) => slot)
    const keys = drained.flatMap(({ rows }) => rows!.map(([key]) => key))
    const isDone = yield* commit(this.#term, slotCommands.forgetSlots, { slots, epoch, keys })
    if (isDone) logSlotStep(this.#term.env, { step: 'forget', slots, move: 0, epoch })
    return isDone
  }
}
