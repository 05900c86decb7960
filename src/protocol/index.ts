/** Sessions, roles, endpoints and the paths between them. */

export { Announcer, arbitersOf } from './announcer.ts'
export { type CarryMode, TableCarrier } from './carrier.ts'
export type { ClientEvents, ClientLinks, TransferRole } from './client-links.ts'
export { type DeviceClass, deviceClasses } from './device-class.ts'
export {
  arbiterEndpoint,
  balancerEndpoint,
  directoryEndpoint,
  type EndpointId,
  endpointOf,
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
  ordinalOf
} from './eras.ts'
export { checkedFilesMax, fileIdPattern, fileLimits, isFileId } from './files.ts'
export {
  defaultGroupSettings,
  type GroupChoice,
  type GroupData,
  type GroupSettings,
  groupChoiceFacts,
  mapChoices,
  readersOf,
  slowModeSeconds
} from './group-settings.ts'
export { firstKeyId } from './message-key.ts'
export { defaultWindow, type MessageOrder, windowMax } from './message-order.ts'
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
  userNameOf
} from './session.ts'
export {
  covers,
  markScope,
  marksIn,
  type SetMark,
  setMark,
  withMark,
  witnessedMarks
} from './set-marks.ts'
export { isInShare, shareAfter, wholeShare } from './share.ts'
export { type Policies, policyFor, stricterJournal, stricterPolicy } from './stricter-limits.ts'
export { stallMs, TickPlan } from './tick-plan.ts'
export { claimedUid, readUid, tokenLayout } from './token-claim.ts'
