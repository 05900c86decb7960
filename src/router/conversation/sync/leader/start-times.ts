/*
 * Starts a new device whose user has too many conversations to send it a cursor for each. The
 * device gets a *start time*, and skips the messages up to that time in all conversations in which
 * it has no cursor. Because of clock skew, the start time must lie a margin before the present. The
 * messages within that margin are old too, and there are three ways to skip them:
 *
 * - The device gets cursors for the conversations that have changed recently.
 * - If those are too many or unknown, all sets agree on a cut (time-cuts.ts). It is the device's
 *   start time, and is *settled*: it needs no margin, and any leader honours it.
 * - If a set is down, the leader remembers the start. It then skips up to the true time of the
 *   start, or to just before the earliest timestamp that it has stored since. Once no such message
 *   can arrive any more, that time is settled, and replaces the device's start time.
 *
 * Invariant: no message that is stored after a start is skipped. A leader that does not remember a
 * start skips less, so the messages within the margin of an unsettled start may arrive as new.
 */

import { restMs } from '@ringset/base/collections'
import { isGroup, memberIndexOf } from '@ringset/protocol'
import { decodeMessage, storedAtMs } from '@ringset/protocol/content'
import type { Host } from '#conversation/host.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import type { CopyBarrier } from '#kernel/leader/channels/copy-barrier.ts'
import type { Steps, Task, Wait } from '#kernel/leader/tasks.ts'
import type { RowReader } from '#kernel/state/rows/row-table.ts'
import { firstMessage, readMessage } from '#kernel/state/sessions/timelines.ts'

const samplesPerMargin = 12
/** The starts that a leader remembers. Only very large accounts cause them. */
const startsMax = 256

interface StartTime {
  /** A wall-clock time. All future messages have a later time, by the clock of any set. */
  readonly startMs: number
  /**
   * A Raft log index. No message up to this entry has a timestamp after `startMs`. Undefined early
   * in a term, and shortly after the slot has arrived.
   */
  readonly index: number | undefined
}

interface Start {
  readonly uid: string
  readonly startMs: number
  readonly slotEpoch: number
  /** By the monotonic clock: from then on, the clocks of all sets are past `oldToMs`. */
  readonly settlesAtMs: number
  /** None of the user's messages since the start has a timestamp in (startMs, oldToMs]. */
  oldToMs: number
}

/** New start times are even and settled ones odd, so that no settled time names another start. */
const evenBelow = (ms: number): number => 2 * Math.floor(ms / 2)
export const settledAbove = (ms: number): number => evenBelow(ms) + 1

export class StartTimes implements Task {
  readonly #host: Host
  readonly #marginMs: number
  /** How far the log was applied in the last few minutes of this term. */
  readonly #samples: { readonly atMs: number; readonly index: number; readonly epoch: number }[] =
    []
  readonly #starts: Start[] = []
  /** The highest `oldToMs`, so that most messages need only one comparison. */
  #newestMs = 0

  constructor(host: Host) {
    this.#host = host
    this.#marginMs = host.limits.clockMarginMs
  }

  /** Samples the log index. */
  *run(): Steps {
    const { env, clock, replica } = this.#host
    // Ask for the clocks of the other replicas, so that the first device need not wait for them.
    clock.majorityMs()
    for (; ; yield Math.max(this.#marginMs / samplesPerMargin, restMs)) {
      const { applied } = replica.status()
      this.#samples.push({ atMs: env.nowMs(), index: applied, epoch: env.table().epoch })
      while (this.#isOldEnough(1)) this.#samples.shift()
    }
  }

  /** The start time for a new device. Undefined while no majority confirms the leader's clock. */
  now(slot: number): StartTime | undefined {
    const { env, machine, rows } = this.#host
    const wallMs = this.#host.clock.wallMs()
    if (env.wallMs() - wallMs > this.#marginMs / samplesPerMargin) return undefined
    const sample = this.#isOldEnough(0) ? this.#samples[0] : undefined
    const hasIndex = sample && machine.ownership.slotEpoch(rows, slot) <= sample.epoch
    return {
      startMs: evenBelow(wallMs - this.#marginMs),
      index: hasIndex ? sample.index : undefined
    }
  }

  /** Records that a device starts now, without cursors. */
  remember(uid: string, startMs: number): void {
    // Of two starts with the same time, the earlier one is safe for both devices.
    if (this.#find(uid, startMs) !== undefined) return
    const oldToMs = Math.floor(this.#host.env.wallMs())
    const settlesAtMs = this.#host.env.nowMs() + 2 * this.#marginMs
    this.#starts.push({ uid, startMs, slotEpoch: this.#slotEpochOf(uid), settlesAtMs, oldToMs })
    if (this.#starts.length > startsMax) this.#starts.shift()
    this.#newestMs = Math.max(this.#newestMs, oldToMs)
  }

  /** Call for each message that this replica stores. */
  stored(session: string, atMs: number): void {
    if (atMs > this.#newestMs) return
    for (const start of this.#starts) {
      if (atMs <= start.startMs || atMs > start.oldToMs) continue
      if (isGroup(session) || memberIndexOf(session, start.uid) >= 0) start.oldToMs = atMs - 1
    }
  }

  /** The time up to which a device with this start time skips messages. */
  oldToMs(uid: string, startMs: number): number {
    const start = this.#find(uid, startMs)
    return start?.slotEpoch === this.#slotEpochOf(uid) ? start.oldToMs : startMs
  }

  /** The time that replaces a device's start time, or undefined if there is none yet. */
  *settled(
    uid: string,
    startMs: number,
    barrier: CopyBarrier
  ): Generator<Wait, number | undefined> {
    const { env, machine, rows } = this.#host
    const start = this.#find(uid, startMs)
    if (start === undefined || env.nowMs() < start.settlesAtMs) return undefined
    // Another set may still hold a later message with an early timestamp.
    if (!(yield* barrier.channels('')) || machine.gaps.all(rows).size > 0) return undefined
    const oldToMs = this.oldToMs(uid, startMs)
    return oldToMs > startMs ? settledAbove(oldToMs - 1) : undefined
  }

  #find(uid: string, startMs: number): Start | undefined {
    return this.#starts.find(start => start.startMs === startMs && start.uid === uid)
  }

  #slotEpochOf(uid: string): number {
    const { env, machine, rows } = this.#host
    return machine.ownership.slotEpoch(rows, env.table().slotOf(uid))
  }

  #isOldEnough(sample: number): boolean {
    const atMs = this.#samples[sample]?.atMs
    return atMs !== undefined && atMs <= this.#host.env.nowMs() - 2 * this.#marginMs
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
