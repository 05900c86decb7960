/** Sessions, roles, endpoints and the paths between them. */

export { Announcer, arbitersOf } from './announcer.ts'
export { type CarryMode, TableCarrier } from './carrier.ts'
export type { ClientEvents, ClientLinks, TransferRole } from './client-links.ts'
export { type DeviceClass, deviceClasses } from './device-class.ts'
export {
  actorOf,
  arbiterEndpoint,
  balancerEndpoint,
  directoryEndpoint,
  type EndpointId,
  endpointOf,
  isBackEnd,
  isFrom,
  isHttpEndpoint,
  isRouterOf,
  logicEndpoint,
  observerEndpoint,
  pushEndpoint,
  routerEndpoint,
  transferEndpoint
} from './endpoint.ts'
export {
  breakAt,
  breakMessage,
  differ,
  eraMessages,
  isBreak,
  isGap,
  isMissedRange,
  isNext,
  lastBefore,
  messagesIn,
  missedRange,
  nextEra,
  nextOrBreak,
  ordinalOf
} from './eras.ts'
export { checkedFilesMax, fileIdPattern, fileLimits, isFileId } from './files.ts'
export {
  defaultGroupSettings,
  deletedSettings,
  type GroupChoice,
  type GroupData,
  type GroupSettings,
  groupChoiceFacts,
  isDeleted,
  isKnownSetting,
  mapChoices,
  readersOf,
  slowModeSeconds
} from './group-settings.ts'
export { firstKeyId } from './message-key.ts'
export {
  type AppendOrder,
  appendOrder,
  defaultWindow,
  type MessageOrder,
  windowMax
} from './message-order.ts'
export { Observer } from './observer.ts'
export {
  allowsDetours,
  detourCandidates,
  hostOf,
  onOtherMachines,
  peerAddresses
} from './paths/machines.ts'
export { hasReplaced, listedRoles, type NodePlace, replacementOf } from './paths/node-place.ts'
export {
  overdueMs,
  PathSelector,
  type PathState,
  type Trial,
  type TrialEvents
} from './paths/path-selector.ts'
export type { Role, RoleEnv } from './role.ts'
export { checkRoom, checkRoomMessage, leastCostBytes, newestWithin, sizeBytesOf } from './room.ts'
export {
  botSuffix,
  checkUid,
  escapeUid,
  groupSession,
  isBotUid,
  isGroup,
  isSession,
  isUid,
  memberIndexOf,
  namesOfSession,
  p2pSession,
  parseSession,
  peerOf,
  readSession,
  routingKeyOf,
  unescapeUid,
  userNameOf
} from './session.ts'
export {
  covers,
  markScope,
  marksIn,
  type SetMark,
  setMark,
  type WitnessedMarks,
  withMark,
  witnessedMarks
} from './set-marks.ts'
export { isInShare, shareAfter, wholeShare } from './share.ts'
export {
  type JournalTimes,
  milderPolicy,
  type Policies,
  policyFor,
  stricterJournal,
  stricterPolicy
} from './stricter-limits.ts'
export { stallMs, TickPlan } from './tick-plan.ts'
export { claimedUid, readUid, tokenLayout } from './token-claim.ts'
