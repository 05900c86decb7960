import { AsyncLocalStorage } from 'node:async_hooks'

const current = new AsyncLocalStorage<{ isRunning: boolean }>()

/**
 * Runs background work that no user or operator has requested. The records that it writes do not
 * cause a stale machine's log to count as a fork (docs/internals/lineage.md), so they may be
 * discarded.
 */
export async function asHousekeeping<T>(work: () => Promise<T>): Promise<T> {
  const scope = { isRunning: true }
  try {
    return await current.run(scope, work)
  } finally {
    // End the scope explicitly, because timers and sockets created by the work inherit its context
    // and may serve users later.
    scope.isRunning = false
  }
}

/** Whether the caller runs within `asHousekeeping`. */
export function isHousekeeping(): boolean {
  return current.getStore()?.isRunning === true
}
