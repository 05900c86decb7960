import { expect, it } from 'vitest'
import { BalancePlan, type Member, type ZonePreferences } from './balance-plan.ts'

const anywhere: ZonePreferences = { homeZone: undefined, hasClientZones: false }

/** The gateways a, b, c and so on, each in a zone of its own name. */
const membersOf = (loads: readonly (number | Partial<Member>)[]): Member[] =>
  loads.map((load, i) => {
    const id = 'abcdef'[i]!
    const usual = { id, zone: id, pool: 'default', weight: 1, capacity: 1_000, connections: 0 }
    return { ...usual, ...(typeof load === 'number' ? { connections: load } : load) }
  })

/** The connections of each gateway after all have moved their surplus at the same time. */
function afterMoves(members: readonly Member[], zones = anywhere, intakeMax = 1_000): number[] {
  const after = new Map(members.map(({ id, connections }) => [id, connections]))
  for (const own of members) {
    const others = members.filter(other => other !== own)
    for (const id of new BalancePlan(own, others, zones).targets(1_000, intakeMax)) {
      after.set(own.id, after.get(own.id)! - 1).set(id, after.get(id)! + 1)
    }
  }
  return [...after.values()]
}

const home = { ...anywhere, homeZone: 'b' }
const byClient = { ...home, hasClientZones: true }

it.each([
  ['equally', [0, 48, 102], anywhere, [50, 50, 50]],
  ['from several gateways without overshooting', [90, 90, 0, 20], anywhere, [50, 50, 50, 50]],
  ['by weight', [90, { weight: 2 }], anywhere, [30, 60]],
  ['by capacity', [90, { capacity: 2_000 }], anywhere, [30, 60]],
  ['within a pool', [90, { pool: 'canary' }, 0], anywhere, [45, 0, 45]],
  ['to the home site', [60, 0, { zone: 'b' }, 0], home, [0, 30, 30, 0]],
  ['not out of the home site', [0, 90, 0], home, [0, 90, 0]],
  ['to other sites while the home has no gateway', [90, { zone: 'c' }], home, [45, 45]],
  ['not beyond the capacity of the home', [500, 800], home, [400, 900]],
  ['within a zone if clients prefer zones', [90, 0, { zone: 'a' }], byClient, [45, 0, 45]]
])('connections move %s', (_, loads, zones, expected) => {
  expect(afterMoves(membersOf(loads), zones)).toEqual(expected)
})

it('all gateways together respect the intake limit of a target', () => {
  expect(afterMoves(membersOf([300, 300, 0]), anywhere, 40)).toEqual([280, 280, 40])
})

it.each([
  [[48, 54, 48], false],
  [[4, 0], false],
  [[62, 44, 44], true],
  [[58, 58, 58, 58, 58, 10], true]
])('the loads %j are uneven: %s', (loads, isUneven) => {
  const [own, ...others] = membersOf(loads)
  const tolerance = { ratio: 0.2, connections: 3 }
  expect(new BalancePlan(own!, others, anywhere).isUneven(tolerance)).toBe(isUneven)
})
