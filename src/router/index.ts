/** The interface of the router role, for the process that runs it. */

export { storeAfterMs } from './conversation/delivery/leader/receipts.ts'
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
} from './conversation/retention/leader/archive.ts'
export { type ArchivePosition, covers } from './conversation/retention/leader/archive-position.ts'
export { defaultRouterLimits } from './kernel/limits.ts'
export type { EventOptions } from './modules/journal/leader/event-options.ts'
export type { NotificationOptions } from './modules/notifications/leader/notification-term.ts'
export type { SearchFile, SearchFiles } from './modules/search/leader/index/search-files.ts'
export { Router } from './router.ts'
