import { z } from 'zod'
import { bytes, count, kib, mib, milliseconds, word } from './fields.ts'

export const raft = z.strictObject({
  heartbeatMs: milliseconds({
    range: { initial: 80, min: 5, max: 10_000 },
    plausible: ['20ms', '2s'],
    about: 'Interval at which an idle leader sends heartbeats to its followers.',
    tradeOff: 'Longer intervals cost less but need a longer election timeout.'
  }),
  electionMinMs: milliseconds({
    range: { initial: 250, min: 20, max: 60_000 },
    plausible: ['100ms', '20s'],
    about:
      'Minimum election timeout. Each follower waits a random time between this and twice this value.',
    tradeOff: 'A lower value speeds up failover, but replaces a slow leader more often.'
  }),
  balanceAfterMs: milliseconds({
    range: { initial: 10_000, min: 0, max: 3_600_000 },
    plausible: ['1s', '1h'],
    about:
      'Delay before leaders are rebalanced. A node transfers leadership of one set if, for this long, it leads at least two more sets than a healthy peer that hosts the same sets. Sets with dedicated processes are balanced across machines after the same delay. 0 disables balancing.',
    tradeOff:
      'A lower value returns leaders to a recovered machine sooner, even if it is flapping. It also undoes `ringset set replica hand-over` sooner.'
  })
})

