import { RingsetError } from '../../../base/errors.ts'
import type { RoleEnv } from '../../../protocol/role.ts'
import type { Connection, Unacked } from '../connections/connection.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'
import type { Pushes } from './pushes.ts'

/**
 * Unacknowledged pushes are repeated after these times. After that the heartbeat repairs the loss.
 */
export const repeatAfterMs = [1_000, 3_000] as const
const repeatMessages = 100

/** Repeats pushes that have waited too long for their PUSH_ACK. */
export class PushRepeats {
  readonly #env: RoleEnv
  readonly #caller: LogicCaller
  readonly #pushes: Pushes
  readonly #deadlineMs: number

  /** @param deadlineMs time limit for reading the messages again. */
  constructor(env: RoleEnv, caller: LogicCaller, pushes: Pushes, deadlineMs: number) {
    this.#env = env
    this.#caller = caller
    this.#pushes = pushes
    this.#deadlineMs = deadlineMs
  }

  /** Repeats what is due for a connection. Returns the time of the next check. */
  check(connection: Connection): number {
    const now = this.#env.nowMs()
    let nextAtMs = Number.POSITIVE_INFINITY
    if (!connection.unacked) return nextAtMs
    for (const [session, unacked] of connection.unacked) {
      if (unacked.dueAtMs <= now && !unacked.reading) {
        if (unacked.repeats >= repeatAfterMs.length) {
          connection.unacked.delete(session)
          continue
        }
        this.#repeat(connection, session, unacked)
      }
      nextAtMs = Math.min(nextAtMs, Math.max(unacked.dueAtMs, now + repeatAfterMs[0] / 2))
    }
    return nextAtMs
  }

  #repeat(connection: Connection, session: string, unacked: Unacked): void {
    const nextMs = repeatAfterMs[++unacked.repeats] ?? repeatAfterMs[0]
    unacked.dueAtMs = this.#env.nowMs() + nextMs
    unacked.reading = true
    const limit = Math.min(unacked.upTo - unacked.from + 1, repeatMessages)
    // Pushed messages are in the copy, and an unavailable home set must not delay them.
    const range = { uid: connection.uid, session, from: unacked.from, limit, copy: true }
    this.#env.metrics.count('transfer_push_repeats_total')
    this.#caller.request('HISTORY_READ', range, this.#deadlineMs, result => {
      unacked.reading = false
      if (connection.phase !== 'open' || result instanceof RingsetError) return
      if (connection.unacked?.get(session) === unacked) this.#pushes.add(connection, result.payload)
    })
  }
}
