import { counted, type ErrorCode, errorCodes } from '@ringset/base'
import type { Judgement } from '../../check/check.ts'
import type { Check } from '../../check/findings.ts'
import type { Layout } from '../../check/reachability.ts'
import type { Outage } from '../../traffic/connection-log.ts'
import type { EventReceiver } from '../../traffic/features/event-receiver.ts'
import type { Features } from '../../traffic/features/features.ts'
import type { KeptData } from '../../traffic/kept-data.ts'
import type { LastingError } from '../../traffic/lasting-errors.ts'
import type { LedgerRow } from '../../traffic/ledger.ts'
import type { MessageSample, OperationSample, ReadSample } from '../../traffic/message-sample.ts'
import type { InboxResults } from '../../traffic/service-check/inbox-watch.ts'
import type { FailStop } from '../faults/fault-injector.ts'
import type { OperationOutcome } from '../faults/fault-schedule.ts'
import type { RowDamage } from '../faults/row-damage.ts'
import type { EpochChange, LeaderChange, NodeSights } from '../observe/cluster-watch.ts'
import type { CommitWait } from '../observe/commit-waits.ts'
import type { GroupComparison } from '../observe/compare-replicas.ts'
import { type Cause, type DrillUsage, isSaturated } from '../observe/cpu-usage.ts'
import type { FollowingChange } from '../observe/followings.ts'
import type { LogGrowth } from '../observe/log-growth.ts'
import type { WrongOnline } from '../observe/presence-log.ts'
import type { ProcessCrash } from '../observe/process-crashes.ts'
import type { UsersBack } from '../observe/users-back.ts'
import type { Unrecovered } from '../recovery-watch.ts'
import { isOperation, type Scenario } from '../scenario.ts'
import { withCause } from './checks/delay-cause.ts'
import { duration } from './page/report-html.ts'
import { type FaultRecord, isInjected, percentiles } from './recovery.ts'

/**
 * The observations of a drill, from which the report is made. Times are `performance.now`
 * timestamps.
 */
