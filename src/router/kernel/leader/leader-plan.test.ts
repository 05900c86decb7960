import { expect, it } from 'vitest'
import { planLeaders } from './leader-plan.ts'

function leadersOf(sets: number, change: (set: number, machine: number) => object = () => ({})) {
  const entries = Array.from({ length: sets }, (_, set) => ({
    id: `s${set}`,
    routers: [1, 2, 3].map(machine => ({
      replicaId: machine,
      nodeId: `m${machine}-s${set}`,
      address: `10.0.0.${machine}:${7401 + set}`,
      role: 'voter' as const,
      state: 'up' as const,
      ...change(set, machine)
    }))
  }))
  return [...planLeaders(entries).values()]
}

it('spreads leaders over the voters, and moves only those of a failed machine', () => {
  const first = (fields: object) => (_: number, machine: number) => (machine === 1 ? fields : {})
  expect(leadersOf(6)).toEqual([1, 2, 3, 1, 2, 3])
  expect(leadersOf(6, first({ state: 'down' }))).toEqual([2, 2, 3, 3, 2, 3])
  expect(leadersOf(2, first({ role: 'learner' }))).toEqual([2, 3])
})

it('has no plan for sets that share nodes, run on one machine, or have their own machines', () => {
  expect(leadersOf(3, (_, machine) => ({ nodeId: `m${machine}` }))).toEqual([])
  expect(leadersOf(3, (set, machine) => ({ address: `[::1]:7${set}0${machine}` }))).toEqual([])
  expect(leadersOf(3, (set, machine) => ({ address: `10.0.${set}.${machine}:7001` }))).toEqual([])
})
