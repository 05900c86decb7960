/** Record collections and the audit log. */

export {
  AuditLog,
  auditKeepMs,
  failureText,
  operatorsOwner
} from '../foundation/audit/audit-log.ts'
export { type Collection, type Item, newestFirst } from '../foundation/records/collection.ts'
export { compareAndSet, conflict } from '../foundation/records/compare-and-set.ts'
export { asHousekeeping } from '../foundation/records/housekeeping.ts'
export { placedId } from '../foundation/records/placed-id.ts'
export { duePollMs, Records, taskRetryMs } from '../foundation/records/records.ts'
export { ignoreUnavailable, readAvailable, type Sets } from '../foundation/records/sets.ts'
export { SharedIndex } from '../foundation/records/shared-index.ts'