export interface RunFacts extends DrillUsage {
  readonly scenario: Scenario
  readonly seed: number
  /** Whether the drill was stopped early. */
  readonly interrupted?: boolean
  /** Whether the drill's messages may have expired under the cluster's retention policy. */
  readonly hasReachedRetention?: boolean
  /** The history's time origin. Default: `startMs`. */
  readonly historyStartMs?: number
  readonly startMs: number
  readonly endMs: number
  /** When all faults were repaired. The load continued for a while. */
  readonly healedMs: number
  readonly samples: readonly MessageSample[]
  /** The messages of `Workload.burst`. Only their order is checked. */
  readonly burst?: readonly MessageSample[]
  /** The outcomes of all operations, except the faults and commands in `faults` and `outcomes`. */
  readonly ledger: readonly LedgerRow[]
  /** Undefined if the drill ended before its faults were repaired. */
  readonly lastingErrors?: readonly LastingError[] | undefined
  readonly reads?: readonly ReadSample[]
  readonly lookups?: readonly ReadSample[] | undefined
  readonly layout: Layout
  /** Messages per second. Defaults to the scenario's rate. */
  readonly rate?: number
  /** The number of users. Defaults to the scenario's user count. */
  readonly users?: number
  /** Whether the cluster was running before the drill, and may have other users. */
  readonly isAttached?: boolean
  /** Operations other than `samples` and `reads`. */
  readonly attempts?: readonly OperationSample[]
  readonly features?: Pick<Features, 'wrong' | 'failed' | 'omitted'> | undefined
  /** Nodes with an entry point. */
  readonly entryNodes?: readonly string[]
  readonly receiver?: Pick<EventReceiver, 'arrivalMs'> | undefined
  /** The sinks' remaining backlog at the end; undefined if no sink was observed. */
  readonly sinkBacklog?: readonly string[] | undefined
  /** Why test users remain in the cluster; undefined if the cluster is temporary. */
  readonly notRemoved?: readonly string[] | undefined
  readonly errors: ReadonlyMap<string, number>
  readonly faults: readonly FaultRecord[]
  readonly outcomes: readonly OperationOutcome[]
  readonly failStops: readonly FailStop[]
  readonly rowDamages?: readonly RowDamage[]
  /** The final comparison of the replicas; undefined if there was none. */
  readonly comparisons?: readonly GroupComparison[] | undefined
  /** Why nodes kept unsynced data in a power loss; undefined if they lost it, as intended. */
  readonly powerLossUnable?: string | undefined
  /** Faults that could not be injected or undone. */
  readonly failures: readonly string[]
  readonly unrecovered?: Unrecovered
  /** The latest errors and warnings of the nodes. */
  readonly logLines?: readonly string[]
  /** Undefined if the drill cannot observe the processes. */
  readonly deaths?: readonly ProcessCrash[] | undefined
  readonly wrongOnline: readonly WrongOnline[]
  readonly outages: readonly Outage[]
  readonly usersBack: readonly UsersBack[]
  /** Returns the gateways that a user was connected to, or an empty string if unknown. */
  readonly gatewaysOf: (uid: string, atMs: number) => string
  /** The `raft.electionMinMs` setting of the cluster. */
  readonly electionMinMs: number
  /** The `presence.heartbeatMinMs` setting of the cluster. */
  readonly heartbeatMs: number
  /** Set → the nodes in its home site. */
  readonly homes?: ReadonlyMap<string, readonly string[]>
  readonly leaderChanges: readonly LeaderChange[]
  readonly commitWaits: readonly CommitWait[]
  readonly followings: readonly FollowingChange[]
  readonly epochChanges: readonly EpochChange[]
  readonly sights: readonly NodeSights[]
  /** How long each moving slot was unavailable. Undefined if no readable log records the moves. */
  readonly sealedMs?: readonly number[] | undefined
  /** The number of logged moves. A move across a leader change has no entry in `sealedMs`. */
  readonly slotsMoved?: number
  /** Undefined if the logs cannot be read. */
  readonly logs?: LogGrowth | undefined
  /** Devices and replicas that did not catch up, and slots whose move did not finish. */
  readonly missing: readonly string[]
  /** The final reads that failed. Undefined if no final reads were made. */
  readonly unread?: readonly string[] | undefined
  /**
   * Why the cluster did not serve the users before any fault. If set, the drill stopped at that
   * point.
   */
  readonly failedBaseline?: string | undefined
  /** Results of the service check; undefined if it did not run. */
  readonly serviceCheck?:
    | {
        /** The features that were tested. */
        readonly tried: readonly string[]
        readonly wrong: readonly string[]
        readonly late: readonly string[]
        /** Wrong results that no delay can explain. */
        readonly violations?: readonly string[]
        /** Whether the remaining features were skipped because of these problems. */
        readonly isCut?: boolean
        readonly kept?: Pick<KeptData, 'counts' | 'unstored'>
      }
    | undefined
  /** Undefined if the drill does not know the cluster secret. */
  readonly inboxes?: InboxResults | undefined
  /** Connections that were slow to establish, or that dropped without a fault. */
  readonly connections?: readonly string[]
  /** The checks of the user's program. */
  readonly programChecks?: readonly ReportCheck[] | undefined
  readonly judgement: Judgement
  /**
   * Describes a history value that the checks cannot parse. If set, the history was not checked.
   */
  readonly invalid?: string
}

export interface ReportCheck extends Pick<Check, 'name' | 'ok' | 'detail' | 'examples'> {
  /** For a missed limit: whether the build is at fault, or the machine may be. */
  readonly cause?: Cause
  /**
   * If true, the check belongs to the timing verdict, because a busy machine can make it fail. All
   * other checks belong to the safety verdict, and fail only because of a wrong result that was
   * observed.
   */
  readonly timeLimit?: boolean
}

export const examplesMax = 5
/** How many service check problems are listed, since each may have a different cause. */
const problemsShown = 20

/** Clients report these codes on timeout, even though the codes are not marked as retryable. */
const givenUpCodes: readonly string[] = ['CANCELLED', 'NO_ENTRY_POINT', 'NO_GATEWAY']

/**
 * Whether a slow cluster can cause the error. A final refusal of a valid request, or an internal
 * error, is a wrong result.
 * @param code a ringset error code, or the message of another error, such as a connection failure.
 */
