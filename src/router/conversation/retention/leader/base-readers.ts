import type { RoleEnv } from '@ringset/protocol'

/**
 * How long a group's expiry is postponed after each piece is read. After the last piece, the reader
 * still needs time to get ahead of the expiry.
 */
const holdMs = 5_000
/**
 * The maximum time for which expiry is postponed, so that a reader that never finishes cannot block
 * deletions. Deletions then get an equally long period to run.
 */
export const expiryHoldMaxMs = 600_000

/**
 * The large groups whose bases other sets are reading in pieces. Their messages do not expire
 * meanwhile, because each expiry makes the readers start over.
 */
export class BaseReaders {
  readonly #env: RoleEnv
  /** The groups that are being read, least recently read first. */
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
