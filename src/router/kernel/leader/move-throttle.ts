/*
 * Slows the writers of a slot whose move does not converge, like auto-converge in the live
 * migration of QEMU. While the new set reads the slot's write log as fast as it can, the backlog
 * must keep shrinking. Each time that it does not, the slot's rate limit is halved. The alternative
 * is to seal the slot with a large backlog, which would also stop its readers.
 */

import type { KernelHost } from './host.ts'

interface Throttled {
  /** The backlog at the last review, in keys. */
  backlog: number
  reviewAtMs: number
  endsAtMs: number
  /** The interval between two writes, or 0 if there is no limit yet. */
  intervalMs: number
  nextAtMs: number
}

const reviewMs = 250
/** The backlog must fall to this fraction between two reviews. */
const shrinkFactor = 0.9
const firstIntervalMs = 0.5
/**
 * Interval between the writes to a slot whose move does not catch up. At the limit: the other
 * writes get `SLOT_SEALED`, and are retried.
 */
const intervalMaxMs = 250
const burstMs = 50
/** A large batch is admitted whole, and delays later writes by at most this time. */
const debtMaxMs = 1_000
/** The limit ends when the new set has not read for this long, because it may have failed. */
const silenceMaxMs = 5_000

/** The rate limits of the slots that are moving out, on the leader. */
export class MoveThrottle {
  readonly #host: KernelHost
  readonly #slots = new Map<number, Throttled>()

  constructor(host: KernelHost) {
    this.#host = host
  }

  /**
   * Called for each read of a write log.
   * @param backlog the number of keys that the reader has not imported yet.
   * @param isHurried whether it has not paused since its previous read.
   */
  observe(slot: number, backlog: number, isHurried: boolean): void {
    if (!isHurried) {
      this.#slots.delete(slot)
      return
    }
    const { env } = this.#host
    const nowMs = env.nowMs()
    const times = { reviewAtMs: nowMs + reviewMs, endsAtMs: nowMs + silenceMaxMs }
    const known = this.#slots.get(slot)
    if (known === undefined) {
      this.#slots.set(slot, { ...times, backlog, intervalMs: 0, nextAtMs: 0 })
      return
    }
    known.endsAtMs = times.endsAtMs
    if (nowMs < known.reviewAtMs) return
    if (backlog > known.backlog * shrinkFactor) {
      known.intervalMs = Math.min(2 * known.intervalMs || firstIntervalMs, intervalMaxMs)
      env.log.info('slot_throttled', { slot, backlog, perSecond: 1_000 / known.intervalMs })
    }
    Object.assign(known, { ...times, backlog })
  }

  /** Whether any slot may be limited. Otherwise, callers can skip the methods below. */
  get isActive(): boolean {
    return this.#slots.size > 0
  }

  /** Admits one message for each of these sessions, or none of them. */
  admitsMessages(sessions: readonly string[]): boolean {
    const { machine, rows } = this.#host
    return this.admits(sessions.flatMap(session => machine.writeLog.slotsOf(rows, session)))
  }

  /** Admits one write to each of these slots, or returns false if the caller must retry. */
  admits(slots: readonly number[]): boolean {
    const { env } = this.#host
    const nowMs = env.nowMs()
    for (const [slot, { endsAtMs }] of this.#slots) {
      if (nowMs >= endsAtMs || env.table().move(slot) === undefined) this.#slots.delete(slot)
    }
    const limited = slots.flatMap(slot => this.#slots.get(slot) ?? [])
    if (limited.some(({ nextAtMs }) => nextAtMs > nowMs)) return false
    for (const one of limited) {
      const nextAtMs = Math.max(one.nextAtMs, nowMs - burstMs) + one.intervalMs
      one.nextAtMs = Math.min(nextAtMs, nowMs + debtMaxMs)
    }
    return true
  }
}
