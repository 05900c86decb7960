import type { GapPuller } from '#kernel/leader/channels/gap-puller.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import type { ArrivalPorts } from '../arrival/arrival.ts'
import type { LoggedSlot } from '../next-step.ts'
import { OutboxScanner } from '../outbox-scanner.ts'
import { SlotCleaner } from '../slot-cleaner.ts'
import { SlotSettler } from '../slot-settler.ts'
import { isDone, logSlotStep, proposeStep } from '../step-proposal.ts'
import { type SlotContents, scanSlots } from './slot-scan.ts'

const retryMs = 100
/** The maximum number of slots that one command settles or forgets. */
const slotsMax = 4_096

/**
 * Settles the slots that have arrived, and deletes those that have left. One scan finds the slots
 * without sessions, and one command ends their moves. Every other slot gets a `SlotSettler` or a
 * `SlotCleaner`. An instance lasts until the end of the term, or until a split.
 */
export class FinishedMoves {
  readonly #term: ArrivalPorts
  readonly #puller: GapPuller
  readonly #outboxes: OutboxScanner
  readonly #settlers = new Map<number, SlotSettler>()
  readonly #cleaners = new Map<number, SlotCleaner>()
  /** The slots without a settler or a cleaner. */
  #arrived: readonly LoggedSlot[] = []
  #gone: readonly LoggedSlot[] = []
  /** When the next scan may begin; Infinity during a scan and its command. */
  readonly #scanAtMs = { owned: 0, gone: 0 }
  #isStopped = false

  constructor(term: ArrivalPorts, puller: GapPuller) {
    this.#term = term
    this.#puller = puller
    this.#outboxes = new OutboxScanner(term)
  }

  /**
   * Tracks the slots whose move has not ended in the log.
   * @param unsettled the complete list of such slots.
   */
  update(unsettled: readonly LoggedSlot[]): void {
    const { machine, rows } = this.#term
    const { ownership } = machine
    for (const [slot, settler] of this.#settlers) {
      if (ownership.state(rows, slot) === 'owned' && ownership.move(rows, slot) !== 0) continue
      this.#settlers.delete(slot)
      settler.stop()
    }
    for (const slot of this.#cleaners.keys()) {
      if (ownership.state(rows, slot) !== 'gone') this.#cleaners.delete(slot)
    }
    const left = unsettled.filter(
      ({ slot }) => !this.#settlers.has(slot) && !this.#cleaners.has(slot)
    )
    this.#arrived = left.filter(({ state }) => state === 'owned')
    this.#gone = left.filter(({ state }) => state === 'gone')
  }

  tick(): void {
    const { machine, rows } = this.#term
    const count = (state: 'gone' | 'importing' | 'imported') => machine.ownership.count(rows, state)
    for (const settler of this.#settlers.values()) settler.tick()
    this.#scan('owned', this.#arrived, (plain, epoch) => this.#settle(plain, epoch))
    if (count('gone') === 0) this.#outboxes.forget()
    // Delete rows only while no slots are being imported.
    else if (count('importing') + count('imported') === 0) {
      this.#outboxes.read()
      for (const cleaner of this.#cleaners.values()) cleaner.tick()
      this.#scan('gone', this.#gone, (plain, epoch) => this.#forget(plain, epoch))
    }
  }

  stop(): void {
    this.#isStopped = true
    for (const settler of this.#settlers.values()) settler.stop()
  }

  #addWorker({ slot, state, slotEpoch }: LoggedSlot): void {
    const term = this.#term
    if (state === 'gone') {
      this.#cleaners.set(slot, new SlotCleaner(slot, slotEpoch, term, this.#outboxes))
    } else this.#settlers.set(slot, new SlotSettler(slot, slotEpoch, term, this.#puller))
  }

  /**
   * Scans waiting slots with the same epoch.
   * @param propose proposes the command for the plain slots, and returns true if it did so.
   */
  #scan(
    state: 'owned' | 'gone',
    waiting: readonly LoggedSlot[],
    propose: (plain: readonly SlotContents[], epoch: number) => boolean
  ): void {
    if (waiting.length === 0 || this.#term.env.nowMs() < this.#scanAtMs[state]) return
    this.#scanAtMs[state] = Number.POSITIVE_INFINITY
    const epoch = waiting[0]!.slotEpoch
    const same = waiting.filter(({ slotEpoch }) => slotEpoch === epoch).slice(0, slotsMax)
    const before = new Map(same.map(logged => [logged.slot, logged]))
    scanSlots(this.#term, [...before.keys()], found => {
      if (this.#isStopped) return
      const current = found.filter(({ slot }) => this.#isUnchanged(before.get(slot)!))
      const plain = current.filter(({ isPlain }) => isPlain)
      for (const { slot, isPlain } of current) if (!isPlain) this.#addWorker(before.get(slot)!)
      if (plain.length === 0 || !propose(plain, epoch)) this.#endScan(state, plain.length === 0)
      this.#term.replan()
    })
  }

  #isUnchanged({ slot, state, slotEpoch, move }: LoggedSlot): boolean {
    const { machine, rows } = this.#term
    const { ownership } = machine
    if (ownership.state(rows, slot) !== state || ownership.move(rows, slot) !== move) return false
    return ownership.slotEpoch(rows, slot) === slotEpoch
  }

  #endScan(state: 'owned' | 'gone', hasSucceeded: boolean): void {
    this.#scanAtMs[state] = hasSucceeded ? 0 : this.#term.env.nowMs() + retryMs
    this.#term.replan()
  }

  #settle(plain: readonly SlotContents[], epoch: number): boolean {
    const step = { step: 'settle', slots: plain.map(({ slot }) => slot), move: 0, epoch } as const
    return proposeStep(this.#term, step, result => this.#endScan('owned', isDone(result)))
  }

  #forget(plain: readonly SlotContents[], epoch: number): boolean {
    const { proposals } = this.#term
    this.#outboxes.read()
    const drained = plain.filter(({ slot }) => this.#outboxes.drained([slot]))
    const writer = drained.length > 0 ? proposals.open() : undefined
    if (writer === undefined) return false
    const slots = drained.map(({ slot }) => slot)
    const keys = drained.flatMap(({ rows }) => rows!.map(([key]) => key))
    slotCommands.forgetSlots.write(writer, { slots, epoch, keys })
    proposals.own(result => {
      logSlotStep(this.#term.env, { step: 'forget', slots, move: 0, epoch }, result)
      this.#endScan('gone', isDone(result))
    })
    return true
  }
}
