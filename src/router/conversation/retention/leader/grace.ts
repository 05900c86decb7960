import type { Host } from '#conversation/host.ts'

/** Data that a changed limit will delete after its grace period. */
export interface PendingDeletion {
  readonly what: string
  readonly leftMs: number
}

/**
 * The grace period between tightening a retention limit and enforcing it, during which an operator
 * can undo a mistake. It is measured with the monotonic clock, and restarts with each change and
 * each term, so nothing but `retention.graceMs` can shorten it.
 */
export class Grace {
  readonly #host: Host
  readonly #gauge: string
  #wanted = ''
  #sinceMs = 0
  #held: readonly string[] = []

  constructor(host: Host, gauge: string) {
    this.#host = host
    this.#gauge = gauge
  }

  get leftMs(): number {
    const { env, limits } = this.#host
    return Math.max(Math.ceil(this.#sinceMs + limits.retention.graceMs - env.nowMs()), 0)
  }

  get pending(): PendingDeletion[] {
    return this.#held.map(what => ({ what, leftMs: this.leftMs }))
  }

  /** Resets the gauge, because only a leader postpones deletions. */
  end(): void {
    this.hold([])
  }

  /**
   * Sets the limits that should take effect.
   * @returns true if the limits changed, which restarts the grace period.
   */
  want(limits: readonly unknown[]): boolean {
    const wanted = JSON.stringify(limits)
    if (wanted === this.#wanted) return false
    this.#wanted = wanted
    this.#sinceMs = this.#host.env.nowMs()
    return true
  }

  /**
   * Tells the operator which deletions are postponed until the grace period ends: logs a warning
   * for each new deletion, sets the gauge, and lists them in `pending`.
   * @param held descriptions of all postponed deletions. They replace the previous list.
   */
  hold(held: readonly string[]): void {
    const { log, metrics } = this.#host.env
    for (const what of held) {
      if (!this.#held.includes(what)) log.warn('deletion_pending', { what, leftMs: this.leftMs })
    }
    this.#held = held
    metrics.gauge(this.#gauge, held.length)
  }
}
