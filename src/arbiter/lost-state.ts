import type { RoleEnv } from '@ringset/protocol'

/**
 * Detects that the arbiters have lost data. Their leader should have applied every table that was
 * ever issued. If its process has learned a newer table from a peer, the log is incomplete, and the
 * next change would reuse an epoch for different content. Once that has lasted `toleranceMs`,
 * changes are refused until an operator recovers the group (recovery.ts).
 */
export class LostState {
  readonly #env: RoleEnv
  readonly #toleranceMs: number
  #behindSinceMs: number | undefined
  #lost = false

  constructor(env: RoleEnv, toleranceMs: number) {
    this.#env = env
    this.#toleranceMs = toleranceMs
  }

  get lost(): boolean {
    return this.#lost
  }

  /** Whether the process currently knows a newer table than this replica has applied. */
  get behind(): boolean {
    return this.#behindSinceMs !== undefined
  }

  reset(): void {
    if (this.#lost) this.#env.metrics.gauge('arbiter_state_lost', 0)
    this.#behindSinceMs = undefined
    this.#lost = false
  }

  /** Compares the epoch that this replica has applied (`own`) with its process's (`known`). */
  check(own: number, known: number): void {
    if (known <= own) {
      this.reset()
      return
    }
    const nowMs = this.#env.nowMs()
    // Tolerate a brief lag. A follower may be ahead for a moment, because the leader's own disk can
    // be the slowest of the majority.
    this.#behindSinceMs ??= nowMs
    if (this.#lost || nowMs - this.#behindSinceMs < this.#toleranceMs) return
    this.#lost = true
    this.#env.metrics.gauge('arbiter_state_lost', 1)
    this.#env.log.error('arbiter.state_lost', { known, own })
  }
}
