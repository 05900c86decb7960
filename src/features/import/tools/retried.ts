import { errorCodes, RingsetError } from '@ringset/base'
import pRetry from 'p-retry'

const backoff = { retries: 20, minTimeout: 50, maxTimeout: 5_000 } as const

/** Retries an idempotent step for about a minute, which is long enough to outlast a failover. */
export function retried<T>(step: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const attempt = (): Promise<T> =>
    signal?.aborted ? Promise.reject(new RingsetError('IMPORT_STOPPED')) : step()
  return pRetry(attempt, { ...backoff, shouldRetry: ({ error }) => isTemporary(error) })
}

const isTemporary = (error: Error): boolean =>
  error instanceof RingsetError && (errorCodes[error.code].retry || error.code === 'HTTP_FAILED')
