/*
 * Decides whether the machine or the build has caused a missed limit. An average over the drill
 * cannot: a restart saturates a small machine for seconds, and the rest of the drill may be idle.
 * So each late wait is compared with the CPU use during that wait, and with other requests of
 * that time: a lack of CPU time delays everything that a process does.
 */

import type { Check } from '#check/findings.ts'
import type { ReadSample } from '#traffic/message-sample.ts'
import {
  type Cause,
  causeOf,
  type DrillUsage,
  useText,
  type WaitUsage
} from '../../observe/cpu-usage.ts'
import { percentiles } from '../recovery.ts'

/** The drill's observations about the load on its machine. */
interface Evidence extends DrillUsage {
  readonly lookups?: readonly ReadSample[] | undefined
}

/** A wait for a message or a recovery. */
export interface Delay {
  readonly fromMs: number
  readonly untilMs: number
  /** The part that counts against the limit. Default: the whole wait. */
  readonly ms?: number
  /** The sets whose leaders the request waited for, if it needed no recovery. */
  readonly sets?: readonly string[]
}

/** The minimum number of lookups needed to judge a set: one second's worth. */
const lookupsLeast = 4
/** A lookup counts as prompt if it is this many times as fast as the late request. */
const promptTimes = 10

/** Adds the cause to a check if this percentile of the delays exceeds the limit. */
export function withCause<C extends Pick<Check, 'ok' | 'detail'> & { cause?: Cause }>(
  check: C,
  evidence: Evidence,
  delays: readonly Delay[],
  limitMs: number,
  at: 'p50' | 'p99' | 'max' = 'p99'
): C {
  if (check.ok !== false) return check
  const judged = delays.map(delay => {
    const { fromMs, untilMs, ms = untilMs - fromMs } = delay
    if (ms <= limitMs) return { ms, use: null, isOfBuild: false }
    const use = usageDuring(evidence, fromMs, untilMs)
    const isSpared = sparesLookups(delay, limitMs, evidence.lookups ?? [])
    return { ms, use, isOfBuild: isSpared || causeOf(use, ms, limitMs) === 'build' }
  })
  const isMissed = (timesMs: number[]): boolean => percentiles(timesMs)[`${at}Ms`] > limitMs
  if (!isMissed(judged.map(({ ms }) => ms))) return check
  const { use } = judged.toSorted((a, b) => b.ms - a.ms)[0]!
  return {
    ...check,
    detail: use ? `${check.detail}; during the slowest: ${useText(use)}` : check.detail,
    cause: isMissed(judged.map(({ ms, isOfBuild }) => (isOfBuild ? ms : 0))) ? 'build' : 'machine'
  }
}

/** The CPU usage during a wait, or the average if the drill has sampled nothing else. */
export function usageDuring(usage: DrillUsage, fromMs: number, untilMs: number): WaitUsage | null {
  return usage.cpuUsageDuring ? usage.cpuUsageDuring(fromMs, untilMs) : usage.processors
}

/** Whether the sets of a late request answered each lookup promptly while it waited. */
function sparesLookups(
  { fromMs, untilMs, sets }: Delay,
  limitMs: number,
  lookups: readonly ReadSample[]
): boolean {
  if (sets === undefined) return false
  const promptMs = Math.min(limitMs / 4, (untilMs - fromMs) / promptTimes)
  const meanwhile = lookups.filter(({ atMs, ms }) => atMs < untilMs && atMs + ms > fromMs)
  return sets.every(set => {
    const own = meanwhile.filter(lookup => lookup.set === set)
    return own.length >= lookupsLeast && own.every(({ ms, error }) => !error && ms <= promptMs)
  })
}
