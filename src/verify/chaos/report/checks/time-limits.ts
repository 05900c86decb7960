import { counted } from '@ringset/base'
import type { MessageSample } from '#traffic/message-sample.ts'
import { firstRate } from '../../fit-load.ts'
import { tableSpreads } from '../../observe/table-spread.ts'
import { movesSlots } from '../../scenario.ts'
import {
  type AroundFaults,
  percentiles,
  type Recovery,
  underFaults,
  untouched,
  type Waits
} from '../recovery.ts'
import { examplesMax, type ReportCheck, type RunFacts, withoutMoveLogs } from '../report-checks.ts'
import { type Delay, withCause } from './delay-cause.ts'

const noiseMs = 50
/** The time within which a failed gateway's users must have moved to another gateway. */
const moveMaxMs = 3_000

/** Checks that fail only because something took too long. */
export function timeLimits(facts: RunFacts, found: readonly Recovery[]): ReportCheck[] {
  const { faults, samples, scenario } = facts
  const { firstAckMs, firstAckMedianMs, wrongOnlineMs, usersBackMs } = scenario.expect
  const { sealedMs, untouchedTimes, duringMs, convergeMs, attempts, connectedTimes } =
    scenario.expect
  const checks: ReportCheck[] = []
  if (sealedMs !== undefined) checks.push(sealed(facts, sealedMs))
  if (firstAckMs !== undefined) checks.push(acknowledged(facts, found, 'p99', firstAckMs))
  if (firstAckMedianMs !== undefined) {
    checks.push(acknowledged(facts, found, 'p50', firstAckMedianMs))
  }
  if (wrongOnlineMs !== undefined) checks.push(wronglyOnline(facts, wrongOnlineMs))
  if (usersBackMs !== undefined) checks.push(reconnected(facts, usersBackMs))
  if (untouchedTimes !== undefined) {
    checks.push(
      slowed('untouched', facts, untouched(faults, samples), untouchedTimes, slackOf(facts))
    )
  }
  if (attempts !== undefined) checks.push(attempted(facts, attempts))
  if (connectedTimes !== undefined) {
    checks.push(slowed('connected', facts, whileOthersReturn(facts), connectedTimes, noiseMs))
  }
  if (duringMs !== undefined)
    checks.push(awaited('during', facts, underFaults(faults, samples), duringMs))
  const { drainedMs, untouchedMs } = scenario.expect
  if (untouchedMs !== undefined) {
    checks.push(awaited('isolation', facts, untouched(faults, samples), untouchedMs))
  }
  if (drainedMs !== undefined) checks.push(whileDrained(facts, drainedMs))
  if (convergeMs !== undefined) checks.push(converged(facts, convergeMs))
  return checks.map(check => ({ ...check, timeLimit: true }))
}

/**
 * Returns the slack for p99 comparisons. A p99 varies even without faults: with the network and the
 * other users of a running cluster, and at a lowered rate, where one or two messages determine it.
 */
function slackOf({ isAttached, rate, scenario }: RunFacts): number {
  const isLowered = rate !== undefined && rate < scenario.workload.messagesPerSecond
  return isAttached || isLowered ? noiseMs : 0
}

function sealed(facts: RunFacts, mostMs: number): ReportCheck {
  const { sealedMs, faults, startMs, endMs } = facts
  if (sealedMs === undefined) return withoutMoveLogs('sealed')
  const { count, p50Ms, p99Ms, maxMs } = percentiles(sealedMs)
  const times = `p50 ${Math.round(p50Ms)} ms, p99 ${Math.round(p99Ms)} ms, longest ${Math.round(maxMs)} ms`
  const check: ReportCheck = {
    name: 'sealed',
    ok: count === 0 ? 'unknown' : p99Ms <= mostMs,
    detail: `${count} slots were sealed for ${times}; limit: p99 ${mostMs} ms`,
    examples: []
  }
  // The logs give only the durations, so use the period of all moves for each.
  const moves = faults.filter(({ action }) => movesSlots(action))
  const period = { fromMs: moves[0]?.atMs ?? startMs, untilMs: moves.at(-1)?.repairedMs || endMs }
  return withCause(check, facts, [{ ...period, ms: p99Ms }], mostMs)
}

