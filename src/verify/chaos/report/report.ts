import { version } from '@ringset/base'
import { violationsOf } from '../../check/check.ts'
import type { Journey } from '../../follow/journey.ts'
import { needsEveryMsgid } from '../../traffic/history-recorder.ts'
import type { LedgerRow } from '../../traffic/ledger.ts'
import type { OperationOutcome } from '../faults/fault-schedule.ts'
import { type CpuUsage, isSaturated, machineText } from '../observe/cpu-usage.ts'
import type { WrongOnline } from '../observe/presence-log.ts'
import type { UsersBack } from '../observe/users-back.ts'
import { crc32OfScenario } from '../scenario.ts'
import {
  idleChecks,
  ledgerOf,
  missingChecks,
  type TestedClaim,
  testedClaims,
  untestedLiveness
} from './checks/claim-checks.ts'
import { inboxChecks, lackingInboxFeatures } from './checks/inbox-checks.ts'
import { keptChecks, unstoredData } from './checks/kept-checks.ts'
import { type LivenessScope, livenessCheck, livenessScope } from './checks/liveness-check.ts'
import { replicaChecks, uncomparedReplicas } from './checks/replica-checks.ts'
import { resourceChecks } from './checks/resource-checks.ts'
import { timeLimits } from './checks/time-limits.ts'
import { readChecks, sendingOrder, userChecks, usualWaits } from './checks/user-checks.ts'
import { untilEarlyEnd, type Verdicts, verdictsOf, withCauses } from './checks/verdicts.ts'
import { featureChecks, type ImpactRow, impactRows } from './impact.ts'
import { liveDeliveries } from './live-deliveries.ts'
import { type LongestWait, longestWait } from './longest-wait.ts'
import {
  type FaultRecord,
  isInjected,
  type Percentiles,
  percentiles,
  type Recovery,
  type RecoveryTimes,
  recoveries,
  recoveryTimes
} from './recovery.ts'
import {
  judgeChecks,
  ownChecks,
  type ReportCheck,
  type RunFacts,
  unexpectedCrashes
} from './report-checks.ts'
import { type SecondRow, secondRows } from './report-seconds.ts'
import { type WorstMessage, worstMessages } from './report-worst.ts'
import { homeChecks, type PathRow, pathRows } from './sites.ts'
import { type Stall, stalls } from './stalls.ts'

/** Incremented whenever the report's fields change. */
export const reportFormat = 13

/** Timings from two runs are comparable only if these conditions are equal. */
interface RunConditions {
  /** Checksum of the faults, load and length. */
  readonly scenarioCrc32: number
  /** Messages per second. */
  readonly rate: number
  readonly users: number
  /** CPUs and memory. */
  readonly machine: string
  readonly saturated: boolean
}

/**
 * The contents of `report.json`. Times are seconds since the load began unless the name says
 * otherwise.
 */
