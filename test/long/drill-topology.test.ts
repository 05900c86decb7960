import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ChaosReport } from '@ringset/verify/chaos/report/report.ts'
import { afterEach, describe, expect, it } from 'vitest'
import { Drill } from '../support/drill.ts'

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

  it.each(Object.entries(scenarios))(
    'finds no wrong result if %s',
    async (_when, scenario) => {
      drill = new Drill(`${common}${scenario}\n`)
      const exit = await drill.ended
      const file = join(drill.report, 'report.json')
      const { checks, verdict } = JSON.parse(readFileSync(file, 'utf8')) as ChaosReport
      const open = checks.filter(({ ok }) => ok !== true)
      // A busy machine may miss a deadline.
      expect(verdict, `${exit} ${JSON.stringify(open)}`).not.toBe('fail')
      expect(checks.find(({ name }) => name === 'service')?.detail).toContain('sign-in')
    },
    240_000
  )
})
