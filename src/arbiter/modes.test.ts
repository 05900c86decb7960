import { highestLevel, modeOf } from '@ringset/routing-table'
import { decodeTable, encodeTable } from '@ringset/routing-table/codec'
import { ArbiterLog } from '@ringset/test/support/arbiter-log.ts'
import { twoSetTable } from '@ringset/test/support/router-table.ts'
import { expect, it } from 'vitest'

it('a report from before a takeover does not undo it', () => {
  const log = new ArbiterLog(twoSetTable().table!)
  const report = () => ({ type: 'replaced', knownEpoch: log.table.epoch }) as const
  log.apply(report())
  expect(modeOf(log.table)).toBe('replaced')
  // The second takeover happens while the cluster is already in production.
  for (let takeovers = 0; takeovers < 2; takeovers++) {
    const stale = report()
    log.apply({ type: 'takeOver' })
    log.apply(stale)
    expect(modeOf(log.table)).toBe('production')
  }
  log.apply(report())
  expect(modeOf(log.table)).toBe('replaced')
})

it('a takeover records a time for those ancestors that have none', () => {
  const lineage = { mode: 'trial', ancestors: ['00000000000a', '00000000000b'] } as const
  const restored = { ...twoSetTable().table!, level: highestLevel, lineage, replacedAtMs: [100] }
  const log = new ArbiterLog(restored)
  for (const atMs of [200, 300]) log.apply({ type: 'takeOverAt', atMs })
  expect(modeOf(log.table)).toBe('production')
  expect(decodeTable(encodeTable(log.table)).replacedAtMs).toEqual([100, 200])
})
