import { counted } from '@ringset/base'
import type { ClusterConfig } from '@ringset/control/config'
import {
  boundMs,
  failedText,
  judgeLiveness,
  type Overdue,
  overdueText,
  sparesOthers,
  type Timeouts,
  testedKinds,
  type Wait,
  wereSetsServing
} from '#check/liveness.ts'
import type { TimedFaults } from '#check/reachability.ts'
import { clients, type Faults, type Layout } from '#check/reachability.ts'
import type { ReadSample } from '#traffic/message-sample.ts'
import { holdersOf } from '../../faults/targets.ts'
import { causeOf } from '../../observe/cpu-usage.ts'
import { isOperation, movesSlots } from '../../scenario.ts'
import { duration } from '../page/report-html.ts'
import { type FaultRecord, isInjected } from '../recovery.ts'
import { examplesMax, isTemporary, type ReportCheck, type RunFacts } from '../report-checks.ts'
import { usageDuring } from './delay-cause.ts'

/**
 * Link and client timeouts that are not configurable. They are not imported, so that a build which
 * raises one of them fails the drill.
 */
const fixedMs = { link: 1_500, backoff: 5_000, firstHeartbeat: 30_000, heartbeatAnswer: 10_000 }
/** Between sites, a failover, a reconnect and the request need up to this many round trips. */
const roundTrips = 20
/** The maximum number of late requests that are compared with concurrent requests. */
const comparedMax = 500

/** Where the roles of a configuration run. */
export function layoutOf(config: ClusterConfig): Layout {
  const sets = config.sets.map(({ id }) => {
    const voters = holdersOf(config, id, 'router')
    const gateways = holdersOf(config, id, 'transfer')
    return [id, { voters, gateways, logics: holdersOf(config, id, 'logic') }] as const
  })
  return { nodes: config.nodes.map(({ id }) => id), sets: new Map(sets) }
}

/** Applies the liveness rule to each message, each read and each lookup. */
export function livenessCheck(facts: RunFacts): ReportCheck {
  const { layout, startMs } = facts
  const timeouts = timeoutsOf(facts)
  const faults = timedFaults(facts)
  const waits = [...waitsOf(facts)]
  const { judged, overdue, failed, unmasked } = judgeLiveness(layout, faults, waits, timeouts)
  const errors = errorsOfBuild(facts, failed, waits)
  const excused = failed.length - errors.length
  const isOfBuild =
    errors.length > 0 ||
    overdue.slice(0, comparedMax).some(late => sparesOthers(late, waits)) ||
    overdue.some(({ fromMs, untilMs, limitMs }) => {
      return causeOf(usageDuring(facts, fromMs, untilMs), untilMs - fromMs, limitMs) === 'build'
    })
  const texts = [
    `${overdue.length} of ${counted(judged, 'request')} that could be served were late`,
    ...(errors.length > 0 ? [`${errors.length} ended in an error`] : []),
    `limit: ${duration(boundMs(timeouts))}, plus further failovers and heartbeats`,
    ...(unmasked.length > 0 ? [`not counted: ${unmasked.length} in a partial partition`] : []),
    ...(excused > 0 ? [`not counted: ${counted(excused, 'error')} that a delay may explain`] : [])
  ]
  const ok = overdue.length + errors.length === 0
  const textOf = (late: Overdue): string => overdueText(late, startMs)
  const examples = [
    ...overdue.slice(0, examplesMax).map(textOf),
    ...errors.slice(0, examplesMax).map(wait => failedText(wait, startMs)),
    ...unmasked.slice(0, examplesMax).map(textOf)
  ]
  return {
    ...(!ok && { cause: isOfBuild ? 'build' : 'machine' }),
    name: 'liveness',
    ok: judged === 0 ? 'unknown' : ok,
    detail: judged === 0 ? 'not tested: no request could be served' : texts.join('; '),
    examples: examples.slice(0, examplesMax),
    timeLimit: true
  }
}

/**
 * Selects the errors that no permitted delay explains. A lookup times out before the bound, so a
 * busy machine or an operation such as a slot move can make it fail on a healthy cluster.
 */
function errorsOfBuild(facts: RunFacts, failed: readonly Wait[], waits: readonly Wait[]): Wait[] {
  const recoveryMs = boundMs(timeoutsOf(facts))
  const operations = facts.faults.filter(({ action }) => isOperation(action))
  const meetsOperation = ({ fromMs, untilMs }: Wait): boolean =>
    operations.some(
      ({ atMs, repairedMs }) => atMs <= untilMs && fromMs <= (repairedMs || Infinity) + recoveryMs
    )
  const isFinal = ({ error }: Wait): boolean => error !== undefined && !isTemporary(error)
  // An interrupted drill stops its cluster while requests are in progress.
  const observed = failed.filter(({ untilMs }) => untilMs <= facts.endMs)
  const temporary = observed.filter(wait => !isFinal(wait) && !meetsOperation(wait))
  const unexplained = new Set(
    temporary.slice(0, comparedMax).filter(wait => wereSetsServing(wait, waits))
  )
  return observed.filter(wait => isFinal(wait) || unexplained.has(wait))
}

/** What a passing liveness check has demonstrated. */
export interface LivenessScope {
  /** For example `sends, lookups during kill s1-a`. */
  readonly tested: readonly string[]
  /** The number of faults during which a cluster that waits for the repair would have passed. */
  readonly untestedFaults: number
}

