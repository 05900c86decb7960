/** The definition of one per-caller rate limit, shared by all code that enforces it. */
export interface LimitRule {
  /** What the limit counts, as `doctor` and the console show it. */
  readonly counts: string
  /** The configuration field that sets the allowed amount. Omitted if the amount is fixed. */
  readonly setting?: string
  /** The period to which the allowed amount applies. */
  readonly periodMs: number
  /** The capacity of the token bucket, as the time to refill it. Default: `periodMs`. */
  readonly burstMs?: number
  /** If true, reports omit caller names, because they may contain secrets. */
  readonly hidesCallers?: boolean
}

const perSecond = (counts: string, burstMs: number, setting?: string): LimitRule => ({
  counts,
  periodMs: 1_000,
  burstMs,
  ...(setting && { setting })
})

const perMinute = (counts: string, setting?: string): LimitRule => ({
  counts,
  periodMs: 60_000,
  ...(setting && { setting })
})

const perHour = (counts: string, setting: string): LimitRule => ({
  counts,
  periodMs: 3_600_000,
  setting
})

const sendSetting = 'limits.sendBytesPerSecondPerUser'
const tenantSetting = 'limits.workBytesPerSecondPerTenant'
const workSetting = 'limits.readBytesPerSecondPerUser'

/**
 * The rate limits of the core, by the names that reports and metrics use. To add one, add a line
 * here and create a `Limiter` with its name: see docs/internals/rate-limiting.md.
 */
export const limitTable = {
  sentBytes: perSecond('bytes sent per user', 250, sendSetting),
  work: perSecond('request work per user', 2_000, workSetting),
  delivery: perSecond('HTTP and MQTT event delivery work per user', 2_000, workSetting),
  handlerWork: perSecond('handler requests per user', 2_000, workSetting),
  handlerBytes: perSecond('bytes sent to handlers per user', 2_000, workSetting),
  handlerStarts: perSecond('new handler instances per API key', 96_000),
  keyCalls: perSecond('calls per API key', 2_000, 'api.callsPerSecond'),
  keyWork: perSecond('work and unread responses per API key', 250, tenantSetting),
  tenantWork: perSecond('work per tenant', 250, tenantSetting),
  tenantReads: perSecond('concurrent reads per tenant', 1_000),
  userCalls: perSecond('server API calls per user or bot', 2_000),
  syncCalls: perSecond('event polls per user or bot', 2_000),
  handlerCalls: perSecond('pending handler calls per user or key', 2_000),
  refusals: perSecond('rejected calls per user or key', 5_000),
  unknownBotKeys: perSecond('lookups of uncached bot keys', 1_000),
  signals: perSecond('signals per user', 5_000),
  roomJoins: perSecond('room joins per user', 4_000),
  roomMessages: perSecond('room messages per user', 4_000),
  roomBytes: perSecond('bytes sent per room', 1_000),
  parsing: perSecond('HTTP parsing time per address', 500),
  newConnections: perSecond(
    'new connections per address',
    2_000,
    'limits.connectionsPerSecondPerAddress'
  ),
  addressRequests: perMinute(
    'entry point requests per address',
    'entry.requestsPerMinutePerAddress'
  ),
  documentBytes: perMinute(
    'web page and API description bytes per address',
    'entry.requestsPerMinutePerAddress'
  ),
  userRequests: perMinute('entry point requests per user', 'entry.requestsPerMinutePerUser'),
  recoveryRequests: perMinute('account recovery requests per device'),
  addressGuesses: perMinute('failed sign-ins per address', 'entry.failuresPerMinutePerAddress'),
  // Keep the names out of reports, because people sometimes type a password into the user name
  // field.
  nameGuesses: {
    ...perMinute('failed sign-ins per user name', 'entry.failuresPerMinutePerUser'),
    hidesCallers: true
  },
  deviceGuesses: {
    ...perMinute('failed sign-ins per known device', 'entry.failuresPerMinutePerUser'),
    hidesCallers: true
  },
  downloads: perMinute('downloads per reader', 'files.downloadsPerMinute'),
  downloadBytes: perMinute('bytes downloaded per reader', 'files.downloadBytesPerMinute'),
  groupJoins: perHour('joins per user and group', 'limits.joinsPerHour'),
  // The next two limits count distinct conversations, so they are enforced by `Quotas` rather than
  // a `Limiter`.
  newGroups: perHour('new groups per user', 'limits.newGroupsPerHour'),
  newConversations: perHour('new conversations per user', 'limits.newConversationsPerHour'),
  tenantStorage: perHour('writes by a tenant that is over its storage quota', 'retention.quotas'),
  uploads: perSecond('concurrent uploads per user', 1_000),
  contentParsing: perSecond('file and page parsing time per user', 10_000),
  groupSearches: perMinute('group searches per user'),
  exports: perMinute('data exports per user'),
  profileChanges: perMinute('profile changes')
} as const satisfies Record<string, LimitRule>

export type LimitName = keyof typeof limitTable

/** A rate limit that a feature defines. Its name must be unique across all limits. */
export interface FeatureLimit extends LimitRule {
  readonly name: string
}

/** Defines a limit for a `Limiter`. Its period is a minute, unless `rule` overrides it. */
export function featureLimit(
  name: string,
  counts: string,
  rule: Partial<LimitRule> = {}
): FeatureLimit {
  return { name, ...perMinute(counts), ...rule }
}
