import type { Prng } from '@ringset/base'
import type { SimProcess } from '../cluster/sim-process.ts'
import { type FaultKind, pick, shuffled } from '../swarm.ts'
import type { World } from '../world.ts'

export interface FaultContext {
  readonly world: World
  readonly random: Prng
  readonly after: (delayMs: number, event: () => void) => void
}

type Way = readonly [from: SimProcess, to: SimProcess]

/**
 * Injects faults into links between processes.
 * @param node the process to target, for faults that have a single target.
 */
export function disturbNetwork(
  context: FaultContext,
  kind: FaultKind,
  node: SimProcess,
  forMs: number
): void {
  const { world, random } = context
  const { network, nodes } = world
  const other = pick(random, nodes)
  switch (kind) {
    case 'reset':
      if (node !== other) network.reset(node, other)
      break
    case 'slowLink':
      slowDown(context, node, other, forMs)
      break
    case 'narrowLink':
      narrow(world, node, pick(random, [20_000, 190_000]))
      context.after(forMs, () => narrow(world, node, 0))
      break
    case 'takeTurns':
      takeTurns(context, pick(random, world.topology.groups), forMs, 3)
      break
    case 'cut':
      cut(
        context,
        [
          [node, other],
          [other, node]
        ],
        forMs
      )
      break
    case 'cutOneWay':
      cut(context, [[node, other]], forMs)
      break
    case 'isolate':
      cut(context, between([node], nodes), forMs)
      break
    default:
      cut(context, between(shuffled(nodes, random).slice(0, 1 + random.below(8)), nodes), forMs)
  }
}

/** Both directions of the links between one side of a partition and all other processes. */
function between(camp: readonly SimProcess[], all: readonly SimProcess[]): Way[] {
  return all.flatMap(from =>
    all.filter(to => camp.includes(from) !== camp.includes(to)).map(to => [from, to] as const)
  )
}

function cut({ world, after }: FaultContext, ways: readonly Way[], forMs: number): void {
  for (const [from, to] of ways) world.network.setCut(from, to, true)
  after(forMs, () => {
    for (const [from, to] of ways) world.network.setCut(from, to, false)
  })
}

/** Limits each link between a node and the other nodes, in both directions; 0 removes the limit. */
export function narrow({ network, nodes }: World, node: SimProcess, bytesPerSecond: number): void {
  for (const [from, to] of between([node], nodes)) network.setBandwidth(from, to, bytesPerSecond)
}

function slowDown(
  { world, random, after }: FaultContext,
  node: SimProcess,
  other: SimProcess,
  forMs: number
): void {
  const set = (factor: number): void => {
    world.network.setSlow(node, other, factor)
    world.network.setSlow(other, node, factor)
  }
  set(pick(random, [10, 100, 1_000]))
  after(forMs, () => set(1))
}

/**
 * Disconnects the leader of a group from most replicas, while clients and other processes can still
 * reach it. Then does the same with its successors.
 */
function takeTurns(context: FaultContext, group: string, forMs: number, turns: number): void {
  const { world, random, after } = context
  const members = world.topology.replicasOf(group).map(({ nodeId }) => world.node(nodeId))
  const leader = members.find(({ replicas }) =>
    replicas.some(replica => replica.group === group && replica.api.leading())
  )
  if (leader !== undefined) {
    const others = shuffled(
      members.filter(it => it !== leader),
      random
    )
    const minority = [leader, ...others.slice(0, ((members.length - 1) >> 1) - 1)]
    cut(context, between(minority, members), forMs)
  }
  if (turns > 1) after(forMs + 20, () => takeTurns(context, group, forMs, turns - 1))
}
