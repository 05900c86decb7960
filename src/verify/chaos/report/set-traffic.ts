import { firstWhere } from '@ringset/base/collections'
import type { MessageSample } from '../../traffic/message-sample.ts'

type Seen = 'ackedMs' | 'deliveredMs'

/** An acknowledgement within this time counts as prompt on any machine. */
const promptMs = 200
/** The fraction of pre-fault messages that count as prompt. */
const usualShare = 0.95

/** The messages of one set, sorted so that queries for a period need not scan all of them. */
export class SetTraffic {
  /**
   * The time within which an acknowledgement counts as prompt. It is longer on a slow machine.
   * Otherwise the baseline fraction would be low enough to be reached while users are still
   * waiting.
   */
  readonly inTimeMs: number
  /** The messages whose home set is this set, sorted by due time. */
  readonly #sent: readonly MessageSample[]
  /** The messages whose receiver is in this set, sorted by due time. */
  readonly #received: readonly MessageSample[]
  /**
   * The messages that need this set for an acknowledgement, as their home or their sender's set.
   */
  readonly #passing: readonly MessageSample[]
  /** Index in `#passing` → the number of earlier messages that were acknowledged in time. */
  readonly #inTimeBefore: number[] = [0]

  /** @param faultMs the time of the first fault. */
  constructor(set: string, samples: readonly MessageSample[], faultMs: number) {
    const byDue = (a: MessageSample, b: MessageSample): number => a.dueMs - b.dueMs
    this.#sent = samples.filter(({ homeSet }) => homeSet === set).sort(byDue)
    this.#received = samples.filter(({ receiverSet }) => receiverSet === set).sort(byDue)
    this.#passing = samples
      .filter(sample => sample.homeSet === set || sample.senderSet === set)
      .sort(byDue)
    const usual = this.#passing.filter(({ ackedMs }) => ackedMs > 0 && ackedMs <= faultMs)
    const waitsMs = Float64Array.from(usual, ({ dueMs, ackedMs }) => ackedMs - dueMs).sort()
    this.inTimeMs = Math.max(promptMs, waitsMs[Math.ceil(usualShare * waitsMs.length) - 1] ?? 0)
    for (const [i, { dueMs, ackedMs }] of this.#passing.entries()) {
      const isInTime = ackedMs > 0 && ackedMs - dueMs <= this.inTimeMs
      this.#inTimeBefore.push(this.#inTimeBefore[i]! + Number(isInTime))
    }
  }

  /**
   * Returns the first acknowledgement time of a message due after `atMs`, or null if none by
   * `endMs`.
   */
  firstAck(atMs: number, endMs: number): number | null {
    return firstOf(this.#sent, 'ackedMs', atMs, endMs)
  }

  firstDelivery(atMs: number, endMs: number): number | null {
    return firstOf(this.#received, 'deliveredMs', atMs, endMs)
  }

  /**
   * The share of the messages due in this period that was acknowledged in time; undefined if none
   * was due.
   */
  inTime(fromMs: number, toMs: number): number | undefined {
    const first = firstWhere(this.#passing, ({ dueMs }) => dueMs > fromMs)
    const end = firstWhere(this.#passing, ({ dueMs }) => dueMs > toMs)
    const inTime = this.#inTimeBefore[end]! - this.#inTimeBefore[first]!
    return end > first ? inTime / (end - first) : undefined
  }
}

function firstOf(
  samples: readonly MessageSample[],
  seen: Seen,
  atMs: number,
  endMs: number
): number | null {
  let first = Number.POSITIVE_INFINITY
  for (let i = firstWhere(samples, ({ dueMs }) => dueMs > atMs); i < samples.length; i++) {
    const sample = samples[i]!
    // Stop here, because no message is acknowledged or delivered before it is due.
    if (sample.dueMs >= first) break
    const seenMs = sample[seen]
    if (seenMs > 0 && seenMs <= endMs) first = Math.min(first, seenMs)
  }
  return first === Number.POSITIVE_INFINITY ? null : first
}