export interface ChaosReport extends Verdicts {
  readonly format: typeof reportFormat
  readonly scenario: string
  readonly about: string
  readonly claims: readonly TestedClaim[]
  readonly seed: number
  readonly conditions: RunConditions
  readonly program: {
    /** The versions of ringset and Node. */
    readonly ringset: string
    readonly node: string
    /** When the load began (ISO 8601). */
    readonly startedAt: string
    /** The history's time origin, in milliseconds since the Unix epoch. */
    readonly historyStartMs: number
  }
  readonly checks: readonly ReportCheck[]
  /** The outcomes of all operations of the drill, including its preparation and final reads. */
  readonly ledger: readonly LedgerRow[]
  readonly messages: {
    readonly sent: number
    readonly acked: number
    readonly delivered: number
    readonly lost: number
    readonly duplicated: number
    /** How often a user received or read a message from someone else's conversation. */
    readonly misdirected: number
    /**
     * The number of messages that overtook their sender's previous message in the same
     * conversation.
     */
    readonly reversed: number
    readonly errors: Readonly<Record<string, number>>
    readonly ack: Percentiles
    /**
     * Median acknowledgement latency without faults, or with faults if there was no fault-free
     * period.
     */
    readonly usualAckMs: number
    readonly delivery: Percentiles
    /**
     * The time from acknowledgement to delivery on the last connected device; see `liveDeliveries`.
     */
    readonly live: Percentiles
  }
  /** Latency by path, for the messages sent before the first fault. */
  readonly paths: readonly PathRow[]
  /** The round-trip time that the drill injected between zones. */
  readonly roundTripMs: number | null
  readonly impact: readonly ImpactRow[]
  /** Parts of the workload that the cluster does not offer, and checks without data. */
  readonly notTested: readonly string[]
  /** Null if no message was due. */
  readonly longestWait: LongestWait | null
  /** The number of `faults` that took effect, without the operations. */
  readonly injectedFaults: number
  /** All attempted faults and operations. */
  readonly faults: readonly {
    readonly action: string
    readonly target: string
    readonly nodes: readonly string[]
    readonly sets: readonly string[]
    readonly from: number
    /** When the fault's nodes or links were working again. */
    readonly to: number
    /** False if the fault could not be injected, or no node confirmed it. */
    readonly inForce: boolean
  }[]
  /** Processes that crashed without a fault, and the second in which that was noticed. */
  readonly deaths: readonly { readonly node: string; readonly at: number }[]
  readonly recoveries: readonly Recovery[]
  /** Recovery times, aggregated by fault kind. */
  readonly recoveryMs: Readonly<Record<string, RecoveryTimes>>
  /** How long lookups kept returning a crashed gateway. */
  readonly wrongOnline: readonly WrongOnline[]
  readonly wrongOnlineMs: Percentiles
  /** How long devices that lost their gateway took to reconnect after a fault. */
  readonly usersBack: readonly UsersBack[]
  readonly usersBackMs: Percentiles
  /** How long moving slots were unavailable. */
  readonly sealedMs: Percentiles
  readonly operations: readonly OperationOutcome[]
  readonly leaders: readonly {
    readonly at: number
    readonly group: string
    readonly node: string
    readonly term: number
    /** When the node was last seen as leader. */
    readonly to: number
  }[]
  readonly stalls: readonly Stall[]
  readonly epochs: readonly { readonly at: number; readonly epoch: number }[]
  readonly seconds: readonly SecondRow[]
  /** The slowest messages, slowest first. */
  readonly worst: readonly WorstMessage[]
  /** Traced messages. `of` is the check example, or the slow message's number, that led to each. */
  readonly journeys: readonly (Journey & { readonly of: string })[]
  /**
   * The CPU usage, which shows how reliable the timings are. Null if the system does not report it.
   */
  readonly processors: CpuUsage | null
  readonly durationSeconds: number
  readonly historyLines: number
}

export function buildReport(facts: RunFacts): ChaosReport {
  const { scenario, seed, startMs, endMs, samples, faults, judgement } = facts
  const second = (atMs: number): number => Math.round(Math.max(0, atMs - startMs)) / 1_000
  const found = recoveries(faults, samples, facts, endMs)
  const live = liveDeliveries(faults, found, samples)
  const usual = usualWaits(facts)
  const sending = sendingOrder(
    [...samples, ...(facts.burst ?? [])].sort((a, b) => a.number - b.number)
  )
  const checks = allChecks(facts, { found, live, usual, sending })
  const verdicts = verdictsOf(checks, facts)
  const scope = livenessScope(facts)
  const isLossShown = checks.some(({ name, ok }) => name === 'loss' && ok === false)
  const acked = samples.filter(({ ackedMs }) => ackedMs > 0)
  const delivered = samples.filter(({ deliveredMs }) => deliveredMs > 0)
  const ack = percentiles(acked.map(({ dueMs, ackedMs }) => ackedMs - dueMs))
  return {
    format: reportFormat,
    scenario: scenario.name,
    about: scenario.about,
    claims: testedClaims(facts, checks, verdicts, scope),
    seed,
    ...verdicts,
    conditions: conditionsOf(facts, checks),
    program: programOf(facts),
    checks,
    ledger: ledgerOf(facts),
    messages: {
      sent: samples.length,
      acked: acked.length,
      delivered: delivered.length,
      lost: isLossShown ? violationsOf(judgement, 'loss') : 0,
      duplicated: violationsOf(judgement, 'duplicates'),
      misdirected: violationsOf(judgement, 'recipients'),
      reversed: sending.reversed,
      errors: Object.fromEntries([...facts.errors].sort()),
      ack,
      usualAckMs: usual.users > 0 ? usual.usualMs : ack.p50Ms,
      delivery: percentiles(delivered.map(({ dueMs, deliveredMs }) => deliveredMs - dueMs)),
      live: percentiles(live.map(({ liveWaitMs }) => liveWaitMs))
    },
    paths: pathRows(beforeFaults(facts)),
    roundTripMs: scenario.roundTripMs ?? null,
    impact: impactRows(facts),
    notTested: notTested(facts, checks, scope),
    longestWait: longestWait(facts, usual) ?? null,
    injectedFaults: faults.filter(isInjected).length,
    faults: faults.map(({ action, target, nodes, sets, atMs, inForceMs, repairedMs }) => {
      const times = { from: second(atMs), to: second(repairedMs || endMs) }
      return { action, target, nodes, sets, ...times, inForce: inForceMs > 0 }
    }),
    deaths: unexpectedCrashes(facts).map(({ node, atMs }) => ({ node, at: second(atMs) })),
    recoveries: found,
    recoveryMs: recoveryTable(faults, found),
    wrongOnline: facts.wrongOnline,
    wrongOnlineMs: percentiles(facts.wrongOnline.map(online => online.totalMs)),
    usersBack: facts.usersBack.map(back => ({ ...back, ms: back.ms.map(Math.round) })),
    usersBackMs: percentiles(facts.usersBack.flatMap(back => back.ms)),
    sealedMs: percentiles(facts.sealedMs ?? []),
    operations: facts.outcomes,
    leaders: facts.leaderChanges.map(({ atMs, group, node, term, untilMs }) => {
      return { at: second(atMs), group, node, term, to: second(untilMs) }
    }),
    stalls: stalls(facts),
    epochs: facts.epochChanges.map(({ atMs, epoch }) => ({ at: second(atMs), epoch })),
    seconds: secondRows(samples, startMs, endMs),
    worst: worstMessages(facts),
    journeys: [],
    processors: facts.processors,
    durationSeconds: second(endMs),
    historyLines: judgement.lines
  }
}

