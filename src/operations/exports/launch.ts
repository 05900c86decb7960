/** Starting and stopping a cluster on this machine. */

export { atExit, removeAtExit } from '../launch/at-exit.ts'
export { programArguments } from '../launch/entry.ts'
export { freePorts } from '../launch/free-ports.ts'
export { isLaunched, localNodes, openCluster, startCluster } from '../launch/launch.ts'
export { withFolderLock } from '../launch/launch-lock.ts'
export { logTail, type NodeProcess, refuseOtherOwner } from '../launch/node-process.ts'
export {
  changesText,
  type DrillRecord,
  drillLives,
  type OpenChange,
  OpenChanges,
  readDrill
} from '../launch/open-changes.ts'
export { type Readiness, readiness, unlistedSets } from '../launch/readiness.ts'
export { reportedConfig } from '../launch/reported-config.ts'
export { checkRepository } from '../launch/repository-check.ts'
export {
  placesOf,
  RunningCluster,
  type StopReport,
  type WaitOptions
} from '../launch/running-cluster.ts'
export {
  bringSet,
  chooseSetId,
  enlistSet,
  forgetSetId,
  newSetOf,
  nodesOf,
  placeSet,
  planSet,
  type RetiredSet,
  retireSet,
  type SetTarget,
  startSet
} from '../launch/set-change.ts'
export { freeSetId, newSetLayout, type SetLayout } from '../launch/set-layout.ts'
export {
  isSupervised,
  recordStart,
  restartExitCode,
  restartsAfterFailure,
  secretsFolder,
  supervisedNodes
} from '../launch/supervised.ts'
export { onFreePorts, wholeClusterConfig } from '../launch/whole-cluster.ts'
