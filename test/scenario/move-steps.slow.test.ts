import { type Swarm, simulate } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { moveSteps, stepVictims } from '../../src/verify/sim/faults/move-steps.ts'
import { sample } from '../support/sample.ts'

/** Seeds for each combination. For more: `RINGSET_STEP_SEEDS=100 npm run test:long -- gate`. */
const seeds = Number(process.env.RINGSET_STEP_SEEDS ?? 1)
const combinations = moveSteps.flatMap(step => stepVictims.map(victim => ({ step, victim })))

const world: Partial<Swarm> = {
  sets: 2,
  routers: 3,
  arbiters: 3,
  users: 6,
  backends: 1,
  diskMeanMs: 1,
  diskSpikes: 0,
  lasting: false,
  frozen: false,
  lookups: false,
  shared: false,
  faults: [
    { kind: 'moveSlots', everyMs: 250 },
    { kind: 'abortMove', everyMs: 2_500 }
  ]
}

describe('a move whose leaders die', () => {
  it.each(sample(combinations, 1))(
    'at the step $step, that of the $victim',
    ({ step, victim }) => {
      let kills = 0
      let moved = 0
      for (let seed = 1; seed <= seeds; seed++) {
        const swarm = { ...world, stepKill: { step, victim } }
        const verdict = simulate({ seed, faultMs: 2_500, swarm })
        const replay = `ringset chaos sim --seed ${seed} --seconds 2.5 --world '${JSON.stringify(swarm)}'`
        expect(verdict.ok, `${verdict.check}: ${verdict.text}\n${replay}`).toBe(true)
        kills += verdict.counts.step_kill ?? 0
        moved += verdict.marks['slot moved'] ?? 0
      }
      expect(kills).toBeGreaterThan(0)
      expect(moved).toBeGreaterThan(0)
    },
    1_200_000
  )
})
