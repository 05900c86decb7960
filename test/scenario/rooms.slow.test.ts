import { describe, expect, it } from 'vitest'
import type { SimProcess } from '../../src/verify/sim/cluster/sim-process.ts'
import { simRooms } from '../../src/verify/sim/users/room-listener.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { leaderOf, moveSlot, play, repeatedly } from '../support/scripted-world.ts'

const world = { rooms: true, backends: 1, sendEveryMs: 2_000 }
const slotOf = ({ nodes }: World, room: string): number => nodes[0]!.keeper.view().slotOf(room)
const homeOf = (world: World, room: string): string =>
  world.nodes[0]!.keeper.view().owner(slotOf(world, room))!.setId

function crash({ kernel }: World, node: SimProcess, forMs: number): void {
  node.crash('killed', 0)
  kernel.schedule(forMs, () => node.start())
}

// The simulation checks the order and the ids of all messages. At the end each device must be in
// its room, see the number of listeners and receive a new message.
describe('the listeners of a room', () => {
  it('stay in it while its slot moves and its leader changes', () => {
    const verdict = play({ seed: 1, seconds: 8, world }, world => {
      repeatedly(world, { fromMs: 2_000, untilMs: 7_000, everyMs: 2_000 }, () => {
        for (const room of simRooms) moveSlot(world, slotOf(world, room))
      })
      world.kernel.schedule(7_500, () => crash(world, leaderOf(world, homeOf(world, 'stage')), 500))
    })
    expect(verdict.text).toBeUndefined()
    expect(verdict.marks['slot moved']).toBeGreaterThan(2)
    expect(verdict.marks['room message received']).toBeGreaterThan(20)
    expect(verdict.marks['listener told that it left a room']).toBeUndefined()
  })

  it('may miss the message of the final check if the leader changes', () => {
    const verdict = play({ seed: 1, seconds: 2, world: { ...world, sets: 1 } }, world => {
      const { rooms } = world.devices.find(({ rooms }) => rooms.room === 'lobby')!
      const send = rooms.send.bind(rooms)
      rooms.send = onAccepted => {
        if (onAccepted === undefined) return send()
        world.kernel.schedule(30, () => send(onAccepted))
        rooms.send = send
        const { api, replicaId } = world.leadersOf('s1')[0]!
        leaderOf(world, 's1').enqueue(() => api.handOverLeadership((replicaId % 3) + 1))
      }
    })
    expect(verdict.text).toBeUndefined()
  })

  it('are told when its set is down, and join again', () => {
    const verdict = play({ seed: 4, seconds: 11, world }, world => {
      world.kernel.schedule(3_000, () => {
        const home = homeOf(world, 'stage')
        for (const node of world.nodes) {
          if (node.replicas.some(({ group }) => group === home)) crash(world, node, 7_000)
        }
      })
    })
    expect(verdict.text).toBeUndefined()
    expect(verdict.marks['listener told that it left a room']).toBeGreaterThan(0)
  })
})
