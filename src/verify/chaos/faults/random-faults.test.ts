import { expect, it } from 'vitest'
import { findScenario, parseScenario } from '../scenario-files.ts'
import { scenarioText, withRandomFaults } from './random-faults.ts'

it('draws a schedule from the seed, and prints a valid file with the same schedule', () => {
  const random = findScenario('random')
  const texts = Array.from({ length: 10 }, (_, seed) => {
    const text = scenarioText(withRandomFaults(random, seed))
    const parsed = parseScenario(text, 'replay.yaml')
    expect(parsed.faults.length).toBeGreaterThan(3)
    expect(withRandomFaults(parsed, seed + 1)).toEqual(withRandomFaults(random, seed))
    return text
  })
  expect(new Set(texts).size).toBe(10)
})
