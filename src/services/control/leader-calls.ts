import { setTimeout as sleep } from 'node:timers/promises'
import type { ErrorCode } from '../../base/error-codes/error-codes.ts'
import { RingsetError } from '../../base/errors.ts'
import type { GroupView } from './cluster-status.ts'

interface LedGroup<V extends Led> {
  look(): Promise<V>
  /** Name for messages. */
  readonly group: string
  /** Temporary errors, after which the call is repeated. */
  readonly passing: readonly ErrorCode[]
  /** Time limit of the repetitions. */
  readonly timeoutMs: number
  /** Aborted: stop waiting. */
  readonly over?: AbortSignal | undefined
}

/** Node id of the leader, or null. */
type Led = Pick<GroupView, 'leader'>

const pauseMs = 100

/**
 * Calls the leader of a group, and the next leader if the leadership has changed. Throws NO_LEADER
 * and the errors of the leader.
 */
export async function atLeader<T, V extends Led>(
  { look, group, passing, timeoutMs, over }: LedGroup<V>,
  ask: (leader: string, view: V) => Promise<T>
): Promise<T> {
  const endMs = performance.now() + timeoutMs
  for (;;) {
    try {
      const view = await look()
      if (view.leader === null) {
        throw new RingsetError('NO_LEADER', `${group} has no leader`)
      }
      return await ask(view.leader, view)
    } catch (error) {
      const passes = error instanceof RingsetError && passing.includes(error.code)
      if (!passes || over?.aborted || performance.now() > endMs) throw error
    }
    await sleep(pauseMs, undefined, { signal: over }).catch(() => {})
  }
}
