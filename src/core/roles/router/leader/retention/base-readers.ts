import type { RoleEnv } from '#protocol/role.ts'

/**
 * The expiry of a group waits for this long after each piece. After its last piece, the reader
 * needs time to get ahead of the expiry.
 */
const holdMs = 5_000
/**
 * The expiry waits for at most this time, because a reader that never finishes must not stop
 * deletions. Deletions then run for the same time.
 */
export const expiryHoldMaxMs = 600_000

/**
 * The large groups whose bases other sets are reading in pieces. Their messages do not expire
 * meanwhile, because each expiry makes the readers start over.
 */
export class BaseReaders {
  readonly #env: RoleEnv
  /** The groups that are being read, in the order of their last reads. */
  readonly #reads = new Map<string, { readonly sinceMs: number; readonly untilMs: number }>()

  constructor(env: RoleEnv) {
    this.#env = env
  }

  note(session: string): void {
    const nowMs = this.#env.nowMs()
    for (const [other, { untilMs }] of this.#reads) {
      if (untilMs > nowMs) break
      this.#reads.delete(other)
    }
    const sinceMs = this.#reads.get(session)?.sinceMs ?? nowMs
    this.#reads.delete(session)
    this.#reads.set(session, { sinceMs, untilMs: nowMs + holdMs })
  }

  holds(session: string): boolean {
    const read = this.#reads.get(session)
    const nowMs = this.#env.nowMs()
    if (read === undefined || read.untilMs <= nowMs) return false
    return Math.floor((nowMs - read.sinceMs) / expiryHoldMaxMs) % 2 === 0
  }
}
