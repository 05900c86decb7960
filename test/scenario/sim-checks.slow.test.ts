import { simulate } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { mutantNamed } from '../mutants/registry.ts'
import { calm } from '../support/scripted-world.ts'

it('the simulation resumes sets after nodes went back in time', () => {
  const swarm = mutantNamed('copies-uncompared').world!
  const verdict = simulate({ seed: 2, faultMs: 4_000, swarm })
  expect(verdict.text).toBeUndefined()
  expect(Object.keys(verdict.marks).join()).toContain('group stopped')
})

it('the final checks have their own time if the recovery has used all of its time', () => {
  const script = (world: World): void => {
    // Without these packets, the sender gets a receipt from another set only when it is stored.
    const send = world.network.send.bind(world.network)
    world.network.send = (from, to, source, target, sent) =>
      (sent.kind === 'RECEIPTS' && !!source?.startsWith('router/')) ||
      send(from, to, source, target, sent)
  }
  const verdict = simulate({ seed: 1, faultMs: 2_000, calmMs: 35_000, swarm: calm, script })
  expect(verdict.text).toBeUndefined()
})

it('no disk begins to stall while the service is timed', () => {
  const swarm = { ...calm, sets: 1, users: 2, diskSpikeMs: 5_000 }
  const script = (world: World): void => {
    // From the end of the recovery on, each write would stall.
    const device = world.devices[0]!
    const sendSome = device.sendSome.bind(device)
    device.sendSome = count => {
      Object.assign(world.swarm, { diskSpikes: 1 })
      sendSome(count)
    }
  }
  expect(simulate({ seed: 1, faultMs: 1_000, swarm, script }).text).toBeUndefined()
})

it('compares the rows of every replica, and names a row that differs', () => {
  const script = (world: World): void => {
    const follower = world.nodes.findLast(({ replicas }) => replicas[0]?.group === 's1')!
    const rows = new Map([['0000/unknown/row', Buffer.from('x')]])
    world.kernel.runUntil(500)
    follower.disk.group('s1').write({ added: rows, sync: true }, () => {})
  }
  const verdict = simulate({ seed: 1, faultMs: 1_000, swarm: calm, script })
  expect(verdict.check).toBe('rows')
  expect(verdict.text).toMatch(/in 1 rows: only s1-\w has "0000\/unknown\/row"/)
})
