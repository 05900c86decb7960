import { counted, grouped } from '@ringset/base'
import type { MessageSample } from '#traffic/message-sample.ts'
import { duration } from '../page/report-html.ts'
import { type FaultRecord, percentiles } from '../recovery.ts'
import { examplesMax, type ReportCheck, type RunFacts } from '../report-checks.ts'
import { electionTimeouts } from '../stalls.ts'
import { type Delay, withCause } from './delay-cause.ts'

/** How long users waited for acknowledgements without a fault. */
export interface UsualWaits {
  /** The number of users with enough messages for a median. */
  readonly users: number
  /** The median of the per-user medians. */
  readonly usualMs: number
  /** 99th percentile of all waits. */
  readonly p99Ms: number
  readonly delays: readonly Delay[]
  /** The median wait of each user who waited much longer than the others. */
  readonly slowMs: ReadonlyMap<string, number>
}

/** The minimum number of messages for a reliable median. */
const messagesLeast = 5
/**
 * A user is slow if they wait this many times as long as the others. The threshold is relative
 * because a slow machine delays everyone.
 */
const slowTimes = 5
/** The minimum wait that counts as slow. Shorter waits go unnoticed, or come from GC pauses. */
const slowLeastMs = 500
/** Messages that are due this long before a fault may still be unacknowledged when it happens. */
const beforeFaultMs = 1_000
/**
 * How long a fault's effects last. A client needs 12 s to notice a silent gateway, then reconnects.
 */
const afterFaultMs = 15_000

/**
 * Returns the per-user checks. Checks without data are omitted, for example if faults began too
 * early.
 */
export function userChecks(
  usual: UsualWaits,
  sending: SendingOrder,
  facts: RunFacts
): ReportCheck[] {
  const { ackMs } = facts.scenario.expect
  const prompt = withCause(answered(usual, ackMs), facts, usual.delays, ackMs)
  return [
    ...(usual.users > 0 ? [prompt, fairness(usual)] : []),
    ...(sending.pending > 0 ? [ordered(sending)] : [])
  ]
}

export function usualWaits({ samples, faults, endMs, electionMinMs }: RunFacts): UsualWaits {
  const waits = new Map<string, number[]>()
  const delays: Delay[] = []
  for (const { sender, dueMs, ackedMs } of samples) {
    if (isDisturbed(faults, dueMs, electionMinMs)) continue
    const own = waits.get(sender)
    const waitMs = (ackedMs || endMs) - dueMs
    delays.push({ fromMs: dueMs, untilMs: dueMs + waitMs })
    if (own === undefined) waits.set(sender, [waitMs])
    else own.push(waitMs)
  }
  const medians = [...waits]
    .filter(([, own]) => own.length >= messagesLeast)
    .map(([user, own]) => [user, percentiles(own).p50Ms] as const)
  const usualMs = percentiles(medians.map(([, ms]) => ms)).p50Ms
  const limitMs = Math.max(slowTimes * usualMs, usualMs + slowLeastMs)
  const slowMs = new Map(medians.filter(([, ms]) => ms > limitMs).sort((a, b) => b[1] - a[1]))
  const { p99Ms } = percentiles([...waits.values()].flat())
  return { users: medians.length, usualMs, p99Ms, delays, slowMs }
}

/** Whether one of the faults may delay an operation at this time. */
export function isDisturbed(
  faults: readonly FaultRecord[],
  atMs: number,
  electionMinMs: number
): boolean {
  const afterMs = Math.max(afterFaultMs, electionTimeouts * electionMinMs)
  return faults.some(({ atMs: fromMs, repairedMs }) => {
    const over = repairedMs > 0 && atMs > repairedMs + afterMs
    return atMs >= fromMs - beforeFaultMs && !over
  })
}

function answered({ usualMs, p99Ms }: UsualWaits, mostMs: number): ReportCheck {
  return {
    name: 'acknowledgement',
    ok: p99Ms <= mostMs,
    detail: `without a fault, acknowledgements took ${duration(usualMs)} (median), p99 ${duration(p99Ms)}; limit: p99 ${duration(mostMs)}`,
    examples: [],
    timeLimit: true
  }
}

function fairness({ users, usualMs, slowMs }: UsualWaits): ReportCheck {
  return {
    name: 'fairness',
    ok: slowMs.size === 0,
    detail:
      slowMs.size === 0
        ? `without a fault, ${counted(users, 'user')} waited about equally long for acknowledgements: median ${duration(usualMs)}`
        : `without a fault, ${slowMs.size} of ${counted(users, 'user')} waited much longer for acknowledgements than the others; median of all users ${duration(usualMs)}`,
    examples: [...slowMs].slice(0, examplesMax).map(([user, ms]) => {
      return `${user} waited ${duration(ms)} for the acknowledgement of a message (median)`
    }),
    timeLimit: true
  }
}

/**
 * Checks how long users waited for a history page. A copy in their own set must respond when the
 * home set of a conversation does not.
 */
export function readChecks(facts: RunFacts): ReportCheck[] {
  const { reads = [], faults, scenario, electionMinMs } = facts
  const { readMs: mostMs } = scenario.expect
  const own = reads.filter(({ set, atMs, ms }) => {
    const near = faults.filter(fault => fault.sets.includes(set))
    return ![atMs, atMs + ms].some(oneMs => isDisturbed(near, oneMs, electionMinMs))
  })
  if (own.length === 0) return []
  const { count, p50Ms, p99Ms } = percentiles(own.map(({ ms }) => ms))
  const check: ReportCheck = {
    name: 'reading',
    ok: p99Ms <= mostMs,
    detail: `users of sets without a fault waited for ${counted(count, 'page')} of history: p50 ${duration(p50Ms)}, p99 ${duration(p99Ms)}; limit: p99 ${duration(mostMs)}`,
    examples: [],
    timeLimit: true
  }
  const delays = own.map(({ atMs, ms }) => ({ fromMs: atMs, untilMs: atMs + ms }))
  return [withCause(check, facts, delays, mostMs)]
}

/** How often a user's messages in one session were stored out of sending order. */
export interface SendingOrder {
  /** The number of messages sent while the previous message was still unacknowledged. */
  readonly pending: number
  /** How many of those were stored ahead of the previous message. */
  readonly reversed: number
  readonly examples: readonly string[]
}

export function sendingOrder(samples: readonly MessageSample[]): SendingOrder {
  const before = new Map<string, MessageSample>()
  const examples: string[] = []
  let pending = 0
  let reversed = 0
  for (const sample of samples) {
    const { session, sender, msgid, dueMs, number } = sample
    if (msgid === 0) continue
    const key = `${sender} ${session}`
    const last = before.get(key)
    before.set(key, sample)
    if (last === undefined || dueMs >= last.ackedMs) continue
    pending++
    if (msgid > last.msgid) continue
    reversed++
    if (examples.length === examplesMax) continue
    examples.push(
      `${sender} sent message ${last.number} of ${session} before message ${number}, but their msgids are ${last.msgid} and ${msgid}`
    )
  }
  return { pending, reversed, examples }
}

function ordered({ pending, reversed, examples }: SendingOrder): ReportCheck {
  return {
    name: 'sending-order',
    ok: reversed === 0,
    detail: `${grouped(reversed)} of ${counted(pending, 'message')} that users sent in quick succession were stored in reverse order`,
    examples
  }
}
