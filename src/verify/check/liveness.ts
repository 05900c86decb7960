/*
 * The liveness rule (I-11), which drills and the simulation share. A cluster that serves nobody
 * passes every safety check, and one that waits for the repair passes every check at the end. This
 * rule checks the service *during* a fault, like the liveness mode of TigerBeetle's simulator.
 *
 * The starts and ends of the faults that touch a request's sets divide time into *phases*. `dutyOf`
 * returns the required level of service in each phase. A request's clock runs only while the
 * request can be served, and restarts after a phase in which it could not. Faults on other nodes,
 * such as the arbiters, justify a delay only after a whole set has restarted (`blindStarts`).
 *
 * An error is not service either. It is excused only while the cluster may still be recovering from
 * the start of its phase, which takes as long as a request may wait.
 */

import { getOrInsert } from '@ringset/base/collections'
import { activeIn, blindStarts, periodsOf } from './blind-starts.ts'
import type { TimedFaults } from './reachability.ts'
import {
  type Duty,
  dutyOf,
  hasSilentGateway,
  type Layout,
  type Needs,
  nodesOfSets
} from './reachability.ts'

const waitKinds = ['send', 'delivery', 'read', 'lookup'] as const

/** A request or delivery that a user or back end waited for. */
export interface Wait extends Needs {
  readonly kind: (typeof waitKinds)[number]
  readonly who: string
  readonly fromMs: number
  /** When the wait ended or, if it is still open, when the observation ended. */
  readonly untilMs: number
  readonly outcome: 'done' | 'failed' | 'open'
  /** The error code of a failed request, if it is known. */
  readonly error?: string | undefined
}

/** The timeouts from which the bound is derived. */
export interface Timeouts {
  /** The `raft.electionMinMs` setting. */
  readonly electionMinMs: number
  /** The time after which a silent link between nodes is closed. */
  readonly linkMs: number
  /** The longest time until a caller has reconnected and retried a request. */
  readonly retryMs: number
  /** The time in which a client detects a lost push, or a gateway that ignores its request. */
  readonly heartbeatMs: number
  /** The time in which a client that sends nothing detects a silent gateway. */
  readonly idleHeartbeatMs: number
}

/** A period longer than `limitMs` in which a request could have been served but was not. */
export interface Overdue {
  readonly wait: Wait
  readonly duty: Duty
  readonly fromMs: number
  readonly untilMs: number
  readonly limitMs: number
}

export interface LivenessResult {
  /** The number of waits that the rule applied to. */
  readonly judged: number
  /** The violations, longest first. */
  readonly overdue: readonly Overdue[]
  /** The requests that ended in an error although they could be served, unless they are overdue. */
  readonly failed: readonly Wait[]
  /** Waits that exceeded the bound in a partial partition. They are not violations. */
  readonly unmasked: readonly Overdue[]
}

interface Phase {
  readonly fromMs: number
  readonly untilMs: number
  readonly duty: Duty
  readonly hasSilentGateway: boolean
}

/** The number of elections that a failover may need, because votes can split. */
const elections = 3
/** A send that completes within this time shows that its sets are serving. */
const promptMs = 1_000

/** The time to detect a failed leader and to elect another. */
function failoverMs({ linkMs, electionMinMs }: Timeouts): number {
  return linkMs + elections * 2 * electionMinMs
}

/** The bound for a request that encounters one failover and needs no heartbeat. */
export function boundMs(timeouts: Timeouts): number {
  return failoverMs(timeouts) + timeouts.retryMs
}

/** Applies the liveness rule to the waits, which may be in any order. */
export function judgeLiveness(
  layout: Layout,
  faults: readonly TimedFaults[],
  waits: Iterable<Wait>,
  timeouts: Timeouts
): LivenessResult {
  const withWaits = [...faults, ...blindStarts(layout, faults, failoverMs(timeouts))]
  let judged = 0
  const found: Overdue[] = []
  const failed: Wait[] = []
  for (const alike of classesOf(waits)) {
    alike.sort((a, b) => a.untilMs - b.untilMs)
    const phases = phasesOf(layout, withWaits, alike[0]!)
    const owed = phases.filter(isOwed)
    const doneMs = alike.flatMap(({ outcome, untilMs }) => (outcome === 'done' ? untilMs : []))
    for (const [request, wait] of withRetries(alike, phases)) {
      if (owed.some(phase => phase.fromMs <= wait.untilMs && phase.untilMs > wait.fromMs)) judged++
      const isLong = wait.untilMs - wait.fromMs > boundMs(timeouts)
      const periods = isLong ? [...overduePeriods(wait, phases, doneMs, timeouts)] : []
      const worst = periods.findLast(({ duty }) => duty !== 'partial') ?? periods[0]
      if (worst !== undefined) found.push(worst)
      else if (hasFailedAfterRecovery(request, phases, timeouts)) failed.push(request)
    }
  }
  found.sort((a, b) => b.untilMs - b.fromMs - (a.untilMs - a.fromMs))
  return {
    judged,
    overdue: found.filter(({ duty }) => duty !== 'partial'),
    failed: failed.sort((a, b) => a.untilMs - b.untilMs),
    unmasked: found.filter(({ duty }) => duty === 'partial')
  }
}

