import { RingsetError } from '@ringset/core/base/errors.ts'
import { backoffMs } from '@ringset/core/base/retry/backoff.ts'
import { pause } from '@ringset/core/base/wait.ts'

/** The result of an attempt whose conditional write has found another version. */
export const conflict = Symbol('conflict')

const attemptsMax = 16

/**
 * Repeats a read and a conditional write until no other write comes between them. Rejects with
 * OVERLOADED after too many conflicts, and with the errors of `attempt`.
 */
export async function compareAndSet<R>(attempt: () => Promise<R | typeof conflict>): Promise<R> {
  for (let failures = 0; failures < attemptsMax; failures++) {
    const result = await attempt()
    if (result !== conflict) return result
    await pause(Math.random() * backoffMs(failures, 2, 200))
  }
  throw new RingsetError('OVERLOADED', 'too many concurrent changes of a record')
}
