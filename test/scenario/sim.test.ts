import { Coverage } from '@ringset/verify/sim/coverage-points.ts'
import { simulate } from '@ringset/verify/sim/simulate.ts'
import { describe, expect, it } from 'vitest'
import type { World } from '../../src/verify/sim/world.ts'
import { judge } from '../mutants/judge.ts'
import { mutantNamed, mutants } from '../mutants/registry.ts'
import { isLongRun, sample } from '../support/sample.ts'
import { calm } from '../support/scripted-world.ts'

const faultMs = 4_000

/** A few quickly detected mutants from each family. `npm run test:mutants` runs them all. */
const broken = ['early-ack', 'double-vote', 'dedup-forgotten', 'any-unregister']

describe('the simulation', () => {
  it('gives equal runs for equal seeds, whatever ran before', () => {
    const options = {
      faultMs: isLongRun ? 3_000 : 1_500,
      swarm: isLongRun ? {} : { sets: 2, routers: 3, users: 4 }
    }
    const first = [7, 8].map(seed => simulate({ seed, ...options }))
    expect(first[1]!.hash).not.toBe(first[0]!.hash)
    const told: string[] = []
    const again = simulate({ seed: 7, ...options, story: line => told.push(line) })
    expect(again).toEqual(first[0])
    expect(told.length).toBeGreaterThan(20)
  })

  it('resumes sets after nodes went back in time', () => {
    const swarm = mutantNamed('copies-uncompared').world!
    const verdict = simulate({ seed: 2, faultMs, swarm })
    expect(verdict.text).toBeUndefined()
    expect(Object.keys(verdict.marks).join()).toContain('group stopped')
  })

  it('finds nothing wrong in the pinned seeds', () => {
    let acked = 0
    let received = 0
    const marks = new Coverage()
    // The seeds from 10 on have rollbacks.
    const seeds = sample([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 14, 22, 28, 35], 2)
    for (const seed of seeds) {
      const verdict = simulate({ seed, faultMs })
      const replay = `ringset chaos sim --seed ${seed} --seconds ${faultMs / 1_000} --trace`
      expect(verdict.ok, `${verdict.check}: ${verdict.text}\n${replay}`).toBe(true)
      acked += verdict.acked
      received += verdict.received
      marks.add(verdict.marks)
    }
    expect(acked).toBeGreaterThan(100 * seeds.length)
    expect(received).toBeGreaterThan(200 * seeds.length)
    if (!isLongRun) return
    expect(marks.missing.length, `not reached: ${marks.missing.join(', ')}`).toBeLessThan(18)
  })

  it.each(sample(broken, 1))(
    'notices the broken rule %s within a few seeds, and nothing without it',
    name => {
      const faultMs = isLongRun ? 10_000 : 2_000
      const { outcome, failures } = judge(mutantNamed(name), 8, (seed, variant) =>
        simulate({ seed, faultMs, variant })
      )
      expect(outcome, failures.join('\n')).toBe('detected')
    }
  )

  it('has many rules to break, each by a name of its own', () => {
    const names = new Set(mutants.map(({ name }) => name))
    expect(names.size).toBe(mutants.length)
    expect(names.size).toBeGreaterThan(20)
  })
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
