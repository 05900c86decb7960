import type { Alert } from '@ringset/core/protocol/records/operator-records.ts'
import type { ClusterConfig } from '@ringset/server/config/schema/schema.ts'
import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { ackQuantileMs } from '@ringset/server/services/control/history.ts'
import {
  behindEntriesMax,
  closedTexts,
  fencedGroups
} from '@ringset/server/services/control/problems.ts'
import { connectionsWatermark } from '../autoscale/measured-load.ts'
import { reportsRefillMs } from '../doctor/archive-checks.ts'
import { pendingDeletions, postponedDeletions } from '../doctor/deletion-checks.ts'
import { type HandlerProblem, handlerProblems } from '../doctor/handlers/handler-checks.ts'
import { promiseChecks } from '../doctor/promise-checks.ts'
import { publicExpiryMs } from '../doctor/security-checks.ts'
import { impairedSets, unstableGroups } from '../doctor/service-checks.ts'
import { type Resource, shortageRemedies, shortagesIn } from '../doctor/shortage-checks.ts'
import { diskOutlooks, forecastRemedy, outlookText } from '../doctor/storage-checks.ts'
import type { Observation } from './observer.ts'
import { withoutSecrets } from './without-secrets.ts'

export interface AlertRule {
  readonly severity: Alert['severity']
  /** The condition must last this long. */
  readonly forMs: number
  readonly remedy: string
  /** Subject and text of each case in which the condition holds. */
  cases(observation: Observation, config: ClusterConfig): (readonly [string, string])[]
}

const checkResources = 'Check the CPUs, the disks and the network of its nodes.'
const minuteMs = 60_000
const hourMs = 60 * minuteMs

export function hasBrokenInvariant({ metrics }: NodeStatus): boolean {
  const names = ['table_conflicts_total', 'arbiter_state_lost', 'router_misrouted_total']
  return names.some(name => (metrics[name] ?? 0) > 0)
}

type NodeCondition = (
  status: NodeStatus,
  figures: Readonly<Record<string, number>>,
  config: ClusterConfig
) => boolean

/** @param text follows the name of the node. */
const perNode =
  (text: string, holds: NodeCondition): AlertRule['cases'] =>
  ({ sample, history }, config) =>
    sample.nodes
      .filter(({ id, status }) => status && holds(status, history.newestOf(id), config))
      .map(({ id }) => [id, `Node ${id} ${text}.`])

function groupsOf({ status }: Observation) {
  const sets = status.sets.filter(({ state }) => state !== 'lost' && state !== 'unlisted')
  return [
    { name: 'the arbiter group', ...status.arbiter },
    ...sets.map(({ id, router }) => ({ name: `set ${id}`, ...router }))
  ]
}

const rule = (
  severity: Alert['severity'],
  minutes: number,
  remedy: string,
  cases: AlertRule['cases']
): AlertRule => ({ severity, forMs: minutes * minuteMs, remedy, cases })

const watermark = (resource: 'cpu' | 'memory' | 'disk', name: string) =>
  perNode(
    `has high ${name} usage`,
    (_, figures, { watermarks }) =>
      (figures[`${resource}Share`] ?? 0) > watermarks[`${resource}Percent`] / 100
  )

const sentence = (text: string): string => `${text[0]!.toUpperCase()}${text.slice(1)}.`

function shortageRule(resource: Resource, isHung = false): AlertRule {
  const cases: AlertRule['cases'] = ({ sample }) =>
    shortagesIn(sample)
      .filter(it => it.resource === resource && it.isHung === isHung)
      .map(({ node, peer, text }) => [peer === '' ? node : `${node} to ${peer}`, sentence(text)])
  const remedy = sentence(shortageRemedies[resource])
  return isHung ? rule('critical', 0.5, remedy, cases) : rule('warning', 2, remedy, cases)
}

const handlerCases =
  (kind: HandlerProblem['kind']): AlertRule['cases'] =>
  ({ sample }) =>
    handlerProblems(sample)
      .filter(problem => problem.kind === kind)
      .map(({ subject, text }) => [subject, sentence(text)])

