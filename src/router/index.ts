/** The interface of the router role, for the process that runs it. */

export type { NotificationOptions } from './leader/admission.ts'
export { storeAfterMs } from './leader/delivery/receipts.ts'
export { defaultRouterLimits } from './limits.ts'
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
} from './messaging/retention/leader/archive.ts'
export { type ArchivePosition, covers } from './messaging/retention/leader/archive-position.ts'
export type { SearchFile, SearchFiles } from './messaging/search/leader/index/search-files.ts'
export { Router } from './router.ts'
export type { EventOptions } from './router-options.ts'
