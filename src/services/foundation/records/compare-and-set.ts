import { RingsetError } from '@ringset/base'
import pRetry from 'p-retry'

/** Returned by an attempt whose conditional write hit a version conflict. */
export const conflict = Symbol('conflict')

const attemptsMax = 16
/** The jittered backoff that keeps conflicting writers from colliding again. */
const backoff = { minTimeout: 1, maxTimeout: 200, randomize: true } as const

/**
 * Retries a read and a conditional write until no other write comes between them. Rejects with
 * OVERLOADED after too many conflicts, and with the errors of `attempt`.
 */
export function compareAndSet<R>(attempt: () => Promise<R | typeof conflict>): Promise<R> {
  let collision: RingsetError | undefined
  const settle = async (): Promise<R> => {
    const result = await attempt()
    if (result !== conflict) return result
    collision = new RingsetError('OVERLOADED', 'too many concurrent changes to a record')
    throw collision
  }
  return pRetry(settle, {
    ...backoff,
    retries: attemptsMax - 1,
    shouldRetry: ({ error }) => error === collision
  })
}
