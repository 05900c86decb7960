import { z } from 'zod'
import { bytes, count, kib, mib, milliseconds, word } from './fields.ts'

export const raft = z.strictObject({
  heartbeatMs: milliseconds({
    range: { initial: 80, min: 5, max: 10_000 },
    about: 'Interval at which an idle leader sends heartbeats to its followers.',
    tradeOff: 'Longer intervals cost less but need a longer election timeout.'
  }),
  electionMinMs: milliseconds({
    range: { initial: 250, min: 20, max: 60_000 },
    about:
      'Minimum election timeout. Each follower waits a random time between this and twice this value.',
    tradeOff: 'Shorter fails over faster, but replaces a slow leader more often.'
  }),
  balanceAfterMs: milliseconds({
    range: { initial: 10_000, min: 0, max: 3_600_000 },
    about:
      'If a node leads at least two sets more than a healthy node with the same sets for this time, it hands one over. Sets with their own processes are spread over their machines after the same time. 0 turns it off.',
    tradeOff:
      'Shorter uses a returning machine sooner, also one that fails again. It also undoes `ringset set replica hand-over` sooner.'
  })
})

export const limits = z.strictObject({
  frameBytes: bytes({
    // A client that catches up receives 256 KiB of messages at a time. With short messages, their
    // names need more space.
    range: { initial: mib, min: 512 * kib, max: 16 * mib },
    about: 'Largest frame on a client connection. Links between nodes have a separate limit.',
    tradeOff: 'One client can occupy this much memory.'
  }),
  bodyBytes: bytes({
    range: { initial: 64 * kib, min: 64, max: mib },
    about: 'Largest message body. Send a URL for larger content.',
    tradeOff: 'Large bodies delay the messages behind them, and fill the disk of every replica.',
    isSettable: true
  }),
  sendBytesPerSecondPerUser: bytes({
    range: { initial: 64 * kib, min: 0, max: 1024 * mib },
    about:
      'Rate limit: bytes per second that one gateway receives from one user, over all connections, and again the HTTP ports of a node. Each packet has an additional cost, 128 bytes for a message. Above the limit, the requests of the user are read more slowly. 0 turns the limit off.',
    tradeOff: 'Less protects the other users of the set from one very active user.',
    isSettable: true
  }),
  readBytesPerSecondPerUser: bytes({
    range: { initial: 2 * mib, min: 0, max: 1024 * mib },
    about:
      'Rate limit: work per second for the requests of one user at one gateway, and again at the other ports of a node. It counts the bytes of answers, and the values and rows that are read for them. New messages do not count. Requests to handlers, and events by HTTP and MQTT, each have this amount again. 0 turns the limit off.',
    tradeOff: 'Less protects the other users of the set, but a new device catches up more slowly.',
    isSettable: true
  }),
  workBytesPerSecondPerTenant: bytes({
    range: { initial: 4 * mib, min: 0, max: 1024 * mib },
    about:
      'Rate limit: work per second that each process guarantees to the users and API keys of one tenant together, and to each key without a tenant. They can use more as long as that does not delay other callers. 0 turns the limit off.',
    tradeOff:
      'Less protects the other tenants, but slows a busy tenant more while a process is overloaded.',
    isSettable: true
  }),
  storedBytesPerUser: bytes({
    range: { initial: 0, min: 0, max: 1024 * 1024 * mib },
    about:
      'Size of the messages of one user on the routers, from the first time that a limit is set. Each message counts 64 bytes more. Back ends have no limit. 0 turns the limit off.',
    tradeOff: 'A user at the limit can only recall messages, until old ones expire.',
    isSettable: true
  }),
  editWindowMs: milliseconds({
    range: { initial: 0, min: 0, max: 31_536_000_000 },
    about:
      'Time after sending in which a user may edit or recall a message. Admins of groups and back ends may recall at any time. 0 turns the limit off.',
    tradeOff: 'Longer lets users correct more, but also change what others have answered.',
    isSettable: true
  }),
  idempotencyWindowMs: milliseconds({
    range: { initial: 86_400_000, min: 1_000, max: 2_592_000_000 },
    about:
      'Minimum time for which the routers remember the idempotency key of a message. The last 255 keys of a sender in a conversation are remembered longer. A change also applies to stored keys.',
    tradeOff: 'Longer covers later replays, but senders reach `limits.idempotencyKeys` sooner.',
    isSettable: true
  }),
  idempotencyKeys: count({
    range: { initial: 100_000, min: 255, max: 1_000_000 },
    about:
      'Unexpired idempotency keys of one sender in one conversation. At the limit, messages with new keys are refused.',
    tradeOff: 'A key takes about 20 bytes, which a slot move copies while writes to the slot wait.',
    isSettable: true
  }),
  newConversationsPerHour: count({
    range: { initial: 100, min: 0, max: 100_000 },
    about:
      'Conversations of two that one user may begin within an hour. Back ends have no limit. 0 turns the limit off.',
    tradeOff: 'Less slows down spam, but also a bot that writes to many users as a client.',
    isSettable: true
  }),
  newGroupsPerHour: count({
    range: { initial: 20, min: 0, max: 100_000 },
    about:
      'Groups that one user may create within an hour. Back ends have no limit. 0 turns the limit off.',
    tradeOff: 'Less slows down spam, but also a user who sets up many groups at once.',
    isSettable: true
  }),
  joinsPerHour: count({
    range: { initial: 5, min: 0, max: 100_000 },
    about:
      'How often per hour one user may join the same group, or ask to, and how often one member may add the same user. Admins and back ends can always add the user. 0 turns the limit off.',
    tradeOff: 'Each join and each departure is an event for all members.',
    isSettable: true
  }),
  connectionsPerTransfer: count({
    range: { initial: 50_000, min: 1, max: 1_000_000 },
    about: 'Limit of client connections per gateway.',
    tradeOff:
      'An idle connection costs up to about 24 KiB and one file descriptor. If `ulimit -n` is too low, the gateway accepts fewer connections.',
    isSettable: true
  }),
  connectionsPerAddress: count({
    range: { initial: 10_000, min: 1, max: 1_000_000 },
    about:
      'Limit of client connections from one address per gateway. An IPv6 network of 64 bits counts as one address.',
    tradeOff:
      'The devices of a company or of a mobile network can share one address. Less protects the other addresses from a client that opens very many connections.',
    isSettable: true
  }),
  connectionsPerSecondPerAddress: count({
    range: { initial: 100, min: 1, max: 100_000 },
    about:
      'Rate limit of new client connections from one address per second and gateway. Those of two seconds may arrive at once.',
    tradeOff:
      'Less protects the gateway from the cost of handshakes, but after an outage the devices behind a shared address need more time to reconnect.',
    isSettable: true
  }),
  requestsPerSecondPerAddress: count({
    range: { initial: 300, min: 1, max: 1_000_000 },
    about:
      'Rate limit of HTTP requests from one address per second at each generated nginx, unless the address is in `cluster.proxies`. Requests above it wait, and get status 429 if they would wait for ten seconds.',
    tradeOff:
      'Less protects the nodes from a flood. Users who share an address and use long polling need up to two requests per second each; with fewer, their messages arrive later.'
  }),
  handshakeMs: milliseconds({
    range: { initial: 5000, min: 100, max: 60_000 },
    about: 'Authentication timeout of a new connection.',
    tradeOff: 'Longer tolerates slower networks, but also lets attackers hold connections longer.',
    isSettable: true
  }),
  pushBacklogHardBytes: bytes({
    range: { initial: 4 * mib, min: 64 * kib, max: 1024 * mib },
    about:
      'Unsent bytes of a client connection at which it is closed with SLOW_CONSUMER. Pushes pause at a quarter of this size.',
    tradeOff: 'More keeps slow clients connected longer, and costs memory per slow client.',
    isSettable: true
  })
})

