import { ArbiterLog } from '@ringset/test/support/arbiter-log.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'
import { modeOf } from '#protocol/table/lineage.ts'

it('a report from before a takeover does not undo it', () => {
  const log = new ArbiterLog(twoSetTable().table!)
  const report = () => ({ type: 'replaced', knownEpoch: log.table.epoch }) as const
  log.apply(report())
  expect(modeOf(log.table)).toBe('replaced')
  // The second takeover finds the cluster in production.
  for (let takeovers = 0; takeovers < 2; takeovers++) {
    const stale = report()
    log.apply({ type: 'takeOver' })
    log.apply(stale)
    expect(modeOf(log.table)).toBe('production')
  }
  log.apply(report())
  expect(modeOf(log.table)).toBe('replaced')
})