function acknowledged(
  facts: RunFacts,
  found: readonly Recovery[],
  at: 'p50' | 'p99',
  mostMs: number
): ReportCheck {
  const { samples, faults, endMs, interrupted } = facts
  const times = found.flatMap(({ fault, set, firstAckMs: tookMs }) => {
    if (tookMs === null) return []
    const ms = Math.max(0, tookMs - withoutSendersMs(facts, fault) - idleMs(facts, fault, set))
    return { ...sinceFault(facts, fault, tookMs), tookMs, ms }
  })
  const { [`${at}Ms` as const]: ms, count } = percentiles(times.map(({ ms }) => ms))
  // Report the same value as the recovery table, and add the excluded time to the limit instead.
  const shownMs = Math.round(percentiles(times.map(({ tookMs }) => tookMs))[`${at}Ms`])
  const excusedMs = shownMs - Math.round(ms)
  const excuse = excusedMs > 0 ? `, plus ${excusedMs} ms without a sender` : ''
  // Without new messages, there is nothing to acknowledge.
  const never = found.filter(({ fault, set, firstAckMs }) => {
    const { atMs, inForceMs } = faults[fault]!
    if (inForceMs === 0 || firstAckMs !== null) return false
    const fromMs = Math.max(atMs, inForceMs)
    // An interrupted drill has not waited for its last messages.
    const untilMs = interrupted ? endMs - mostMs : Number.POSITIVE_INFINITY
    return samples.some(
      ({ homeSet, dueMs }) => homeSet === set && dueMs > fromMs && dueMs < untilMs
    )
  })
  const check: ReportCheck = {
    name: at === 'p99' ? 'first-ack' : 'first-ack-median',
    ok: never.length > 0 ? false : count === 0 ? 'unknown' : ms <= mostMs,
    detail: `${at} ${shownMs} ms over ${counted(count, 'recovery', 'recoveries')}; limit: ${mostMs} ms${excuse}`,
    examples: never.slice(0, examplesMax).map(({ fault, set }) => {
      return `${set}: no acknowledgement after ${faults[fault]!.action} ${faults[fault]!.nodes.join(', ')}`
    })
  }
  if (never.length === 0) return withCause(check, facts, times, mostMs, at)
  const open = never.map(({ fault }) => ({ fromMs: faults[fault]!.atMs, untilMs: endMs }))
  return withCause(check, facts, open, mostMs, 'max')
}

function sinceFault({ faults }: RunFacts, fault: number, tookMs: number): Delay {
  const { atMs } = faults[fault]!
  return { fromMs: atMs, untilMs: atMs + tookMs }
}

function untilAcknowledged({ endMs }: RunFacts, messages: readonly MessageSample[]): Delay[] {
  return messages.map(({ dueMs, ackedMs, senderSet, homeSet }) => ({
    fromMs: dueMs,
    untilMs: ackedMs || endMs,
    sets: [senderSet, homeSet]
  }))
}

/** Returns the wait for the next message, which is excluded as it dominates at a low rate. */
function idleMs({ rate, scenario, samples, faults }: RunFacts, fault: number, set: string): number {
  if (rate === undefined || rate >= firstRate(scenario, scenario.sets)) return 0
  const fromMs = Math.max(faults[fault]!.atMs, faults[fault]!.inForceMs)
  const next = samples.find(({ homeSet, dueMs }) => homeSet === set && dueMs > fromMs)
  return next === undefined ? 0 : next.dueMs - fromMs
}

/**
 * Returns how long a set had no senders. Users do not return to a repaired machine. So after some
 * faults of a deployment, nearly all are on one machine, and a fault there leaves a set without
 * senders until they have moved.
 */
