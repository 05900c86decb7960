/*
 * How long each test file takes. Every run records its own measurements, and
 * `node test/support/runner/report-durations.ts --save` copies them to test/durations.json.
 * Scheduling uses only that committed table, because all shards of a run must compute the same
 * partition.
 */

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../../tidy/files.ts'

/** Test file → seconds, including its imports and hooks. */
export type Durations = Record<string, number>

/** A file may run more cases in the gate than in `.ci/run`, so it has a duration for each. */
export interface DurationTable {
  readonly ci: Durations
  readonly gate: Durations
}

/** Holds what test runs remember. Git ignores it, and it survives `npm ci`. */
export const stateFolder = join(root, '.ringset-tests')
export const committedPath = join(root, 'test/durations.json')
export const measuredPath = join(stateFolder, 'durations.json')

/** A missing file is an empty table. */
export function readTable(path: string): DurationTable {
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : { ci: {}, gate: {} }
}

/** Replaces the file atomically, because another run may be reading it. */
export function writeTable(path: string, table: DurationTable): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(`${path}.${process.pid}`, `${JSON.stringify(table, null, 2)}\n`)
  renameSync(`${path}.${process.pid}`, path)
}

/** Returns the expected seconds of a file. An unknown file is assumed to be an average one. */
export function estimator(durations: Durations): (file: string) => number {
  const known = Object.values(durations)
  const meanSeconds = known.length === 0 ? 1 : sum(known) / known.length
  return file => durations[file] ?? meanSeconds
}

/** Workers finish at about the same time if they take the files in this order. */
export function longestFirst(files: readonly string[], durations: Durations): string[] {
  const secondsOf = estimator(durations)
  return files.toSorted().sort((a, b) => secondsOf(b) - secondsOf(a))
}

/**
 * Like `longestFirst`, but `workers` that take the files in this order run only one of the `large`
 * files at a time, as long as other files are left.
 */
export function spreadOut(
  files: readonly string[],
  durations: Durations,
  workers: number,
  large: ReadonlySet<string>
): string[] {
  const secondsOf = estimator(durations)
  const waiting = longestFirst(files, durations)
  const freeAt = Array<number>(workers).fill(0)
  let largeEndsAt = 0
  return files.map(() => {
    const now = Math.min(...freeAt)
    const wantsLarge = largeEndsAt <= now
    const index = waiting.findIndex(file => large.has(file) === wantsLarge)
    const [file] = waiting.splice(Math.max(index, 0), 1) as [string]
    const endsAt = now + secondsOf(file)
    freeAt[freeAt.indexOf(now)] = endsAt
    if (large.has(file)) largeEndsAt = endsAt
    return file
  })
}

/**
 * Divides the files into `count` shards. No two shards differ by more than the longest file
 * (Graham's "longest processing time first").
 */
export function shards(files: readonly string[], durations: Durations, count: number): string[][] {
  const secondsOf = estimator(durations)
  const all = Array.from({ length: count }, () => ({ files: [] as string[], seconds: 0 }))
  for (const file of longestFirst(files, durations)) {
    const shortest = all.reduce((least, shard) => (shard.seconds < least.seconds ? shard : least))
    shortest.files.push(file)
    shortest.seconds += secondsOf(file)
  }
  return all.map(shard => shard.files)
}

export const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

/** For example `0.4 s`, `42 s` or `13 min`. */
export function durationText(seconds: number): string {
  if (seconds >= 600) return `${Math.round(seconds / 60)} min`
  return `${seconds.toFixed(seconds < 10 ? 1 : 0)} s`
}
