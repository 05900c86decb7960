/** The status types that the console's page shares. They need no Node.js. */

export type { DiskOutlook, Finding } from '../health/finding.ts'
export type { Remedy, RemedyStep } from '../health/remedy.ts'
export type { TraceEvent } from '../interface/control-source.ts'
export type {
  ClusterStatus,
  RaftGroupView,
  ReplicaView,
  SetView
} from '../interface/views/cluster-views.ts'
export type { LogicView, NodeView, TransferView } from '../interface/views/node-views.ts'
