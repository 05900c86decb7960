/** Options, cluster discovery, output and exit codes for commands. */

export {
  askYesOrNo,
  type ConfirmOptions,
  confirmingDeletion,
  destructive,
  isConfirmed,
  isInteractive,
  mustConfirm,
  withPlanOptions,
  withYes
} from '../cli/confirm.ts'
export { exitCodeOf, exitCodes, reportFailure, withDiskFault } from '../cli/failure.ts'
export { asUser, withEntry } from '../cli/im-session.ts'
export { inputText, requireDecoded } from '../cli/input/decoded-input.ts'
export { refusePastedSecrets, withoutSecrets } from '../cli/input/secrets-in-text.ts'
export {
  endTimeMs,
  expiryMs,
  parsed,
  startTimeMs,
  uidList,
  wordList
} from '../cli/input/typed-values.ts'
export { program, registerCommandNames, withProgram } from '../cli/invocation.ts'
export { listPages, notePartial } from '../cli/list-pages.ts'
export { cutLine, LiveView } from '../cli/live-view.ts'
export { inMaintenance, type MaintenanceOptions, withLeaseOverride } from '../cli/maintenance.ts'
export {
  bodyText,
  changeJson,
  changeLine,
  inOrder,
  messageJson,
  messageLine,
  roomMessageJson,
  roomMessageLine,
  staleNote,
  untilText
} from '../cli/message-text.ts'
export {
  type ClusterOptions,
  type DataOptions,
  durationMs,
  type JsonOptions,
  matching,
  minutes,
  seconds,
  type TargetOptions,
  targetOf,
  targetWords,
  wholeNumber,
  wholeTime,
  withCluster,
  withData,
  withExample,
  withFoundData,
  withJson,
  withPace,
  withRate,
  withSecrets,
  withTarget
} from '../cli/options.ts'
export { ProgressLine, withProgress } from '../cli/progress-line.ts'
export { StopSignals } from '../cli/stop-signals.ts'
export {
  credentialFileOf,
  lookUpUser,
  openTarget,
  sampleOf,
  withApi,
  withControl
} from '../cli/target.ts'
export {
  bytesText,
  type Cells,
  type Colour,
  canRedraw,
  clean,
  coloured,
  durationText,
  note,
  noteJson,
  noteText,
  outliveTerminal,
  paint,
  print,
  printJson,
  printJsonLine,
  printText,
  tableLines,
  tableRows,
  writeOut
} from '../cli/terminal.ts'
export type { CommandEntry, StatusView, ToolFeature } from '../cli/tool-feature.ts'
export {
  bodyOf,
  type ContentOptions,
  type ConversationOptions,
  msgidArgument,
  sessionOf,
  type UserOptions,
  withClient,
  withContent,
  withConversation,
  withUser
} from '../cli/user-options.ts'
export { columnsOf, widthOf, wrap, wrapLines } from '../cli/wrap.ts'