/** The rules of cluster-configs/monitoring/alerts.yml, for clusters without Prometheus. */
export const alertRules: Readonly<Record<string, AlertRule>> = {
  NodeDown: rule('warning', 1, 'Read its log, and start or replace it.', ({ sample }) =>
    sample.nodes.filter(node => !node.status).map(({ id }) => [id, `Node ${id} does not respond.`])
  ),
  NoLeader: rule(
    'critical',
    0.5,
    'Start a majority of its replicas, or repair the network.',
    seen =>
      groupsOf(seen)
        .filter(({ leader }) => leader === null)
        .map(({ name }) => [name, `There is no leader in ${name}.`])
  ),
  UsersNotServed: rule('critical', 1, checkResources, ({ sample }) =>
    impairedSets(sample).map(([set, text]) => [set, `In set ${set}, ${text}.`])
  ),
  RepeatedElections: rule('warning', 0, checkResources, ({ sample }) =>
    unstableGroups(sample).map(([name, text]) => [name, `In ${name} there were ${text}.`])
  ),
  ReplicaBehind: rule('warning', 5, 'Check its disk and its network.', seen =>
    groupsOf(seen).flatMap(({ name, leader, commit, replicas }) =>
      replicas
        .filter(({ role, isolated, match }) => {
          if (leader === null || role === 'waiting' || role === 'removed') return false
          return role === 'unreachable' || isolated || commit - match > behindEntriesMax
        })
        .map(({ node }) => {
          const text = `The replica of ${name} on ${node} is far behind or unreachable.`
          return [`${name} on ${node}`, text] as const
        })
    )
  ),
  ReplicaInQuarantine: rule(
    'warning',
    5,
    'A leader repairs it. Do not stop other replicas.',
    perNode('has a replica in quarantine', ({ routers, arbiters }) =>
      [...routers, ...arbiters].some(({ raft }) => raft?.quarantined)
    )
  ),
  SlowAcknowledgements: rule(
    'warning',
    5,
    'Look at the disks and the CPUs. Add a set if load is the cause.',
    perNode(
      'needs over half a second for more than 1 % of its messages',
      (_, figures) => (ackQuantileMs(figures, 0.99) ?? 0) > 500
    )
  ),
  GatewayNearLimit: rule(
    'warning',
    5,
    'Add a gateway, or raise the setting "Connections per gateway" and the limit of open files.',
    perNode('has over 80 % of its connections', ({ metrics }) => {
      const { transfer_connections = 0, transfer_connections_limit = 1 } = metrics
      return transfer_connections > connectionsWatermark * transfer_connections_limit
    })
  ),
  GatewayOverloaded: rule(
    'warning',
    5,
    'Add a set, or a gateway if its process uses a whole core.',
    perNode('refuses messages because of overload', (_, { shed = 0 }) => shed > 0)
  ),
  DiskHangs: shortageRule('disk', true),
  SlowDisk: shortageRule('disk'),
  ProcessStarved: shortageRule('processor'),
  SlowLink: shortageRule('link'),
  BrokenLink: shortageRule('detour'),
  DeliveryDelayed: rule(
    'critical',
    1,
    'Check the other set, and the network between the two leaders.',
    ({ sample }) =>
      sample.nodes
        .flatMap(({ status }) => status?.routers ?? [])
        .flatMap(({ set, channels }) =>
          channels
            .filter(({ ageMs }) => ageMs > 30_000)
            .map(({ targetSet }) => {
              const channel = `${set} to ${targetSet}`
              return [channel, `Messages from set ${channel} have waited for over 30 s.`] as const
            })
        )
  ),
  DiskAboveWatermark: rule('warning', 5, 'Enlarge it, or add a set.', watermark('disk', 'disk')),
  DiskFillsUp: rule('warning', 60, sentence(forecastRemedy), ({ sample }) =>
    diskOutlooks(sample)
      .filter(({ isUrgent }) => isUrgent)
      .map(outlook => [outlook.node, sentence(outlookText(outlook))])
  ),
  DiskNearlyFull: rule(
    'critical',
    1,
    'Its routers refuse messages. Free some space now.',
    perNode(
      'has less free disk space than the reserve',
      ({ metrics }) => !!metrics.disk_nearly_full
    )
  ),
  MemoryAboveWatermark: rule(
    'warning',
    10,
    'Add memory, or make the caches smaller in the configuration file.',
    watermark('memory', 'memory')
  ),
  CpuAboveWatermark: rule(
    'warning',
    10,
    'Move other programs away, or add a machine.',
    watermark('cpu', 'CPU')
  ),
  ClockDifference: rule('warning', 5, 'Check NTP.', ({ sample }) =>
    sample.nodes
      .filter(
        ({ status, receivedAtMs = Date.now() }) =>
          status && Math.abs(status.wallMs - receivedAtMs) > 2_000
      )
      .map(({ id }) => [id, `The clocks of node ${id} and of the entry point differ by over 2 s.`])
  ),
  DeletionPending: rule(
    'warning',
    0,
    'If that is a mistake, undo the change of the settings or the file.',
    ({ sample }) =>
      pendingDeletions(sample).map(([what, text]) => [what, `A limit was lowered: ${text}.`])
  ),
  DeletionPostponed: rule(
    'warning',
    0,
    'If a clock is wrong, correct it before the grace period of deletions ends.',
    ({ sample }) => postponedDeletions(sample).map(({ set, text }) => [set, sentence(text)])
  ),
  DataDamaged: rule(
    'critical',
    0,
    'The node repairs it from other replicas. Check the disk.',
    perNode('has a damaged database file', ({ metrics }) => !!metrics.storage_repair_pending)
  ),
  SetFenced: rule(
    'critical',
    0,
    'Put its newest folders back, or run `ringset recover`.',
    ({ status }) => fencedGroups(status).map(({ id, text }) => [id || 'arbiters', sentence(text)])
  ),
  AccessClosed: rule(
    'critical',
    0,
    'Rerun the interrupted `ringset restore` or `ringset recover`.',
    ({ status: { closed } }) => (closed ? [['cluster', sentence(closedTexts[closed])]] : [])
  ),
  InvariantViolated: rule(
    'critical',
    0,
    'Keep the data and the logs, and read the findings of the doctor.',
    perNode('has seen inconsistent routing', hasBrokenInvariant)
  ),
  SinkRefusesEvents: rule(
    'warning',
    5,
    'See Integrations, and the log of the receiver.',
    ({ status }) =>
      status.sinks
        .filter(({ setAside }) => setAside > 0)
        .map(({ id }) => [id, `Sink ${id} has refused events, which are set aside.`])
  ),
  SinkBehind: rule('warning', 5, 'Integrations shows the last error.', ({ status }) =>
    status.sinks
      .filter(({ lagMs, missed }) => lagMs > 5 * minuteMs || missed > 0)
      .map(({ id }) => [id, `Sink ${id} is over 5 minutes behind, or has missed events.`])
  ),
  HandlerGone: rule('critical', 1, 'Start its instances.', handlerCases('gone')),
  HandlerFailing: rule('critical', 2, 'Read the logs of its instances.', handlerCases('failing')),
  HandlerSaturated: rule('warning', 2, 'Start more instances.', handlerCases('saturated')),
  HandlerDegraded: rule('warning', 2, 'Start or repair its instances.', handlerCases('degraded')),
  HandlerRestarting: rule(
    'warning',
    0,
    'Read the log of the instance.',
    handlerCases('restarting')
  ),
  HandlerRejectedVersion: rule(
    'critical',
    1,
    'Start the stable version.',
    handlerCases('rejected')
  ),
  ArchiveLostRows: rule(
    'critical',
    0,
    'See the findings of the doctor.',
    ({ status: { archive } }) =>
      archive && (archive.missing > 0 || Date.now() - archive.behindAtMs < reportsRefillMs)
        ? [['archive', 'The archive lacks messages, or had to be refilled in the last hour.']]
        : []
  ),
  ArchiveDown: rule('warning', 5, 'Read the findings of the doctor.', ({ status: { archive } }) =>
    archive?.error || archive?.isRemoved ? [['archive', 'The archive cannot be used.']] : []
  ),
  CertificateExpires: rule(
    'warning',
    10,
    'Renew it. The node loads the new files without a restart.',
    perNode('has a certificate that expires within 14 days', ({ metrics }) => {
      const { certificate_expiry_timestamp_seconds: ownSeconds = Number.POSITIVE_INFINITY } =
        metrics
      return Math.min(ownSeconds * 1_000, publicExpiryMs(metrics)) - Date.now() < 14 * 24 * hourMs
    })
  ),
  BackupTooOld: rule('warning', 60, 'Create one, and check its job.', ({ sample }) => {
    const isRecent = sample.nodes.some(({ status }) => {
      const seconds = status?.metrics.backup_last_success_timestamp_seconds ?? 0
      return Date.now() - seconds * 1_000 < 26 * hourMs
    })
    return isRecent ? [] : [['cluster', 'There is no backup from the last 26 hours.']]
  }),
  UpgradeNotFinalized: rule(
    'warning',
    0,
    'Run `ringset upgrade --finalize`, or roll the upgrade back.',
    ({ sample }) =>
      sample.nodes.some(
        ({ status }) => (status?.metrics.upgrade_unfinalized_ms ?? 0) > 14 * 24 * hourMs
      )
        ? [['cluster', 'An upgrade has not been finalized for two weeks.']]
        : []
  ),
  PromiseBroken: rule(
    'critical',
    15,
    'The findings of the doctor have the remedy.',
    ({ sample }) => {
      const faults = promiseChecks(sample).filter(({ level }) => level === 'fail')
      return [...new Map(faults.map(({ check, text }) => [check, sentence(withoutSecrets(text))]))]
    }
  )
}
