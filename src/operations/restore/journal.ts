import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson } from '@ringset/base/input'
import { textOf } from '@ringset/control/machine'
import { z } from 'zod'
import { write } from '#deploy/deploy-folder.ts'

/** The name prefix of a restore's work directory, which holds the draft and fetched backups. */
export const workPrefix = 'restoring-'

const journalSchema = z.object({
  /**
   * `staged`: every machine has the restored data next to its former data.
   * `installed`: the restored data is in place, and is never swapped again.
   */
  step: z.enum(['staged', 'installed', 'done']),
  /** The arguments that decide which data and keys are installed. A rerun must repeat them. */
  command: z.string(),
  /** The replay options with which the restore was completed. */
  choices: z.string().optional(),
  /** The id of the restored cluster. */
  clusterId: z.string(),
  origin: z.object({ clusterId: z.string(), backupAtMs: z.number() }),
  workName: z.string(),
  /** The directory that receives the former data. The name becomes part of shell scripts. */
  replacedName: z.string().regex(/^replaced-[\w.-]+$/),
  backupDirectory: z.string(),
  laterBackups: z.array(z.string()),
  steps: z.array(z.string()),
  warnings: z.array(z.string())
})

/** The plan and progress of the last confirmed restore into a folder. */
export type Journal = z.infer<typeof journalSchema>

const fileOf = (directory: string): string => join(directory, 'restore.json')

export function readJournal(directory: string): Journal | undefined {
  return journalSchema.safeParse(parseJson(textOf(fileOf(directory)))).data
}

export function writeJournal(directory: string, journal: Journal): void {
  write(fileOf(directory), `${JSON.stringify(journal, null, 2)}\n`)
}

/**
 * Deletes work directories, which contain decrypted data, unless an unfinished restore needs them.
 */
export function removeUnusedWork(directory: string): void {
  const journal = readJournal(directory)
  const needed = journal?.step === 'done' ? undefined : journal?.workName
  for (const name of readdirSync(directory)) {
    if (name.startsWith(workPrefix) && name !== needed)
      rmSync(join(directory, name), { recursive: true })
  }
}
