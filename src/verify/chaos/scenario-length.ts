import { RingsetError } from '@ringset/base'
import type { Scenario } from './scenario.ts'

/**
 * Returns the scenario with a different duration, scaling its faults down if that is shorter.
 * Throws USAGE if the faults do not fit.
 */
export function withDuration(scenario: Scenario, seconds: number): Scenario {
  const { name, leastSeconds = 0, untilDone } = scenario
  const refuse = (why: string): never => {
    throw new RingsetError('USAGE', `--duration ${seconds} is too short: ${why}`)
  }
  if (seconds < leastSeconds) refuse(`${name} takes at least ${leastSeconds} s`)
  const changed =
    untilDone || seconds >= scenario.seconds
      ? { ...scenario, seconds }
      : shortened(scenario, seconds)
  const late = changed.faults.find(({ at, every }) => (at ?? every!) >= seconds)
  if (late !== undefined) refuse(`a fault (${late.do}) comes after ${late.at ?? late.every} s`)
  return changed
}

/**
 * Shortens a scenario as far as possible: faults become closer together and shorter. A scenario
 * with `untilDone` keeps its duration.
 */
export function shortened(scenario: Scenario, wantedSeconds: number): Scenario {
  const seconds = Math.max(wantedSeconds, scenario.leastSeconds ?? 0)
  const factor = seconds / scenario.seconds
  if (factor >= 1 || scenario.untilDone) return scenario
  const faults = scenario.faults.map(fault => {
    const { at, every, seconds: lasts } = fault
    if (every === undefined) return { ...fault, at: at! * factor, seconds: lasts * factor }
    if (at !== undefined) return { ...fault, at: at * factor }
    return { ...fault, every: Math.min(every, Math.max(lasts, seconds / 2)) }
  })
  return { ...scenario, seconds, faults }
}
