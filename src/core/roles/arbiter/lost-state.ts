import type { RoleEnv } from '#protocol/role.ts'

/**
 * Detects that this group has lost its state. A leader has applied all tables that ever existed. If
 * its process has a newer one, another table would give an old epoch a second content (E-3). So no
 * change is allowed until an operator intervenes (E-2).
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

  /** The process has a newer table at present. */
  get behind(): boolean {
    return this.#behindSinceMs !== undefined
  }

  reset(): void {
    if (this.#lost) this.#env.metrics.gauge('arbiter_state_lost', 0)
    this.#behindSinceMs = undefined
    this.#lost = false
  }

  /** @param own epoch of the group's table. @param known epoch of the process's. */
  check(own: number, known: number): void {
    if (known <= own) {
      this.reset()
      return
    }
    const nowMs = this.#env.nowMs()
    // A follower may be ahead for a moment: the leader's own disk can be the slowest of the
    // majority.
    this.#behindSinceMs ??= nowMs
    if (this.#lost || nowMs - this.#behindSinceMs < this.#toleranceMs) return
    this.#lost = true
    this.#env.metrics.gauge('arbiter_state_lost', 1)
    this.#env.log.error('arbiter.state_lost', { known, own })
  }
}
