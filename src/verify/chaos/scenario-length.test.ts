import { describe, expect, it } from 'vitest'
import { parseScenario, shippedScenarios } from './scenario-files.ts'
import { shortened, withDuration } from './scenario-length.ts'

describe('a shortened scenario', () => {
  const scenario = parseScenario(
    'name: a\nabout: it does something\nseconds: 40\nfaults:\n' +
      '  - { do: kill, target: everything, at: 20, seconds: 4 }\n' +
      '  - { do: kill, target: everything, every: 30, seconds: 1 }',
    'a.yaml'
  )

  it('has all faults in less time', () => {
    const { seconds, faults } = shortened(scenario, 20)
    expect([seconds, faults[0]!.at, faults[0]!.seconds]).toEqual([20, 10, 2])
    expect([faults[1]!.every, faults[1]!.seconds]).toEqual([10, 1])
  })

  it('has at least its minimum duration', () => {
    const least = { ...scenario, leastSeconds: 30 }
    expect(shortened(least, 8)).toEqual({ ...shortened(scenario, 30), leastSeconds: 30 })
    expect(shortened({ ...scenario, leastSeconds: 40 }, 8).seconds).toBe(40)
  })

  it('is unchanged if it ends when all faults are over', () => {
    const whole = { ...scenario, untilDone: true }
    expect(shortened(whole, 8)).toBe(whole)
  })

  it('is never longer', () => {
    expect(shortened(scenario, 41)).toBe(scenario)
  })
})

describe('a scenario with another duration', () => {
  const scenario = parseScenario(
    'name: a\nabout: it does something\nseconds: 40\nleastSeconds: 4\nfaults:\n' +
      '  - { do: kill, target: everything, at: 20, seconds: 4 }\n' +
      '  - { do: cut, target: everything, every: 30, seconds: 5 }',
    'a.yaml'
  )

  it('is shortened, or has a longer load with the same faults', () => {
    expect(withDuration(scenario, 20)).toEqual(shortened(scenario, 20))
    expect(withDuration(scenario, 60)).toEqual({ ...scenario, seconds: 60 })
    const whole = { ...scenario, untilDone: true }
    expect(withDuration(whole, 35)).toEqual({ ...whole, seconds: 35 })
  })

  it('is refused if a fault does not fit', () => {
    expect(() => withDuration(scenario, 3)).toThrow('a takes at least 4 s')
    expect(() => withDuration(scenario, 5)).toThrow('a fault (cut) comes after 5 s')
    const whole = { ...scenario, untilDone: true }
    expect(() => withDuration(whole, 30)).toThrow('a fault (cut) comes after 30 s')
  })

  it.each(shippedScenarios())('$name has all its faults in the least time', shipped => {
    const { leastSeconds = 12 } = shipped
    expect(withDuration(shipped, leastSeconds).faults).toHaveLength(shipped.faults.length)
  })
})
