/** The cluster's status and history, as derived from the nodes' reports. */

export {
  type AbandonedCopy,
  abandonedCopies,
  leftBehind
} from '../interface/abandoned-histories.ts'
export { backupFactsOf } from '../interface/backup-facts.ts'
export {
  clusterStatus,
  lagOf,
  listedSets,
  nodeVersions,
  openUpgrade,
  pendingLevel,
  redundancyOf,
  zonesOf
} from '../interface/cluster-status.ts'
export {
  type Copy,
  contains,
  copiesOf,
  isEmpty,
  messagesLacking,
  messagesOf,
  type NodeHistories,
  nodesWith,
  type StoppedRaftGroup,
  stoppedRaftGroups,
  stoppedText
} from '../interface/histories.ts'
export {
  ackBoundsMs,
  ackQuantileMs,
  ClusterHistory,
  type ClusterPoint,
  historyPoints,
  historyStepMs
} from '../interface/history.ts'
export { leftoversOf } from '../interface/leftover-views.ts'
export { messageRates } from '../interface/message-rates.ts'
export type {
  ClusterStatus,
  OutboxView,
  RaftGroupView,
  ReplicaView,
  SetView
} from '../interface/views/cluster-views.ts'
export {
  comparedText,
  comparisonView,
  findingText,
  heldSlotTexts,
  needsChoice,
  nodesJudged,
  type PassView,
  verdictsText
} from '../interface/views/comparison-view.ts'
export {
  type HandlerRoute,
  handlerRoutes,
  handlerStatsViews,
  handlerViews
} from '../interface/views/handler-views.ts'
export type { NodeView } from '../interface/views/node-views.ts'
export type {
  HandlerStatsView,
  HandlerView,
  RelayView,
  SinkView
} from '../interface/views/service-views.ts'
