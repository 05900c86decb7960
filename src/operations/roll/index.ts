/** The interface of rolling restarts and upgrades. */

export { restartTimeoutMs } from './restarts.ts'
export {
  Roll,
  type RolledCluster,
  type RolledNode,
  type RollProgress,
  rolledCluster
} from './roll.ts'
export {
  commonLevel,
  finalizeUpgrade,
  planUpgrade,
  type UpgradePlan,
  versionsOf
} from './upgrade.ts'
