/*
 * The findings that follow from failed user requests. Each error code says whose fault it is, and
 * each fault has a check here, so a failure is reported even if nothing probes for its cause.
 */

import type { Fault } from '@ringset/base'
import { type Check, perNode } from './check.ts'
import { shortList } from './guarantee-checks.ts'

/** Handlers are left out, because handler-checks.ts judges their outcomes per handler. */
export type CheckedFault = Exclude<Fault, 'caller' | 'handler'>

interface Blame extends Pick<Check, 'code' | 'impact' | 'remedy'> {
  /** Completes the sentence "N of M requests have recently failed". */
  readonly cause: string
  /** Default: `failuresMin`. */
  readonly failuresMin?: number
}

/** Fewer failures in the whole cluster may be bad luck, such as a connection that was reset. */
const failuresMin = 3

const blames: Readonly<Record<CheckedFault, Blame>> = {
  cluster: {
    code: 'RequestsFailing',
    cause: 'in the entry point or the server API',
    remedy:
      'resolve the other findings first; `entry_failed` and `api_failed` in the log give the reason',
    failuresMin: 5
  },
  hook: {
    code: 'HookFailing',
    cause: 'because of the hook',
    remedy:
      'repair the service or module in the `hook` section; `hook_failed` in the log gives the reason. Allowing failures stores messages unchecked, including any that were written to make the hook fail. Only if the hook fails for everybody: ringset config set hook.onFailure allow'
  },
  'sign-in-service': {
    code: 'SignInFailing',
    impact: 'refusals',
    cause: 'because of the sign-in service',
    remedy: 'check the sign-in service; `entry_failed` in the log gives the reason'
  },
  'file-store': {
    code: 'FileStoreFailing',
    cause: 'because of the file store',
    remedy:
      'check the store in the `files` section; `entry_failed` or `api_failed` in the log gives the reason. If it has lost files, see docs/operate/backup.md#repair-a-store'
  },
  archive: {
    code: 'ArchiveReadsFailing',
    cause: 'because of the archive',
    remedy: "check the archive's database; `ringset backup archive status` suggests a fix"
  },
  'media-server': {
    code: 'MediaServerFailing',
    cause: 'because of a media server',
    remedy: 'check the servers in `calls.mediaServers`; `entry_failed` in the log gives the reason'
  },
  'sms-gateway': {
    code: 'SmsGatewayFailing',
    cause: 'because of the SMS gateway',
    remedy: 'check the gateway in the `sms` section; `api_failed` in the log gives the reason'
  }
}

const metricOf = (what: 'failures' | 'requests', fault: string): string =>
  `recent_${what}_of_${fault.replaceAll('-', '_')}`

/** The metrics in which a node's report has its recent failures. */
export function outcomeMetrics(
  recent: ReadonlyMap<Fault, { readonly failed: number; readonly requests: number }>
): Record<string, number> {
  return Object.fromEntries(
    [...recent].flatMap(([fault, { failed, requests }]) => [
      [metricOf('failures', fault), failed],
      [metricOf('requests', fault), requests]
    ])
  )
}

/** Whether a finding's code says that requests fail because of something outside the cluster. */
export const blamesDependency = (code: string | undefined): boolean =>
  code !== blames.cluster.code && Object.values(blames).some(blame => blame.code === code)

/** With `hook.onFailure: allow`, a failing hook makes no request fail. */
export const hookBypassed: Check = {
  code: 'HookBypassed',
  topic: 'service',
  severity: 'warning',
  alertMinutes: 5,
  remedy: 'repair the hook; `hook_failed` in the log gives the reason',
  ...perNode(
    ({ metrics: { hook_unchecked_in_a_row: count = 0 } }) =>
      count >= failuresMin &&
      `has allowed its last ${count} messages unchecked, because the hook failed`
  )
}

/** One check for each fault. */
export const outcomeChecks: Check[] = Object.entries(blames).map(([fault, blame]) => ({
  code: blame.code,
  topic: 'service',
  severity: 'critical',
  impact: blame.impact ?? 'delays',
  alertMinutes: 2,
  remedy: blame.remedy,
  find({ reports }) {
    const metric = metricOf('failures', fault)
    const failing = reports.filter(({ metrics }) => metrics[metric])
    const count = failing.reduce((sum, { metrics }) => sum + metrics[metric]!, 0)
    if (count < (blame.failuresMin ?? failuresMin)) return []
    const nodes = shortList(failing.map(({ nodeId }) => nodeId))
    const total = failing.reduce(
      (sum, { metrics }) => sum + (metrics[metricOf('requests', fault)] ?? metrics[metric]!),
      0
    )
    const text = `${count} of ${total} requests on ${nodes} have recently failed ${blame.cause}`
    return [{ subject: fault, text }]
  }
}))
