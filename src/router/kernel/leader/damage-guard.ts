import type { RingsetError } from '@ringset/base'
import type { ReplicaApi } from '@ringset/raft'
import { asDamage } from '../state/rows/row-damage.ts'
import type { RowWork } from '../state/rows/row-work.ts'

/**
 * Keeps a damaged row from ending the process outside a log entry; inside one, the replica stalls.
 *
 * The kernel guards everything that it calls: handlers, reads, parts, listeners, tasks and
 * callbacks. So other code just throws, unless it serves many conversations in one loop and must go
 * on with the next. The replica logs the row, and has the replicas compared and repaired.
 */
export class DamageGuard {
  readonly #replica: Pick<ReplicaApi, 'reportDamage'>
  readonly #work: RowWork

  constructor(replica: Pick<ReplicaApi, 'reportDamage'>, work: RowWork) {
    this.#replica = replica
    this.#work = work
  }

  /** Reports a caught error as DATA_DAMAGED, and returns that. Rethrows if no row can cause it. */
  readonly report = (error: unknown): RingsetError => {
    const damage = asDamage(error, this.#work.lastKey)
    this.#replica.reportDamage(damage)
    return damage
  }

  /** Returns the result of `work`, or undefined if it meets a damaged row. */
  run<T>(work: () => T): T | undefined {
    try {
      return work()
    } catch (error) {
      this.report(error)
      return undefined
    }
  }

  /** Wraps a callback, so that a damaged row ends only this call. */
  guarded<Facts extends unknown[]>(callback: (...facts: Facts) => void): (...facts: Facts) => void {
    return (...facts) => {
      try {
        callback(...facts)
      } catch (error) {
        this.report(error)
      }
    }
  }
}
