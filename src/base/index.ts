/** Errors, ports, units, random numbers and backoff. */

export { counted, grouped } from './counted.ts'
export { conversationErrors } from './error-codes/conversation-errors.ts'
export {
  causedBy,
  type ErrorCodeEntry,
  entry,
  type Fault,
  refusal
} from './error-codes/error-code-entry.ts'
export { type ErrorCode, errorCodeOf, errorCodes } from './error-codes/error-codes.ts'
export {
  featureApiStatuses,
  featureErrors,
  featureRouteStatuses
} from './error-codes/feature-errors.gen.ts'
export { featureToolErrors } from './error-codes/feature-tool-errors.gen.ts'
export { groupErrors } from './error-codes/group-errors.ts'
export { toolErrors } from './error-codes/tool-errors.ts'
export {
  assert,
  type ErrorFacts,
  errorBlaming,
  faultOf,
  ignoring,
  isFinalRefusal,
  lacksDescriptors,
  RingsetError,
  reasonOf
} from './errors.ts'
export {
  type ClientScheme,
  clientSchemes,
  hasScheme,
  hostPort,
  isLoopback,
  isTranslated,
  isWebSocket,
  preferringTcp,
  schemeOf,
  sdkAddresses,
  withAsciiDomain
} from './host-port.ts'
export { type Live, present, withDefaults } from './live-options.ts'
export { networkOf } from './network-of.ts'
export {
  type Clock,
  type Instruments,
  type LimitAction,
  type LimitLabel,
  type Log,
  type LogFacts,
  logWith,
  type Metrics,
  noMetrics,
  type Random,
  silentLog
} from './ports.ts'
export { Prng } from './prng.ts'
export { backoffMs, withJitter } from './retry/backoff.ts'
export { FlapDamper } from './retry/flap-damper.ts'
export { RecurringLag, stretchedMs } from './retry/recurring-lag.ts'
export { RoundTrip } from './retry/round-trip.ts'
export { isRetryId, retryIdMs, retryIdPrefix } from './retry-id.ts'
export { shellWord } from './shell-word.ts'
export { TokenBucket } from './token-bucket.ts'
export { exactDuration, parseQuantity, sizeUnits, timeUnits, type Units } from './units.ts'
export { compareVersions, version } from './version.ts'
export { hidden, visibleJson } from './visible-json.ts'
