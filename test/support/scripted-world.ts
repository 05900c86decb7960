import { parseSession } from '@ringset/protocol'
import type { Packet } from '@ringset/protocol/packets'
import { type SimOptions, type SimVerdict, type Swarm, simulate } from '@ringset/verify/sim'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import { atArbiter } from '../../src/verify/sim/faults/slot-operations.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { mutantNamed } from '../mutants/registry.ts'

/** Two sets on fast machines, without faults except those of a script. */
export const calm: Partial<Swarm> = {
  sets: 2,
  routers: 3,
  arbiters: 3,
  tickMs: 20,
  users: 6,
  secondDevices: 0,
  sendEveryMs: 200,
  backends: 0,
  latencyMinMs: 0.1,
  latencyMeanMs: 0.5,
  clientLatencyMs: 1,
  diskMinMs: 0.1,
  diskMeanMs: 0.5,
  diskSpikes: 0,
  turnMs: 0.1,
  trailingEntries: 1_000,
  snapshotChunkBytes: 2_048,
  compareMs: 0,
  heartbeatMaxMs: 5_000,
  transferLeaseMs: 4_000,
  tiny: false,
  drift: 0,
  wire: false,
  carry: 'stamp',
  repeats: 0,
  lasting: false,
  frozen: false,
  lookups: false,
  lanes: false,
  detours: false,
  mixed: false,
  spare: false,
  shared: false,
  newcomers: 0,
  rooms: false,
  handlers: false,
  permits: false,
  journal: false,
  groups: false,
  amendments: false,
  retention: false,
  rollback: 'none',
  faults: []
}

interface Play {
  readonly seed: number
  readonly seconds: number
  readonly world?: Partial<Swarm>
  /** A mutant to activate. */
  readonly mutant?: string
  readonly unjudged?: SimOptions['unjudged']
}

/** Runs a script in a world without random faults, then checks the world like any other. */
export function play(
  { seed, seconds, world = {}, mutant, unjudged }: Play,
  script: (world: World) => void
): SimVerdict {
  const swarm = { ...calm, ...world }
  const variant = mutant === undefined ? undefined : mutantNamed(mutant)
  return simulate({ seed, faultMs: seconds * 1_000, swarm, variant, script, unjudged })
}

/** Calls `event` at `fromMs` and then every `everyMs`, until `untilMs`. */
export function repeatedly(
  { kernel }: World,
  { fromMs, untilMs, everyMs }: { fromMs: number; untilMs: number; everyMs: number },
  event: () => void
): void {
  const next = (): void => {
    if (kernel.nowMs() >= untilMs) return
    event()
    kernel.schedule(everyMs, next)
  }
  kernel.schedule(fromMs, next)
}

export const slotOfSession = (world: World, session: string): number =>
  world.nodes[0]!.keeper.view().slotOf(parseSession(session).routingKey)

/** Moves a slot to the other one of two sets. */
export function moveSlot(world: World, slot: number): void {
  atArbiter(world, ({ changes }, view) => {
    const { setId } = view.owner(slot)!
    changes.move([slot], setId === 's1' ? 's2' : 's1', () => {})
  })
}

export const leaderOf = (world: World, group: string): SimProcess =>
  world.nodes.find(({ replicas }) =>
    replicas.some(replica => replica.group === group && replica.api.leading())
  )!

/** Calls `look` for all packets between processes. */
export function watchPackets(
  { network }: World,
  look: (packet: Packet, to: SimProcess, from: SimProcess) => void
): void {
  const send = network.send.bind(network)
  network.send = (from, to, fromEndpoint, toEndpoint, sent) => {
    look(sent, to, from)
    return send(from, to, fromEndpoint, toEndpoint, sent)
  }
}
