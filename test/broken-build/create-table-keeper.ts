import type { TableKeeper } from '@ringset/routing-table'
import { createTableKeeper as createWhole } from '@ringset/routing-table/codec'
import type { TableKeeperOptions } from '../../src/routing-table/create-table-keeper.ts'
import { logHook, siteOf, tampering } from './tampering.ts'

/** Replaces the function of the same name in nodes. */
export function createTableKeeper(options: TableKeeperOptions): TableKeeper {
  logHook('keeper')
  const keeper = createWhole(options)
  return tampering.keeper?.(keeper, siteOf('', 0).process) ?? keeper
}
