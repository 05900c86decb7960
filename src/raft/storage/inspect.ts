import { cp, link, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { noMetrics, silentLog } from '@ringset/base'
import { type Database, type DatabaseOptions, openDatabase } from './database.ts'
import { readManifest } from './recovery/level-manifest.ts'

/**
 * Reads a closed database without changing it. Opening a database rewrites its logs, so `read` gets
 * a temporary copy. Tables are never modified, so the copy shares them by hard links. Throws the
 * errors of `openDatabase`, and file system errors.
 */
export async function inspectDatabase<T>(
  { directory, clusterNodeIdentity }: Pick<DatabaseOptions, 'directory' | 'clusterNodeIdentity'>,
  read: (database: Database) => Promise<T>
): Promise<T> {
  const { tables } = await readManifest(join(directory, 'level'))
  const copy = `${directory}.inspected`
  const remove = () => rm(copy, { recursive: true, force: true })
  await using _copy = { [Symbol.asyncDispose]: remove }
  await remove()
  const filter = (path: string): boolean => !/\.(ldb|damaged)$|\bLOG(\.old)?$/.test(path)
  await cp(directory, copy, { recursive: true, dereference: true, filter })
  for (const { path } of tables.values()) {
    const shared = join(copy, 'level', basename(path))
    await link(path, shared).catch(() => cp(path, shared))
  }
  const options = { clusterNodeIdentity, log: silentLog, metrics: noMetrics, onFatal() {} }
  await using database = await openDatabase({ ...options, directory: copy })
  return await read(database)
}
