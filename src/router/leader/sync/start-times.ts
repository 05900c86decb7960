import { restMs } from '@ringset/base/collections/tick-list.ts'
import { decodeMessage, storedAtMs } from '@ringset/protocol/content/stored-message.ts'
import type { DeletionClock } from '../../messaging/retention/leader/deletion-clock.ts'
import type { Participant } from '../../state/participants/participant.ts'
import type { RowReader } from '../../state/rows/row-table.ts'
import { firstMessage, readMessage } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'

/** The maximum clock skew between two nodes. `ringset doctor` fails if it is exceeded. */
const clockMarginMs = 60_000
const sampleEveryMs = 5_000

/**
 * Chooses the time from which a new device gets messages, if its user has too many conversations to
 * send it a cursor for each.
 */
interface StartTime {
  /** A wall-clock time. All future messages have a later time, by the clock of any set. */
  readonly startMs: number
  /** A Raft log index. No message up to this entry has a timestamp after `startMs`. */
  readonly index: number
}

/** Remembers how far the log was applied in the last few minutes of this term. */
export class StartTimes {
  readonly #parts: RouterParts
  readonly #clock: DeletionClock
  #samples: { readonly atMs: number; readonly index: number; readonly epoch: number }[] = []

  constructor(parts: RouterParts, clock: DeletionClock) {
    this.#parts = parts
    this.#clock = clock
  }

  onLeadership(): void {
    this.#samples = []
  }

  tick(): number {
    this.#sampleIfDue()
    return restMs
  }

  #sampleIfDue(): void {
    const { env, replica } = this.#parts
    const atMs = env.nowMs()
    const last = this.#samples.at(-1)
    if (last !== undefined && atMs < last.atMs + sampleEveryMs) return
    this.#samples.push({ atMs, index: replica.status().applied, epoch: env.table().epoch })
    while (this.#isOldEnough(1)) this.#samples.shift()
  }

  /**
   * Returns the start time for a new device in a slot. Returns undefined early in a term, shortly
   * after the slot has arrived, and while no majority confirms the leader's clock.
   */
  now(slot: number): StartTime | undefined {
    const { env, machine, rows } = this.#parts
    if (!this.#isOldEnough(0)) return undefined
    const { index, epoch } = this.#samples[0]!
    if (machine.ownership.slotEpoch(rows, slot) > epoch) return undefined
    const wallMs = this.#clock.wallMs()
    if (env.wallMs() - wallMs > sampleEveryMs) return undefined
    return { startMs: wallMs - clockMarginMs, index }
  }

  #isOldEnough(sample: number): boolean {
    const atMs = this.#samples[sample]?.atMs
    return atMs !== undefined && atMs <= this.#parts.env.nowMs() - 2 * clockMarginMs
  }
}

/**
 * Advances a cursor past the messages that predate a device's start time. Because of clock skew,
 * timestamps do not always increase. But all messages before an old message are also old, which is
 * enough for a binary search.
 */
export function skipBeforeStart(
  rows: RowReader,
  { row, latest }: Participant,
  cursor: number,
  startMs: number
): number {
  // Once past its start time, a device skips nothing, even if a clock is set back.
  if (cursor >= latest) return cursor
  const last = readMessage(rows, row, cursor)
  if (last && storedAtMs(last) > startMs) return cursor
  let skipped = cursor
  let low = Math.max(cursor + 1, row.first)
  let high = latest
  // Try both ends first, because usually either all of the messages are old or none are.
  for (let step = 0; low <= high; step++) {
    const msgid = [low, high][step] ?? low + Math.floor((high - low) / 2)
    const found = firstMessage(rows, row.slot, row.session, msgid, high)
    if (found === undefined || storedAtMs(decodeMessage(found.row)) > startMs) high = msgid - 1
    else {
      skipped = found.msgid
      low = skipped + 1
    }
  }
  return skipped
}
