import type { MessageSample } from '../../traffic/message-sample.ts'
import { duration } from './page/report-html.ts'
import { type Percentiles, percentiles } from './recovery.ts'
import { examplesMax, type ReportCheck, type RunFacts } from './report-checks.ts'

type TimedMessage = Pick<
  MessageSample,
  'senderSet' | 'homeSet' | 'receiverSet' | 'dueMs' | 'ackedMs' | 'deliveredMs'
>

const paths = ['within a set', 'from the home to another set', 'from another set to the home']

/**
 * The messages that pass through the same number of sets in the same order. Times count from
 * sending.
 */
export interface PathRow {
  readonly path: string
  readonly ack: Percentiles
  readonly delivery: Percentiles
}

function pathOf({ senderSet, homeSet, receiverSet }: TimedMessage): string {
  if (senderSet !== homeSet) return paths[2]!
  return receiverSet === homeSet ? paths[0]! : paths[1]!
}

/** @param delivered the delivered messages, with their timings. */
export function pathRows(delivered: readonly TimedMessage[]): PathRow[] {
  return paths.flatMap(path => {
    const own = delivered.filter(message => message.ackedMs > 0 && pathOf(message) === path)
    if (own.length === 0) return []
    return {
      path,
      ack: percentiles(own.map(({ dueMs, ackedMs }) => ackedMs - dueMs)),
      delivery: percentiles(own.map(({ dueMs, deliveredMs }) => deliveredMs - dueMs))
    }
  })
}

export const pathColumns = ['median of messages', 'acknowledged', 'delivered']

/** Returns a row's cells, in the order of `pathColumns`. */
export function pathCells({ path, ack, delivery }: PathRow, roundTripMs: number | null): string[] {
  const texts = [ack, delivery].map(({ p50Ms }) => {
    const trips = roundTripMs === null ? '' : `, ${(p50Ms / roundTripMs).toFixed(1)} round trips`
    return duration(p50Ms) + trips
  })
  return [path, ...texts]
}

/**
 * Checks that latency between sites causes no election by itself, and that leaders return to their
 * home sites.
 */
export function homeChecks(facts: RunFacts): ReportCheck[] {
  const { homes, leaderChanges, faults, startMs, endMs } = facts
  if (!homes?.size) return []
  const needless = leaderChanges
    .filter(({ atMs }) => atMs > startMs && atMs < (faults[0]?.atMs ?? endMs))
    .map(({ group, node }) => `${node} became the leader of ${group} without a fault`)
  const away = [...homes].flatMap(([set, nodes]) => {
    const node = leaderChanges.findLast(({ group }) => group === set)?.node ?? 'unknown'
    return nodes.includes(node) ? [] : `the last leader of ${set} is ${node}, outside its home`
  })
  const problems = [...away, ...needless]
  const ok = problems.length === 0
  const detail = ok
    ? 'no leader changed before the first fault, and all were in their home sites at the end'
    : 'leaders have changed without a fault, or have not returned to their home sites'
  // This is a timing check, because a busy machine can cause elections.
  return [{ name: 'homes', ok, detail, examples: problems.slice(0, examplesMax), timeLimit: true }]
}
