import type { ClusterConfig } from '@ringset/control/config'
import { setsOn } from '../faults/targets.ts'
import type { FaultRecord } from '../report/recovery.ts'
import type { ClusterWatch } from './cluster-watch.ts'

type Observations = Pick<ClusterWatch, 'sights' | 'leaderChanges' | 'followings'>

interface Period {
  readonly fromMs: number
  toMs: number
  readonly sign: string
  /** The time by which the fault was certainly in effect. */
  readonly certainMs: number
}

/**
 * The longest time between a node's last report and the start of its fault. A node reports ten
 * times per second.
 */
const reportMs = 120
/** Symptoms on one node that are less than this far apart are attributed to the same fault. */
const joinMs = 1_000
/** Unless a node fails, an election finishes within this number of election timeouts. */
const electionTimeouts = 6

/**
 * Infers external faults from their symptoms: a node does not respond, has restarted, or has a
 * replica without a leader for longer than an election takes.
 */
export function externalFaults(
  seen: Observations,
  config: ClusterConfig,
  { startMs, endMs }: { readonly startMs: number; readonly endMs: number }
): FaultRecord[] {
  const records = config.nodes.flatMap(({ id }) => {
    const signs = [...silences(seen, id, endMs), ...leaderless(seen, id, endMs, config)]
    return joined(signs.filter(({ toMs }) => toMs > startMs)).map((period): FaultRecord => {
      const { fromMs, toMs, sign, certainMs } = period
      const earlier = seen.leaderChanges.filter(({ atMs }) => atMs <= fromMs)
      const leaders = new Map(earlier.map(({ group, node }) => [group, node]))
      const overMs = toMs < endMs ? toMs : 0
      return {
        action: 'external',
        line: -1,
        target: sign,
        nodes: [id],
        sets: setsOn([id], config),
        ledGroups: [...leaders].flatMap(([group, node]) => (node === id ? [group] : [])),
        atMs: fromMs,
        inForceMs: certainMs,
        undoneMs: overMs,
        repairedMs: overMs
      }
    })
  })
  return records.sort((a, b) => a.atMs - b.atMs)
}

function silences({ sights }: Observations, id: string, endMs: number): Period[] {
  const answered = sights.filter(({ node }) => node === id).flatMap(sight => sight.answered)
  return answered.flatMap(({ untilMs }, i) => {
    const next = answered[i + 1]
    if (next === undefined && endMs - untilMs <= joinMs) return []
    const toMs = next?.fromMs ?? endMs
    return { fromMs: untilMs, toMs, certainMs: untilMs + reportMs, sign: 'did not respond' }
  })
}

/** Finds a node's leaderless periods, which reveal a partition even if the drill can reach it. */
function leaderless(
  { followings }: Observations,
  id: string,
  endMs: number,
  { raft }: ClusterConfig
): Period[] {
  const own = followings.filter(({ node }) => node === id)
  return own.flatMap(({ atMs, group, led, wasLed }) => {
    if (led || !wasLed) return []
    const toMs =
      own.find(change => change.group === group && change.led && change.atMs > atMs)?.atMs ?? endMs
    if (toMs - atMs < electionTimeouts * raft.electionMinMs) return []
    // Backdate the fault, because the replica first waited for its election timeout.
    const fromMs = atMs - 2 * raft.electionMinMs - reportMs
    return { fromMs, toMs, certainMs: atMs, sign: 'had no leader' }
  })
}

function joined(periods: readonly Period[]): Period[] {
  const all: Period[] = []
  for (const period of periods.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = all.at(-1)
    if (last === undefined || period.fromMs > last.toMs + joinMs) all.push(period)
    else last.toMs = Math.max(last.toMs, period.toMs)
  }
  return all
}
