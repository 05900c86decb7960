import { simulate } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import { mutantNamed } from '../mutants/registry.ts'
import { calm } from '../support/scripted-world.ts'

const faults = [
  { kind: 'moveSlots', everyMs: 200 },
  { kind: 'crash', everyMs: 1_500 }
] as const
const run = { seed: 1, faultMs: 8_000, swarm: { ...calm, users: 2, replays: true, faults } }

it('a replayed backlog is stored once, through crashes and slot moves', () => {
  const { text, counts } = simulate(run)
  expect(text).toBeUndefined()
  expect(counts['replayed key recognized']).toBeGreaterThan(500)
})

it('the check notices evicted keys', () => {
  expect(simulate({ ...run, variant: mutantNamed('keys-evicted') }).check).toBe('kept-keys')
})
