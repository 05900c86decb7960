import type { RunFacts } from './report-checks.ts'

/** A period in which a group could not commit entries. Seconds since the load began. */
export interface Stall {
  /** Set id or `arbiter`. */
  readonly group: string
  readonly from: number
  readonly to: number
  /** The node that led the group in this period; null: no leader was seen. */
  readonly leader: string | null
  /** Number of replicas, and how many of them responded in the middle of the period. */
  readonly replicas: number
  readonly answering: number
}

/** Replicas are polled ten times a second, so a shorter gap may lie between two polls. */
const leastMs = 150
/** Replicas that reach each other need at most a few election timeouts of 250 to 500 ms. */
const electionSeconds = 2

/** @param facts of a drill in which each replica was seen at least once. */
export function stalls(facts: RunFacts): Stall[] {
  const { leaderChanges, commitWaits, followings, sights, startMs, endMs } = facts
  const second = (atMs: number): number => Math.round(Math.max(0, atMs - startMs)) / 1_000
  const stall = (group: string, leader: string | null, fromMs: number, toMs: number): Stall[] => {
    if (toMs - fromMs < leastMs || toMs <= startMs) return []
    const seen = followings.filter(one => one.group === group).map(({ node }) => node)
    const replicas = [...new Set(seen)]
    const middleMs = (fromMs + toMs) / 2
    const answering = replicas.filter(replica =>
      sights.some(({ node, answered }) => {
        if (node !== replica) return false
        return answered.some(one => one.fromMs <= middleMs && one.untilMs >= middleMs)
      })
    )
    const times = { from: second(fromMs), to: second(toMs) }
    return [{ group, ...times, leader, replicas: replicas.length, answering: answering.length }]
  }
  const lastMs = sights.reduce((last, one) => Math.max(last, one.lastMs), 0) || endMs
  const groups = new Set(leaderChanges.map(({ group }) => group))
  const leaderless = [...groups].flatMap(group => {
    const own = leaderChanges.filter(one => one.group === group)
    return own.flatMap(({ untilMs }, i) => stall(group, null, untilMs, own[i + 1]?.atMs ?? lastMs))
  })
  const led = commitWaits.flatMap(one => stall(one.group, one.node, one.fromMs, one.untilMs))
  return [...leaderless, ...led]
}

/** Why the group had no majority; undefined: it had one, and was electing a leader. */
export function lostMajority(stall: Stall): string | undefined {
  const { from, to, leader, replicas, answering } = stall
  const responding = `${answering} of ${replicas} replicas respond`
  if (answering * 2 <= replicas) return `only ${responding}`
  if (leader !== null) return `${responding}, but no majority stores the entries of ${leader}`
  return to - from > electionSeconds ? `${responding}, but cannot elect a leader` : undefined
}
