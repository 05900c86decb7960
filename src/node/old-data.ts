import { RingsetError } from '@ringset/base'
import { hasBranch } from '@ringset/raft'
import { type Database, inspectDatabase, openDatabase } from '@ringset/raft/storage'
import type { TableKeeper } from '@ringset/routing-table'

/**
 * Opens a node's database, unless it is older than cluster version 3.0. Throws FORMAT_TOO_OLD
 * before it changes anything, and the errors of `openDatabase`.
 *
 * The stored routing table usually tells the version. Without one the Raft logs do, because leaders
 * begin branches from cluster version 3.0 on.
 */
export async function openCurrentDatabase(
  keeper: TableKeeper,
  options: Parameters<typeof openDatabase>[0]
): Promise<Database> {
  // A missing or damaged database is left to `openDatabase`.
  const isTooOld =
    keeper.view().table === undefined &&
    (await inspectDatabase(options, predatesBranches).catch(() => false))
  if (!isTooOld) return await openDatabase(options)
  const text = 'the cluster version of this data is older than 3.0'
  throw new RingsetError('FORMAT_TOO_OLD', text, { directory: options.directory })
}

async function predatesBranches(database: Database): Promise<boolean> {
  const stores = await Promise.all(database.groupIds().map(id => database.group(id)))
  const used = stores.filter(store => store.lastIndex() > 0 && !store.recovered.quarantine)
  return used.length > 0 && !used.some(hasBranch)
}
