import { compareVersions, version } from '@ringset/core/base/version.ts'
import { clusterVersionOf, highestLevel } from '@ringset/core/protocol/table/feature-level.ts'
import { expect, it } from 'vitest'
import { mustAllowRollback, mustAllowUpgrade, mustHaveUpgraded } from './upgrade.ts'

it('the newest level is named after a version that this program has reached', () => {
  const newest = clusterVersionOf(highestLevel)
  expect(compareVersions(newest, clusterVersionOf(highestLevel - 1))).toBeGreaterThan(0)
  expect(compareVersions(newest, version)).toBeLessThanOrEqual(0)
})

it('an upgrade never installs an older version', () => {
  const from = (level: number, version: string) => () =>
    mustAllowUpgrade({ level, nodes: [{ id: 'm1', version }] })
  expect(from(7, '2.2.0')).not.toThrow()
  expect(from(highestLevel, '10.0.0')).toThrow('--rollback')
  expect(from(highestLevel + 1, '10.0.0')).toThrow('the cluster version is above')
})

it('a rollback cannot go below the cluster version', () => {
  const to = (previous: string, level: number) => () => mustAllowRollback({ level }, previous)
  expect(to('2.2.0', 7)).not.toThrow()
  expect(to('2.2.0', 8)).toThrow('finalized at version 3.0')
  expect(to('2.1.1', 7)).toThrow('finalized at version 2.2')
  expect(to('2.2.0', highestLevel + 1)).toThrow('finalized')
  expect(to('2.2.0', 0)).toThrow(expect.objectContaining({ code: 'NO_TABLE' }))
  for (const other of [version, '10.0.0']) expect(to(other, 7)).toThrow('needs a version before')
})

it('there is nothing to finalize before the upgrade', () => {
  const on =
    (...versions: string[]) =>
    () =>
      mustHaveUpgraded({ level: 7, nodes: versions.map(version => ({ id: 'm1', version })) })
  expect(on('2.2.0', '')).toThrow('still run 2.2.0')
  expect(on(version, '')).not.toThrow()
})
