/** The interface of the router role, for the process that runs it. */

export type { NotificationOptions } from './leader/admission.ts'
export { storeAfterMs } from './leader/delivery/receipts.ts'
export type {
  Archive,
  ArchivedPage,
  ArchiveQuery,
  CandidateQuery,
  Candidates,
  Inventory,
  SenderPage,
  SenderRange,
  SessionRange
} from './leader/retention/archive.ts'
export { type ArchivePosition, covers } from './leader/retention/archive-position.ts'
export { defaultRouterLimits } from './limits.ts'
export { Router } from './router.ts'
export type { EventOptions } from './router-options.ts'
