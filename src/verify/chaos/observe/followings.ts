/** A change in which leader a replica follows. */
export interface FollowingChange {
  readonly atMs: number
  /** Set id or `arbiter`. */
  readonly group: string
  readonly node: string
  /** The newest term known to the replica. */
  readonly term: number
  /** Whether the replica knows the leader of that term. */
  readonly led: boolean
  /** Whether the same process knew a leader before. */
  readonly wasLed: boolean
}

/** Selects the changes of a group in a period, on nodes without the fault. */
export interface FollowingQuery {
  readonly group: string
  readonly faultNodes: readonly string[]
  readonly afterMs: number
  readonly untilMs: number
}

/**
 * Returns when a leader's failure was detected, which is when the first replica stops following it
 * or is in a newer term.
 * @param term the term of the failed leader.
 */
export function noticedAt(
  changes: readonly FollowingChange[],
  query: FollowingQuery,
  term: number
): number | undefined {
  return changes.find(change => {
    const misses = change.wasLed && (!change.led || change.term > term)
    return misses && isAsked(change, query)
  })?.atMs
}

/**
 * Finds when all replicas first followed a leader of `term` or later.
 * @returns the time, or undefined if some replica does not follow such a leader.
 */
export function followedAt(
  changes: readonly FollowingChange[],
  query: FollowingQuery,
  term: number
): number | undefined {
  const { group, faultNodes, untilMs } = query
  const nodes = new Set<string>()
  const since = new Map<string, number>()
  for (const change of changes) {
    const { node, atMs } = change
    if (change.group !== group || faultNodes.includes(node) || atMs > untilMs) continue
    nodes.add(node)
    const follows = change.led && change.term >= term && isAsked(change, query)
    if (follows && !since.has(node)) since.set(node, atMs)
  }
  return nodes.size > 0 && since.size === nodes.size ? Math.max(...since.values()) : undefined
}

function isAsked(
  { group, node, atMs }: FollowingChange,
  { group: asked, faultNodes, afterMs, untilMs }: FollowingQuery
): boolean {
  return group === asked && atMs > afterMs && atMs <= untilMs && !faultNodes.includes(node)
}
