/*
 * The file from which an interrupted replay resumes. Its first line describes the replay, and each
 * further line is one record, so that no string has to hold all records.
 */

import { mkdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { replaceFile } from '@ringset/control/machine'
import type { RevocationRecord } from '@ringset/protocol/records'
import type { History } from './history.ts'
import type { ReplayChoices } from './replay-plan.ts'

export interface SavedReplay {
  /** The cluster that is repaired. Each attempt at a restore has its own id. */
  readonly clusterId: string
  readonly choices: ReplayChoices
  readonly decided: readonly string[]
  readonly sources: readonly History[]
}

/** The file that exists while a confirmed replay is unfinished. */
export const savedReplayIn = (directory: string): string => join(directory, 'revocations.json')

const lineOf = (value: unknown): Buffer => Buffer.from(`${JSON.stringify(value)}\n`)

export function saveReplay(file: string, saved: SavedReplay): void {
  const sources = saved.sources.map(source => ({ ...source, logs: source.logs.map(() => []) }))
  const lines = [lineOf({ ...saved, sources })]
  for (const [source, { logs }] of saved.sources.entries()) {
    for (const [log, records] of logs.entries()) {
      for (const record of records) lines.push(lineOf([source, log, record]))
    }
  }
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  replaceFile(file, Buffer.concat(lines))
}

/** Returns undefined if there is no file. Version 4.0.0 wrote everything into the first line. */
export function readSavedReplay(file: string): SavedReplay | undefined {
  let content: Buffer
  try {
    content = readFileSync(file)
  } catch {
    return undefined
  }
  let saved: SavedReplay | undefined
  for (let start = 0; start < content.length;) {
    const end = content.indexOf('\n', start) + 1 || content.length
    const value = JSON.parse(content.toString('utf8', start, end))
    if (saved === undefined) saved = value
    else (saved.sources[value[0]]!.logs[value[1]] as RevocationRecord[]).push(value[2])
    start = end
  }
  return saved
}
