/*
 * Copies a slot like logical replication does: one scan of everything, and a stream of what has
 * changed since the scan began. The old set keeps the stream in the slot's write log
 * (state/moves/write-log.ts). After the seal only its last few keys remain, so the pause does not
 * depend on the size of the slot.
 *
 * The first pass scans the rows, the journal and the sessions in throttled pages, and reads the
 * write log between the pages. It then builds the sort indexes, which do not move. Each later pass
 * reads the write log to its end.
 *
 * Invariants:
 * - One request is in flight at a time, and the old set answers only from a state that includes
 *   the position in the request. A value is thus replaced by an older one only if a key further on
 *   in the log brings the newer one again.
 * - The progress is logged after the data that it describes. The next leader continues from it.
 * - The progress row is logged before any other row, so it shows that there are rows to clear.
 */

import type { WriteLogCursor } from '@ringset/protocol/packets/layouts.ts'
import { slotCommands } from '#kernel/state/commands/slot-commands.ts'
import {
  type ArrivalProgress,
  arrivalSteps,
  progressOf,
  progressRow
} from '#kernel/state/moves/arrival-progress.ts'
import { streamingCommands } from '#kernel/state/moves/streaming-commands.ts'
import { slotPrefix, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { userRows } from '#kernel/state/sessions/user-index.ts'
import { type Answer, Arrival, type Chain, type SlotRead } from './arrival.ts'

/** A pass of this size or less is followed by the seal. It takes about as long as an empty one. */
const lagBytes = 128 * 1024
const userPageBytes = 4 * 1024
/** The conversations that one command adds to a sort index. */
const orderSessions = 512

/** Copies one slot into this set through its write log, on the leader. */
export class StreamedArrival extends Arrival {
  /** Enough for `MoveThrottle` to reach its lowest rate. */
  readonly passesMax = 512
  /** What is logged or being logged. While a page is imported, it already includes that page. */
  #progress: ArrivalProgress | undefined
  #passBytes = 0
  /** Whether the next read of the write log follows the previous one without a pause. */
  #isHurried = false
  /** The pages that may be read now without waiting for `BackgroundWork`. */
  #freePages = 0

  get lag(): number {
    return this.#passBytes / lagBytes
  }

  override get cursor(): WriteLogCursor | undefined {
    return this.#progress && { log: this.#progress.log, position: this.#progress.position }
  }

  protected forget(): void {
    this.#progress = undefined
  }

  protected firstSteps(): ((chain: Chain) => void)[] {
    this.#isHurried = this.lag > 1
    this.#passBytes = 0
    return [chain => this.#beginPass(chain)]
  }

  protected mayCopyMessages(): boolean {
    return this.#progress!.step === 'changes' || this.#freePages-- > 0 || this.beginSlice()
  }

  protected override onPage(sizeBytes: number, part: SlotRead['part']): void {
    this.#passBytes += sizeBytes
    if (part !== 'changes' && this.#progress!.step !== 'changes')
      this.#progress!.copiedBytes += sizeBytes
  }

  #beginPass(chain: Chain): void {
    const { slot, move } = this.head
    if (this.imports > 0) return
    this.#progress ??= progressOf(this.term.rows, slot, move)
    this.run(chain, () => this.#readChanges(chain))
  }

  /** Imports a page of the write log. At its end, the scan or the pass goes on. */
  #readChanges(chain: Chain): void {
    const cursor = this.cursor ?? { log: 0, position: 0 }
    this.ask(chain, { part: 'changes', cursor, isHurried: this.#isHurried }, answer => {
      const { cursor, backlog, isReset } = answer.changes!
      if (isReset) this.#startScan(cursor)
      const progress = this.#progress!
      progress.position = cursor.position
      if (!answer.sealed) progress.servedAtMs = this.term.env.wallMs()
      this.#isHurried = backlog > 0
      this.#freePages = 1
      const isFinal = this.isSealed && backlog === 0 && progress.step === 'changes'
      this.#importPage(chain, answer, () => {
        if (isFinal) progress.step = 'complete'
        this.#save(chain, () => (backlog > 0 ? this.#readChanges(chain) : this.#scan(chain)))
      })
    })
  }

  /** Begins the copy, or begins it again because the write log has overflowed. */
  #startScan(cursor: WriteLogCursor): void {
    const { slot, move } = this.head
    const step = this.#progress === undefined ? 'rows' : 'clear'
    if (step === 'clear') this.term.env.log.warn('slot_copy_restarted', { slot, move })
    this.term.rules.arrivals.begin(slot)
    const source = this.source.setId
    this.#progress = { move, source, ...cursor, step, after: '', copiedBytes: 0, servedAtMs: 0 }
  }

  /** Takes the next page of the scan, or ends the pass if there is none. */
  #scan(chain: Chain): void {
    const { step, after } = this.#progress!
    if (step === 'complete') this.endChain(chain)
    else if (step === 'changes') this.endPass(chain)
    else if (step === 'clear') this.clearRows(chain, () => this.#advance(chain, ''))
    else if (step === 'orders') this.#buildOrders(chain)
    // The first page of each step is not throttled, because it is all that most slots have.
    else if (after === '' || this.beginSlice()) {
      this.#freePages = 0
      this.ask(chain, { part: step, after }, answer =>
        this.#importPage(chain, answer, () => this.#advance(chain, answer.next))
      )
    }
  }

  /** Moves the scan's cursor to `after`, or to the next step if that is empty. */
  #advance(chain: Chain, after: string): void {
    const progress = this.#progress!
    const hadOnePage = progress.after === '' && after === ''
    progress.after = after
    if (after === '') progress.step = arrivalSteps[arrivalSteps.indexOf(progress.step) + 1]!
    if (hadOnePage && progress.step !== 'changes') this.run(chain, () => this.#scan(chain))
    else this.#save(chain, () => this.#readChanges(chain))
  }

  #importPage(chain: Chain, answer: Answer, done: () => void): void {
    const sessions = this.sessionsOf(answer)
    const importSessions = (): void => this.importSessions(chain, sessions, done)
    this.importRows(chain, answer.rows, () => this.copyMessages(chain, sessions, importSessions))
  }

  /**
   * Extends the sort index of the next user who needs one. Otherwise that user's conversation list
   * would have to be sorted again after the move. From its first step on, the state machine keeps
   * an index up to date with the arriving changes.
   */
  #buildOrders(chain: Chain): void {
    const { slot } = this.head
    const needsOrder = (uid: string): boolean => this.term.rules.needsOrder({ slot, uid })
    const prefix = `${slotPrefix(slot)}/${userRows}`
    const after = this.#progress!.after || `${prefix}/`
    if (this.imports > 0 || (this.#progress!.after !== '' && !this.beginSlice())) return
    this.read(chain, { after, before: `${prefix}0`, maxBytes: userPageBytes }, (keys, more) => {
      const at = keys.findIndex(key => needsOrder(slotRowName(key).id))
      if (at < 0) {
        this.#advance(chain, more ? keys.at(-1)! : '')
        return
      }
      const command = { ...this.head, uid: slotRowName(keys[at]!).id, count: orderSessions }
      this.import(
        chain,
        writer => streamingCommands.importOrder.write(writer, command),
        () => this.#advance(chain, keys[at - 1] ?? after)
      )
    })
  }

  /** Logs the progress, which also ends the slice of background work. */
  #save(chain: Chain, done: () => void): void {
    const rows = [progressRow(this.head.slot, this.#progress!)]
    this.import(
      chain,
      writer => slotCommands.importRows.write(writer, { ...this.head, rows }),
      done,
      () => this.endSlice()
    )
  }
}
