import type { ClusterSample } from './cluster-control.ts'

/**
 * The new messages per second between two samples, keyed by set id. A message counts once, in its
 * home set, whether a client, a back end or the server API has sent it. A node that is missing from
 * either sample, or has restarted, adds nothing.
 */
export function messageRates(before: ClusterSample, now: ClusterSample): Map<string, number> {
  const seconds = (now.atMs - before.atMs) / 1_000
  const rates = new Map<string, number>()
  if (seconds <= 0) return rates
  const earlier = new Map(before.nodes.map(({ id, status }) => [id, status]))
  for (const { id, status } of now.nodes) {
    const former = earlier.get(id)
    if (status === undefined || former?.bootId !== status.bootId) continue
    for (const { set, acceptedMessages } of status.routers) {
      const then = former.routers.find(router => router.set === set)?.acceptedMessages
      const added = Math.max(0, acceptedMessages - (then ?? acceptedMessages))
      rates.set(set, (rates.get(set) ?? 0) + added / seconds)
    }
  }
  return rates
}
