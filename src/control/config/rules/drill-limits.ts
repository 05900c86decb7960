import type { ClusterConfig } from '../schema/schema.ts'

/**
 * The environment variable with which a drill lowers the limits of the nodes that it starts. Its
 * value is the number of applied entries that a replica keeps in its log.
 */
export const drillLimitsVariable = 'RINGSET_DRILL_LOG_ENTRIES'

interface DrillLimits {
  readonly trim: { readonly trailingEntries: number }
  readonly router: { readonly unorderedSessions: number }
}

/**
 * Lowers the limits that a drill of a minute would never reach, so that it also tests snapshots and
 * the sort indexes of users. Returns undefined unless a drill has started this process.
 */
export function drillLimits({ cluster }: ClusterConfig): DrillLimits | undefined {
  const trailingEntries = Number(process.env[drillLimitsVariable])
  if (!cluster.faultControl || !Number.isSafeInteger(trailingEntries) || trailingEntries < 1) return
  return { trim: { trailingEntries }, router: { unorderedSessions: 64 } }
}
