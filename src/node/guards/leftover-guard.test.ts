import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { silentLog, timeUnits } from '@ringset/base'
import { markLeftover } from '@ringset/control/machine'
import { expect, it, onTestFinished } from 'vitest'
import { LeftoverGuard } from './leftover-guard.ts'

const startMs = Date.UTC(2027, 0, 1)
const dayMs = (day: number): number => startMs + day * timeUnits.d

function dataDirectory() {
  const root = mkdtempSync(join(tmpdir(), 'ringset-leftovers-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const cluster = { level: 12, lastBackupMs: 0 }
  let wallMs = startMs
  const ports = { log: silentLog, clock: { wallMs: () => wallMs }, cluster: () => cluster }
  return {
    root,
    cluster,
    /** Makes a folder on a day. With `level`, it is a good backup. */
    make(name: string, day: number, level?: number): void {
      const backup = level === undefined ? undefined : { atMs: dayMs(day), level }
      markLeftover(join(root, name), { madeAtMs: dayMs(day), backup })
      writeFileSync(join(root, name, 'rows'), 'a secret')
    },
    /** Starts a node on each day. Returns what is left, with the day on which it expires. */
    async runOn(...days: number[]): Promise<Record<string, number | 'never'>> {
      for (const day of days) {
        wallMs = dayMs(day)
        await new LeftoverGuard(root, ports).check()
      }
      const left = new LeftoverGuard(root, ports).report().map(({ path, expiresAtMs }) => {
        return [relative(root, path), expiresAtMs ? (expiresAtMs - startMs) / timeUnits.d : 'never']
      })
      return Object.fromEntries(left)
    }
  }
}

it('deletes the leftovers of a restore after 90 days', async () => {
  const { make, runOn } = dataDirectory()
  make('replaced-1', 0)
  make('restoring-1', 10)
  expect(await runOn(0, 76, 86, 89)).toEqual({ 'replaced-1': 90, 'restoring-1': 100 })
  expect(await runOn(90)).toEqual({ 'restoring-1': 100 })
})

it('warns for two weeks first, even after a downtime or a jump of the clock', async () => {
  const { make, runOn } = dataDirectory()
  make('replaced-1', 0)
  expect(await runOn(1_000, 1_013)).toEqual({ 'replaced-1': 1_014 })
  expect(await runOn(20, 200)).toEqual({ 'replaced-1': 214 })
})

it('keeps what it has not marked, and follows no link', async () => {
  const { root, make, runOn } = dataDirectory()
  for (const name of ['replaced-old', 'backups/monday', 'nodes/n1/level.damaged'])
    mkdirSync(join(root, name), { recursive: true })
  writeFileSync(join(root, 'dropped-messages-1.jsonl'), '')
  make('elsewhere', 0)
  symlinkSync(join(root, 'elsewhere'), join(root, 'backups', 'link'))
  make('replaced-kept', 0)
  rmSync(join(root, 'replaced-kept', 'expires.json'))
  expect(Object.values(await runOn(100, 200))).toEqual(Array(6).fill('never'))
  expect(existsSync(join(root, 'elsewhere', 'rows'))).toBe(true)
})

it('keeps the last good backup, and the last one before a finalization', async () => {
  const { cluster, make, runOn } = dataDirectory()
  for (const [day, level] of [11, 11, 12, 12, undefined].entries())
    make(`backups/${day}`, day, level)
  cluster.lastBackupMs = dayMs(3)
  expect(await runOn(100, 200)).toEqual({ 'backups/1': 'never', 'backups/3': 'never' })
  cluster.lastBackupMs = dayMs(200)
  expect(await runOn(201)).toEqual({ 'backups/1': 'never', 'backups/3': 215 })
})

it('deletes nothing until the upgrade is finalized', async () => {
  const { cluster, make, runOn } = dataDirectory()
  make('replaced-1', 0)
  cluster.level = 11
  expect(await runOn(100, 200)).toEqual({ 'replaced-1': 'never' })
})
