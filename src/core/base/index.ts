/** The interface of the basics that all packages share: errors, codecs, collections and units. */

export { ByteArena } from './byte-arena.ts'
export { ByteReader, ByteWriter, getU32, putU32, putU48 } from './bytes.ts'
export { Buckets, type Distribution } from './collections/buckets.ts'
export { FairQueue } from './collections/fair-queue.ts'
export { firstWhere, getOrInsert } from './collections/lookup.ts'
export { Queue } from './collections/queue.ts'
export { Tally } from './collections/tally.ts'
export { counted, grouped } from './counted.ts'
export { crc32, crc32OfString } from './crc32.ts'
export { type ErrorCode, errorCodeOf, errorCodes } from './error-codes/error-codes.ts'
export {
  assert,
  ignoring,
  isFinalRefusal,
  lacksDescriptors,
  RingsetError,
  reasonOf
} from './errors.ts'
export {
  type ClientScheme,
  clientSchemes,
  frameSchemes,
  hasScheme,
  hostPort,
  isLoopback,
  isMqtt,
  isWebSocket,
  preferringTcp,
  schemeOf,
  sdkAddresses,
  withAsciiDomain
} from './host-port.ts'
export { withDefaults } from './live-options.ts'
export { networkOf } from './network-of.ts'
export {
  hasLoneSurrogate,
  parseExactJson,
  parseJson,
  parseWithLongNumbers,
  withSortedKeys
} from './parse-json.ts'
export { platformBytes } from './platform-bytes.ts'
export {
  type Clock,
  type Instruments,
  type LimitAction,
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
export { RecurringLag, stretchedMs } from './retry/recurring-lag.ts'
export { emptyHash, extendHash, hashValue } from './text-hash.ts'
export { TokenBucket } from './token-bucket.ts'
export { exactDuration, parseQuantity, sizeUnits, timeUnits, type Units } from './units/units.ts'
export { compareVersions, version } from './version.ts'
export { hidden, visibleJson } from './visible-json.ts'
