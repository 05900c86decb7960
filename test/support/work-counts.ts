import { readText } from '../tidy/files.ts'

export interface WorkCounts {
  /** A count may reach this multiple of its recorded value: its ceiling. */
  readonly tolerance: number
  /** The work for each message, by layout and load, and then by the name of the count. */
  readonly counts: Readonly<Record<string, Readonly<Record<string, number>>>>
}

/** The recorded counts of a release, or else those of this checkout. */
export function readWorkCounts(release?: string): WorkCounts {
  return JSON.parse(readText(`test/${release ? `releases/${release}` : 'long'}/work-counts.json`))
}
