import { simulate } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import { mutantNamed } from '../mutants/registry.ts'
import { calm } from '../support/scripted-world.ts'

const swarm = { ...calm, sets: 2, users: 2, backends: 0, searches: true, amendments: true }

it('searches find what a plain scan finds, while nodes crash, slots move and clocks jump', () => {
  const faults = [
    { kind: 'crash', everyMs: 2_000 },
    { kind: 'moveSlots', everyMs: 1_000 },
    { kind: 'wallJump', everyMs: 1_000 }
  ] as const
  const { text, counts } = simulate({ seed: 1, faultMs: 6_000, swarm: { ...swarm, faults } })
  expect(text).toBeUndefined()
  expect(counts['search result']).toBeGreaterThan(20)
})

it('the comparison finds an index that has skipped an update', () => {
  const variant = mutantNamed('search-skips-update')
  expect(simulate({ seed: 1, faultMs: 6_000, swarm, variant }).check).toBe('search')
})