export function isTemporary(code: string): boolean {
  if (!Object.hasOwn(errorCodes, code) || givenUpCodes.includes(code)) return true
  return errorCodes[code as ErrorCode].retry
}

/** Each delivery is limited to this multiple of the p99 limit or the slowest acknowledgement. */
const outOfProportionTimes = 3

export function judgeChecks({ checks }: Judgement): ReportCheck[] {
  return checks
    .filter(({ judged, ok }) => judged > 0 || ok !== true)
    .map(({ name, ok, detail, examples }) => ({ name, ok, detail, examples }))
}

/**
 * Runs the checks that need more than the history.
 * @param live the messages selected by `liveDeliveries`.
 * @param slowUsers the users who waited much longer than the others even without a fault.
 */
export function ownChecks(
  facts: RunFacts,
  live: readonly MessageSample[],
  slowUsers: ReadonlySet<string>
): ReportCheck[] {
  const { expect } = facts.scenario
  const inTime = [settled(facts), serving(facts), delivered(facts, live, slowUsers)]
  inTime.push(happened(facts), carriedOut(facts))
  if (facts.lastingErrors !== undefined) inTime.push(resumed(facts.lastingErrors))
  if (facts.failStops.length > 0) inTime.push(stopped(facts))
  if (expectsOperations(facts)) inTime.push(operated(facts))
  if (expect.slotsMoved !== undefined) inTime.push(moved(facts, expect.slotsMoved))
  const checks: ReportCheck[] = inTime.map(check => ({ timeLimit: true, ...check }))
  checks.push(...recoveryChecks(facts))
  if (facts.unread !== undefined) checks.push(readBack(facts.unread))
  if (facts.invalid !== undefined) checks.push(unreadable(facts.invalid))
  if (facts.deaths !== undefined) checks.push(survived(facts))
  if (facts.serviceCheck !== undefined) checks.push(served(facts, facts.serviceCheck))
  if (facts.powerLossUnable !== undefined) checks.push(untestedPowerLoss(facts.powerLossUnable))
  if (expect.errors !== undefined) checks.push(erred(facts, expect.errors))
  return checks
}

function resumed(lasting: readonly LastingError[]): ReportCheck {
  const ok = lasting.length === 0
  const kinds = ok ? 'no kind of operation' : lasting.map(({ kind }) => `"${kind}"`).join(', ')
  const examples = lasting.map(
    ({ kind, count, lastCode }) => `${kind}: ${count} failures, the last with ${lastCode}`
  )
  return { name: 'resumed', ok, detail: `${kinds} kept failing after the faults`, examples }
}

/** Checks the final reads. A failed read is inconclusive: its messages may be stored or lost. */
function readBack(unread: readonly string[]): ReportCheck {
  const ok = unread.length === 0 || 'unknown'
  const detail = ok === true ? 'the final reads succeeded' : 'the final reads made no progress'
  return { name: 'read-back', ok, detail, examples: unread.slice(0, examplesMax) }
}

function unreadable(value: string): ReportCheck {
  const detail = 'the cluster returned a value that cannot be correct, so no message was checked'
  return { name: 'history', ok: false, detail, examples: [value] }
}

/** Reports why the cluster did not recover. The first failed check quotes the logs. */
function recoveryChecks({ scenario, unrecovered, logLines = [] }: RunFacts): ReportCheck[] {
  const { stoppedGroups = [], reasons = [] } = unrecovered ?? {}
  const checks: ReportCheck[] = []
  if (stoppedGroups.length > 0) {
    const detail = `replicas lost entries that they had acknowledged, which stopped ${counted(stoppedGroups.length, 'group')}`
    checks.push({
      name: 'durability',
      ok: false,
      detail,
      examples: [...stoppedGroups, ...logLines]
    })
  } else if (scenario.faults.some(fault => fault.do === 'powerLoss')) {
    const detail = 'no group stopped for lack of acknowledged entries'
    checks.push({ name: 'durability', ok: true, detail, examples: [] })
  }
  if (reasons.length > 0) {
    const examples = [...reasons, ...(stoppedGroups.length > 0 ? [] : logLines)]
    const detail = 'the cluster did not recover after the repair of the faults'
    checks.push({ name: 'recovery', ok: false, detail, examples, timeLimit: true })
  }
  return checks
}

