/** The definition of one per-caller rate limit, shared by all code that enforces it. */
export interface LimitRule {
  /** What the limit counts, as `doctor` and the console show it. */
  readonly counts: string
  /** The configuration field that sets the allowed amount. Missing if that is a constant. */
  readonly setting?: string
  /** The period of the rate: a caller may use the allowed amount once in this time. */
  readonly periodMs: number
  /** The capacity of the token bucket, as the time to refill it. Default: `periodMs`. */
  readonly burstMs?: number
  /** Caller names may contain secrets, so reports omit them. */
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
  sentBytes: perSecond('the bytes that a user sends', 250, sendSetting),
  work: perSecond('the work for the requests of a user', 2_000, workSetting),
  delivery: perSecond('the work for events to a user by HTTP and MQTT', 2_000, workSetting),
  handlerWork: perSecond('the requests of a user to handlers', 2_000, workSetting),
  handlerBytes: perSecond('the bytes that a user sends to handlers', 2_000, workSetting),
  handlerStarts: perSecond('the new instances of handlers with one API key', 96_000),
  keyCalls: perSecond('the calls of an API key', 2_000, 'api.callsPerSecond'),
  keyWork: perSecond('the work and the unread answers of an API key', 250, tenantSetting),
  tenantWork: perSecond('the work for the users and keys of a tenant', 250, tenantSetting),
  tenantReads: perSecond('the reads of a tenant that are in progress', 1_000),
  userCalls: perSecond('the calls of a user or a bot to the server API', 2_000),
  syncCalls: perSecond('the calls with which a user or a bot waits for events', 2_000),
  handlerCalls: perSecond('the calls of a user or a key that wait for handlers', 2_000),
  refusals: perSecond('the refused calls of a user or a key', 5_000),
  unknownBotKeys: perSecond('the keys of bots that a server does not know yet', 1_000),
  signals: perSecond('the signals of a user', 5_000),
  roomJoins: perSecond('the rooms that a user joins', 4_000),
  roomMessages: perSecond('the messages of a user to rooms', 4_000),
  roomBytes: perSecond('the bytes that are sent to a room', 1_000),
  parsing: perSecond('the time that the bytes of an address take in the parsers of HTTP', 500),
  newConnections: perSecond(
    'the new connections of an address',
    2_000,
    'limits.connectionsPerSecondPerAddress'
  ),
  addressRequests: perMinute(
    'the requests of an address to an entry point',
    'entry.requestsPerMinutePerAddress'
  ),
  documentBytes: perMinute(
    'the bytes of web pages and API descriptions that an address downloads',
    'entry.requestsPerMinutePerAddress'
  ),
  userRequests: perMinute(
    'the requests of a user to an entry point',
    'entry.requestsPerMinutePerUser'
  ),
  recoveryRequests: perMinute('the requests of a device that recover an account'),
  addressGuesses: perMinute(
    'the refused sign-ins of an address',
    'entry.failuresPerMinutePerAddress'
  ),
  // People sometimes type a password into the user name field.
  nameGuesses: {
    ...perMinute('the refused sign-ins for a name', 'entry.failuresPerMinutePerUser'),
    hidesCallers: true
  },
  deviceGuesses: {
    ...perMinute('the refused sign-ins of a known device', 'entry.failuresPerMinutePerUser'),
    hidesCallers: true
  },
  downloads: perMinute('the downloads of a reader', 'files.downloadsPerMinute'),
  downloadBytes: perMinute('the bytes that a reader downloads', 'files.downloadBytesPerMinute'),
  groupJoins: perHour('how often a user joins one group', 'limits.joinsPerHour'),
  // The next two limits count different conversations, so `Quotas` applies them, and not a
  // `Limiter`.
  newGroups: perHour('the groups that a user creates', 'limits.newGroupsPerHour'),
  newConversations: perHour(
    'the conversations that a user begins',
    'limits.newConversationsPerHour'
  ),
  tenantStorage: perHour(
    'the writes of a tenant that has reached its storage quota',
    'retention.quotas'
  ),
  uploads: perSecond('the uploads of a user that are in progress', 1_000),
  contentParsing: perSecond('the time for parsing the files and pages of a user', 10_000),
  groupSearches: perMinute('the searches of a user for groups'),
  profileChanges: perMinute('the changes of a profile')
} as const satisfies Record<string, LimitRule>

export type LimitName = keyof typeof limitTable

/** A rate limit that a feature defines. Its name must differ from those of all other limits. */
export interface FeatureLimit extends LimitRule {
  readonly name: string
}

/** Defines a limit for a `Limiter`. Its period is a minute, unless `rule` has another one. */
export function featureLimit(
  name: string,
  counts: string,
  rule: Partial<LimitRule> = {}
): FeatureLimit {
  return { name, ...perMinute(counts), ...rule }
}
