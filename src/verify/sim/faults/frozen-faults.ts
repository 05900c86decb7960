import { Prng } from '@ringset/base'
import type { Faults } from '../../check/reachability.ts'
import { pick, shuffled } from '../swarm.ts'
import type { World } from '../world.ts'

/**
 * Draws one to three random crashes, pauses and cuts. They may leave any group without a majority.
 */
export function drawFrozenFaults({ seed, nodes, topology }: World): Faults {
  const random = new Prng(seed, 'frozen faults')
  const all = nodes.map(({ nodeId }) => nodeId)
  const leaders = nodes.filter(({ replicas }) => replicas.some(({ api }) => api.leading()))
  const crashed: string[] = []
  const silent: string[] = []
  const cuts: [string, string][] = []
  for (let left = 1 + random.below(3); left > 0; left--) {
    const victims = pick(random, [
      [pick(random, leaders.length > 0 ? leaders : nodes).nodeId],
      shuffled(all, random).slice(0, 1 + random.below(2)),
      topology.replicasOf(pick(random, topology.groups)).map(({ nodeId }) => nodeId)
    ])
    const others = shuffled(all, random).filter(id => !victims.includes(id))
    const kind = pick(random, ['crash', 'crash', 'pause', 'isolate', 'cut', 'cutOneWay'] as const)
    if (kind === 'crash') crashed.push(...victims)
    else if (kind === 'pause') silent.push(...victims)
    else {
      for (const to of kind === 'isolate' ? others : others.slice(0, 1)) {
        for (const from of victims) cuts.push([from, to])
        if (kind !== 'cutOneWay') for (const from of victims) cuts.push([to, from])
      }
    }
  }
  return { crashed, silent, cuts }
}

/** Injects crashes, pauses and cuts that never end. A cut may name a back end, such as `b0`. */
export function freeze(world: World, faults: Faults): void {
  const { network, trace, kernel } = world
  const processOf = (id: string) => network.homeOf(`client/${id}`) ?? world.node(id)
  trace.tell(kernel.nowMs(), 'nemesis', () => `permanent faults: ${JSON.stringify(faults)}`)
  for (const [from, to] of faults.cuts ?? []) network.setCut(processOf(from), processOf(to), true)
  for (const id of faults.crashed ?? []) world.node(id).retire('killed')
  for (const id of faults.silent ?? []) world.node(id).pause()
}
