import { RingsetError } from '@ringset/base'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { scenarioText, withRandomFaults } from './faults/random-faults.ts'
import type { Scenario } from './scenario.ts'
import { findScenario, parseScenario } from './scenario-files.ts'
import { shrinkDrill } from './shrink-drill.ts'

const failing = withRandomFaults(findScenario('random'), 7)
const unstopped = { signal: new AbortController().signal, onAttempt() {} }

/** A drill that loses a message if it has all the faults `needed`, and otherwise crashes a node. */
const needing =
  (needed: Scenario['faults']) =>
  async ({ faults }: Scenario) => {
    const name = needed.every(fault => faults.includes(fault)) ? 'loss' : 'processes'
    const checks = [{ name, ok: false, detail: '', examples: [] }]
    return { verdict: 'fail', safety: 'fail', time: 'pass', checks } as const
  }

describe('a failed drill', () => {
  it('shrinks to a valid scenario with the faults that the same check needs', async () => {
    const property = fc.property(fc.subarray(failing.faults, { maxLength: 2 }), async needed => {
      const run = needing(needed)
      const shrunk = await shrinkDrill(failing, await run(failing), { ...unstopped, run })
      expect(shrunk).toMatchObject({ check: 'loss', isComplete: true })
      const { faults, seconds } = parseScenario(scenarioText(shrunk.scenario), 'shrunk.yaml')
      expect(faults).toEqual(needed)
      const endSeconds = Math.max(0, ...needed.map(fault => fault.at! + fault.seconds))
      expect(seconds).toBe(Math.min(failing.seconds, endSeconds + 5))
    })
    await fc.assert(property, { numRuns: 20, examples: [[[]]] })
  })

  it('keeps its smallest scenario so far after an interruption', async () => {
    const stop = new AbortController()
    const drill = needing(failing.faults.slice(-1))
    const run = async (scenario: Scenario) => {
      if (scenario.faults.length === 0 || scenario.faults.length > 5) return drill(scenario)
      stop.abort()
      throw new RingsetError('CANCELLED')
    }
    const options = { ...unstopped, run, signal: stop.signal }
    const { scenario, isComplete } = await shrinkDrill(failing, await drill(failing), options)
    expect([isComplete, scenario.faults.length]).toEqual([
      false,
      Math.ceil(failing.faults.length / 2)
    ])
  })
})
