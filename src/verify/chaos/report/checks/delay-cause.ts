/*
 * Decides whether the machine or the build has caused a missed limit. An average over the drill
 * cannot: a restart saturates a small machine for seconds, and the rest of the drill may be idle.
 * So each late wait is compared with the CPU use during that wait, and with other requests of
 * that time: a lack of CPU time delays everything that a process does.
 */

import type { Check } from '#check/findings.ts'
import type { ReadSample } from '#traffic/message-sample.ts'
import { type CpuUsage, machineDuring, useText } from '../../observe/cpu-usage.ts'
import { percentiles } from '../recovery.ts'

/** The drill's observations about the load on its machine. */
interface Evidence {
  readonly lookups?: readonly ReadSample[] | undefined
  cpuUsageDuring?(fromMs: number, untilMs: number): CpuUsage | null
}

type Cause = ReturnType<typeof machineDuring>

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
export function withCause<C extends Pick<Check, 'ok' | 'detail'> & { machine?: Cause }>(
  check: C,
  { cpuUsageDuring, lookups = [] }: Evidence,
  delays: readonly Delay[],
  limitMs: number,
  at: 'p50' | 'p99' | 'max' = 'p99'
): C {
  if (check.ok !== false) return check
  const judged = delays.map(delay => {
    const { fromMs, untilMs, ms = untilMs - fromMs } = delay
    const use = (ms > limitMs && cpuUsageDuring?.(fromMs, untilMs)) || null
    const isOfBuild = use !== null && sparesLookups(delay, limitMs, lookups)
    return { ms, use, machine: isOfBuild ? ('calm' as const) : machineDuring(use, ms / limitMs) }
  })
  const isMissed = (counts: (machine: Cause) => boolean): boolean =>
    percentiles(judged.map(({ ms, machine }) => (counts(machine) ? ms : 0)))[`${at}Ms`] > limitMs
  const use = judged.toSorted((a, b) => b.ms - a.ms)[0]?.use
  if (!use || !isMissed(() => true)) return check
  const explained = { ...check, detail: `${check.detail}; during the slowest: ${useText(use)}` }
  if (isMissed(machine => machine === 'calm')) return { ...explained, machine: 'calm' }
  return isMissed(machine => machine !== 'busy') ? explained : { ...explained, machine: 'busy' }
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
