import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { familyOf } from '@ringset/core/protocol/table/lineage.ts'
import { nodeFoldersIn, tableOfFolders } from './node-folders.ts'

/** The name of the folder for the data that a restore replaces. These names sort by time. */
export const replacedName = (atMs: number): string =>
  `replaced-${new Date(atMs).toISOString().replaceAll(':', '-')}`

/** Whether a name is a `replacedName` of a later time. */
export const isReplacedAfter = (name: string, atMs: number): boolean =>
  /^replaced-[\dT.-]+Z$/.test(name) && name > replacedName(atMs)

/**
 * The copies of replaced nodes in a deployment's folder that can be newer than a backup.
 * @param ancestors of the restored cluster. Spare machines may have run an unrelated one.
 */
export function replacedFoldersIn(
  directory: string,
  backupAtMs: number,
  ancestors: readonly string[]
): string[] {
  const names = existsSync(directory) ? readdirSync(directory) : []
  return names
    .filter(name => isReplacedAfter(name, backupAtMs))
    .map(name => join(directory, name))
    .filter(folder => {
      const table = tableOfFolders(nodeFoldersIn(folder))
      return table !== undefined && familyOf(table).some(id => ancestors.includes(id))
    })
}
