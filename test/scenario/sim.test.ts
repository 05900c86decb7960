import { Coverage, simulate } from '@ringset/verify/sim'
import { describe, expect, it } from 'vitest'
import { judge } from '../mutants/judge.ts'
import { mutantNamed, mutants } from '../mutants/registry.ts'
import { isLongRun, sample } from '../support/sample.ts'

const faultMs = 4_000

describe('the simulation', () => {
  it('gives equal runs for equal seeds, whatever ran before', () => {
    const options = { faultMs: 1_500, swarm: { sets: 2, routers: 3, users: 4 } }
    const first = [7, 8].map(seed => simulate({ seed, ...options }))
    expect(first[1]!.hash).not.toBe(first[0]!.hash)
    const told: string[] = []
    const again = simulate({ seed: 7, ...options, story: line => told.push(line) })
    expect(again).toEqual(first[0])
    expect(told.length).toBeGreaterThan(20)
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

  // `npm run test:mutants` runs all mutants.
  it('notices a broken rule within a few seeds, and nothing without it', () => {
    const { outcome, failures } = judge(mutantNamed('early-ack'), 8, (seed, variant) =>
      simulate({ seed, faultMs: 2_000, variant })
    )
    expect(outcome, failures.join('\n')).toBe('detected')
  })

  it('has many rules to break, each by a name of its own', () => {
    const names = new Set(mutants.map(({ name }) => name))
    expect(names.size).toBe(mutants.length)
    expect(names.size).toBeGreaterThan(20)
  })
})
