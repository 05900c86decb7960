import { pause } from '@ringset/base/async'
import type { OutboxLocks } from './outbox-api.ts'

/** The time that the writes of a lock's previous holder get to reach this tab. */
const handOverMs = 100

/**
 * Runs `work` while no other tab holds the lock, unless `signal` aborts first. Browsers have no
 * locks on plain HTTP pages, and refuse them while cookies are blocked: it then runs at once.
 * @param work must not reject
 */
export async function exclusively(
  locks: OutboxLocks | undefined,
  name: string,
  signal: AbortSignal,
  work: () => Promise<void>
): Promise<void> {
  if (!locks) return await work()
  let isFree = false
  try {
    await locks.request(name, { ifAvailable: true }, async lock => {
      isFree = lock !== null
      if (isFree) await work()
    })
    if (!isFree) await locks.request(name, { signal }, () => pause(handOverMs).then(work))
  } catch {
    if (!signal.aborted) await work()
  }
}
