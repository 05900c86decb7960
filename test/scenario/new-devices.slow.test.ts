import { simulate } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { mutantNamed } from '../mutants/registry.ts'
import { someSeeds } from '../support/seed.ts'

const { world } = mutantNamed('former-changes-withheld')
const faults = [
  { kind: 'moveSlots', everyMs: 600 },
  { kind: 'handOver', everyMs: 3_000 },
  { kind: 'slowLink', everyMs: 1_000 }
] as const

describe('new devices, and devices whose slot moves', () => {
  it.each(someSeeds([1, 2, 3, 4, 5, 6]))('miss no message in world %i', seed => {
    const variant = { world: { ...world, sendEveryMs: 300, faults }, tamper: () => ({}) }
    const { ok, check, text, counts } = simulate({ seed, faultMs: 6_000, variant })
    expect(ok, `${check}: ${text}`).toBe(true)
    expect(counts.device_started_from_time).toBeGreaterThan(0)
  })
})
