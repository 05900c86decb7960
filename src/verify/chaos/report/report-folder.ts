import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { junitFile, junitOfDrill, junitOfError } from './junit.ts'
import { reportPage } from './page/report-page.ts'
import type { ChaosReport } from './report.ts'

const page = 'report.html'
const facts = 'report.json'
const history = 'history.jsonl'

/** Folder of the node logs. */
export function logFolder(directory: string): string {
  return join(directory, 'logs')
}

/** Folder in which the nodes record the hops of messages. */
export function hopFolder(directory: string): string {
  return join(directory, 'hops')
}

/** Empties the hop directory before the nodes start, and returns its absolute path. */
export function newHopFolder(directory: string): string {
  const folder = resolve(hopFolder(directory))
  mkdirSync(folder, { recursive: true })
  for (const name of readdirSync(folder)) if (name.endsWith('.jsonl')) rmSync(join(folder, name))
  return folder
}

/** Path of the history. Creates its folder. */
export function historyFile(directory: string): string {
  mkdirSync(directory, { recursive: true })
  return join(directory, history)
}

/** Paths of the output and the history of the user's program. */
export function programFiles(directory: string): { log: string; history: string } {
  return { log: join(directory, 'program.log'), history: join(directory, `program-${history}`) }
}

/** Path of the handler instances' output. */
export const handlersLog = (directory: string): string => join(directory, 'handlers.log')

export function writeReport(directory: string, report: ChaosReport, isSafetyOnly = false): void {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, facts), `${JSON.stringify(report, null, 2)}\n`)
  writeFileSync(join(directory, page), reportPage(report))
  writeFileSync(join(directory, junitFile), junitOfDrill(report, isSafetyOnly))
}

/** Writes only `junit.xml`, for a drill or suite that has no verdict, or none yet. */
export function writeError(directory: string, name: string, reason: string): void {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, junitFile), junitOfError(name, reason))
}

/**
 * Deletes the files of an earlier drill, so that they are not mistaken for this one's. Other files
 * stay, and so do logs in a folder without a report. Each drill replaces `junit.xml` at its start.
 */
export function clearReport(directory: string): void {
  const files = [page, facts, history].map(name => join(directory, name))
  if (!files.some(existsSync)) return
  for (const file of [...files, ...Object.values(programFiles(directory)), handlersLog(directory)])
    rmSync(file, { force: true })
  const logs = logFolder(directory)
  const names = existsSync(logs) ? readdirSync(logs).filter(name => name.endsWith('.log')) : []
  for (const name of names) rmSync(join(logs, name), { force: true })
}