export const limits = z.strictObject({
  frameBytes: bytes({
    range: { initial: mib, min: 512 * kib, max: 16 * mib },
    plausible: ['512KiB', '16MiB'],
    about:
      'Largest frame that a client may send. Stored messages are delivered whatever their size.',
    tradeOff: 'One client can occupy this much memory.'
  }),
  bodyBytes: bytes({
    range: { initial: 64 * kib, min: 64, max: mib },
    plausible: ['1KiB', '1MiB'],
    about: 'Largest message body. Send a URL for larger content.',
    tradeOff: 'Large bodies delay the messages behind them, and fill the disk of every replica.',
    isSettable: true
  }),
  sendBytesPerSecondPerUser: bytes({
    range: { initial: 64 * kib, min: 0, max: 1024 * mib },
    plausible: ['1KiB', '32MiB'],
    about:
      "Rate limit: bytes per second that one gateway receives from one user, across all connections. The same limit applies separately to each node's HTTP ports. Each packet has an additional cost, 128 bytes for a message. Above the limit, the user's requests are read more slowly. 0 disables the limit.",
    tradeOff: 'A lower value protects the other users of the set from one very active user.',
    isSettable: true
  }),
  readBytesPerSecondPerUser: bytes({
    range: { initial: 2 * mib, min: 0, max: 1024 * mib },
    plausible: ['16KiB', '1GiB'],
    about:
      "Rate limit: work per second for one user's requests at each gateway, and separately at each node's other ports. It counts response bytes, and the values and rows read to produce them. New messages do not count. Handler requests and HTTP or MQTT events each get a separate allowance of the same size. 0 disables the limit.",
    tradeOff:
      'A lower value protects the other users of the set, but a new device catches up more slowly.',
    isSettable: true
  }),
  workBytesPerSecondPerTenant: bytes({
    range: { initial: 4 * mib, min: 0, max: 1024 * mib },
    plausible: ['16KiB', '1GiB'],
    about:
      'Rate limit: work per second that each process guarantees to the users and API keys of one tenant together, and to each key without a tenant. They can use more as long as that does not delay other callers. 0 disables the limit.',
    tradeOff:
      'A lower value protects the other tenants, but slows a busy tenant more while a process is overloaded.',
    isSettable: true
  }),
  storedBytesPerUser: bytes({
    range: { initial: 0, min: 0, max: 1024 * 1024 * mib },
    plausible: ['1MiB', '1TiB'],
    about:
      'Message storage quota per user on the routers, counted from when a limit is first set. Each message adds 64 bytes of overhead. Back ends have no limit. 0 disables the limit.',
    tradeOff: 'A user at the limit can only recall messages, until old ones expire.',
    isSettable: true
  }),
  editWindowMs: milliseconds({
    range: { initial: 0, min: 0, max: 31_536_000_000 },
    plausible: ['10s', '1y'],
    about:
      'How long after sending a user may edit or recall a message. Group admins and back ends may recall at any time. 0 disables the limit.',
    tradeOff:
      'A longer window gives users more time for corrections, but lets them change messages ' +
      'that others have replied to.',
    isSettable: true
  }),
  idempotencyWindowMs: milliseconds({
    range: { initial: 86_400_000, min: 1_000, max: 2_592_000_000 },
    plausible: ['5m', '30d'],
    about:
      'Minimum time for which the routers remember the idempotency key of a message. The last 255 keys of a sender in a conversation are remembered longer. A change also applies to stored keys.',
    tradeOff:
      'A higher value deduplicates later retries, but senders reach `limits.idempotencyKeys` ' +
      'sooner.',
    isSettable: true
  }),
  idempotencyKeys: count({
    range: { initial: 100_000, min: 255, max: 1_000_000 },
    about:
      'Maximum number of unexpired idempotency keys per sender and conversation. At the limit, messages with new keys are refused.',
    tradeOff: 'A key takes about 20 bytes, which a slot move has to copy.',
    isSettable: true
  }),
  newConversationsPerHour: count({
    range: { initial: 100, min: 0, max: 100_000 },
    about:
      'Number of direct conversations that a user may start per hour. Back ends have no limit. 0 disables the limit.',
    tradeOff:
      'A lower value slows down spam, but also throttles a bot that writes to many users as a client.',
    isSettable: true
  }),
  newGroupsPerHour: count({
    range: { initial: 20, min: 0, max: 100_000 },
    about:
      'Number of groups that a user may create per hour. Back ends have no limit. 0 disables the limit.',
    tradeOff:
      'A lower value slows down spam, but also throttles a user who sets up many groups at once.',
    isSettable: true
  }),
  joinsPerHour: count({
    range: { initial: 5, min: 0, max: 100_000 },
    about:
      'How often per hour one user may join the same group, or request to join it, and how often one member may add the same user. Admins and back ends can always add the user. 0 disables the limit.',
    tradeOff: 'Each join and each departure is an event for all members.',
    isSettable: true
  }),
  connectionsPerTransfer: count({
    range: { initial: 50_000, min: 1, max: 1_000_000 },
    about: 'Maximum number of client connections per gateway.',
    tradeOff:
      'An idle connection costs up to about 24 KiB and one file descriptor. If `ulimit -n` is too low, the gateway accepts fewer connections.',
    isSettable: true
  }),
  connectionsPerAddress: count({
    range: { initial: 10_000, min: 1, max: 1_000_000 },
    about:
      'Maximum number of client connections from one address per gateway. An IPv6 /64 network counts as one address.',
    tradeOff:
      'Devices on a corporate or mobile network can share one address. A lower value protects the other addresses from a client that opens too many connections.',
    isSettable: true
  }),
  connectionsPerSecondPerAddress: count({
    range: { initial: 100, min: 1, max: 100_000 },
    about:
      'Rate limit for new client connections per second, per address and gateway. The burst size is twice this value.',
    tradeOff:
      'A lower value protects the gateway from the cost of handshakes, but after an outage the devices behind a shared address need more time to reconnect.',
    isSettable: true
  }),
  requestsPerSecondPerAddress: count({
    range: { initial: 300, min: 1, max: 1_000_000 },
    about:
      'Rate limit for HTTP requests from one address per second at each generated nginx, unless the address is in `cluster.proxies`. Excess requests are queued, or rejected with status 429 if the wait would reach ten seconds.',
    tradeOff:
      'A lower value protects the nodes from a flood. Users who share an address and use long polling need up to two requests per second each; with a lower limit, their messages arrive later.'
  }),
  handshakeMs: milliseconds({
    range: { initial: 5000, min: 100, max: 60_000 },
    plausible: ['1s', '1m'],
    about: 'Authentication timeout for new connections.',
    tradeOff:
      'A higher value tolerates slower networks, but also lets attackers hold connections longer.',
    isSettable: true
  }),
  pushBacklogHardBytes: bytes({
    range: { initial: 4 * mib, min: 64 * kib, max: 1024 * mib },
    plausible: ['64KiB', '1GiB'],
    about:
      'Size of the send backlog at which a client connection is closed with SLOW_CONSUMER. Pushes pause at a quarter of this size.',
    tradeOff:
      'A higher value keeps slow clients connected longer, but uses more memory per slow client.',
    isSettable: true
  })
})