function withoutSendersMs({ isAttached, usersBack, scenario }: RunFacts, fault: number): number {
  const { count, p50Ms } = percentiles(
    usersBack.flatMap(back => (back.fault === fault ? back.ms : []))
  )
  return isAttached && count > 0.75 * scenario.workload.users ? Math.min(p50Ms, moveMaxMs) : 0
}

function wronglyOnline(facts: RunFacts, mostMs: number): ReportCheck {
  const { wrongOnline, faults, startMs } = facts
  const name = 'wrong-online'
  if (wrongOnline.length === 0) {
    return {
      name,
      ok: 'unknown',
      detail: 'not tested: no user vanished with a gateway',
      examples: []
    }
  }
  const { count, maxMs } = percentiles(wrongOnline.map(({ ms }) => ms))
  const problems = wrongOnline.filter(({ ms, isDropped }) => ms > mostMs || !isDropped)
  const check: ReportCheck = {
    name,
    ok: maxMs <= mostMs && (problems.length === 0 || 'unknown'),
    detail: `users who vanished with ${counted(count, 'gateway')} stayed online for up to ${Math.round(maxMs)} ms under one leader; limit: ${mostMs} ms`,
    examples: problems.slice(0, examplesMax).map(({ fault, transfer, totalMs, isDropped }) => {
      const seconds = (faults[fault]!.atMs - startMs) / 1_000
      return `${transfer} was killed at ${seconds.toFixed(1)} s, and lookups returned it for ${Math.round(totalMs)} ms${isDropped ? '' : ', until the drill ended'}`
    })
  }
  const delays = wrongOnline.map(({ fault, totalMs, ms }) => {
    return { ...sinceFault(facts, fault, totalMs), ms }
  })
  return withCause(check, facts, delays, mostMs, 'max')
}

function reconnected(facts: RunFacts, mostMs: number): ReportCheck {
  const times = facts.usersBack.flatMap(({ fault, ms: all }) =>
    all.map(ms => ({ ...sinceFault(facts, fault, ms), ms }))
  )
  const { count, p99Ms } = percentiles(times.map(({ ms }) => ms))
  const check: ReportCheck = {
    name: 'users-back',
    ok: count === 0 ? 'unknown' : p99Ms <= mostMs,
    detail: `p99 ${Math.round(p99Ms)} ms over ${counted(count, 'device')} that lost their gateway; limit: ${mostMs} ms`,
    examples: []
  }
  return withCause(check, facts, times, mostMs)
}

function attempted({ outages }: RunFacts, most: number): ReportCheck {
  const total = outages.reduce((sum, { attempts }) => sum + attempts, 0)
  const mean = total / Math.max(outages.length, 1)
  return {
    name: 'attempts',
    ok: outages.length === 0 ? 'unknown' : mean <= most,
    detail: `${mean.toFixed(2)} for each of ${counted(outages.length, 'device')} that lost their connection; limit: ${most}`,
    examples: []
  }
}

/** Checks the messages of users who stayed connected, until all other users have reconnected. */
function whileOthersReturn({ faults, outages, samples, endMs }: RunFacts): AroundFaults | null {
  const [first] = faults
  if (first === undefined || outages.length === 0) return null
  const returning = new Set(outages.map(({ device }) => device.slice(0, device.lastIndexOf('/'))))
  const undoneMs = outages.reduce((last, { backMs }) => Math.max(last, backMs || endMs), 0)
  const own = samples.filter(({ sender }) => !returning.has(sender))
  return underFaults([{ ...first, undoneMs }], own)
}

function slowed(
  name: string,
  facts: RunFacts,
  compared: AroundFaults | null,
  mostTimes: number,
  slackMs: number
): ReportCheck {
  if (compared === null) return incomparable(name)
  const { before, during } = compared
  const times = during.p99Ms / before.p99Ms
  const check: ReportCheck = {
    name,
    ok:
      (times <= mostTimes || during.p99Ms <= before.p99Ms + slackMs) &&
      unackedShare(during) <= unackedShare(before) * mostTimes,
    detail: `${aroundText(compared)}: factor ${times.toFixed(2)}, limit ${mostTimes}${slackMs > 0 ? ` or ${slackMs} ms more` : ''}${restText(compared)}`,
    examples: []
  }
  const limitMs = Math.max(mostTimes * before.p99Ms, before.p99Ms + slackMs)
  return withCause(check, facts, untilAcknowledged(facts, compared.messages), limitMs)
}

