import { claimsOf, livenessClaim, shippedScenarios } from '@ringset/verify/chaos'
import { expect, it } from 'vitest'
import { brokenBuilds } from '../broken-build/builds.ts'
import { mutantNamed } from './registry.ts'

it('each claim of a built-in drill has a defect that must refute it', () => {
  // The race that runs a request twice is too rare on real processes. The checker is the same.
  const defects = [...brokenBuilds, { ...mutantNamed('recovery-runs'), alsoFails: [] }]
  const refutations = defects.flatMap(({ noticedBy, alsoFails = [] }) => [
    noticedBy,
    ...alsoFails.map(check => [check])
  ])
  const unrefuted = shippedScenarios()
    .flatMap(claimsOf)
    .concat(livenessClaim())
    .filter(
      ({ checks }) =>
        !refutations.some(any => any.includes(checks[0]) && any.every(one => checks.includes(one)))
    )
  expect(unrefuted).toEqual([])
})
