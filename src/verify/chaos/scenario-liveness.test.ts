import { Prng } from '@ringset/base'
import { parseConfig } from '@ringset/control/config'
import { facts, kill, traffic } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import { clusterPlan } from './cluster/cluster-plan.ts'
import { clientPeer } from './faults/disturbances.ts'
import { drawn, namesOf, nodesOf, selectionsOf, type Target } from './faults/targets.ts'
import { layoutOf, livenessScope } from './report/checks/liveness-check.ts'
import { isOperation } from './scenario.ts'
import { shippedScenarios } from './scenario-files.ts'

const withFaults = shippedScenarios().filter(({ faults }) =>
  faults.some(fault => !isOperation(fault.do))
)

it.each(withFaults)('$name has a fault that outlasts the liveness bound', async scenario => {
  const config = parseConfig(await clusterPlan(scenario))
  const sets = config.sets.map(({ id }) => id)
  const leaders = new Map([['arbiter', 'a1'], ...sets.map(id => [id, `${id}-a`] as const)])
  const random = new Prng(1)
  const nodesAt = (target: Target) => nodesOf(target, config, leaders, random, () => true)
  const selections = selectionsOf(scenario.faults, namesOf(config))
  const endMs = 1_000 * Math.min(scenario.seconds, 120)
  const faults = scenario.faults.flatMap((fault, line) => {
    const { target, from, to } = selections[line]!
    if (isOperation(fault.do)) return []
    const { at, every = Infinity, times = Infinity } = fault
    const length = Math.min(times, Math.ceil((scenario.seconds - (at ?? every)) / every) || 1)
    return Array.from({ length }, (_, i) => {
      const here = drawn((target ?? from)!, config, random)
      const nodes = nodesAt(here)
      const there = to && drawn(to, config, random, 'group' in here ? here.group : undefined)
      const others = there ? nodesAt(there) : config.nodes.map(({ id }) => id)
      const peers = to?.kind === 'clients' ? [clientPeer] : others.filter(id => !nodes.includes(id))
      const atMs = 1_000 * ((at ?? every) + (i && i * every))
      const undoneMs = Math.min(atMs + 1_000 * fault.seconds, endMs)
      const times = { atMs, inForceMs: atMs, undoneMs, repairedMs: undoneMs }
      return { ...kill, action: fault.do, line, nodes, peers, ...times }
    })
  })
  const samples = traffic(0, 0, endMs).filter(
    ({ homeSet, dueMs }) => sets.includes(homeSet) && dueMs % 500 < 20
  )
  const lookups = samples.map(({ homeSet: set, dueMs: atMs }) => {
    return { uid: set, set, isBackend: true, atMs, ms: 1 }
  })
  const run = facts({ scenario, layout: layoutOf(config), faults, samples, lookups, endMs })
  expect(livenessScope(run).tested).not.toEqual([])
})
