import { Prng } from '@ringset/base'
import { expect, it } from 'vitest'
import type { SimDevice } from '../../src/verify/sim/users/sim-device.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { play, slotOfSession } from '../support/scripted-world.ts'

const ownerOf = (world: World, slot: number): string =>
  world.nodes[0]!.keeper.view().owner(slot)!.setId

/** A device, and a function that sends to one of its sessions whose home is another set. */
function remoteSender(world: World): { device: SimDevice; home: string; send: () => void } {
  for (const device of world.devices) {
    const own = ownerOf(world, world.nodes[0]!.keeper.view().slotOf(device.uid))
    const homes = world.sessions
      .filter(session => world.members(session).includes(device.uid))
      .map(session => ownerOf(world, slotOfSession(world, session)))
    const at = homes.findIndex(home => home !== own)
    if (at < 0) continue
    const choice = Object.assign(new Prng(1), { below: () => at })
    return { device, home: homes[at]!, send: () => device.burst(1, choice) }
  }
  throw new Error('every session is at home in the set of both members')
}

it('stores A, B, C and D in order when the ACK of A is late and the home set stops for 28 s', () => {
  let stored: [string, number][] = []
  const verdict = play({ seed: 1, seconds: 45, world: { sendEveryMs: 1e12 } }, world => {
    const { kernel, gates } = world
    kernel.schedule(44_000, () => {
      stored = [...world.acks].sort(([a], [b]) => a.localeCompare(b))
    })
    kernel.schedule(3_000, () => {
      const { device, home, send } = remoteSender(world)
      const routers = world.nodes.filter(node => node.replicas.some(({ group }) => group === home))
      const dial = gates.dial.bind(gates)
      let firstAcks = 0
      gates.dial = (address, end, events) =>
        dial(address, end, {
          ...events,
          onPacket: received => {
            const ack = received.kind === 'ACK' && !received.payload.duplicate ? ++firstAcks : 0
            // The device has retried A when its ACK arrives.
            if (ack === 1) kernel.schedule(5_000, () => events.onPacket(received))
            else events.onPacket(received)
            // D is sent on the ACK of B, before the device can know what happened to C.
            if (ack === 2) send()
          }
        })
      gates.reset(device)
      kernel.schedule(3_000, send)
      kernel.schedule(3_500, () => {
        for (const node of routers) node.pause()
        send()
        kernel.schedule(6_000, send)
        kernel.schedule(28_000, () => {
          for (const node of routers) node.resume()
        })
      })
    })
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  expect(stored.map(([, message]) => 'ABCD'[message - 1]).join('')).toBe('ABCD')
})
