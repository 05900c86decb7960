import type { RunFacts } from './report-checks.ts'

/**
 * A period in which a group could not commit entries. Times are in seconds since the load began.
 */
export interface Stall {
  /** Set id or `arbiter`. */
  readonly group: string
  readonly from: number
  readonly to: number
  /** The node that led the group in this period; null if no leader was seen. */
  readonly leader: string | null
  /** Number of replicas, and how many of them responded in the middle of the period. */
  readonly replicas: number
  readonly answering: number
  /** Why the group had no majority; null if it had one, and was electing a leader. */
  readonly lostMajority: string | null
}

interface Period {
  readonly fromMs: number
  readonly untilMs: number
}

/**
 * The shortest stall that is reported. Replicas are polled ten times per second, so a shorter gap
 * may just be the time between two polls.
 */
const leastMs = 150
/** Replicas that reach each other elect a leader within this many minimum election timeouts. */
export const electionTimeouts = 8

/** @param facts the observations of a drill that saw each replica at least once. */
export function stalls(facts: RunFacts): Stall[] {
  const { leaderChanges, commitWaits, sights, endMs } = facts
  const lastMs = sights.reduce((last, sight) => Math.max(last, sight.lastMs), 0) || endMs
  const groups = new Set(leaderChanges.map(({ group }) => group))
  const leaderless = [...groups].flatMap(group => {
    const own = leaderChanges.filter(change => change.group === group)
    return own.flatMap(({ untilMs }, i) =>
      stallsIn({ fromMs: untilMs, untilMs: own[i + 1]?.atMs ?? lastMs }, group, null, facts)
    )
  })
  const led = commitWaits.flatMap(wait => stallsIn(wait, wait.group, wait.node, facts))
  return [...leaderless, ...led]
}

/** Splits a period into stalls wherever a majority of the replicas starts or stops responding. */
function stallsIn(whole: Period, group: string, leader: string | null, facts: RunFacts): Stall[] {
  const { followings, sights, startMs, electionMinMs } = facts
  if (whole.untilMs - whole.fromMs < leastMs) return []
  const nodes = new Set(
    followings.filter(following => following.group === group).map(({ node }) => node)
  )
  const seen = sights.filter(({ node }) => nodes.has(node))
  const answeringIn = ({ fromMs, untilMs }: Period): number => {
    const middleMs = (fromMs + untilMs) / 2
    const covers = (period: Period): boolean =>
      period.fromMs <= middleMs && period.untilMs >= middleMs
    return new Set(seen.filter(sights => sights.answered.some(covers)).map(({ node }) => node)).size
  }
  const isMajority = (period: Period): boolean => answeringIn(period) * 2 > nodes.size
  const changesMs = seen.flatMap(({ answered }) =>
    answered.flatMap(one => [one.fromMs, one.untilMs])
  )
  const second = (atMs: number): number => Math.round(Math.max(0, atMs - startMs)) / 1_000
  const parts = divided(whole, changesMs, isMajority).filter(({ untilMs }) => untilMs > startMs)
  return parts.map(part => {
    const answering = answeringIn(part)
    const responding = `${answering} of ${nodes.size} replicas respond`
    const isOverdue = part.untilMs - part.fromMs > electionTimeouts * electionMinMs
    let lostMajority: string | null = null
    if (!isMajority(part)) lostMajority = `${answering > 0 ? 'only ' : ''}${responding}`
    else if (leader !== null) {
      lostMajority = `${responding}, but no majority stores the entries of ${leader}`
    } else if (isOverdue) lostMajority = `${responding}, but cannot elect a leader`
    const times = { from: second(part.fromMs), to: second(part.untilMs) }
    return { group, ...times, leader, replicas: nodes.size, answering, lostMajority }
  })
}

/** Divides a period at the times at which `stateOf` changes, into parts of `leastMs` or more. */
function divided(
  whole: Period,
  timesMs: readonly number[],
  stateOf: (part: Period) => boolean
): Period[] {
  const cutsMs = [whole.fromMs]
  for (const atMs of timesMs.toSorted((a, b) => a - b)) {
    if (atMs - cutsMs.at(-1)! >= leastMs && whole.untilMs - atMs >= leastMs) cutsMs.push(atMs)
  }
  const pieces = cutsMs.map((fromMs, i) => ({ fromMs, untilMs: cutsMs[i + 1] ?? whole.untilMs }))
  const firsts = pieces.filter((piece, i) => i === 0 || stateOf(piece) !== stateOf(pieces[i - 1]!))
  return firsts.map(({ fromMs }, i) => ({
    fromMs,
    untilMs: firsts[i + 1]?.fromMs ?? whole.untilMs
  }))
}
