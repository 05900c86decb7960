import { type ErrorCode, RingsetError } from '@ringset/base'
import pRetry from 'p-retry'
import type { RaftGroupView } from './views/cluster-views.ts'

interface LedGroup<V extends Led> {
  look(): Promise<V>
  /** The group name used in error messages. */
  readonly group: string
  /** Temporary errors, after which the call is retried. */
  readonly passing: readonly ErrorCode[]
  /** The overall timeout, including retries. */
  readonly timeoutMs: number
  /** A signal that cancels waiting. */
  readonly over?: AbortSignal | undefined
}

/** Node id of the leader, or null. */
type Led = Pick<RaftGroupView, 'leader'>

const steadily = { retries: Number.POSITIVE_INFINITY, minTimeout: 100, factor: 1 } as const

/**
 * Calls the leader of a group, and the next leader if the leadership has changed. Throws NO_LEADER
 * and the leader's errors.
 */
export async function atLeader<T, V extends Led>(
  { look, group, passing, timeoutMs, over }: LedGroup<V>,
  ask: (leader: string, view: V) => Promise<T>
): Promise<T> {
  const attempt = async (): Promise<T> => {
    const view = await look()
    if (view.leader === null) throw new RingsetError('NO_LEADER', `${group} has no leader`)
    return await ask(view.leader, view)
  }
  return await pRetry(attempt, {
    ...steadily,
    maxRetryTime: timeoutMs,
    shouldRetry: ({ error }) =>
      error instanceof RingsetError && passing.includes(error.code) && !over?.aborted
  })
}