const devicesOf = (kind: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 32 },
    about: `Limit of the ${kind} of one user that are connected at the same time. Above it, the oldest connection ends with DEVICE_REPLACED.`,
    tradeOff: 'More lets a user stay signed in on more devices. Each of them receives all messages.'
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
    about: 'Shortest interval at which a client may announce its heartbeats.',
    tradeOff:
      'Shorter detects dead connections and lost pushes sooner, but costs traffic and battery.',
    isSettable: true
  }),
  heartbeatMaxMs: milliseconds({
    range: { initial: 300_000, min: 1000, max: 3_600_000 },
    about: 'Longest interval at which a client may announce its heartbeats.',
    tradeOff: 'Longer saves battery, but a lost push is repaired later.',
    isSettable: true
  }),
  transferLeaseMs: milliseconds({
    // Gateways renew it every second, and one renewal may be lost.
    range: { initial: 10_000, min: 3000, max: 600_000 },
    about:
      'Lease of a gateway. If the gateway does not renew it in this time, its users count as offline.',
    tradeOff:
      'Shorter removes dead routes sooner, but disconnects all users of a gateway that stalls for longer than this.'
  })
})

export const arbiter = z.strictObject({
  announceMs: milliseconds({
    range: { initial: 500, min: 50, max: 60_000 },
    about: 'Interval at which each process sends a heartbeat to the arbiter.',
    tradeOff: 'Longer costs less, but detects failures later.'
  }),
  downAfterMs: milliseconds({
    range: { initial: 3000, min: 200, max: 600_000 },
    about:
      'Time without a heartbeat after which the arbiter marks a process as down, unless other nodes still reach it.',
    tradeOff:
      'Shorter reacts sooner, but changes the routing table more often when processes stall.'
  })
})

