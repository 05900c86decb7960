/** The server and the clients of the control interface. */

export {
  ArbiterCalls,
  operatorTimeoutMs,
  passingErrors,
  pollMs,
  type TableCluster
} from '../interface/arbiter-calls.ts'
export {
  ClusterControl,
  type ClusterSample,
  type NodePlace,
  type NodeSample
} from '../interface/cluster-control.ts'
export { type ControlClient, defaultTimeoutMs } from '../interface/control-client.ts'
export { type ControlServer, startControlServer } from '../interface/control-server.ts'
export {
  type Callable,
  type CallName,
  type ChosenGateway,
  type ControlCalls,
  type ControlSource,
  changeOf,
  forEachCall,
  type MemberChange,
  type Members,
  memberChanges,
  type NodeObservation,
  type NodeStatus,
  processFaultMaxMs,
  type ReplicaComparison,
  type ReplicaStatus,
  type RequestOf,
  type ResponseOf,
  type Shortage,
  setChanges,
  type TraceEvent
} from '../interface/control-source.ts'
export {
  type HeldLease,
  heldLease,
  type LeaseState,
  leaseFault,
  renewAtLeader
} from '../interface/fencing.ts'
export { foreignTables, type IssuedTable, issuedTable } from '../interface/issued-tables.ts'
export { atLeader } from '../interface/leader-calls.ts'
export { proxyLockout } from '../interface/proxy-lockout.ts'
export { ownSlowdown } from '../interface/slowdown.ts'
