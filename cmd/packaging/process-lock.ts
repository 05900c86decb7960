import pRetry from 'p-retry'

const lockRetryMs = 100

/**
 * Acquires a lock by opening an empty LevelDB database, because Node has no file locks. The
 * operating system releases the lock when the process exits, even after SIGKILL.
 * @param onWait called once if the lock is not free.
 */
export async function lock(folder: string, onWait?: () => void): Promise<AsyncDisposable> {
  const { Level } = await import('level')
  const database = new Level(folder)
  await pRetry(() => database.open(), {
    retries: Number.POSITIVE_INFINITY,
    minTimeout: lockRetryMs,
    factor: 1,
    onFailedAttempt: ({ attemptNumber }) => (attemptNumber === 1 ? onWait?.() : undefined),
    shouldRetry: ({ error }) => (error.cause as { code?: string })?.code === 'LEVEL_LOCKED'
  })
  return { [Symbol.asyncDispose]: () => database.close() }
}
