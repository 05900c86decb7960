/** The interface of the control service: its client, and the status of a cluster. */

export {
  ArbiterCalls,
  operatorTimeoutMs,
  passingErrors,
  pollMs,
  type TableCluster
} from './arbiter-calls.ts'
export { backupFactsOf } from './backup-facts.ts'
export {
  ClusterControl,
  type ClusterSample,
  type NodePlace,
  type NodeSample
} from './cluster-control.ts'
export {
  type ClusterStatus,
  clusterStatus,
  diskShareOf,
  type GroupView,
  listedSets,
  type NodeView,
  nodeVersions,
  type OutboxView,
  openUpgrade,
  pendingLevel,
  type ReplicaView,
  relayViews,
  type SetFence,
  type SetView,
  scrubView,
  zonesOf
} from './cluster-status.ts'
export { ControlClient, defaultTimeoutMs } from './control-client.ts'
export { startControlServer } from './control-server.ts'
export {
  type ArbiterStatus,
  type Callable,
  type ChosenGateway,
  type ControlCalls,
  type ControlSource,
  type MemberChange,
  type Members,
  type NodeSight,
  type NodeStatus,
  processFaultMaxMs,
  type ReplicaStatus,
  type RequestOf,
  type ResponseOf,
  type Shortage,
  type TraceEvent
} from './control-source.ts'
export {
  type HandlerRoute,
  handlerFigureViews,
  handlerRoutes,
  handlerViews
} from './handler-views.ts'
export {
  type Copy,
  contains,
  messagesLacking,
  messagesOf,
  type NodeHistories,
  nodesWith,
  type StoppedGroup,
  stoppedGroups,
  stoppedText
} from './histories.ts'
export { ackQuantileMs, ClusterHistory, type ClusterPoint, historyStepMs } from './history.ts'
export { foreignTables, type IssuedTable, issuedTable } from './issued-tables.ts'
export { atLeader } from './leader-calls.ts'
export { behindEntriesMax, closedTexts, fencedGroups, problemsOf } from './problems.ts'
export { proxyLockout } from './proxy-lockout.ts'
export type { HandlerFigureView, HandlerView, RelayView, SinkView } from './service-views.ts'
export { ownSlowdown } from './slowdown.ts'
