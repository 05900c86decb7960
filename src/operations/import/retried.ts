import { setTimeout as sleep } from 'node:timers/promises'
import { errorCodes } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import { backoffMs } from '../../base/retry/backoff.ts'

const attemptsMax = 20

/** Repeats a step that is safe to repeat, for about a minute: longer than a failover takes. */
export async function retried<T>(step: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let failures = 0; ; failures++) {
    if (signal?.aborted) throw new RingsetError('IMPORT_STOPPED')
    try {
      return await step()
    } catch (error) {
      if (!isTemporary(error) || failures === attemptsMax) throw error
      await sleep(backoffMs(failures, 50, 5_000))
    }
  }
}

function isTemporary(error: unknown): boolean {
  if (!(error instanceof RingsetError)) return false
  return (
    errorCodes[error.code].retry ||
    ['TIMEOUT', 'SET_UNAVAILABLE', 'HTTP_FAILED'].includes(error.code)
  )
}
