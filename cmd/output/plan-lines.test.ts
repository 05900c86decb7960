import type { PlannedMove } from '@ringset/operations/operators'
import { expect, it } from 'vitest'
import { planLines } from './plan-lines.ts'

it('a plan shortens only a long list of slots', () => {
  const lineOf = (length: number) =>
    planLines(
      Array.from({ length }, (_, i) => ({ slot: 2 * i, from: 's1', to: 's2' }) as PlannedMove)
    )[1]!
  expect(lineOf(3)).toMatch(/ 0,2,4$/)
  expect(lineOf(500)).toMatch(/ 500 +0,2,.{20,40},\.\.\. \(all with --json\)$/)
})