/** A message that is never acknowledged counts as too slow. */
function awaited(
  name: string,
  facts: RunFacts,
  compared: AroundFaults | null,
  mostMs: number
): ReportCheck {
  if (compared === null) return incomparable(name)
  const { during } = compared
  const check: ReportCheck = {
    name,
    ok: during.p99Ms <= mostMs && unackedShare(during) <= 0.01,
    detail: `${aroundText(compared)}; limit: ${mostMs} ms${restText(compared)}`,
    examples: []
  }
  return withCause(check, facts, untilAcknowledged(facts, compared.messages), mostMs)
}

/** Checks the messages that were due between the completion of a drain command and the undrain. */
function whileDrained(facts: RunFacts, mostMs: number): ReportCheck {
  const { faults, samples } = facts
  const name = 'drained'
  const drains = faults.filter(({ action }) => action === 'drainZone')
  const due = samples.filter(({ dueMs }) =>
    drains.some(({ inForceMs, undoneMs }) => dueMs >= inForceMs && dueMs < undoneMs)
  )
  if (due.length === 0) return incomparable(name)
  const acked = due.filter(({ ackedMs }) => ackedMs > 0)
  const { p50Ms, p99Ms } = percentiles(acked.map(({ dueMs, ackedMs }) => ackedMs - dueMs))
  const times = `p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`
  const check: ReportCheck = {
    name,
    ok: p99Ms <= mostMs && acked.length === due.length,
    detail: `${acked.length} of ${due.length} messages acknowledged while a zone was drained, ${times}; limit: p99 ${mostMs} ms`,
    examples: []
  }
  return withCause(check, facts, untilAcknowledged(facts, due), mostMs)
}

const incomparable = (name: string): ReportCheck => {
  return { name, ok: 'unknown', detail: 'not tested: nothing to compare', examples: [] }
}

const unackedShare = ({ unacked, count }: Waits): number => unacked / (unacked + count)

const aroundText = ({ before, during }: AroundFaults): string =>
  `p99 ${during.p99Ms.toFixed(1)} ms during faults, ${before.p99Ms.toFixed(1)} ms before`

function restText({ during, after }: AroundFaults): string {
  const failed =
    during.unacked === 0 ? '' : `, ${counted(during.unacked, 'message')} not acknowledged`
  return failed + (after.count === 0 ? '' : `; ${after.p99Ms.toFixed(1)} ms afterwards`)
}

function converged(facts: RunFacts, mostMs: number): ReportCheck {
  const { epochChanges, sights, endMs } = facts
  // Skip the first table, which existed before the drill.
  const spreads = tableSpreads(epochChanges.slice(1), sights, mostMs)
  const times = spreads.flatMap(({ ms }) => (ms === null ? [] : [ms]))
  const late = spreads.filter(({ ms }) => ms === null || ms > mostMs)
  const { p50Ms, p99Ms, maxMs } = percentiles(times)
  const check: ReportCheck = {
    name: 'converged',
    ok: spreads.length === 0 ? 'unknown' : late.length === 0,
    detail: `${spreads.length} tables reached all nodes after p50 ${Math.round(p50Ms)} ms, p99 ${Math.round(p99Ms)} ms, longest ${Math.round(maxMs)} ms; limit: ${mostMs} ms`,
    examples: late.slice(0, examplesMax).map(({ epoch, ms, node }) => {
      return `epoch ${epoch} reached ${node} ${ms === null ? 'never' : `after ${Math.round(ms)} ms`}`
    })
  }
  const delays = spreads.map(({ ms }, i) => {
    const fromMs = epochChanges[i + 1]!.atMs
    return { fromMs, untilMs: ms === null ? endMs : fromMs + ms }
  })
  return withCause(check, facts, delays, mostMs, 'max')
}
