import { compareVersions, version } from '@ringset/base'
import { clusterVersionOf, highestLevel } from '@ringset/routing-table'
import { expect, it } from 'vitest'
import { mustAllowRollback, mustAllowUpgrade, mustHaveUpgraded } from './upgrade.ts'

it('the newest level is named after this release or the next one', () => {
  const newest = clusterVersionOf(highestLevel)
  expect(compareVersions(newest, clusterVersionOf(highestLevel - 1))).toBeGreaterThan(0)
  expect(compareVersions(clusterVersionOf(highestLevel - 1), version)).toBeLessThanOrEqual(0)
})

it('an upgrade never installs an older version', () => {
  const from = (level: number, version: string) => () =>
    mustAllowUpgrade({ level, nodes: [{ id: 'm1', version, knownLevel: level }] })
  expect(from(8, '3.0.0')).not.toThrow()
  expect(from(7, '3.0.0')).toThrow('older than 3.0')
  expect(from(highestLevel, '10.0.0')).toThrow('--rollback')
  expect(from(highestLevel + 1, '10.0.0')).toThrow('the cluster version is above')
})

it('a rollback cannot go below the cluster version', () => {
  const to = (previous: string, level: number) => () => mustAllowRollback({ level }, previous)
  expect(to('3.0.0', 8)).not.toThrow()
  expect(to('2.2.0', 8)).toThrow('finalized at version 3.0')
  expect(to('3.0.0', 9)).toThrow('finalized at version 4.0')
  expect(to('3.0.0', highestLevel + 1)).toThrow('finalized')
  expect(to('3.0.0', 0)).toThrow(expect.objectContaining({ code: 'NO_TABLE' }))
  for (const other of [version, '10.0.0']) expect(to(other, 8)).toThrow('needs a version before')
})

it('there is nothing to finalize before the upgrade', () => {
  const down = { id: 'm2', version: '', knownLevel: 0 }
  const on = (version: string, knownLevel: number) => () =>
    mustHaveUpgraded({ level: 8, nodes: [{ id: 'm1', version, knownLevel }, down] })
  expect(on('3.0.0', 8)).toThrow('still run 3.0.0')
  expect(on(version, highestLevel)).not.toThrow()
})