const plurals = { send: 'sends', delivery: 'deliveries', read: 'reads', lookup: 'lookups' }

/** Finds the faults that have outlasted the bound. */
export function livenessScope(facts: RunFacts): LivenessScope {
  const { layout, faults } = facts
  const kinds = testedKinds(layout, timedFaults(facts), [...waitsOf(facts)], timeoutsOf(facts))
  const tested = faults.flatMap((fault, i) => {
    const requests = kinds[i]!.map(kind => plurals[kind]).join(', ')
    if (!isInjected(fault) || requests === '') return []
    return `${requests} during ${fault.action} ${fault.nodes.join(', ')}`
  })
  const untestedFaults = faults.filter(isInjected).length - tested.length
  return { tested: [...new Set(tested)], untestedFaults }
}

function timedFaults({ faults, endMs }: RunFacts): TimedFaults[] {
  return faults.map(fault => ({
    ...effectOf(fault),
    fromMs: fault.atMs,
    untilMs: fault.repairedMs || Infinity,
    undoneMs: fault.undoneMs || endMs
  }))
}

function timeoutsOf({ electionMinMs, heartbeatMs, scenario }: RunFacts): Timeouts {
  return {
    electionMinMs,
    linkMs: fixedMs.link,
    retryMs: fixedMs.backoff + roundTrips * (scenario.roundTripMs ?? 0),
    heartbeatMs: Math.max(heartbeatMs, fixedMs.heartbeatAnswer),
    idleHeartbeatMs: Math.max(heartbeatMs, fixedMs.firstHeartbeat) + fixedMs.heartbeatAnswer
  }
}

/** Maps a fault to its effect on liveness. Operations and clock skew justify no delay. */
function effectOf({ action, nodes, sets, peers = [] }: FaultRecord): Faults {
  if (isOperation(action)) return {}
  const ways = nodes.flatMap(a => peers.filter(b => b !== a).map(b => [a, b] as const))
  switch (action) {
    case 'clockOffset':
      return {}
    case 'cutOneWay':
      return { cuts: ways }
    case 'cut':
      return { cuts: [...ways, ...ways.map(([a, b]) => [b, a] as const)] }
    case 'isolate':
      return { stoppedSets: sets }
    case 'pause':
    case 'stuckDisk':
    case 'external':
      return { silent: nodes }
    case 'flap':
    case 'delay':
    case 'loss':
    case 'bandwidth':
    case 'slowDisk':
    case 'cpuPressure':
    case 'memoryPressure':
      return { degraded: nodes }
    default:
      return { crashed: nodes }
  }
}

function* waitsOf(facts: RunFacts): Generator<Wait> {
  const { samples, reads = [], lookups = [], layout, faults, endMs } = facts
  // If slots move, a request may depend on any set, and its set may have been removed since.
  const others = faults.some(({ action }) => movesSlots(action)) ? [...layout.sets.keys()] : []
  const setsOf = (...own: string[]) =>
    [...new Set([...own, ...others])].filter(id => others.length === 0 || others.includes(id))
  for (const sample of samples) {
    const { dueMs, ackedMs, failedMs, deliveredMs, liveWaitMs, homeSet } = sample
    const sender = { who: sample.sender, sets: setsOf(sample.senderSet, homeSet) }
    const outcome = ackedMs > 0 ? 'done' : failedMs === undefined ? 'open' : 'failed'
    yield { kind: 'send', ...sender, fromMs: dueMs, untilMs: ackedMs || failedMs || endMs, outcome }
    if (ackedMs === 0) continue
    const receiver = { who: sample.receiver, sets: setsOf(sample.receiverSet, homeSet) }
    const delivery = { kind: 'delivery', fromMs: ackedMs, outcome: 'done' } as const
    if (deliveredMs === 0) yield { ...delivery, ...receiver, untilMs: endMs, outcome: 'open' }
    else yield { ...delivery, ...receiver, untilMs: Math.max(ackedMs, deliveredMs) }
    // Another device of either user may have received the message later.
    const lastMs = ackedMs + liveWaitMs
    if (liveWaitMs > 0 && Math.abs(lastMs - deliveredMs) >= 1) {
      yield { ...delivery, ...(sample.ownWait ? sender : receiver), untilMs: lastMs }
    }
  }
  const waitOf = (
    kind: Wait['kind'],
    { uid, set, isBackend, atMs, ms, error }: ReadSample
  ): Wait => ({
    kind,
    who: uid,
    sets: setsOf(set),
    backend: isBackend ? clients : undefined,
    fromMs: atMs,
    untilMs: atMs + ms,
    outcome: error === undefined ? 'done' : 'failed',
    error
  })
  for (const { name, sets, atMs, ms, error } of facts.attempts ?? []) {
    if (name !== 'send to a group') continue
    const times = { fromMs: atMs, untilMs: atMs + ms }
    const outcome = error === undefined ? 'done' : 'failed'
    yield { kind: 'send', who: 'a group member', sets: setsOf(...sets), ...times, outcome, error }
  }
  for (const read of reads) yield waitOf('read', read)
  for (const lookup of lookups) yield waitOf('lookup', lookup)
}