function settled({ missing, unrecovered, logLines = [] }: RunFacts): ReportCheck {
  const ok = missing.length === 0
  const detail = ok
    ? 'all devices and replicas are up to date'
    : `${counted(missing.length, 'problem')} with devices or replicas at the end`
  const { stoppedGroups = [], reasons = [] } = unrecovered ?? {}
  const lines = ok || stoppedGroups.length + reasons.length > 0 ? [] : logLines
  return { name: 'settled', ok, detail, examples: [...missing.slice(0, examplesMax), ...lines] }
}

/** Checks that all sets serve at the end. An unresponsive set would still pass the `loss` check. */
function serving({ faults, samples, healedMs }: RunFacts): ReportCheck {
  const when = faults.length === 0 ? 'at the end of the load' : 'after the repair of the last fault'
  const due = samples.filter(({ dueMs }) => dueMs >= healedMs)
  const unanswered = due.filter(({ ackedMs }) => ackedMs === 0)
  const sets = [...new Set(unanswered.map(({ homeSet }) => homeSet))].sort()
  return {
    name: 'serving',
    ok: due.length === 0 ? 'unknown' : unanswered.length === 0,
    detail:
      unanswered.length === 0
        ? `all ${counted(due.length, 'message')} ${when} were acknowledged`
        : `${unanswered.length} of ${counted(due.length, 'message')} ${when} were not acknowledged`,
    examples: sets.slice(0, examplesMax).map(set => {
      const own = due.filter(({ homeSet }) => homeSet === set)
      const open = unanswered.filter(({ homeSet }) => homeSet === set)
      const { sender, session } = open[0]!
      return `${set}: ${open.length} of ${own.length} not acknowledged, the first from ${sender} in ${session}`
    })
  }
}

/**
 * Reports the service check. Most steps compare their result after a timeout. On a busy machine, a
 * result that seems wrong may therefore only be incomplete.
 */
function served(
  facts: RunFacts,
  { tried, wrong, late, violations = [], isCut }: NonNullable<RunFacts['serviceCheck']>
): ReportCheck {
  const { samples, healedMs, connections = [] } = facts
  const problems = [...violations, ...wrong, ...late, ...connections]
  const repaired = samples.filter(({ dueMs, ackedMs }) => dueMs >= healedMs && ackedMs > 0)
  const ackMs = percentiles(repaired.map(({ dueMs, ackedMs }) => ackedMs - dueMs)).p50Ms
  const wasBusy = facts.wasStarvedAtEnd === true || isSaturated(facts.processors)
  const texts = [
    `tried without a fault: ${tried.join(', ') || 'nothing'}`,
    ...(isCut ? ['the other functions were left out because of the problems'] : []),
    counted(problems.length, 'problem'),
    ...(problems.length > 0 ? [`median acknowledgement before that: ${duration(ackMs)}`] : [])
  ]
  return {
    name: 'service',
    ok: problems.length === 0,
    detail: texts.join('; '),
    examples: distinct(problems).slice(0, problemsShown),
    timeLimit: violations.length === 0 && (wrong.length === 0 || wasBusy)
  }
}

/** Lists each text once, with the number of its occurrences. */
function distinct(texts: readonly string[]): string[] {
  const times = new Map<string, number>()
  for (const text of texts) times.set(text, (times.get(text) ?? 0) + 1)
  return [...times].map(([text, count]) => (count === 1 ? text : `${text} (${count} times)`))
}

/**
 * Checks live delivery times. A message that waits for the next heartbeat is not lost, but it
 * arrives late. Even one such message fails the check, unless acknowledgements were as slow. A user
 * who is always slow does not count.
 */
