import { facts } from '@ringset/test/support/drill-facts.ts'
import { expect, it } from 'vitest'
import { permanentBlocker } from '../../cluster/attach-rules.ts'
import type { RowDamage } from '../../faults/row-damage.ts'
import type { GroupComparison, Pass } from '../../observe/compare-replicas.ts'
import { parseScenario } from '../../scenario-files.ts'
import { buildReport } from '../report.ts'

const outvoting = (...outvoted: string[]): Pass => ({
  endedAtMs: 1,
  rows: 9,
  differingRows: 1,
  undecidedRows: 0,
  outvoted,
  disputed: [],
  chosen: null,
  covered: ['s1-a', 's1-b', 's1-c'],
  missed: [],
  keptBy: ['s1-a']
})

it.each<[string, Partial<GroupComparison>, RowDamage['outcome'] | undefined, string]>([
  ['equal replicas', {}, undefined, 'pass pass'],
  ['a difference', { differing: outvoting('s1-b') }, undefined, 'fail pass'],
  ['a difference during the load', { earlier: outvoting('s1-b') }, undefined, 'fail pass'],
  ['an absent replica', { open: 's1-c did not take part' }, undefined, 'inconclusive pass'],
  ['a repair', { earlier: outvoting('s1-b') }, 'repaired', 'pass pass'],
  ['a second wrong replica', { earlier: outvoting('s1-b', 's1-c') }, 'repaired', 'fail pass'],
  ['a difference after a repair', { differing: outvoting('s1-b') }, 'repaired', 'fail pass'],
  ['overlooked damage', {}, 'overlooked', 'fail pass'],
  ['damage that a snapshot replaced', {}, 'vanished', 'inconclusive pass'],
  ['no rebuild', { differing: outvoting('s1-b'), open: 'differ' }, 'open', 'inconclusive fail']
])('the safety and timing verdicts after %s', (_, found, outcome, verdicts) => {
  const comparisons = [{ group: 's1', rows: 9, ...found }]
  const rowDamages = outcome === undefined ? [] : [{ node: 's1-b', set: 's1', outcome }]
  const { safety, time } = buildReport(facts({ comparisons, rowDamages }))
  expect(`${safety} ${time}`).toBe(verdicts)
})

it('damages rows only on one router of a temporary cluster', () => {
  const damaging = (target: string) =>
    parseScenario(`name: t\nfaults: [{ do: damageRow, target: ${target}, at: 1 }]`, 't.yaml')
  expect(permanentBlocker(damaging('leader of any'))?.code).toBe('DRILL_UNABLE')
  for (const target of ['followers of s1', 'leader of arbiter', 'node a1', 'zone a']) {
    expect(() => damaging(target)).toThrow('must be one router')
  }
})
