import { type ErrorCode, RingsetError } from '@ringset/base'
import type { ReplicaApi } from '../replica/replica-api.ts'
import { damagedKey, rowDamage } from '../replica/row-format.ts'

/** The errors of assertions and decoders. Others, such as a failed disk, say nothing about rows. */
const symptoms: readonly ErrorCode[] = [
  'INTERNAL',
  'BAD_PACKET',
  'BAD_SESSION',
  'BAD_UID',
  'ROW_VERSION_UNKNOWN'
]

/**
 * Returns the DATA_DAMAGED for an error of code that works on rows, or rethrows any other error.
 *
 * A row can be decodable and still wrong, and no list of checks covers all that it may contradict.
 * So a failed assertion, or an access to something that is missing, counts as damage too. It is
 * blamed on the assertion's fact `key`, or else on the row that was read last.
 */
export function asDamage(error: unknown, lastKey: string): RingsetError {
  if (damagedKey(error) !== undefined) return error as RingsetError
  if (error instanceof TypeError || error instanceof RangeError) {
    return rowDamage(lastKey, 'the rows contradict each other', error)
  }
  if (!(error instanceof RingsetError) || !symptoms.includes(error.code)) throw error
  return rowDamage(String(error.facts.key ?? lastKey), error.message, error)
}

/** Knows the key of the row that was used last. */
interface LastRow {
  readonly lastKey: string
}

/**
 * Keeps a damaged row from ending the process outside a log entry; inside one, the replica stalls.
 *
 * A host guards everything that it calls: handlers, reads, listeners, tasks and callbacks. So other
 * code just throws, unless it serves many callers in one loop and must go on with the next. The
 * replica logs the row, and has the replicas compared and repaired.
 */
export class DamageGuard {
  readonly #replica: Pick<ReplicaApi, 'reportDamage'>
  readonly #used: LastRow

  constructor(replica: Pick<ReplicaApi, 'reportDamage'>, used: LastRow) {
    this.#replica = replica
    this.#used = used
  }

  /** Reports a caught error as DATA_DAMAGED, and returns that. Rethrows if no row can cause it. */
  readonly report = (error: unknown): RingsetError => {
    const damage = asDamage(error, this.#used.lastKey)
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