function delivered(
  facts: RunFacts,
  live: readonly MessageSample[],
  slowUsers: ReadonlySet<string>
): ReportCheck {
  const { faults, samples, scenario } = facts
  const { deliveryMs: mostMs } = scenario.expect
  const { count, p50Ms, p99Ms, maxMs } = percentiles(live.map(({ liveWaitMs }) => liveWaitMs))
  const usual = live.filter(({ sender }) => !slowUsers.has(sender))
  const longestAckMs = percentiles(usual.map(({ dueMs, ackedMs }) => ackedMs - dueMs)).maxMs
  const forgottenMs = outOfProportionTimes * Math.max(mostMs, longestAckMs)
  const forgotten = live.filter(({ liveWaitMs }) => liveWaitMs > forgottenMs)
  const acked = samples.filter(({ ackedMs }) => ackedMs > 0)
  const ackMs = percentiles(acked.map(({ dueMs, ackedMs }) => ackedMs - dueMs)).p50Ms
  const times = `p50 ${duration(p50Ms)}, p99 ${duration(p99Ms)}, longest ${duration(maxMs)}`
  const scope = faults.length === 0 ? '' : 'except near planned faults, '
  const check: ReportCheck = {
    name: 'delivery',
    ok: count === 0 ? 'unknown' : p99Ms <= mostMs && forgotten.length === 0,
    detail: `${scope}connected devices received ${counted(count, 'message')} ${times} after the acknowledgement, which took p50 ${duration(ackMs)}; limits: p99 ${duration(mostMs)}, each ${duration(forgottenMs)}`,
    examples: forgotten.slice(0, examplesMax).map(message => {
      const { session, msgid, sender, receiver, liveWaitMs, ownWait } = message
      const user = ownWait ? sender : receiver
      return `a connected device of ${user} received msgid ${msgid} of ${session} after ${duration(liveWaitMs)}`
    })
  }
  const delays = live.map(({ ackedMs, liveWaitMs }) => ({
    fromMs: ackedMs,
    untilMs: ackedMs + liveWaitMs
  }))
  return p99Ms > mostMs
    ? withCause(check, facts, delays, mostMs)
    : withCause(check, facts, delays, forgottenMs, 'max')
}

/** Checks that the scenario's faults took effect, since an unconfirmed fault proves nothing. */
function happened({ faults, scenario }: RunFacts): ReportCheck {
  if (scenario.externalFaults) {
    const detail = `${counted(faults.length, 'fault')} observed: nodes that did not respond or had no leader`
    return { name: 'faults', ok: faults.length > 0 || 'unknown', detail, examples: [] }
  }
  const inForce = faults.filter(({ inForceMs }) => inForceMs > 0)
  const seen = new Set(inForce.map(({ line }) => line))
  const idle = scenario.faults.flatMap((fault, line) => (seen.has(line) ? [] : [{ fault, line }]))
  const none = seen.size === 0 && idle.length > 0
  return {
    name: 'faults',
    ok: none ? false : idle.length === 0 || 'unknown',
    detail: `${counted(faults.filter(isInjected).length, 'fault')} injected`,
    examples: idle.slice(0, examplesMax).map(({ fault, line }) => {
      return `faults[${line}], ${[fault.do, fault.target ?? fault.from].join(' ').trim()}: never took effect`
    })
  }
}

/** Checks that faults ran as planned. Fails if a process crashed beforehand or did not restart. */
function carriedOut({ faults, failures }: RunFacts): ReportCheck {
  const ok = failures.length === 0
  const planned =
    faults.length === 0 ? 'no fault was planned' : 'all faults were injected and undone as planned'
  return {
    name: 'carried-out',
    ok,
    detail: ok ? planned : `${counted(failures.length, 'failure')} to inject or undo a fault`,
    examples: failures.slice(0, examplesMax)
  }
}

/**
 * Returns the crashes that no fault explains. Only a disk fault makes a process exit on its own; in
 * other faults, the drill kills it.
 */
export function unexpectedCrashes({ faults, deaths = [] }: RunFacts): ProcessCrash[] {
  return deaths.filter(({ node, atMs }) => {
    return !faults.some(({ action, nodes, atMs: fromMs, undoneMs }) => {
      const fails = action === 'diskFull' || action === 'syncError'
      return fails && nodes.includes(node) && atMs >= fromMs && (undoneMs || atMs) >= atMs
    })
  })
}

