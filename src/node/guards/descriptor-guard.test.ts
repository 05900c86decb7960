import { closeSync, openSync } from 'node:fs'
import { devNull } from 'node:os'
import { healthOf } from '@ringset/control/health'
import { statusWith } from '@ringset/test/support/control-messages.ts'
import { expect, it } from 'vitest'
import { createMetrics } from '../observe/metrics.ts'
import { DescriptorGuard } from './descriptor-guard.ts'

it('names a lack of file descriptors while it lasts, and shortly afterwards', () => {
  const files = Array.from({ length: 200 }, () => openSync(devNull, 'r'))
  const metrics = createMetrics()
  let nowMs = 0
  const guard = new DescriptorGuard({ clock: { nowMs: () => nowMs }, metrics }, files[100]!)
  const isNamedAt = (atMs: number) => {
    nowMs = atMs
    guard.check()
    const status = statusWith({ nodeId: 'n1', metrics: metrics.snapshot() })
    const nodes = [{ id: 'n1', controlAddress: '', status, error: undefined }]
    const { problems } = healthOf({ atMs, nodes, table: undefined })
    return problems.includes('node n1 has no free file descriptors')
  }
  const during = isNamedAt(0)
  for (const file of files) closeSync(file)
  expect([during, isNamedAt(20_000), isNamedAt(40_000)]).toEqual([true, true, false])
})
