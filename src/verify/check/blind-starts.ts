import type { TimedFaults } from './reachability.ts'
import { dutyOf, type Faults, type Layout } from './reachability.ts'

/** The faults that are active throughout a period. */
export function activeIn(faults: readonly TimedFaults[], fromMs: number, untilMs: number): Faults {
  const active = faults.filter(fault => fault.fromMs < untilMs && fault.untilMs > fromMs)
  return {
    crashed: active.flatMap(({ crashed = [] }) => crashed),
    silent: active.flatMap(({ silent = [] }) => silent),
    cuts: active.flatMap(({ cuts = [] }) => cuts),
    stoppedSets: active.flatMap(({ stoppedSets = [] }) => stoppedSets),
    degraded: active.flatMap(({ degraded = [] }) => degraded)
  }
}

/** The periods between the starts and ends of faults. */
export function periodsOf(faults: readonly TimedFaults[]): [fromMs: number, untilMs: number][] {
  const changesMs = faults.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs])
  const edgesMs = [...new Set([-Infinity, ...changesMs, Infinity])].sort((a, b) => a - b)
  return edgesMs.slice(1).map((untilMs, i) => [edgesMs[i]!, untilMs])
}

/**
 * The periods in which a set may wait for a witness (I-5): all its replicas have crashed since it
 * could last serve for `settleMs`, and it reaches no other set.
 */
export function* blindStarts(
  layout: Layout,
  faults: readonly TimedFaults[],
  settleMs: number
): Generator<TimedFaults> {
  if (layout.sets.size < 2) return
  const periods = periodsOf(faults).map(period => ({ period, all: activeIn(faults, ...period) }))
  for (const [id, { voters }] of layout.sets) {
    let restarted = new Set<string>()
    for (const { period, all } of periods) {
      const [fromMs, untilMs] = period
      const reaches = (other: string): boolean =>
        ['prompt', 'progress'].includes(dutyOf(layout, all, { sets: [id, other], backend: '' }))
      for (const node of all.crashed!) restarted.add(node)
      const isBlind = voters.every(node => restarted.has(node))
      if (isBlind && !layout.sets.keys().some(other => other !== id && reaches(other))) {
        yield { stoppedSets: [id], fromMs, untilMs }
      } else if (untilMs - fromMs >= settleMs && reaches(id)) restarted = new Set(all.crashed)
    }
  }
}