const devicesOf = (kind: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 32 },
    about: `Maximum number of ${kind} that a user can have connected at once. Above this limit, the oldest connection is closed with DEVICE_REPLACED.`,
    tradeOff:
      'A higher value lets a user stay signed in on more devices. Each device receives all ' +
      'messages.'
  })

export const devices = z.strictObject({
  mobile: devicesOf('phones and tablets', 1),
  desktop: devicesOf('desktop programs', 1),
  web: devicesOf('browsers', 8),
  bot: devicesOf('bots and command line clients', 32)
})

export const presence = z.strictObject({
  heartbeatMinMs: milliseconds({
    range: { initial: 10_000, min: 500, max: 3_600_000 },
    plausible: ['1s', '1h'],
    about: 'Shortest heartbeat interval that a client may choose.',
    tradeOff:
      'A lower value detects dead connections and lost pushes sooner, but costs traffic and ' +
      'battery.',
    isSettable: true
  }),
  heartbeatMaxMs: milliseconds({
    range: { initial: 300_000, min: 1000, max: 3_600_000 },
    plausible: ['5s', '1h'],
    about: 'Longest heartbeat interval that a client may choose.',
    tradeOff: 'A higher value saves battery, but a lost push is recovered later.',
    isSettable: true
  }),
  transferLeaseMs: milliseconds({
    plausible: ['3s', '10m'],
    // Gateways renew the lease every second, and one renewal may be lost.
    range: { initial: 10_000, min: 3000, max: 600_000 },
    about:
      "Duration of a gateway's lease. If the gateway does not renew it in this time, its users count as offline.",
    tradeOff:
      'A lower value removes dead routes sooner, but disconnects all users of a gateway that stalls for longer than this.'
  })
})

export const arbiter = z.strictObject({
  announceMs: milliseconds({
    range: { initial: 500, min: 50, max: 60_000 },
    plausible: ['100ms', '1m'],
    about: 'Interval at which each process sends a heartbeat to the arbiter.',
    tradeOff: 'A higher value costs less, but detects failures later.'
  }),
  downAfterMs: milliseconds({
    range: { initial: 3000, min: 200, max: 600_000 },
    plausible: ['1s', '10m'],
    about:
      'Time without a heartbeat after which the arbiter marks a process as down, unless other nodes still reach it.',
    tradeOff:
      'A lower value reacts sooner, but changes the routing table more often when processes stall.'
  })
})

/**
 * The upper limit for the cache. Decoded rows live in the Node heap, which is limited to 2–4 GiB.
 */
export const cacheBytesMax = 2048 * mib

