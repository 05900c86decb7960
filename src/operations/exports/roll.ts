/** Rolling restarts and upgrades. */

export { forceRollback, mustBeUnfinalized, permanentDamage } from '../roll/forced-rollback.ts'
export { planOfflineUpgrade } from '../roll/offline-upgrade.ts'
export { restartTimeoutMs } from '../roll/restarts.ts'
export {
  Roll,
  type RolledCluster,
  type RolledNode,
  type RollOptions,
  type RollProgress,
  rolledCluster
} from '../roll/roll.ts'
export { Stops } from '../roll/stops.ts'
export {
  finalizeUpgrade,
  finalLevel,
  mustAllowRollback,
  mustAllowUpgrade,
  mustHaveUpgraded,
  runsRelease,
  runsThisProgram
} from '../roll/upgrade.ts'
