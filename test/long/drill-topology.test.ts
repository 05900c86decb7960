import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ChaosReport } from '@ringset/verify/chaos/report/report.ts'
import { afterEach, describe, expect, it } from 'vitest'
import { isFailure } from '../../src/verify/chaos/report/checks/verdicts.ts'
import { Drill } from '../support/drill.ts'
import { drillProblems } from '../support/drill-deadlines.ts'

const common = `name: topology
workload: { users: 8, messagesPerSecond: 10 }
`
const scenarios = {
  'slots move after the end of the load': `seconds: 2
faults: [{ do: moveSlots, slots: 400, at: 0.5 }]`,
  'a set was added': `seconds: 120
untilDone: true
sets: 1
faults: [{ do: addSet, at: 1 }]`,
  'there are many sets': `seconds: 2
sets: 6`
}

describe.skipIf(process.platform !== 'linux')('the service check of a correct cluster', () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  it.each(Object.entries(scenarios))('finds no wrong result if %s', async (_when, scenario) => {
    drill = new Drill(`${common}${scenario}\n`)
    await drill.ended
    const file = join(drill.report, 'report.json')
    const report = JSON.parse(readFileSync(file, 'utf8')) as ChaosReport
    const { checks } = report
    expect(drillProblems(checks).filter(check => isFailure(check, report))).toEqual([])
    expect(checks.find(({ name }) => name === 'service')?.detail).toContain('sign-in')
  })
})