function notTested(facts: RunFacts, checks: ReportCheck[], scope: LivenessScope): string[] {
  const omitted = [
    ...(facts.features?.omitted ?? []),
    ...unstoredData(facts),
    ...lackingInboxFeatures(facts)
  ]
  return [
    ...omitted,
    ...idleChecks(facts, checks),
    ...uncomparedReplicas(facts),
    ...untestedLiveness(scope)
  ]
}

function programOf({ startMs, historyStartMs = startMs }: RunFacts): ChaosReport['program'] {
  return {
    ringset: version,
    node: process.version,
    startedAt: new Date(performance.timeOrigin + startMs).toISOString(),
    historyStartMs: performance.timeOrigin + historyStartMs
  }
}

interface Findings {
  readonly found: readonly Recovery[]
  readonly live: ReturnType<typeof liveDeliveries>
  readonly usual: ReturnType<typeof usualWaits>
  readonly sending: ReturnType<typeof sendingOrder>
}

function allChecks(facts: RunFacts, { found, live, usual, sending }: Findings): ReportCheck[] {
  const all = [
    ...judgeChecks(facts.judgement),
    ...ownChecks(facts, live, new Set(usual.slowMs.keys())),
    ...userChecks(usual, sending, facts),
    ...readChecks(facts),
    ...featureChecks(facts),
    ...keptChecks(facts),
    ...inboxChecks(facts),
    ...replicaChecks(facts),
    ...resourceChecks(facts),
    ...homeChecks(facts),
    ...timeLimits(facts, found),
    livenessCheck(facts),
    ...(facts.programChecks ?? [])
  ]
  all.push(...missingChecks(facts, all))
  const decided = facts.hasReachedRetention ? all.map(afterExpiry) : all
  return withCauses(untilEarlyEnd(decided, facts), facts)
}

function beforeFaults({ samples, faults, endMs }: RunFacts) {
  const untilMs = faults[0]?.atMs ?? endMs
  return samples.filter(({ deliveredMs }) => deliveredMs > 0 && deliveredMs < untilMs)
}

function conditionsOf(facts: RunFacts, checks: readonly ReportCheck[]): RunConditions {
  const { scenario, rate, users } = facts
  return {
    scenarioCrc32: crc32OfScenario(scenario),
    rate: rate ?? scenario.workload.messagesPerSecond,
    users: users ?? scenario.workload.users,
    machine: machineText(),
    saturated: isSaturated(facts.processors) || checks.some(({ cause }) => cause === 'machine')
  }
}

function recoveryTable(
  faults: readonly FaultRecord[],
  found: readonly Recovery[]
): ChaosReport['recoveryMs'] {
  const table: Record<string, ChaosReport['recoveryMs'][string]> = {}
  for (const action of new Set(faults.map(fault => fault.action))) {
    const own = found.filter(({ fault }) => faults[fault]!.action === action)
    table[action] = recoveryTimes(own)
  }
  return table
}

/** The checks that read earlier messages, and so cannot tell an expiry from a loss. */
const needsOldMessages = [
  'loss',
  'groups',
  'settled',
  'service',
  'features',
  'retries',
  'kept-data',
  'moved-data',
  'search',
  'unread',
  ...needsEveryMsgid
]

function afterExpiry(check: ReportCheck): ReportCheck {
  if (check.ok !== false || !needsOldMessages.includes(check.name)) return check
  const detail =
    'test messages may have expired: rerun the drill with a higher limit in `retention`'
  return { ...check, ok: 'unknown', detail }
}
