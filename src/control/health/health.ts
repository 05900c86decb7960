/*
 * The health model. Each check is declared once, with its code, severity, impact and remedy, and
 * evaluates what the nodes report. `status`, `doctor`, the console, `/readyz` and Prometheus only
 * present the findings. The headline follows from their impacts, so it cannot contradict them.
 *
 * Findings are computed on demand and not stored, so they are available while the arbiters are
 * down. Each check has a generated alert rule, so Prometheus measures its duration across node
 * restarts.
 */

import type { ClusterSample } from '../interface/cluster-control.ts'
import { clusterStatus } from '../interface/cluster-status.ts'
import { availabilityChecks } from './availability-checks.ts'
import { cacheChecks } from './cache-checks.ts'
import type { Check, Facts } from './check.ts'
import { clientChecks } from './client-checks.ts'
import { comparisonChecks } from './comparison-checks.ts'
import { dataChecks } from './data-checks.ts'
import type { Finding, Impact } from './finding.ts'
import { guaranteeChecks } from './guarantee-checks.ts'
import { handlerChecks } from './handler-checks.ts'
import { machineChecks } from './machine-checks.ts'
import { hookBypassed, outcomeChecks } from './outcome-checks.ts'
import { remedyText } from './remedy.ts'
import { resourceChecks } from './resource-checks.ts'
import { securityChecks } from './security-checks.ts'
import { sinkChecks } from './sink-checks.ts'
import { timeChecks } from './time-checks.ts'

/** The checks of the cluster itself, excluding its deployment and its dependencies. */
export const clusterChecks: readonly Check[] = [
  ...dataChecks,
  ...comparisonChecks,
  ...availabilityChecks,
  ...machineChecks,
  ...resourceChecks,
  ...cacheChecks,
  ...clientChecks,
  ...securityChecks,
  ...timeChecks,
  ...sinkChecks
]

/** All checks of a program with these features. */
export function checksOf(features: readonly { readonly checks?: readonly Check[] }[]): Check[] {
  const added = features.flatMap(({ checks = [] }) => checks)
  return [
    ...clusterChecks,
    ...outcomeChecks,
    hookBypassed,
    ...guaranteeChecks,
    ...handlerChecks,
    ...added
  ]
}

/** The headline: whether users are served. */
export interface Service {
  /**
   * `impaired` means that some requests are slow or failing, and `down` that a set's users get no
   * service.
   */
  readonly level: 'served' | 'impaired' | 'down'
  /** A sentence without a full stop. */
  readonly text: string
}

export interface Health {
  readonly service: Service
  /** Most severe first. */
  readonly findings: readonly Finding[]
  /** The texts of the findings that make the cluster degraded. */
  readonly problems: readonly string[]
  /** The texts of the other findings, except notices. */
  readonly warnings: readonly string[]
}

const levels = { critical: 'fail', degraded: 'fail', warning: 'warn', notice: 'warn' } as const

/** Worst impact first. */
const headlines: Readonly<Record<Impact, (users: string) => Service>> = {
  outage: users => ({ level: 'down', text: `${users} are not served` }),
  unreachable: () => ({ level: 'down', text: 'Users cannot connect' }),
  refusals: () => ({ level: 'impaired', text: 'Some users cannot connect' }),
  delays: users => ({ level: 'impaired', text: `${users} have delays or errors` }),
  handlers: () => ({
    level: 'impaired',
    text: 'Messaging works, but requests to handlers fail'
  })
}

export function factsOf(sample: ClusterSample): Facts {
  const reports = sample.nodes.flatMap(({ status }) => status ?? [])
  return { ...sample, reports, status: clusterStatus(sample) }
}

/**
 * Applies checks to a sample.
 * @param probed findings from the caller's own probes, for example at the public address.
 */
export function healthOf(
  sample: ClusterSample,
  checks: readonly Check[] = checksOf([]),
  probed: readonly Finding[] = []
): Health {
  const facts = factsOf(sample)
  const findings = Object.keys(levels)
    .flatMap(severity => checks.filter(check => check.severity === severity))
    .flatMap(check => findingsOf(check, facts))
    .concat(probed.filter(({ level }) => level !== 'ok'))
  const shown = findings.filter(({ severity }) => severity !== 'notice')
  return {
    service: serviceOf(findings, facts),
    findings,
    problems: shown.flatMap(({ level, text }) => (level === 'fail' ? text : [])),
    warnings: shown.flatMap(({ level, text }) => (level === 'warn' ? text : []))
  }
}

function findingsOf(check: Check, facts: Facts): Finding[] {
  const { code, severity, impact } = check
  return check.find(facts).map(({ topic = check.topic, remedy = check.remedy, ...found }) => {
    const felt = impact !== undefined && found.sets?.length !== 0 && { impact }
    const advice = {
      remedy: remedyText(remedy),
      ...(typeof remedy !== 'string' && { steps: remedy })
    }
    return { check: topic, level: levels[severity], code, severity, ...felt, ...found, ...advice }
  })
}

function serviceOf(findings: readonly Finding[], { status }: Facts): Service {
  const inUse = status.sets.flatMap(({ id, slots }) => (slots > 0 ? id : []))
  if (inUse.length === 0) return headlines.outage('Users')
  for (const [impact, headline] of Object.entries(headlines)) {
    const causes = findings.filter(finding => finding.impact === impact)
    const hit = inUse.filter(id => causes.some(({ sets = inUse }) => sets.includes(id)))
    if (hit.length === inUse.length) return headline('Users')
    if (hit.length === 1) return headline(`Users of set ${hit[0]}`)
    if (hit.length > 1) return headline(`Users of ${hit.length} sets`)
  }
  return { level: 'served', text: 'Users are served' }
}
