import { fromFeatureSettings } from '@ringset/control/config'

/** The console's labels for the fields that `ringset config set` can change, by section. */
const titles: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  cluster: {
    isolateTenants: 'Isolate tenants',
    origins: 'Allowed origins',
    proxyProtocolFrom: 'Load balancers with the PROXY protocol',
    rebalanceConnections: 'Rebalance connections',
    relays: 'Relays',
    sharedBots: 'Bots for all tenants'
  },
  entry: {
    publicUrl: 'Public address',
    administrators: 'Additional administrators',
    viewers: 'Additional read-only administrators',
    tokenMs: 'Connect token lifetime',
    renewalMs: 'Session length',
    requestsPerMinutePerAddress: 'Anonymous requests per minute and address',
    requestsPerMinutePerUser: 'Requests per minute and user',
    failuresPerMinutePerAddress: 'Failed sign-ins per minute and address',
    failuresPerMinutePerUser: 'Failed sign-ins per minute and user',
    networks: 'Client networks',
    countries: 'Client countries',
    rules: 'Gateway selection rules'
  },
  console: { enabled: 'Web console' },
  api: { callsPerSecond: 'API key rate limit, per second' },
  directory: {
    teamName: 'Team name',
    search: 'Search for people and open groups',
    presence: 'Online status visibility',
    defaultGroups: 'Default groups',
    unknownUsers: 'Messages to unknown users'
  },
  permissions: { default: 'Default permissions', namespaces: 'Permissions by namespace' },
  hook: {
    rooms: 'Hook for rooms',
    fields: 'Hook for titles and profiles',
    exemptBots: 'Bots that bypass the hook',
    timeoutMs: 'Hook timeout',
    onFailure: 'When the hook fails',
    concurrency: 'Concurrent hook calls'
  },
  handlers: {
    silenceMs: 'Timeout of a silent instance',
    retries: 'Retries after instance failure',
    services: 'Desired instances per service',
    endpoints: 'HTTP endpoints'
  },
  events: {
    keepMs: 'Event retention',
    backlogMs: 'Undelivered event retention',
    paused: 'Paused sinks',
    webhooks: 'Webhooks for events'
  },
  files: {
    enabled: 'Uploads',
    maxBytes: 'Maximum file size',
    bytesPerUser: 'File storage per user',
    downloadsPerMinute: 'Downloads per minute and user',
    downloadBytesPerMinute: 'Download volume per minute and user',
    types: 'Allowed file types',
    reserveBytes: 'Disk reserve for uploads',
    uploadMs: 'Upload timeout',
    unsentMs: 'Lifetime of unsent uploads',
    addressMs: 'Download link lifetime'
  },
  limits: {
    bodyBytes: 'Maximum message size',
    sendBytesPerSecondPerUser: 'Sent volume per second and user',
    readBytesPerSecondPerUser: 'Read volume per second and user',
    workBytesPerSecondPerTenant: 'Guaranteed work per tenant',
    storedBytesPerUser: 'Message storage per user',
    idempotencyWindowMs: 'Lifetime of idempotency keys',
    idempotencyKeys: 'Idempotency keys per sender and conversation',
    editWindowMs: 'Time to edit or delete a message',
    newConversationsPerHour: 'New conversations per hour and user',
    newGroupsPerHour: 'New groups per hour and user',
    joinsPerHour: 'Joins per hour, user and group',
    connectionsPerTransfer: 'Connections per gateway',
    connectionsPerAddress: 'Connections per address',
    connectionsPerSecondPerAddress: 'New connections per second and address',
    handshakeMs: 'Handshake timeout',
    pushBacklogHardBytes: 'Backlog that disconnects a client'
  },
  devices: {
    mobile: 'Phones and tablets per user',
    desktop: 'Desktop programs per user',
    web: 'Browsers per user',
    bot: 'Programs per user'
  },
  presence: {
    heartbeatMinMs: 'Shortest heartbeat interval',
    heartbeatMaxMs: 'Longest heartbeat interval'
  },
  storage: {
    reserveBytes: 'Disk reserve for messages',
    searchIndexBytes: 'Size of the search index'
  },
  retention: {
    maxAgeMs: 'Message retention',
    maxCount: 'Messages kept per conversation',
    tenants: 'Retention for tenants',
    quotas: 'Tenant storage quotas',
    archiveRemoved: 'Archive removed on purpose',
    usersMaySet: 'Disappearing messages',
    graceMs: 'Grace period before deletions',
    deduplicationMs: 'Lifetime of message ids'
  },
  watermarks: {
    cpuPercent: 'CPU usage alert',
    memoryPercent: 'Memory usage alert',
    diskPercent: 'Disk usage alert',
    messagesPerSecond: 'Busy set: messages per second',
    connections: 'Busy gateway: connections'
  },
  autoscale: {
    minSets: 'Minimum sets',
    maxSets: 'Maximum sets',
    minGateways: 'Minimum gateways per set',
    maxGateways: 'Maximum gateways per set',
    maxMachines: 'Maximum machines',
    growAfterMs: 'Scale-up delay',
    shrinkAfterMs: 'Scale-down delay',
    coolDownMs: 'Pause between scaling steps'
  },
  log: { level: 'Log level', fileBytes: 'Log file size' }
}

const ofFeatures = fromFeatureSettings(
  features => new Map(features.flatMap(feature => Object.entries(feature.titles ?? {})))
)

/** Returns a setting's label, or undefined if there is no such setting. */
export function titleOfSetting(name: string): string | undefined {
  const dot = name.indexOf('.')
  return titles[name.slice(0, dot)]?.[name.slice(dot + 1)] ?? ofFeatures().get(name)
}
