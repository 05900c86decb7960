/** Encoding tables, and keeping the newest one. */

export { clusterTagOf, compileTable } from '../compile-table.ts'
export { createTableKeeper } from '../create-table-keeper.ts'
export { SharedTables } from '../shared-tables.ts'
export {
  decodeTable,
  drainedZoneField,
  encodeTable,
  hasSameContent,
  namespacesField,
  peekTable,
  settingsField
} from '../table-codec.ts'
export { isDelta } from '../table-delta.ts'
