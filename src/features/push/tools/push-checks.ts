import { type Finding, warn } from '@ringset/operations/doctor/finding.ts'
import type { ClusterSample } from '@ringset/server/services/control/cluster-control.ts'

const remedy =
  'allow it to resolve names and to open HTTPS connections; `push_failed` in the log has the reason, and `ringset push test UID` tries again'

/** A warning for each node that cannot reach the push services. */
export function pushChecks({ nodes }: ClusterSample): Finding[] {
  return nodes
    .filter(({ status }) => (status?.metrics.push_failing ?? 0) > 0)
    .map(({ id }) => warn('push', `the last push notifications of node ${id} have failed`, remedy))
}
