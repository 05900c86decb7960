/** The interface of the health checks of a machine, a deployment and a cluster. */

export { type Attention, attentionOf } from './cluster-checks.ts'
export { deploymentChecks } from './deployment-checks.ts'
export { diagnose } from './doctor.ts'
export { type Finding, fail, type Level, ok, warn } from './finding.ts'
export { handlerProblems } from './handlers/handler-checks.ts'
export { weakenedByRemoval } from './promise-checks.ts'
export { publicReach } from './public-checks.ts'
export { type Service, serviceOf } from './service-checks.ts'
