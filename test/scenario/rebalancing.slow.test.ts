import type { Transfer } from '@ringset/transfer'
import { expect, it } from 'vitest'
import { askArbiters, nodesIn } from '../../src/verify/sim/faults/zone-operations.ts'
import type { World } from '../../src/verify/sim/world.ts'
import { isLongRun } from '../support/sample.ts'
import { play, watchPackets } from '../support/scripted-world.ts'

const machines = ['m1', 'm2', 'm3']
const users = isLongRun ? 150 : 45
const mean = users / machines.length
const quiet = { sets: 1, shared: true, users, sendEveryMs: 10_000, tickMs: 50, tokenMs: 0 }

const gatewayOf = (world: World, nodeId: string): Transfer =>
  world.node(nodeId).roles.get(`transfer/s1-t${nodeId[1]}`) as Transfer

/**
 * Runs a script, and records each second from `fromMs` on: the connections of each gateway, the
 * total of connection attempts, and the total of those that followed an error.
 */
function observe(fromMs: number, seconds: number, script: (world: World) => void) {
  const samples: { loads: number[]; attempts: number; errors: number }[] = []
  const verdict = play({ seed: 1, seconds: fromMs / 1_000 + seconds, world: quiet }, world => {
    script(world)
    for (let second = 0; second < seconds; second++) {
      world.kernel.schedule(fromMs + 1_000 * second, () => {
        const loads = machines.map(id => gatewayOf(world, id).connections)
        const [attempts = 0, errors = 0] = ['connecting', 'waiting'].map(state =>
          world.counts.get(`device_${state}`)
        )
        samples.push({ loads, attempts, errors })
      })
    }
  })
  expect(verdict.ok, `${verdict.check}: ${verdict.text}`).toBe(true)
  return { samples, first: samples[0]!, last: samples.at(-1)! }
}

function expectGentleReturn({ samples, first, last }: ReturnType<typeof observe>): void {
  expect(Math.min(...first.loads)).toBe(0)
  expect(Math.max(...last.loads)).toBeLessThan(1.15 * mean)
  expect(last.errors).toBe(first.errors)
  const surplus = first.loads.reduce((sum, load) => sum + Math.max(load - mean, 0), 0)
  expect(last.attempts - first.attempts).toBeLessThanOrEqual(1.1 * surplus)
  const perSecond = samples.slice(1).map(({ attempts }, i) => attempts - samples[i]!.attempts)
  expect(Math.max(...perSecond)).toBeLessThanOrEqual(10)
  expect(perSecond.slice(-6)).toEqual(Array(6).fill(0))
}

it('connections return to balance after a rolling restart', () => {
  const seen = observe(21_000, isLongRun ? 50 : 30, world => {
    for (const [i, id] of machines.entries()) {
      const atMs = 6_000 + 5_000 * i
      world.kernel.schedule(atMs, () => gatewayOf(world, id).departure.drain(undefined, false))
      world.kernel.schedule(atMs + 3_000, () => {
        world.node(id).crash('killed', Number.POSITIVE_INFINITY)
        world.node(id).start()
      })
    }
  })
  expectGentleReturn(seen)
})

it('a drained zone gets no connections, and gets its share back after the drain', () => {
  const seen = observe(26_000, isLongRun ? 50 : 30, world => {
    const { kernel } = world
    kernel.schedule(6_000, () => askArbiters(world, 'drain', 'z1', nodesIn(world, 'z1')))
    kernel.schedule(26_000, () => askArbiters(world, 'undrain', 'z1', []))
  })
  expect(seen.first.loads[0]).toBe(0)
  expectGentleReturn(seen)
})

it('a balanced cluster compares its loads after a link has failed, and moves nobody', () => {
  let answers = 0
  const { first, last } = observe(25_000, 20, world =>
    world.kernel.schedule(25_000, () => {
      world.network.reset(world.node('m1'), world.node('m2'))
      watchPackets(world, ({ kind }) => {
        if (kind === 'LOAD_OK') answers++
      })
    })
  )
  expect(answers).toBeGreaterThan(0)
  expect(last).toEqual(first)
})
