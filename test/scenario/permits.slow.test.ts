import { simulate } from '@ringset/verify/sim'
import { expect, it } from 'vitest'
import { mutantNamed } from '../mutants/registry.ts'
import { calm } from '../support/scripted-world.ts'

const swarm = { ...calm, sets: 1, users: 2, permits: true, retention: true, keptMessages: 2 }

it('the permit model does not count expiry notices as messages', () => {
  const { text, counts } = simulate({ seed: 1, faultMs: 15_000, swarm })
  expect(text).toBeUndefined()
  expect(counts['expiry notice between permits']).toBeGreaterThan(0)
})

it('the permit model finds an unacknowledged extra message in a world with retention', () => {
  const variant = mutantNamed('permit-ignored-silently')
  expect(simulate({ seed: 1, faultMs: 3_000, swarm, variant }).check).toBe('permits')
})
