import type { ClusterControl } from '@ringset/control/interface'
import { clusterStatus } from '@ringset/control/status'
import { ReplicaOperator } from '@ringset/operations/operators'
import pRetry from 'p-retry'
import type { ReadBack } from '../../traffic/read-back.ts'
import { failureText } from '../failure-text.ts'

interface Group {
  readonly set: string
  /** Replicas that vote and can therefore lead. */
  readonly voters: readonly number[]
}

const retryMs = 500

/**
 * Reads all messages from every replica. Only a leader serves reads, so each replica of a set
 * becomes leader in turn, while new devices fetch everything.
 * @param control used to transfer leadership. If undefined, only the current leaders are read.
 * @param withinMs timeout for each hand-over, and for devices that make no progress.
 * @param signal ends the hand-overs, which would otherwise keep an interrupted drill running.
 * @returns what could not be read, as text. Stops after the first replica with missing messages.
 */
export async function readEachReplica(
  traffic: ReadBack,
  control: ClusterControl | undefined,
  withinMs: number,
  signal: AbortSignal
): Promise<string[]> {
  if (control === undefined) return traffic.byNewDevices('r1', withinMs)
  const failed: string[] = []
  const groups = await groupsOf(control)
  const turns = Math.max(...groups.map(({ voters }) => voters.length))
  for (let turn = 0; turn < turns; turn++) {
    const leaders = groups.map(({ set, voters }) => ({
      set,
      replica: voters[turn % voters.length]!
    }))
    const refused = await Promise.all(
      leaders.map(leader => handOver(control, leader, withinMs, signal))
    )
    if (signal.aborted) break
    const missing = await traffic.byNewDevices(`r${turn + 1}`, withinMs)
    if (missing.length > 0) {
      const led = leaders.map(({ set, replica }) => `replica ${replica} led ${set}`)
      missing.unshift(`new devices did not get all messages while ${led.join(' and ')}`)
    }
    failed.push(...refused.flat(), ...missing)
    if (failed.length > 0) break
  }
  return failed
}

/** Transfers leadership, retrying if the replica is busy. Returns the reason if it never works. */
async function handOver(
  control: ClusterControl,
  { set, replica }: { readonly set: string; readonly replica: number },
  withinMs: number,
  signal: AbortSignal
): Promise<string[]> {
  const attempt = () => new ReplicaOperator(control).handOver(set, replica)
  const retries = Number.POSITIVE_INFINITY
  try {
    await pRetry(attempt, {
      retries,
      maxRetryTime: withinMs,
      minTimeout: retryMs,
      factor: 1,
      signal
    })
    return []
  } catch (error) {
    return [`replica ${replica} of ${set} was not read: ${failureText(error)}`]
  }
}

async function groupsOf(control: ClusterControl): Promise<Group[]> {
  const { sets } = clusterStatus(await control.sample())
  return sets
    .filter(({ state }) => state !== 'lost')
    .map(({ id, router }) => ({
      set: id,
      voters: router.replicas.filter(({ voter }) => voter).map(replica => replica.id)
    }))
    .filter(({ voters }) => voters.length > 0)
}
