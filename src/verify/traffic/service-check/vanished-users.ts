import { pause } from '@ringset/base/async'
import { allAnswered, type LogicClient } from '@ringset/sdk/internal/backend'
import type { CheckUsers } from './check-users.ts'

/** Enough users that some are connected to whichever gateway fails. */
const count = 16
/** The maximum time that the check waits for a lease to expire. */
const waitMaxMs = 30_000

/** Users who lose their connection in a fault, and do not return. They must not stay online. */
export class VanishedUsers {
  readonly uids: readonly string[]
  readonly #users: CheckUsers
  /** User → when the connection was lost, on the `performance.now` clock. */
  readonly #lostMs = new Map<string, number>()
  readonly #leaseMs: number

  /**
   * @param prefix the prefix for user names.
   * @param leaseMs the time after which the cluster ignores a failed gateway.
   */
  constructor(users: CheckUsers, prefix: string, leaseMs: number) {
    this.#users = users
    this.#leaseMs = leaseMs
    this.uids = Array.from({ length: count }, (_, i) => `${prefix}vanished-${i + 1}`)
  }

  connect(): void {
    for (const uid of this.uids) {
      const client = this.#users.lasting(uid)
      let connected = false
      client.on('state', ({ state }) => {
        if (connected && state === 'connecting') {
          this.#lostMs.set(uid, performance.now())
          void client.close()
        }
        connected = state === 'connected'
      })
      void client.connect().catch(() => {})
    }
  }

  /**
   * Waits until the leases of all failed gateways have expired. Returns false at once if they
   * outlast the drill.
   * @param electedMs time of the last election. A new leader may grant a full lease.
   */
  async leasesEnded(electedMs: number): Promise<boolean> {
    if (this.#lostMs.size === 0) return true
    const endMs = Math.max(electedMs, ...this.#lostMs.values()) + this.#leaseMs
    const leftMs = Math.max(0, endMs - performance.now())
    if (leftMs > waitMaxMs) return false
    await pause(leftMs)
    return true
  }

  /** Call after `leasesEnded`. Rejects if a cluster request fails. */
  async judge(backend: LogicClient): Promise<void> {
    const uids = [...this.#lostMs.keys()]
    let online = 0
    await this.#users.soon(
      'users who have lost their connection are offline',
      async () => {
        const found = allAnswered(await backend.lookup(uids))
        online = found.filter(({ routes }) => routes.length > 0).length
        return online === 0
      },
      () => `${online} of ${uids.length} users who have vanished in a fault are shown as online`
    )
  }
}
