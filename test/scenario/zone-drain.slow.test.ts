import { describe, expect, it } from 'vitest'
import { decodeRaftMessage } from '../../src/raft/codec.ts'
import {
  askArbiters,
  nodesIn,
  workInDrainedZones
} from '../../src/verify/sim/faults/zone-operations.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { leaderOf, play, repeatedly } from '../support/scripted-world.ts'

const small = { sets: 1, users: 4, sendEveryMs: 300 }

const zoneOfLeader = (world: World, group: string): string =>
  world.topology.zoneOf(leaderOf(world, group).nodeId)

/** Retries the request like the command line, which finds the new leader of the arbiters. */
function drain(world: World, zone: string, nodes = nodesIn(world, zone)): void {
  const untilMs = world.kernel.nowMs() + 1_000
  repeatedly(world, { fromMs: 0, untilMs, everyMs: 250 }, () =>
    askArbiters(world, 'drain', zone, nodes)
  )
}

/** Describes the work left in the drained zones, or reports that there is no drain. */
const stateOf = (world: World): string =>
  world.nodes.some(({ keeper }) => keeper.view().table?.drainedZones === undefined)
    ? 'a node does not know the drain'
    : (workInDrainedZones(world) ?? 'empty')

describe('the drain of a zone', () => {
  it('holds for nodes that restart, and for those that the operator has not named', () => {
    const seen: string[] = []
    const verdict = play({ seed: 1, seconds: 12, world: small }, world => {
      const { kernel } = world
      kernel.schedule(2_000, () => drain(world, 'z1', ['a1']))
      kernel.schedule(6_000, () => {
        seen.push(stateOf(world))
        world.node('s1-a').crash('killed', 0)
        world.node('s1-a').start()
      })
      kernel.schedule(8_000, () => {
        for (const device of world.devices) world.gates.reset(device)
      })
      kernel.schedule(11_900, () => seen.push(stateOf(world)))
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(seen).toEqual(['empty', 'empty'])
  })

  it('replaces a leader that never hands over', () => {
    let seen = ''
    const verdict = play({ seed: 2, seconds: 10, world: small }, world => {
      const { kernel, network } = world
      const send = network.send.bind(network)
      network.send = (from, to, fromEndpoint, toEndpoint, sent) =>
        (sent.kind === 'RAFT' && decodeRaftMessage(sent.payload.data).type === 'timeoutNow') ||
        send(from, to, fromEndpoint, toEndpoint, sent)
      kernel.schedule(2_000, () => drain(world, zoneOfLeader(world, 's1')))
      kernel.schedule(9_900, () => {
        seen = stateOf(world)
      })
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(seen).toBe('empty')
  })

  it('is logged although the operator cannot reach the leader of the arbiters in the zone', () => {
    let seen = ''
    const verdict = play({ seed: 3, seconds: 7, world: small }, world => {
      world.kernel.schedule(2_000, () => {
        const zone = zoneOfLeader(world, 'arbiter')
        const reachable = world.nodes.filter(({ nodeId }) => world.topology.zoneOf(nodeId) !== zone)
        repeatedly(world, { fromMs: 0, untilMs: 3_000, everyMs: 250 }, () =>
          askArbiters(world, 'drain', zone, nodesIn(world, zone), reachable)
        )
      })
      world.kernel.schedule(6_900, () => {
        seen = stateOf(world)
      })
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(seen).toBe('empty')
  })

  it('causes no outage when only the drained zone can serve', () => {
    const acks: number[] = []
    const verdict = play({ seed: 4, seconds: 22, world: small }, world => {
      const { kernel } = world
      kernel.schedule(2_000, () => drain(world, 'z1'))
      // The other gateway and the arbiters fail together, so the table keeps the gateway `up`.
      kernel.schedule(6_000, () => {
        for (const id of ['s1-b', 'a2', 'a3']) world.node(id).crash('killed', 0)
      })
      for (const atMs of [19_000, 21_900]) kernel.schedule(atMs, () => acks.push(world.acks.size))
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(acks[1]).toBeGreaterThan(acks[0]!)
  })

  it('ends without moving a connection', () => {
    const connections: (number | undefined)[][] = []
    const verdict = play({ seed: 5, seconds: 10, world: small }, world => {
      const { kernel, devices, gates } = world
      const look = () => connections.push(devices.map(one => gates.connectionOf(one)?.connId))
      kernel.schedule(2_000, () => drain(world, 'z1'))
      kernel.schedule(6_000, () => {
        look()
        askArbiters(world, 'undrain', 'z1', [])
      })
      kernel.schedule(9_900, look)
    })
    expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
    expect(verdict.marks['zone undrained']).toBe(1)
    expect(connections[1]).toEqual(connections[0])
  })
})
