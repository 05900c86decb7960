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

import { assert } from '@ringset/base'
import type { WriteLogCursor } from '@ringset/protocol/packets'
import type { Steps } from '#kernel/leader/tasks.ts'
import {
  type ArrivalProgress,
  arrivalSteps,
  progressOf,
  progressRow
} from '#kernel/state/moves/arrival-progress.ts'
import { streamingCommands } from '#kernel/state/moves/streaming-commands.ts'
import { slotRowKey, slotRowName } from '#kernel/state/rows/row-keys.ts'
import { userRows } from '#kernel/state/sessions/user-index.ts'
import { type Answer, type SlotRead, until } from '../move-term.ts'
import { Arrival } from './arrival.ts'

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

  protected mayCopyMessages(): boolean {
    return this.#progress!.step === 'changes' || this.#freePages-- > 0 || this.beginSlice()
  }

  protected onPage(sizeBytes: number, part: SlotRead['part']): void {
    this.#passBytes += sizeBytes
    if (part !== 'changes' && this.#progress!.step !== 'changes')
      this.#progress!.copiedBytes += sizeBytes
  }

  protected *pass(): Steps {
    this.#isHurried = this.lag > 1
    this.#passBytes = 0
    yield* this.importsApplied()
    this.#progress ??= progressOf(this.term.rows, this.head.slot, this.head.move)
    for (;;) {
      do yield* this.#copyChanges()
      while (this.#isHurried)
      const progress = this.#progress!
      if (progress.step === 'complete') return
      if (progress.step === 'changes') return yield* this.importsApplied()
      yield* this.#scan(progress)
    }
  }

  /** Imports a page of the write log. */
  *#copyChanges(): Steps {
    const from = this.cursor ?? { log: 0, position: 0 }
    const answer = yield* this.ask({ part: 'changes', cursor: from, isHurried: this.#isHurried })
    const { cursor, backlog, isReset } = answer.changes!
    if (isReset) this.#startScan(cursor)
    const progress = this.#progress!
    progress.position = cursor.position
    if (!answer.sealed) progress.servedAtMs = this.term.env.wallMs()
    this.#isHurried = backlog > 0
    this.#freePages = 1
    yield* this.#importPage(answer)
    if (this.isSealed && backlog === 0 && progress.step === 'changes') progress.step = 'complete'
    yield* this.#save()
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

  /** Copies the next page of the scan. After a step that had only one page, it goes on. */
  *#scan(progress: ArrivalProgress): Steps {
    for (let hadOnePage = true; hadOnePage && progress.step !== 'changes';) {
      const next = yield* this.#scanPage(progress)
      hadOnePage = progress.after === '' && next === ''
      progress.after = next
      if (next === '') progress.step = arrivalSteps[arrivalSteps.indexOf(progress.step) + 1]!
    }
    yield* this.#save()
  }

  /** @returns the cursor for the step's next page, which is empty after the last one. */
  *#scanPage({ step, after }: ArrivalProgress): Steps<string> {
    assert(step !== 'changes' && step !== 'complete', 'the scan has a page left')
    if (step === 'orders') return yield* this.#buildOrder(after)
    if (step === 'clear') {
      yield* this.clearRows()
      return ''
    }
    // The first page of each step is not throttled, because it is all that most slots have.
    yield* until(this.term, () => after === '' || this.beginSlice())
    this.#freePages = 0
    const answer = yield* this.ask({ part: step, after })
    yield* this.#importPage(answer)
    return answer.next
  }

  *#importPage(answer: Answer): Steps {
    const sessions = this.sessionsOf(answer)
    yield* this.importRows(answer.rows)
    yield* this.copyMessages(sessions)
    yield* this.importSessions(sessions)
  }

  /**
   * Extends the sort index of the next user who needs one. Otherwise that user's conversation list
   * would have to be sorted again after the move. From its first step on, the state machine keeps
   * an index up to date with the arriving changes.
   */
  *#buildOrder(after: string): Steps<string> {
    const { slot } = this.head
    yield* until(this.term, () => this.imports === 0 && (after === '' || this.beginSlice()))
    const { keys, next } = yield* this.readKeys(userRows, after, userPageBytes)
    const at = keys.findIndex(key => this.term.rules.needsOrder({ slot, uid: slotRowName(key).id }))
    if (at < 0) return next
    const fields = { ...this.head, uid: slotRowName(keys[at]!).id, count: orderSessions }
    yield* this.import(streamingCommands.importOrder, () => fields)
    return keys[at - 1] ?? (after || slotRowKey(slot, userRows, ''))
  }

  /** Logs the progress, which also ends the slice of background work. */
  #save(): Steps {
    return this.importRows([progressRow(this.head.slot, this.#progress!)], () => this.endSlice())
  }
}
