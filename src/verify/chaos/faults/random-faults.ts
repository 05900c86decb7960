import { Prng } from '@ringset/base'
import { stringify } from 'yaml'
import { plannedNames } from '../cluster/cluster-plan.ts'
import { plainFault, type Scenario, type ScenarioFault, scenarioSchema } from '../scenario.ts'

type Action = ScenarioFault['do']

/**
 * The faults, grouped into families. The fault family is chosen first, so that crashes are as
 * frequent as the many kinds of pressure.
 */
const families: readonly (readonly Action[])[] = [
  ['kill', 'kill', 'terminate'],
  ['pause', 'stuckDisk'],
  ['cut', 'cut', 'cutOneWay'],
  ['flap', 'delay', 'loss', 'slowDisk', 'cpuPressure', 'clockOffset'],
  ['wipe', 'moveSlots']
]
/** The possible fault durations. The longer ones outlast the liveness bound. */
const lengthsSeconds = [1, 3, 6, 12, 20]
/** How long a node gets to restart before its next fault. */
const restSeconds = 6
const faultsMax = 100

/**
 * Replaces `randomFaults` by a schedule that depends only on the scenario and the seed. Faults of
 * different nodes overlap, as with Jepsen's combined nemesis, and may leave a group without a
 * majority.
 */
export function withRandomFaults(scenario: Scenario, seed: number): Scenario {
  if (!scenario.randomFaults) return scenario
  const random = new Prng(seed, 'schedule')
  const pick = <T>(values: readonly T[]): T => values[random.below(values.length)]!
  const { nodes } = plannedNames(scenario)
  const freeAt = new Map(nodes.map(node => [node, 0]))
  const faults = [...scenario.faults]
  const gapSeconds = Math.max(2, Math.ceil(scenario.seconds / faultsMax))
  let allRunAt = 0
  for (let at = 0; at < scenario.seconds && faults.length < faultsMax;) {
    const action = pick(pick(families))
    const node = pick(nodes)
    const seconds = pick(lengthsSeconds)
    const group = nodes.filter(other => other.startsWith(node.replace(/[^-]*$/, '')))
    // A wipe reserves the whole group, because the wiped replica needs all the others to recover
    // its data.
    const taken = action === 'wipe' ? group : [node]
    if (action === 'moveSlots') {
      if (scenario.sets === 1 || at > scenario.seconds / 2) continue
      faults.push({ ...plainFault(action), at })
    } else if (taken.every(one => freeAt.get(one)! <= at)) {
      // Allow only one wipe: a drill destroys one router's data at a time, and the repair time is
      // unpredictable.
      const mayWipe = /-[abc]$/.test(node) && faults.every(fault => fault.do !== 'wipe')
      // Skip a wipe while a node is down. It would wait until all nodes are running, and the load
      // might end first.
      if (action === 'wipe' && (!mayWipe || at < allRunAt)) continue
      if (action === 'kill' || action === 'terminate')
        allRunAt = Math.max(allRunAt, at + seconds + restSeconds)
      for (const one of taken) freeAt.set(one, at + seconds + restSeconds)
      faults.push({ ...plainFault(action), target: `node ${node}`, at, seconds })
    }
    at += gapSeconds + random.below(gapSeconds + 1)
    if (at > scenario.seconds - gapSeconds) break
  }
  return { ...scenario, randomFaults: false, faults }
}

/** Serializes a scenario, omitting the fields that have default values. */
export function scenarioText(scenario: Scenario): string {
  const { name, workload, expect, faults } = scenario
  const defaults = scenarioSchema.parse({ name })
  const head = {
    name,
    ...changedFields({ ...scenario, faults: [] }, defaults),
    workload: changedFields(workload, defaults.workload),
    expect: changedFields(expect, defaults.expect)
  }
  const lines = faults.map(fault => {
    const fields = { do: fault.do, ...changedFields(fault, plainFault(fault.do)) }
    return `  - ${stringify(fields, { collectionStyle: 'flow', lineWidth: 0 })}`
  })
  return `${stringify(head)}faults:${lines.length === 0 ? ' []' : ''}\n${lines.join('')}`
}

function changedFields<T extends object>(value: T, defaults: T): object {
  const isChanged = ([field, own]: [string, unknown]): boolean =>
    JSON.stringify(own) !== JSON.stringify(defaults[field as keyof T])
  return Object.fromEntries(Object.entries(value).filter(isChanged))
}
