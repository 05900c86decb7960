/** The health checks. */

export { activeRaftGroups, availabilityChecks, nodeChecks } from '../health/availability-checks.ts'
export { alertSeverity, type Check, type Facts, perNode, sentence, topic } from '../health/check.ts'
export { limitText } from '../health/client-checks.ts'
export { dataChecks, fencedRaftGroups } from '../health/data-checks.ts'
export { diskOutlooks, outlookText } from '../health/disk-outlooks.ts'
export { type Finding, type Level, printable } from '../health/finding.ts'
export {
  adviceFor,
  guaranteeFindings,
  refreshGuarantees,
  shortList,
  weakenedByRemoval,
  withoutReplaced
} from '../health/guarantee-checks.ts'
export { handlerProblems } from '../health/handler-checks.ts'
export { checksOf, clusterChecks, factsOf, type Health, healthOf } from '../health/health.ts'
export { machineChecks } from '../health/machine-checks.ts'
export { blamesDependency, outcomeMetrics } from '../health/outcome-checks.ts'
export { remedyText } from '../health/remedy.ts'
export { connectionsWatermark, mebibytes } from '../health/resource-checks.ts'
export { expiry, publicWarningDays, renewRemedy } from '../health/security-checks.ts'
export {
  interruptionsOf,
  lacksRedundancy,
  type NamedGroup,
  namedGroups,
  type StopScope,
  stopFault
} from '../health/stop-safety.ts'
export { connectionsOf, livingSets, undrainCommand, workIn } from '../health/zone-work.ts'
