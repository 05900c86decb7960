import { Prng } from '@ringset/base'
import { autoscale, watermarks } from '@ringset/control/config'
import { expect, it } from 'vitest'
import { adviceFor, type SetLoad } from './advice.ts'

const settings = {
  autoscale: autoscale.parse({ minSets: 1, minGateways: 2 }),
  watermarks: watermarks.parse({})
}
const level = (value: number) => ({ sustained: value, peak: value })
const resources = { cpu: level(0.1), memory: level(0.1), disk: level(0.1) }
const gateways = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ id: `t${i}`, node: `n${i}`, isAlone: true }))

/** @param rates the message rate of each slot, or 0 if the slot belongs to another set. */
function setOf(id: string, rates: number[], more: Partial<SetLoad> = {}): SetLoad {
  const sum = rates.reduce((sum, rate) => sum + rate, 0)
  const slots = rates.flatMap((rate, slot) => (rate > 0 ? [[slot, rate / sum] as const] : []))
  const usual = { connections: level(0), connectionsEach: 100, gateways: gateways(2) }
  return { id, messages: level(sum), slots, isReserved: false, ...usual, ...more }
}

const adviceOf = (...sets: SetLoad[]) => adviceFor({ sets, machines: 1, resources }, settings)

it('moves the busiest slots that fit, but not to a reserved set', () => {
  const hot = setOf('s1', [100, 700, 400])
  const moves = [{ slot: 2, from: 's1', to: 's2' }]
  expect(adviceOf(hot, setOf('s2', [300])).step).toEqual({ do: 'move', moves })
  expect(adviceOf(hot, setOf('s2', [], { isReserved: true })).step).toEqual({ do: 'add-set' })
})

it('adds no set for one slot that is too busy, and removes none meanwhile', () => {
  expect(adviceOf(setOf('s1', [3_000, 5]), setOf('s2', []))).toEqual({
    text: expect.stringContaining('too busy'),
    isStuck: true
  })
})

it.each([
  [201, 2, 'add-gateway'],
  [201, 3, undefined],
  [120, 3, 'remove-gateway'],
  [0, 2, undefined],
  [9_000, 8, undefined]
])('for %i connections on %i gateways: %s', (count, number, step) => {
  const set = setOf('s1', [], { connections: level(count), gateways: gateways(number) })
  expect(adviceOf(set).step?.do).toBe(step)
})

it('comes to rest under any steady load, and never undoes a step', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Prng(seed)
    const scale = random.below(600)
    const rates = Array.from({ length: 64 }, () => scale * random.float() ** 4)
    let count = 1 + random.below(8)
    let owners = rates.map(() => random.below(count))
    const steps: string[] = []
    for (;;) {
      const sets = Array.from({ length: count }, (_, i) =>
        setOf(
          `${i}`,
          rates.map((rate, slot) => (owners[slot] === i ? rate : 0))
        )
      )
      const { step } = adviceOf(...sets)
      if (step === undefined) break
      expect(steps.push(step.do)).toBeLessThan(25)
      if (step.do === 'move') for (const { slot, to } of step.moves) owners[slot] = Number(to)
      else count += step.do === 'add-set' ? 1 : -1
      if (step.do === 'add-set')
        owners = owners.map(owner => (random.below(count) ? owner : count - 1))
      owners = owners.map(owner => (owner < count ? owner : random.below(count)))
    }
    expect(count).toBeLessThanOrEqual(8)
    expect(steps.includes('add-set') && steps.includes('remove-set'), `${seed}`).toBe(false)
  }
})