/** The decoded rows are in the heap of Node, which has a limit of 2 to 4 GiB. */
export const cacheBytesMax = 2048 * mib

export const storage = z.strictObject({
  cacheBytes: bytes({
    range: { initial: 0, min: 0, max: cacheBytesMax },
    about:
      'Memory of a node for the caches and write buffers of its data, at least 8 MiB. Its routers share it. With 0 it follows the memory of the machine or container: see [memory](limits.md#memory).',
    tradeOff:
      'More keeps more active conversations in memory, about 300 per MiB, and makes garbage collection longer.'
  }).refine(sizeBytes => sizeBytes === 0 || sizeBytes >= 8 * mib, 'must be 0, or at least 8 MiB'),
  reserveBytes: bytes({
    range: { initial: 256 * mib, min: 0, max: 1024 * 1024 * mib },
    about:
      'Free disk space below which routers reject messages with DISK_NEARLY_FULL and leaders hand leadership over. 0 turns the limit off.',
    tradeOff: 'More leaves room for compaction and recovery. Less uses more of the disk.',
    isSettable: true
  }),
  scrubMs: milliseconds({
    range: { initial: 86_400_000, min: 0, max: 31_536_000_000 },
    about:
      'Interval at which the checksums of all database files are verified. Damage is repaired from other replicas. 0 turns it off.',
    tradeOff: 'Shorter finds damage sooner, but reads more from the disk.'
  })
})

export const log = z.strictObject({
  level: word(['debug', 'info', 'warn', 'error'], 'info', {
    about: 'Lowest severity that is written to the node log.',
    tradeOff: '`debug` writes many lines and slows a busy node down.'
  }),
  fileBytes: bytes({
    range: { initial: 64 * mib, min: 4 * kib, max: 1024 * mib },
    about: 'Size at which a node rotates its file `node.log` to `node.log.1`.',
    tradeOff: 'More keeps a longer history, and uses more of the disk.'
  })
})

const watermarkOf = (resource: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 100 },
    about: `Percentage of ${resource} above which an [alert](../operate/monitoring.md#alerts) fires.`,
    tradeOff: 'Less leaves more time to react, but also alerts when no action is needed.'
  })

export const watermarks = z.strictObject({
  cpuPercent: watermarkOf('the CPU time of a machine', 85),
  memoryPercent: watermarkOf('the memory of a machine', 90),
  diskPercent: watermarkOf('the disk of the data folder', 85),
  messagesPerSecond: count({
    range: { initial: 1_000, min: 1, max: 1_000_000 },
    about:
      'Throughput of one set, in stored messages per second with copies from other sets, above which [autoscale](../operate/autoscale.md) relieves it.',
    tradeOff: 'Use about half of what `ringset bench messages` reaches on your machines.'
  }),
  connections: count({
    range: { initial: 15_000, min: 1, max: 1_000_000 },
    about:
      'Average connections of the gateways of a set above which autoscale adds one. At most 80 % of their limit is used.',
    tradeOff: 'Leave room for the clients of a gateway that fails.'
  })
})

const scaleLimit = (about: string, initial: number) =>
  count({
    range: { initial, min: 1, max: 400 },
    about,
    tradeOff: 'Changes by hand ignore it.'
  })

/** The nodes keep their figures for an hour. */
const scaleTime = (about: string, minutes: number) =>
  milliseconds({
    range: { initial: minutes * 60_000, min: 10_000, max: 50 * 60_000 },
    about,
    tradeOff: 'Shorter follows the load more closely, and reconnects users more often.'
  })

export const autoscale = z.strictObject({
  minSets: scaleLimit('The fewest sets that [autoscale](../operate/autoscale.md) leaves.', 3),
  maxSets: scaleLimit('It adds sets up to this number.', 8),
  minGateways: scaleLimit('It leaves each set at least this many gateways.', 3),
  maxGateways: scaleLimit('It adds gateways to a set up to this number.', 8),
  maxMachines: scaleLimit('It asks for machines up to this number.', 1),
  growAfterMs: scaleTime('A watermark must be exceeded for this time.', 5),
  shrinkAfterMs: scaleTime('The load must be low for this time before anything is removed.', 30),
  coolDownMs: scaleTime('Pause after any change of the routing table, or a failed step.', 10)
})
