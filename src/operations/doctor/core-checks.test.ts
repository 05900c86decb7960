import type { NodeStatus } from '@ringset/server/services/control/control-source.ts'
import { expect, it } from 'vitest'
import { saturation } from './core-checks.ts'

const node = { nodeId: 'm1', routers: [{}], transfers: [], logics: [], supervisor: '' }

function check(figures: object, status: object = {}, length = 6) {
  const values = { loopShare: 0.98, cores: 1.3, idleCores: 6.5, ...figures }
  const points = Array.from({ length }, () => ({ atMs: 0, values }))
  return saturation({ ...node, ...status } as unknown as NodeStatus, points)
}

it('reports a saturated process beside idle cores, with the command for its kind of cluster', () => {
  expect(check({})?.text).toMatch(/^node m1 was saturated for 30 s .* 6 idle cores$/)
  expect(check({})?.remedy).toContain('`ringset set add`')
  expect(check({}, { configurationId: 'c' })?.remedy).toContain('`ringset set add --processes set`')
  expect(check({}, { configurationId: 'c', routers: [] })?.remedy).toContain('deploy machine add')
  expect(check({}, { supervisor: 'kubernetes' })?.remedy).toContain('`cores`')
})

it('ignores a burst, a full machine, a blocked event loop, and busy background threads', () => {
  expect(check({}, {}, 5)).toBeUndefined()
  expect(check({ idleCores: 0.4 })).toBeUndefined()
  expect(check({ cores: 0.3 })).toBeUndefined()
  expect(check({ loopShare: 0.5 })).toBeUndefined()
})