/**
 * For each fault, the kinds of requests that would have violated the rule by waiting for its end.
 * For the other kinds the fault was too short, or nobody made such a request, so a pass shows
 * nothing. The limit differs between sets, and the fault must outlast it in every set that is
 * required to serve.
 */
export function testedKinds(
  layout: Layout,
  faults: readonly TimedFaults[],
  waits: readonly Wait[],
  timeouts: Timeouts
): Wait['kind'][][] {
  const withWaits = [...faults, ...blindStarts(layout, faults, failoverMs(timeouts))]
  const classes = classesOf(waits).map(([wait]) => ({
    wait: wait!,
    phases: phasesOf(layout, withWaits, wait!)
  }))
  const isTested = (fault: TimedFaults, kind: Wait['kind']): boolean => {
    const untilMs = fault.undoneMs ?? fault.untilMs
    if (untilMs - fault.fromMs <= boundMs(timeouts)) return false
    const later = waits.filter(wait => wait.kind === kind && wait.fromMs >= fault.fromMs)
    const fromMs = later.reduce((firstMs, wait) => Math.min(firstMs, wait.fromMs), untilMs)
    const owes = (phase: Phase) => isOwed(phase) && phase.fromMs < untilMs && phase.untilMs > fromMs
    const served = classes.filter(({ wait, phases }) => wait.kind === kind && phases.some(owes))
    const violations = served.filter(({ wait, phases }) =>
      [...overduePeriods({ ...wait, fromMs, untilMs }, phases, [], timeouts)].some(isOwed)
    )
    return served.length > 0 && violations.length === served.length
  }
  return faults.map(fault => waitKinds.filter(kind => isTested(fault, kind)))
}

/**
 * Whether other users were served promptly throughout a violation: each quarter of it has sends
 * that completed, and nine in ten of those took at most a second. A lack of CPU time would have
 * delayed them too.
 */
export function sparesOthers({ fromMs, untilMs }: Overdue, waits: readonly Wait[]): boolean {
  const quartersMs: number[][] = [[], [], [], []]
  for (const wait of waits) {
    if (wait.kind !== 'send' || wait.outcome !== 'done') continue
    // Ignore the last fifth of the period, in which the delayed users' backlog completes.
    const quarter = Math.floor((4 * (wait.untilMs - fromMs)) / (0.8 * (untilMs - fromMs)))
    quartersMs[quarter]?.push(wait.untilMs - wait.fromMs)
  }
  return quartersMs.every(
    timesMs => timesMs.filter(ms => ms <= promptMs).length >= Math.max(0.9 * timesMs.length, 1)
  )
}

/**
 * Whether the sets of a failed request were serving at the time: sends that need no other set were
 * made within a second of it, and all completed promptly. A caller that gives up before the bound
 * also gets errors from a lack of CPU time, or from an election that no fault caused. Both would
 * have delayed those sends.
 */
export function wereSetsServing(failed: Wait, waits: readonly Wait[]): boolean {
  const sends = waits.filter(
    ({ kind, sets, fromMs, untilMs }) =>
      kind === 'send' &&
      fromMs <= failed.untilMs + promptMs &&
      untilMs >= failed.fromMs - promptMs &&
      sets.every(set => failed.sets.includes(set))
  )
  const isPrompt = ({ fromMs, untilMs }: Wait): boolean => untilMs - fromMs <= promptMs
  const isMeanwhile = ({ outcome, fromMs }: Wait) => outcome === 'done' && fromMs >= failed.fromMs
  return sends.some(isMeanwhile) && sends.every(isPrompt)
}