function survived(facts: RunFacts): ReportCheck {
  const own = unexpectedCrashes(facts)
  const texts = own.map(({ node, atMs, cause }) => {
    const seconds = (atMs - facts.startMs) / 1_000
    return `${node} ${seconds < 0 ? 'before the load' : `at ${seconds.toFixed(1)} s`}: ${cause}`
  })
  return {
    name: 'processes',
    ok: own.length === 0,
    detail:
      own.length === 0
        ? 'no unexpected crashes'
        : `${counted(own.length, 'process', 'processes')} died unexpectedly${own.length === 1 ? ':' : ', first'} ${texts[0]}`,
    examples: texts.slice(1, examplesMax)
  }
}

function expectsOperations({ outcomes, scenario }: RunFacts): boolean {
  const { expect, faults } = scenario
  if (outcomes.length > 0 || expect.operations !== undefined) return true
  return faults.some(fault => isOperation(fault.do))
}

/**
 * Checks the operations. If most operations are unfinished, the drill has not tested what the
 * scenario claims.
 */
function operated({ outcomes, scenario, ledger }: RunFacts): ReportCheck {
  const finished = outcomes.filter(({ isUnfinished }) => !isUnfinished)
  const refused = finished.filter(({ ok }) => !ok)
  const done = finished.length - refused.length
  const open = outcomes.length - finished.length
  const { operations: least = 0, refusals = Math.max(finished.length - 1, 0) } = scenario.expect
  const isDecided = finished.length >= Math.max(open, 1)
  const rest = open > 0 ? `, ${open} had not finished when the load ended` : ''
  const wanted = least > 0 ? `; required: ${least}` : ''
  const aborted = ledger.find(({ kind }) => kind === 'move a slot')?.failed ?? 0
  const mayAbort = scenario.expect.refusals !== 0
  const moves = aborted > 0 ? `, ${counted(aborted, 'slot move')} aborted` : ''
  return {
    name: 'operations',
    ok:
      done >= least &&
      refused.length <= refusals &&
      (aborted === 0 || mayAbort) &&
      (isDecided || 'unknown'),
    detail: `${done} of ${outcomes.length} operations succeeded${rest}${moves}${wanted}`,
    examples: refused.slice(0, examplesMax).map(({ action, text }) => `${action}: ${text}`)
  }
}

function erred({ errors }: RunFacts, most: number): ReportCheck {
  const seen = [...errors.values()].reduce((sum, times) => sum + times, 0)
  return {
    name: 'errors',
    ok: seen <= most,
    detail: `${counted(seen, 'operation')} failed; limit: ${most}`,
    examples: [...errors].map(([code, times]) => `${code} ${times} times`),
    timeLimit: [...errors.keys()].every(isTemporary)
  }
}

/** The result of a check that needs the log lines of slot moves, if there are none. */
export function withoutMoveLogs(name: string): ReportCheck {
  const detail = 'requires the node logs, with `log.level` set to info or debug'
  return { name, ok: 'unknown', detail, examples: [] }
}

function moved(
  { sealedMs, slotsMoved = sealedMs?.length ?? 0 }: RunFacts,
  least: number
): ReportCheck {
  if (sealedMs === undefined) return withoutMoveLogs('moves')
  return {
    name: 'moves',
    ok: slotsMoved >= least,
    detail: `${counted(slotsMoved, 'slot')} moved; required: ${least}`,
    examples: []
  }
}

/** Checks that processes stop after a disk error, since they could acknowledge lost data. */
function stopped({ failStops }: RunFacts): ReportCheck {
  const ranOn = failStops.filter(stop => !stop.stopped)
  return {
    name: 'fail-stop',
    ok: ranOn.length === 0,
    detail: `${failStops.length - ranOn.length} of ${failStops.length} processes with a failed disk stopped`,
    examples: ranOn.slice(0, examplesMax).map(({ action, node, wroteOn }) => {
      return `${action}: ${node} continued${wroteOn ? ' to write' : ''}`
    }),
    timeLimit: !ranOn.some(({ wroteOn }) => wroteOn)
  }
}

function untestedPowerLoss(reason: string): ReportCheck {
  return {
    name: 'power-loss',
    ok: 'unknown',
    detail: 'power loss was not tested: the nodes were only killed and kept their unsynced data',
    examples: [`requires Linux, root, loop devices and mkfs.ext4: ${reason}`]
  }
}
