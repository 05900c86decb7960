import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { noMetrics, type RingsetError, silentLog } from '@ringset/base'
import { expect, it, onTestFinished } from 'vitest'
import { openDatabase } from '../database.ts'
import { refuseGoneDirectory } from './directory-guard.ts'

const all = { recursive: true }
const logIn = (level: string) => join(level, readdirSync(level).find(it => it.endsWith('.log'))!)

function replace(directory: string): void {
  renameSync(directory, `${directory}.old`)
  cpSync(`${directory}.old`, directory, all)
}

it.each<[string, (directory: string) => void, RegExp]>([
  ['loses its parent', directory => rmSync(dirname(directory), all), /has saved/],
  ['loses its log', directory => rmSync(logIn(join(directory, 'level'))), /has saved/],
  ['is replaced by a copy', replace, /move it back/]
])('an idle database that %s fails, and may not start again', async (_, harm, remedy) => {
  const root = mkdtempSync(join(tmpdir(), 'ringset-gone-'))
  const directory = join(root, 'node', 'db')
  refuseGoneDirectory(directory, false)
  expect(() => refuseGoneDirectory(directory, true)).toThrow('is missing')
  const errors: RingsetError[] = []
  const database = await openDatabase({
    directory,
    log: silentLog,
    metrics: noMetrics,
    clusterNodeIdentity: 'c/n',
    watermarkIntervalMs: 20,
    guard: { isOnlyCopy: true },
    onFatal: error => errors.push(error)
  })
  onTestFinished(() => database.close().then(() => rmSync(root, all)))
  refuseGoneDirectory(directory, true)
  harm(directory)
  await expect.poll(() => errors, { timeout: 10_000 }).toHaveLength(1)
  expect(errors[0]!.code).toBe('DATA_GONE')
  if (process.platform === 'linux') expect(errors[0]!.facts.remedy).toMatch(remedy)
  expect(() => refuseGoneDirectory(directory, false)).toThrow('while the node was running')
})
