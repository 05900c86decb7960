/** Options, cluster discovery and sessions for commands. */

export { asUser, withEntry } from '../cli/im-session.ts'
export {
  endTimeMs,
  expiryMs,
  parsed,
  startTimeMs,
  uidList,
  wordList
} from '../cli/input/typed-values.ts'
export { listPages, notePartial } from '../cli/list-pages.ts'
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
export {
  credentialFileOf,
  lookUpUser,
  openTarget,
  sampleOf,
  withApi,
  withControl
} from '../cli/target.ts'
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