/** Describes a request that ended in an error, with its time in seconds since `startMs`. */
export function failedText({ kind, who, sets, untilMs, error }: Wait, startMs = 0): string {
  const how = error === undefined ? '' : ` with ${error}`
  return `a ${kind} of ${who} failed${how} at ${seconds(untilMs - startMs)}, while ${setsText(sets)} could serve it`
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`
const setsText = (sets: readonly string[]): string => [...new Set(sets)].join(' and ')

/** Describes a violation, with its time in seconds since `startMs`. */
export function overdueText(overdue: Overdue, startMs = 0): string {
  const { wait, duty, fromMs, untilMs, limitMs } = overdue
  const what = wait.outcome === 'failed' ? 'kept failing' : 'waited'
  const how = duty === 'progress' ? ' without any progress' : ''
  const sets = setsText(wait.sets)
  return `a ${wait.kind} of ${wait.who} ${what}${how} for ${seconds(untilMs - fromMs)} from ${seconds(fromMs - startMs)} on, while ${sets} could serve it; limit: ${seconds(limitMs)}`
}

/** Groups the waits that have the same kind and the same needs. */
function classesOf(waits: Iterable<Wait>): Wait[][] {
  const classes = new Map<string, Wait[]>()
  for (const wait of waits) {
    getOrInsert(classes, `${wait.kind} ${wait.backend} ${wait.sets}`, () => []).push(wait)
  }
  return [...classes.values()]
}

function isOwed({ duty }: { readonly duty: Duty }): boolean {
  return duty === 'prompt' || duty === 'progress'
}

function phasesOf(layout: Layout, faults: readonly TimedFaults[], needs: Needs): Phase[] {
  const nodes = nodesOfSets(layout, needs.sets)
  const relevant = faults.filter(
    ({ crashed = [], silent = [], degraded = [], cuts = [], stoppedSets = [] }) =>
      stoppedSets.some(id => needs.sets.includes(id)) ||
      [...crashed, ...silent, ...degraded, ...cuts.flat()].some(node => nodes.includes(node))
  )
  return periodsOf(relevant).map(([fromMs, untilMs]) => {
    const all = activeIn(faults, fromMs, untilMs)
    const duty = dutyOf(layout, all, needs)
    return { fromMs, untilMs, duty, hasSilentGateway: hasSilentGateway(layout, all, needs) }
  })
}

/**
 * Merges a caller's consecutive failures within one phase into a single wait, as if the caller had
 * retried. A fast error does not count as service. Yields each request with its merged wait.
 */
function* withRetries(
  waits: readonly Wait[],
  phases: readonly Phase[]
): Generator<[request: Wait, merged: Wait]> {
  const failingSinceMs = new Map<string, number>()
  for (const wait of waits) {
    if (wait.outcome !== 'failed') {
      failingSinceMs.delete(wait.who)
      yield [wait, wait]
      continue
    }
    const phase = phases.find(({ untilMs }) => untilMs > wait.untilMs)!
    const sinceMs = failingSinceMs.get(wait.who) ?? wait.fromMs
    const fromMs = sinceMs < phase.fromMs ? wait.fromMs : Math.min(sinceMs, wait.fromMs)
    failingSinceMs.set(wait.who, fromMs)
    yield [wait, { ...wait, fromMs }]
  }
}

/** Whether a request failed so late in its phase that one from the phase's start was overdue. */
function hasFailedAfterRecovery(wait: Wait, phases: readonly Phase[], timeouts: Timeouts): boolean {
  if (wait.outcome !== 'failed') return false
  const { duty, fromMs } = phases.find(({ untilMs }) => untilMs > wait.untilMs)!
  if (duty !== 'prompt' || wait.fromMs < fromMs) return false
  return !overduePeriods({ ...wait, fromMs }, phases, [], timeouts).next().done
}

/** @param doneMs the completion times of requests in the same class, in ascending order. */
function* overduePeriods(
  wait: Wait,
  phases: readonly Phase[],
  doneMs: readonly number[],
  timeouts: Timeouts
): Generator<Overdue> {
  // A device may still be recovering from a phase that ended before this request began.
  const recentMs = wait.fromMs - boundMs(timeouts) - timeouts.heartbeatMs
  const recent = phases.filter(phase => phase.untilMs > recentMs && phase.fromMs < wait.untilMs)
  let heartbeatMs = 0
  let fromMs = wait.fromMs
  let failovers = 0
  for (const [i, phase] of recent.entries()) {
    const { duty } = phase
    const mayLosePush = wait.kind === 'delivery' && i > 0
    if (phase.hasSilentGateway && wait.kind === 'delivery') heartbeatMs = timeouts.idleHeartbeatMs
    if (phase.hasSilentGateway || duty !== 'prompt' || mayLosePush)
      heartbeatMs ||= timeouts.heartbeatMs
    if (phase.untilMs <= wait.fromMs) continue
    if (phase.fromMs > wait.fromMs) {
      const continues = duty === 'prompt' && recent[i - 1]!.duty === 'prompt'
      failovers = continues ? failovers + 1 : 0
      if (!continues) fromMs = phase.fromMs
    }
    if (duty === 'none') continue
    const progressMs = duty === 'progress' ? doneMs.find(atMs => atMs > fromMs) : undefined
    const untilMs = Math.min(wait.untilMs, phase.untilMs, progressMs ?? Infinity)
    const limitMs = boundMs(timeouts) + failovers * failoverMs(timeouts) + heartbeatMs
    if (untilMs - fromMs > limitMs) yield { wait, duty, fromMs, untilMs, limitMs }
  }
}