export const storage = z.strictObject({
  cacheBytes: bytes({
    range: { initial: 0, min: 0, max: cacheBytesMax },
    plausible: ['1MiB', '2GiB'],
    about:
      "Memory that a node uses for caches and write buffers, at least 8 MiB. The node's routers share this memory. With 0, the size is derived from the memory of the machine or container: see [memory](../operate/performance.md#memory).",
    tradeOff:
      'A higher value keeps more active conversations in memory, about 300 per MiB, but lengthens garbage collection.'
  }).refine(sizeBytes => sizeBytes === 0 || sizeBytes >= 8 * mib, 'must be 0, or at least 8 MiB'),
  searchIndexBytes: bytes({
    range: { initial: 1024 * mib, min: 0, max: 1024 * 1024 * mib },
    plausible: ['16MiB', '512GiB'],
    about:
      'Disk space that each router may use for the [search index](../operate/search.md), which takes about 50 bytes per message. With 0, the index stays in memory.',
    tradeOff: 'With a lower value, idle accounts leave the index sooner, and are indexed again.',
    isSettable: true
  }),
  reserveBytes: bytes({
    range: { initial: 256 * mib, min: 0, max: 1024 * 1024 * mib },
    plausible: ['16MiB', '200GiB'],
    about:
      'Free disk space below which routers reject messages with DISK_NEARLY_FULL and leaders transfer leadership. 0 disables the limit.',
    tradeOff:
      'A higher value leaves room for compaction and recovery. A lower value uses more of the ' +
      'disk.',
    isSettable: true
  }),
  scrubMs: milliseconds({
    range: { initial: 86_400_000, min: 0, max: 31_536_000_000 },
    plausible: ['1h', '1y'],
    about:
      'Interval at which the checksums of all database files are verified. Damage is repaired from other replicas. 0 disables verification.',
    tradeOff: 'A lower value finds damage sooner, but reads more from the disk.'
  }),
  compareMs: milliseconds({
    range: { initial: 86_400_000, min: 0, max: 31_536_000_000 },
    plausible: ['1h', '1y'],
    about:
      'Interval at which the replicas of each group compare all their rows. A replica that a majority contradicts is rebuilt. 0 compares only on request.',
    tradeOff: 'A lower value finds a wrong row sooner, but reads more from the disks.'
  })
})

export const log = z.strictObject({
  level: word(['debug', 'info', 'warn', 'error'], 'info', {
    about: 'Lowest severity that is written to the node log.',
    tradeOff: '`debug` writes many lines and slows a busy node down.'
  }),
  fileBytes: bytes({
    range: { initial: 64 * mib, min: 4 * kib, max: 1024 * mib },
    plausible: ['1MiB', '1GiB'],
    about: 'Size at which a node rotates its file `node.log` to `node.log.1`.',
    tradeOff: 'A higher value keeps a longer history, but uses more disk space.'
  })
})

const watermarkOf = (resource: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 100 },
    about: `Percentage of ${resource} above which an [alert](../operate/monitoring.md#alerts) fires.`,
    tradeOff: 'A lower value leaves more time to react, but also alerts when no action is needed.'
  })

export const watermarks = z.strictObject({
  cpuPercent: watermarkOf("a machine's CPU time", 85),
  memoryPercent: watermarkOf("a machine's memory", 90),
  diskPercent: watermarkOf('the data disk', 85),
  messagesPerSecond: count({
    range: { initial: 1_000, min: 1, max: 1_000_000 },
    about:
      'Throughput of one set, in stored messages per second including copies from other sets, above which [autoscale](../operate/autoscale.md) moves load off the set.',
    tradeOff:
      'Use about half of the throughput that `ringset bench messages` reaches on your machines.'
  }),
  connections: count({
    range: { initial: 15_000, min: 1, max: 1_000_000 },
    about:
      'Average number of connections per gateway above which autoscale adds a gateway to the set. Capped at 80 % of the connection limit.',
    tradeOff: 'Leave room for the clients of a gateway that fails.'
  })
})

const scaleLimit = (about: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 400 },
    about,
    tradeOff: 'Manual changes ignore this limit.'
  })

/** An autoscaling period. It must be under an hour, because nodes keep metrics only that long. */
const scaleTime = (about: string, minutes: number) =>
  milliseconds({
    plausible: ['10s', '50m'],
    range: { initial: minutes * 60_000, min: 10_000, max: 50 * 60_000 },
    about,
    tradeOff: 'A lower value follows the load more closely, but reconnects users more often.'
  })

export const autoscale = z.strictObject({
  minSets: scaleLimit('Minimum number of sets that [autoscale](../operate/autoscale.md) keeps.', 3),
  maxSets: scaleLimit('Maximum number of sets.', 8),
  minGateways: scaleLimit('Minimum number of gateways per set.', 3),
  maxGateways: scaleLimit('Maximum number of gateways per set.', 8),
  maxMachines: scaleLimit('Maximum number of machines that autoscale requests.', 1),
  growAfterMs: scaleTime('How long a watermark must be exceeded before autoscale acts.', 5),
  shrinkAfterMs: scaleTime('How long the load must stay low before anything is removed.', 30),
  coolDownMs: scaleTime('Cooldown after a routing table change or a failed step.', 10)
})
