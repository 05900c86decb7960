/** The interface of rolling restarts and upgrades. */

export { restartTimeoutMs } from './restarts.ts'
export {
  Roll,
  type RolledCluster,
  type RolledNode,
  type RollOptions,
  type RollProgress,
  rolledCluster
} from './roll.ts'
export {
  finalizeUpgrade,
  finalLevel,
  mustAllowRollback,
  mustAllowUpgrade
} from './upgrade.ts'
