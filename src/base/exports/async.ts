/** Waiting and paging. Pure code must not import it. */

export { pagesAfter, pagesOf } from '../pages.ts'
export { type ExportPage, writeExport } from '../user-export.ts'
export {
  inSteps,
  Patience,
  pause,
  signalWithTimeout,
  untilAborted,
  waitUntil,
  whenAborted,
  within
} from '../wait.ts'
