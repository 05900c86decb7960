/** The interface of the arbiter role, and of the commands that change the routing table. */

export type { AccessOrder, Suspension } from './access/access-orders.ts'
export { revocationRows, revocationsInRow } from './access/table-revocations.ts'
export { Arbiter } from './arbiter.ts'
export type { PlacedReplica, SetChange } from './arbiter-commands.ts'
export { ArbiterMachine, storedTable, tableFormat, tableRow } from './arbiter-machine.ts'
export { codeOfRefusal } from './callers.ts'
export { type BootstrapPlan, firstTable } from './first-table.ts'
export {
  type LeaseHolder,
  leaseTextBytesMax,
  maintenanceLeaseMs
} from './maintenance/maintenance-lease.ts'
export { withMoves } from './moves.ts'
export { type Order, type TenantOrder, withOrder } from './orders.ts'
export type { Pinned } from './pins.ts'
export { skippedEpochs } from './recovery.ts'
export { arbiterGroupId } from './replicas.ts'
export { commentBytes, type SettingsRevision } from './settings.ts'
export type { ResumeOrder } from './witness/resumptions.ts'
