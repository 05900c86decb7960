import { expect, it } from 'vitest'
import { planUpgrade } from './upgrade.ts'

const older = { version: '2.0.0', knownLevel: 4 }
const newer = { version: '2.1.0', knownLevel: 5 }
const nodes = [
  { id: 'm1', ...newer },
  { id: 'm2', ...older },
  { id: 'm3', ...older }
]

it('a higher level is possible only when the last node is upgraded', () => {
  expect(planUpgrade({ level: 4, nodes }, ['m1', 'm2'], newer)).toEqual({
    versions: [{ id: 'm2', from: '2.0.0', to: '2.1.0' }],
    level: 4,
    knownLevelBefore: 4,
    knownLevel: 4
  })
  expect(planUpgrade({ level: 4, nodes }, ['m2', 'm3'], newer).knownLevel).toBe(5)
})

it('a downgrade is refused once the upgrade is final', () => {
  expect(planUpgrade({ level: 4, nodes }, ['m1'], older).versions).toHaveLength(1)
  expect(() => planUpgrade({ level: 5, nodes }, ['m1'], older)).toThrow(/knows only level 4/)
})
