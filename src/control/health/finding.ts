/* The results of health checks. The console page uses these types, so they need no Node.js. */

import type { Remedy } from './remedy.ts'

/**
 * - `critical`: users or data are affected. The alert should page somebody.
 * - `degraded`: the cluster tolerates fewer failures than it should.
 * - `warning`: it needs attention, but the cluster is not degraded.
 * - `notice`: it can also occur in a healthy cluster, so `ringset status` omits it.
 */
export type Severity = 'critical' | 'degraded' | 'warning' | 'notice'

/** What users experience. Each impact has a headline in health.ts. */
export type Impact = 'outage' | 'unreachable' | 'refusals' | 'delays' | 'handlers'

export type Level = 'ok' | 'warn' | 'fail'

/** The result of a health check, or of a probe of `ringset doctor`. Field names are stable. */
export interface Finding {
  /** The topic. */
  readonly check: string
  readonly level: Level
  readonly text: string
  /** Empty when there is no problem. */
  readonly remedy: string
  /** The same remedy in parts, if the console can carry one out. `printable` omits it. */
  readonly steps?: Remedy
  /** For this and the following fields, see `Check` and `Case`. A probe may omit them. */
  readonly code?: string
  readonly severity?: Severity
  readonly impact?: Impact
  readonly subject?: string
  readonly sets?: readonly string[]
}

/** A finding with only the stable fields, for JSON output. */
export const printable = ({ steps: _, ...finding }: Finding): Finding => finding

/** The forecast for one disk. */
export interface DiskOutlook {
  /** The first of the nodes that share the disk. */
  readonly node: string
  /** Names all nodes that share the disk, as in `m1` or `a1 and 8 other nodes`. */
  readonly nodes: string
  readonly freeBytes: number
  /** The daily growth of the data on the disk. Undefined in the first days. */
  readonly growthBytesPerDay: number | undefined
  /** The forecast as text, such as `full in about 19 days`. */
  readonly forecast: string
  /** Whether the disk is expected to fill up within 30 days but is not full yet. */
  readonly isUrgent: boolean
}
