/** A node's Raft groups and stored data, for backups and the simulation. */

export { isAccessRow, readAccessRows } from './backup/access-rows.ts'
export { detachedMachine } from './backup/whole-log.ts'
export { replicaStatus } from './control/node-report.ts'
export { arbiterFounders, bootstrapPlan } from './founders.ts'
export { arbiterGroup, routerGroup, setOfGroup } from './sole-groups.ts'
export { cachedTableIn } from './table-cache.ts'
