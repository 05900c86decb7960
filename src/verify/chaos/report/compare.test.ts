import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { facts } from '@ringset/test/support/drill-facts.ts'
import { afterAll, describe, expect, it } from 'vitest'
import { compareReports } from './compare.ts'
import { readReports } from './read-reports.ts'
import { buildReport, type ChaosReport } from './report.ts'

const folder = mkdtempSync(join(tmpdir(), 'ringset-compare-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const report: ChaosReport = {
  ...buildReport(facts()),
  conditions: { rate: 100, users: 40, scenarioCrc32: 1, machine: '2 × x', saturated: false }
}

/** Builds recoveries with this time to first acknowledgement, or null for no acknowledgement. */
function recovered(firstAckMs: number | null, count = 5): Partial<ChaosReport> {
  return { recoveries: Array(count).fill({ ...report.recoveries[0]!, firstAckMs }) }
}

/** Builds one run per time to first acknowledgement, with seeds counting up from 1. */
function runs(firstAcks: readonly number[], change: Partial<ChaosReport> = {}): ChaosReport[] {
  return firstAcks.map((ms, i) => {
    return { ...report, scenario: 'a', seed: i + 1, ...recovered(ms), ...change }
  })
}

const changeOf = (before: readonly number[], after: readonly number[]) =>
  compareReports(runs(before), runs(after)).figures.find(
    ({ measure }) => measure === 'first-ack p50'
  )!

describe('compared reports', () => {
  it.each([
    ['one run each, much slower', [200], [700], 'worse'],
    ['one run each, twice as slow', [200], [400], 'same'],
    [
      'several runs, slower without overlap',
      [200, 220, 200, 210, 250],
      [480, 500, 490, 470, 510],
      'worse'
    ],
    ['several that overlap', [200, 220, 200, 210, 600], [480, 500, 490, 470, 510], 'same'],
    ['several, a little slower', [200, 201, 202, 203, 204], [240, 241, 242, 243, 244], 'same'],
    [
      'several runs, faster without overlap',
      [480, 500, 490, 470, 510],
      [200, 220, 200, 210, 250],
      'better'
    ]
  ])('call a figure worse or better only if it clearly is: %s', (_, before, after, change) => {
    expect(changeOf(before, after).change).toBe(change)
  })

  it('ignore the 99th percentile, and the median of a few times', () => {
    const few = (ms: number) => runs([1], recovered(ms, 4))
    const worse = ({ figures }: ReturnType<typeof compareReports>) =>
      figures.filter(({ change }) => change === 'worse').map(({ measure }) => measure)
    expect(worse(compareReports(few(100), few(9_000)))).toEqual([])
    expect(worse(compareReports(runs([100]), runs([9_000])))).toEqual(['first-ack p50'])
  })

  it('call it worse if sets no longer recover', () => {
    const never = runs([1], recovered(null))
    const { figures } = compareReports(runs([80]), never)
    expect(figures.filter(({ change }) => !['same', 'unjudged'].includes(change))).toMatchObject([
      { measure: 'first-ack p50', before: 80, after: null, ratio: null, change: 'worse' },
      { measure: 'first-ack p99', before: 80, after: null, ratio: null, change: 'never' }
    ])
  })

  it('call it worse if sets recover only after a few of the faults', () => {
    const changeWith = (never: number) => {
      const recoveries = [recovered(80, 12 - never), recovered(null, never)].flatMap(
        one => one.recoveries!
      )
      const { figures } = compareReports(runs([80]), runs([1], { recoveries }))
      return figures.find(({ measure }) => measure === 'first-ack p50')!.change
    }
    expect([changeWith(1), changeWith(7)]).toEqual(['same', 'worse'])
  })

  it('show the longest wait, and compare it over several runs', () => {
    const waitOf = (count: number) => {
      const waited = (ms: number) =>
        runs(Array(count).fill(80), { longestWait: { ...report.longestWait!, ms } })
      const { figures } = compareReports(waited(6_500), waited(90_000))
      return figures.find(({ measure }) => measure === 'longest wait')
    }
    expect(waitOf(1)).toMatchObject({ before: 6_500, after: 90_000, change: 'unjudged' })
    expect(waitOf(5)).toMatchObject({ change: 'worse' })
  })

  it('list scenarios that no longer pass, and those of only one report', () => {
    const before = [...runs([1]), ...runs([1], { scenario: 'b' })]
    const after = [...runs([1], { verdict: 'fail' }), ...runs([1], { scenario: 'c' })]
    const { broken, verdicts, onlyBefore, onlyAfter } = compareReports(before, after)
    expect([broken, onlyBefore, onlyAfter]).toEqual([['a'], ['b'], ['c']])
    expect(verdicts).toEqual([{ scenario: 'a', before: 'pass', after: 'fail' }])
  })

  it('show a new failure without times if the machine was saturated', () => {
    const conditions = { ...report.conditions, saturated: true }
    const failed = runs([1], { verdict: 'fail', conditions })
    expect(compareReports(runs([1]), failed)).toMatchObject({ broken: ['a'], figures: [] })
  })

  it('are refused with all reasons if their conditions differ', () => {
    const other = { rate: 100, users: 40, scenarioCrc32: 2, machine: '4 × y', saturated: true }
    expect(() => compareReports(runs([1, 1]), runs([1], { conditions: other }))).toThrow(
      expect.objectContaining({
        code: 'USAGE',
        message:
          'not comparable: a: seeds 1, 2 in A, 1 in B; a: its faults, load or length differ; ' +
          'a: the machines differ: 2 × x and 4 × y; a: the machine was saturated in B'
      })
    )
    expect(() => compareReports(runs([1]), runs([1], { scenario: 'b' }))).toThrow(/no scenario in/)
  })

  it('are refused if a run was interrupted', () => {
    const partial = runs([100], { verdict: 'interrupted' })
    expect(() => compareReports(runs([100]), partial)).toThrow('a run in B was interrupted')
  })

  it('are read from a file, or from the folder of a drill or a suite', () => {
    const file = join(folder, 'report.json')
    writeFileSync(file, JSON.stringify(report))
    expect(readReports(file)).toEqual([report])
    expect(readReports(folder)).toEqual([report])
    const suite = join(folder, 'suite')
    for (const name of ['a-1', 'a-2']) {
      mkdirSync(join(suite, name), { recursive: true })
      writeFileSync(join(suite, name, 'report.json'), JSON.stringify(report))
    }
    expect(readReports(suite)).toEqual([report, report])
  })

  it.each([
    ['{', /not valid JSON/],
    [JSON.stringify({ ...report, verdict: 'good' }), /verdict is missing or invalid/],
    [JSON.stringify({ ...report, ...recovered(-1) }), /recoveries.0.firstAckMs is missing or inv/],
    ['null', /not a drill report of this version/],
    ['{"format":1}', /not a drill report of this version/]
  ])('are refused with other content, in case %#', (text, reason) => {
    const file = join(folder, 'other.json')
    writeFileSync(file, text)
    expect(() => readReports(file)).toThrow(reason)
    expect(() => readReports(join(folder, 'none'))).toThrow(/no such file or folder/)
  })
})
