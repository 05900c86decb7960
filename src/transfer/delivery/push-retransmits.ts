import { RingsetError } from '@ringset/base'
import { isGroup, type RoleEnv } from '@ringset/protocol'
import { isSummary, type Page } from '@ringset/protocol/packets'
import type { Connection, Unacked } from '../connections/connection.ts'
import type { LogicCaller } from '../requests/logic-caller.ts'
import type { TransferOptions } from '../transfer-options.ts'
import type { FanOut } from './fan-out.ts'
import { GroupRetransmits } from './group-retransmits.ts'
import type { Pushes } from './pushes.ts'
import type { Receipts } from './receipts.ts'

/**
 * Unacknowledged pushes are retransmitted after these delays. After that the heartbeat repairs the
 * loss.
 */
export const retransmitAfterMs = [1_000, 3_000] as const
const repeatMessages = 100

/**
 * Retransmits pushes that have waited too long for their PUSH_ACK. Direct messages are read again;
 * group messages are not, because each member would cause a read.
 */
export class PushRetransmits {
  readonly #env: RoleEnv
  readonly #caller: LogicCaller
  readonly #pushes: Pushes
  readonly #options: TransferOptions
  readonly #receipts: Receipts
  readonly #groups: GroupRetransmits

  constructor(
    env: RoleEnv,
    caller: LogicCaller,
    pushes: Pushes,
    fanOut: FanOut,
    receipts: Receipts,
    options: TransferOptions
  ) {
    this.#receipts = receipts
    this.#env = env
    this.#caller = caller
    this.#pushes = pushes
    this.#options = options
    this.#groups = new GroupRetransmits(env, pushes, fanOut)
  }

  tick(): void {
    this.#groups.expire()
  }

  /**
   * Waits for the acknowledgement of a page, unless it is only a summary. Returns the time of the
   * first check.
   */
  watch(
    connection: Connection,
    page: Page,
    dueAtMs = this.#env.nowMs() + retransmitAfterMs[0]
  ): number {
    if (connection.shown !== undefined && page.messages.every(isSummary)) return dueAtMs
    const unacked = connection.pushed(page, dueAtMs, this.#options.limits.watchedSessions)
    if (unacked && isGroup(page.session) && unacked.upTo === page.messages.at(-1)!.msgid) {
      unacked.newest = this.#groups.keep(page)
    }
    return dueAtMs
  }

  /** Retransmits a connection's overdue pushes. Returns the time of the next check. */
  check(connection: Connection): number {
    const now = this.#env.nowMs()
    let nextAtMs = Number.POSITIVE_INFINITY
    if (connection.unacked?.length === 0) connection.unacked = undefined
    if (connection.sends?.size === 0) connection.sends = undefined
    if (!connection.unacked) return nextAtMs
    for (const unacked of connection.unacked.slice()) {
      const { session } = unacked
      if (unacked.dueAtMs <= now && !unacked.isRepeating) {
        if (unacked.repeats >= retransmitAfterMs.length) {
          connection.forget(unacked)
          if (!unacked.isOwn) this.#receipts.addMissing(connection, session, unacked.from)
          continue
        }
        this.#repeat(connection, session, unacked)
      }
      nextAtMs = Math.min(nextAtMs, Math.max(unacked.dueAtMs, now + retransmitAfterMs[0] / 2))
    }
    return nextAtMs
  }

  #repeat(connection: Connection, session: string, unacked: Unacked): void {
    const nextMs = retransmitAfterMs[++unacked.repeats] ?? retransmitAfterMs[0]
    unacked.dueAtMs = this.#env.nowMs() + nextMs
    this.#env.metrics.count('transfer_push_repeats_total')
    if (isGroup(session)) {
      this.#groups.repeat(connection, unacked)
      return
    }
    unacked.isRepeating = true
    const limit = Math.min(unacked.upTo - unacked.from + 1, repeatMessages)
    // Read from the local copy, which has all pushed messages even if the home set is down.
    const range = { uid: connection.uid, session, from: unacked.from, limit, copy: true }
    this.#caller.request('HISTORY_READ', range, this.#options.times.requestDeadlineMs, result => {
      unacked.isRepeating = false
      if (connection.phase !== 'open' || result instanceof RingsetError) return
      if (connection.unackedOf(session) === unacked) this.#pushes.add(connection, result.payload)
    })
  }
}
