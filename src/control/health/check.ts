import type { ClusterSample } from '../interface/cluster-control.ts'
import type { NodeStatus } from '../interface/control-source.ts'
import type { ClusterStatus } from '../interface/views/cluster-views.ts'
import type { Impact, Severity } from './finding.ts'
import type { Remedy } from './remedy.ts'

/** The input of all checks. */
export interface Facts extends ClusterSample {
  readonly status: ClusterStatus
  /** The reports of the responsive nodes. */
  readonly reports: readonly NodeStatus[]
}

/** One occurrence of a check's condition. */
export interface Case {
  /** The node, set or other part. It becomes a metric label, so it must not name a user. */
  readonly subject: string
  /** A sentence with no initial capital or final period. */
  readonly text: string
  /** Overrides the check's remedy for this case. */
  readonly remedy?: Remedy | undefined
  /** The sets whose users are affected. Default: all. */
  readonly sets?: readonly string[]
  /** Overrides the check's topic. */
  readonly topic?: string
}

/** The declaration of a health check. */
export interface Check {
  /** A stable name. Its Prometheus alert has the prefix `Ringset`. */
  readonly code: string
  /** The heading under which `ringset doctor` lists the check. */
  readonly topic: string
  readonly severity: Severity
  /** Defaults to no user impact. */
  readonly impact?: Impact
  /** How long a case must persist before an alert fires. Default: no alert. */
  readonly alertMinutes?: number
  /**
   * Makes a finding fail the node's `/readyz`. With `gateways`, the per-gateway readiness checks
   * fail too. Requires the `node` scope.
   */
  readonly unready?: 'node' | 'gateways'
  /**
   * Who reports the check to Prometheus. `node`: each node, from its own report. `cluster`
   * (default): the nodes that collect all reports. `observer`: no node, because a node cannot tell
   * whether the fault is its own; alerts.yml has a handwritten rule.
   */
  readonly scope?: 'node' | 'cluster' | 'observer'
  readonly remedy: Remedy
  find(facts: Facts): readonly Case[]
}

export type CheckBody = Omit<Check, 'code' | 'topic'>

/** Declares the checks of a topic, by code. */
export function topic(name: string, checks: Readonly<Record<string, CheckBody>>): Check[] {
  return Object.entries(checks).map(([code, body]) => ({ code, topic: name, ...body }))
}

/**
 * Builds a check condition that evaluates each node from its own report.
 * @param describe returns cases, the words that follow "node ID", or a falsy value if all is well.
 */
export function perNode(
  describe: (report: NodeStatus) => readonly Case[] | string | false | 0 | undefined
): Pick<Check, 'scope' | 'find'> {
  const casesOf = (report: NodeStatus): readonly Case[] => {
    const found = describe(report) || []
    const subject = report.nodeId
    return typeof found === 'string' ? [{ subject, text: `node ${subject} ${found}` }] : found
  }
  return { scope: 'node', find: ({ reports }) => reports.flatMap(casesOf) }
}

/** A case about the whole cluster, or none if `text` is falsy. */
export function ofCluster(text: string | false | 0 | undefined): Case[] {
  return text ? [{ subject: 'cluster', text }] : []
}

/** The severity label of a check's alert. */
export function alertSeverity({ severity }: Check): 'critical' | 'warning' {
  return severity === 'critical' ? severity : 'warning'
}

/** Formats a finding or remedy as a full sentence. */
export const sentence = (text: string): string => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
