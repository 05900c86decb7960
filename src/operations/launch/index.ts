/** The interface of starting and supervising the processes of a cluster on one machine. */

export { programArguments } from './entry.ts'
export { freePorts } from './free-ports.ts'
export { isLaunched, localNodes, openCluster, startCluster } from './launch.ts'
export { tryLock, withRollLock } from './launch-lock.ts'
export { logTail, type NodeProcess } from './node-process.ts'
export {
  changesText,
  type DrillRecord,
  drillLives,
  type OpenChange,
  OpenChanges,
  readDrill
} from './open-changes.ts'
export { type Readiness, readiness, unlistedSets } from './readiness.ts'
export { reportedConfig } from './reported-config.ts'
export { checkRepository } from './repository-check.ts'
export {
  placesOf,
  type RunningCluster,
  type StopReport,
  type WaitOptions
} from './running-cluster.ts'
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
} from './set-change.ts'
export { freeSetId, newSetLayout, type SetLayout } from './set-layout.ts'
export {
  isSupervised,
  recordStart,
  restartExitCode,
  secretsFolder,
  supervisedNodes
} from './supervised.ts'
export { wholeClusterConfig } from './whole-cluster.ts'
