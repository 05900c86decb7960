import { clusterStatus } from '@ringset/control/status'
import type { MessageSample } from '../../traffic/message-sample.ts'
import type { Arena } from '../cluster/arena.ts'
import { remaining } from './remaining.ts'

/**
 * Waits until the sinks have received all events from the completed load. Describes the backlog
 * that remains after `patienceMs`, or returns undefined if no sink is active.
 */
export async function sinkBacklog(
  { receiver, cluster }: Arena,
  samples: readonly MessageSample[],
  patienceMs: number,
  signal: AbortSignal
): Promise<string[] | undefined> {
  if (receiver !== undefined) {
    return remaining(patienceMs, signal, async () =>
      samples
        .filter(sample => sample.ackedMs > 0 && receiver.arrivalMs(sample) === 0)
        .map(({ msgid, session }) => `the sink has no event for msgid ${msgid} of ${session}`)
    )
  }
  const endMs = performance.now()
  const active = async () => {
    const { sinks } = clusterStatus(await cluster.control.sample())
    return sinks.filter(({ state }) => state !== 'held' && state !== 'paused')
  }
  if ((await active()).length === 0) return undefined
  // Check the lag, not just the count, since other users' events may be waiting at any time.
  return remaining(patienceMs, signal, async () => {
    const sinceMs = performance.now() - endMs
    const behind = (await active()).filter(({ waiting, lagMs }) => waiting > 0 && lagMs >= sinceMs)
    return behind.map(({ id, waiting, error }) =>
      `sink ${id} is missing ${waiting} events ${error}`.trim()
    )
  })
}
