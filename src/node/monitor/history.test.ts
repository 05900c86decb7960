import { expect, it } from 'vitest'
import { saturationOf } from './history.ts'

function saturation(figures: object) {
  const values = { loopShare: 0.98, cores: 1.3, idleCores: 6.5, ...figures }
  return saturationOf(Array.from({ length: 6 }, () => ({ atMs: 0, values })))
}

it('measures how long a process was saturated beside idle cores', () => {
  expect(saturation({})).toEqual({ recent_saturated_ms: 30_000, recent_idle_cores: 6 })
})

it('ignores a full machine, a blocked event loop, and busy background threads', () => {
  expect(saturation({ idleCores: 0.4 })).toEqual({})
  expect(saturation({ cores: 0.3 })).toEqual({})
  expect(saturation({ loopShare: 0.5 })).toEqual({})
})
