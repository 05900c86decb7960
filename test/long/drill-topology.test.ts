import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ChaosReport, isFailure } from '@ringset/verify/chaos'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { Drill } from '../support/drill.ts'
import { drillProblems } from '../support/drill-deadlines.ts'
import { threeNodes, withEntryPoint } from '../support/test-cluster.ts'

const common = `name: topology
workload: { users: 8, messagesPerSecond: 10 }
`
const scenarios = {
  'slots move after the end of the load': `seconds: 2
arbiters: 1
faults: [{ do: moveSlots, slots: 400, at: 0.5 }]`,
  'a set was added': `seconds: 120
untilDone: true
sets: 1
arbiters: 1
faults: [{ do: addSet, at: 1 }]`
}

describe.skipIf(process.platform !== 'linux')('the service check of a correct cluster', () => {
  let drill: Drill
  afterEach(() => rmSync(drill.folder, { recursive: true, force: true }))

  async function expectNoWrongResult(scenario: string, ...options: string[]): Promise<void> {
    drill = new Drill(`${common}${scenario}\n`, ...options)
    await drill.ended
    const file = join(drill.report, 'report.json')
    const report = JSON.parse(readFileSync(file, 'utf8')) as ChaosReport
    const { checks } = report
    expect(drillProblems(checks).filter(check => isFailure(check, report))).toEqual([])
    expect(checks.find(({ name }) => name === 'service')?.detail ?? '', drill.output).toContain(
      'sign-in'
    )
  }

  it.each(Object.entries(scenarios))('finds no wrong result if %s', (_when, scenario) =>
    expectNoWrongResult(scenario)
  )

  // The default layout would need 21 processes, which a busy machine cannot serve even without
  // faults. Three nodes have the same sets and gateways.
  it('finds no wrong result if there are many sets', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-topology-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const config = await withEntryPoint(['s1', 's2', 's3', 's4', 's5', 's6'])
    const file = join(folder, 'cluster.yaml')
    writeFileSync(file, JSON.stringify({ ...config, nodes: threeNodes(config) }))
    await expectNoWrongResult('seconds: 2\nsets: 6', '--config', file)
  })
})
