import pRetry from 'p-retry'

const lockRetryMs = 100

/**
 * Acquires a lock by opening an empty LevelDB database, because Node has no file locks. The
 * operating system releases the lock when the process exits, even after SIGKILL.
 */
export async function lock(folder: string): Promise<AsyncDisposable> {
  const { Level } = await import('level')
  const database = new Level(folder)
  await pRetry(() => database.open(), {
    retries: Number.POSITIVE_INFINITY,
    minTimeout: lockRetryMs,
    factor: 1,
    shouldRetry: ({ error }) => (error.cause as { code?: string })?.code === 'LEVEL_LOCKED'
  })
  return { [Symbol.asyncDispose]: () => database.close() }
}
