/** The versions and instances of the operator's handlers. */

export { CanaryRules } from '../canary-rules.ts'
export { byAge, InstanceChoice } from '../handlers/instance-choice.ts'
export { outlineOf } from '../handlers/outline.ts'
export {
  isRejected,
  type Rejection,
  serviceOfHandler,
  withRejection
} from '../handlers/rejected-versions.ts'
export {
  noStableVersion,
  type StableChange,
  stableChanges,
  stableChangesMax
} from '../handlers/stable-changes.ts'
export { withStableChanges } from '../handlers/stable-versions.ts'
