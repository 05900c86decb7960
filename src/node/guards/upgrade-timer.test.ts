import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { silentLog, timeUnits } from '@ringset/base'
import { expect, it, onTestFinished } from 'vitest'
import { UpgradeTimer } from './upgrade-timer.ts'

it('counts across restarts, and begins again with another upgrade', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-upgrade-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const daysAfterRestart = async (day: number, level: number, knownLevel: number) => {
    let days: number | undefined
    const onMeasured = (ms: number): void => {
      days = ms / timeUnits.d
    }
    const options = { path: join(folder, 'upgrade'), knownLevel, log: silentLog, onMeasured }
    await new UpgradeTimer(options).check(level, day * timeUnits.d)
    return days
  }
  for (let day = 0; day <= 15; day++) expect(await daysAfterRestart(100 + day, 7, 8)).toBe(day)
  expect(await daysAfterRestart(120, 7, 8), 'after a rollback').toBe(0)
  expect(await daysAfterRestart(121, 7, 8)).toBe(1)
  expect(await daysAfterRestart(121, 8, 8), 'finalized').toBe(0)
  expect(await daysAfterRestart(121, 8, 9), 'the next release').toBe(0)
})
