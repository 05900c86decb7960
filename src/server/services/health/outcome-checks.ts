/*
 * The findings that follow from failed user requests. Each error code says whose fault it is, and
 * each fault has a check here, so a failure is reported even if nothing probes for its cause.
 */

import type { Fault } from '@ringset/base/error-codes/error-code-entry.ts'
import type { Check } from './check.ts'
import { shortList } from './guarantee-checks.ts'

/** Handlers are left out, because handler-checks.ts judges their outcomes per handler. */
export type CheckedFault = Exclude<Fault, 'caller' | 'handler'>

interface Blame extends Pick<Check, 'code' | 'impact' | 'remedy'> {
  /** Completes the sentence "N requests have recently failed". */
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
      'repair the service or module in the `hook` section; `hook_failed` in the log gives the reason. To accept unchecked messages meanwhile: ringset config set hook.onFailure allow'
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
      'check the store in the `files` section; `entry_failed` or `api_failed` in the log gives the reason'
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

/** The name under which a node's report has its recent failures with this fault. */
export const failuresMetric = (fault: Fault): string =>
  `recent_failures_of_${fault.replaceAll('-', '_')}`

/** One check for each fault. */
export const outcomeChecks: Check[] = Object.entries(blames).map(([fault, blame]) => ({
  code: blame.code,
  topic: 'service',
  severity: 'critical',
  impact: blame.impact ?? 'delays',
  alertMinutes: 2,
  remedy: blame.remedy,
  find({ reports }) {
    const metric = failuresMetric(fault as Fault)
    const failing = reports.filter(({ metrics }) => metrics[metric])
    const count = failing.reduce((sum, { metrics }) => sum + metrics[metric]!, 0)
    if (count < (blame.failuresMin ?? failuresMin)) return []
    const nodes = shortList(failing.map(({ nodeId }) => nodeId))
    const text = `${count} requests on ${nodes} have recently failed ${blame.cause}`
    return [{ subject: fault, text }]
  }
}))
