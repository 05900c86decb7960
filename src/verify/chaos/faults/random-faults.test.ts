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

it('plans no wipe while a node is down, because it would not be injected', () => {
  const random = findScenario('random')
  const overlaps = Array.from({ length: 50 }, (_, seed) => {
    const { faults } = withRandomFaults(random, seed)
    const wipeAt = faults.find(fault => fault.do === 'wipe')?.at ?? -1
    const stops = faults.filter(fault => fault.do === 'kill' || fault.do === 'terminate')
    return stops.filter(({ at, seconds }) => at! <= wipeAt && wipeAt < at! + seconds)
  })
  expect(overlaps.flat()).toEqual([])
})
