/*
 * Spreads the routing table by piggybacking it on ordinary traffic. Each frame carries the *epoch*
 * (version) of its sender's table. A process that sees an older epoch attaches its table, or the
 * difference, to its next packet on that link. A process that sees a newer epoch but gets no table
 * requests it with TABLE_PULL. `TableKeeper` holds the tables; see docs/internals/routing-table.md.
 *
 * Invariant: in the mode `stamp`, a link carries each epoch at most once unless the peer asks.
 */

import type { TableKeeper, TableView } from '@ringset/routing-table'

/**
 * When the routing table is attached to packets. With `stamp`, it is attached once a receiver
 * reports an older epoch. With `always`, it is attached to every packet, which suits small clusters
 * and measures what `stamp` saves.
 */
export type CarryMode = 'stamp' | 'always'

/** A lost or refused table is requested again after this time. */
const pullEveryMs = 1_000

/** The state of one end of a link. It does no I/O, so real and simulated links behave alike. */
export class TableCarrier {
  readonly #mode: CarryMode
  readonly #keeper: Pick<TableKeeper, 'updateFrom'> | undefined
  /** −1 until the peer reports an epoch. */
  #shownEpoch = -1
  #attachedEpoch = 0
  #asked = false
  #pulledAtMs = Number.NEGATIVE_INFINITY

  /** @param keeper computes table deltas; without it, full tables are sent. */
  constructor(mode: CarryMode, keeper?: Pick<TableKeeper, 'updateFrom'>) {
    this.#mode = mode
    this.#keeper = keeper
  }

  /** The latest epoch reported by the peer; −1 before its first report. */
  get shownEpoch(): number {
    return this.#shownEpoch
  }

  /** Records the peer's epoch. Call it for every received packet. */
  onEpoch(epoch: number): void {
    if (epoch > this.#shownEpoch) this.#shownEpoch = epoch
  }

  /** Handles TABLE_PULL: the next packet carries the table unconditionally. */
  onPull(): void {
    this.#asked = true
  }

  /** Whether the next packet should carry the local table with this epoch (0 = no table). */
  shouldAttach(ownEpoch: number): boolean {
    if (ownEpoch === 0) return false
    if (this.#mode === 'always' || this.#asked) return true
    const behind = this.#shownEpoch >= 0 && this.#shownEpoch < ownEpoch
    return behind && this.#attachedEpoch < ownEpoch
  }

  /**
   * Returns what to attach to the next packet, if anything: this process's table, or a delta from
   * the peer's epoch. A requested table is always complete, because the peer may have failed to
   * apply a delta.
   * @param view must be the keeper's current table, since the keeper computes the delta.
   */
  attachment(view: TableView): Buffer | undefined {
    if (!this.shouldAttach(view.epoch)) return undefined
    const whole = this.#mode === 'always' || this.#asked || this.#keeper === undefined
    return whole ? view.encoded : this.#keeper.updateFrom(this.#shownEpoch)
  }

  /** Records that the table with this epoch was attached to a packet. */
  attached(ownEpoch: number): void {
    this.#asked = false
    if (ownEpoch > this.#attachedEpoch) this.#attachedEpoch = ownEpoch
  }

  /**
   * Whether to send TABLE_PULL now: the other end has a newer table, which has not arrived. Call it
   * after handling a received packet. A true result is treated as sent, and suppresses further
   * pulls for one second.
   */
  shouldPull(ownEpoch: number, nowMs: number): boolean {
    if (this.#shownEpoch <= ownEpoch || nowMs - this.#pulledAtMs < pullEveryMs) return false
    this.#pulledAtMs = nowMs
    return true
  }
}
