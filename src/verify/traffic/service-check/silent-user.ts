import { allAnswered, type LogicClient } from '@ringset/sdk/internal/backend'
import type { CheckUsers } from './check-users.ts'

/** A client announces this interval initially, unless the cluster requires a longer one. */
const firstHeartbeatMs = 30_000
const marginMs = 2_000

/** A user whose device has lost power. Its connection stays open, but nothing is sent. */
export class SilentUser {
  readonly #users: CheckUsers
  readonly #uid: string
  readonly #patienceMs: number
  #silentMs = Number.POSITIVE_INFINITY

  /** @param heartbeatMinMs the shortest heartbeat interval that the cluster accepts. */
  constructor(users: CheckUsers, uid: string, heartbeatMinMs: number) {
    // Gateways wait for two heartbeats.
    this.#patienceMs = 2 * Math.max(firstHeartbeatMs, heartbeatMinMs) + marginMs
    this.#users = users
    this.#uid = uid
  }

  /** Call before the faults. Rejects if a cluster request fails. */
  async connect(): Promise<void> {
    const device = this.#users.metered(this.#uid)
    await device.client.connect()
    // Wait for a round trip, which shows that the gateway has also received the first heartbeat.
    await device.client.conversations()
    device.freeze()
    this.#silentMs = performance.now()
  }

  /** Whether the user must be offline by now. A short drill ends before the gateway's timeout. */
  get isOver(): boolean {
    return performance.now() - this.#silentMs > this.#patienceMs
  }

  /** Checks that the user is shown as offline. Rejects if a cluster request fails. */
  async judge(backend: LogicClient): Promise<void> {
    await this.#users.soon('a user whose device has lost its power is offline', async () => {
      const [user] = allAnswered(await backend.lookup([this.#uid]))
      return user?.routes.length === 0
    })
  }
}
