import { sizeUnits, timeUnits } from '@ringset/base'
import { crc32OfString } from '@ringset/base/encoding'
import { withUnits } from '@ringset/control/config'
import { z } from 'zod'

/**
 * Faults of the processes that a target selects.
 * - `kill`: SIGKILL, then restart
 * - `terminate`: SIGTERM, so that leaders hand over first, then restart
 * - `pause`: SIGSTOP, then SIGCONT
 * - `wipe`: SIGKILL, database deleted, restart
 * - `powerLoss`: SIGKILL, unsynced data lost, restart
 * - `bitRot`: SIGKILL, one bit of the newest log file flipped, restart
 * - `damageRow`: SIGTERM, a stored message changed, restart, comparison until it is repaired
 * - `oldDirectory`: the data directory is copied at the beginning and restored at the end, after
 *   SIGKILL
 * - `rollBack`: all nodes of a set run on stale data directories; the current ones are restored at
 *   the end
 * - `nearlyFullDisk`: restart with a disk that counts as nearly full
 * - `diskFull`, `syncError`: the next write fails, which stops the node; restart
 */
const processActions = [
  'kill',
  'terminate',
  'pause',
  'powerLoss',
  'wipe',
  'bitRot',
  'damageRow',
  'oldDirectory',
  'rollBack',
  'nearlyFullDisk',
  'diskFull',
  'syncError'
] as const
/** Faults that running nodes inject into their own disk, clock, process or replicas. */
const nodeActions = [
  'slowDisk',
  'stuckDisk',
  'clockOffset',
  'cpuPressure',
  'memoryPressure',
  'isolate'
] as const
/** Faults of the links between nodes, or between nodes and clients. */
const linkActions = ['cut', 'cutOneWay', 'flap', 'delay', 'loss', 'bandwidth'] as const
/** Administrative operations. */
const operations = [
  'handOver',
  'moveSlots',
  'drain',
  'drainZone',
  'roll',
  'addSet',
  'removeSet'
] as const
export const faultActions = [
  ...processActions,
  ...nodeActions,
  ...linkActions,
  ...operations
] as const

export type ProcessAction = (typeof processActions)[number]
export type NodeAction = (typeof nodeActions)[number]
export type LinkAction = (typeof linkActions)[number]
export type Operation = (typeof operations)[number]
/** A fault or operation. `external` is a fault that the drill only observed. */
export type FaultAction = (typeof faultActions)[number] | 'external'

export const isNodeAction = (action: FaultAction): action is NodeAction =>
  nodeActions.some(known => known === action)
export const isLinkAction = (action: FaultAction): action is LinkAction =>
  linkActions.some(known => known === action)
export const isOperation = (action: FaultAction): action is Operation =>
  operations.some(known => known === action)
export const movesSlots = (action: FaultAction): boolean =>
  ['moveSlots', 'addSet', 'removeSet'].includes(action)

/** Whether the fault kills its nodes with SIGKILL and leaves them down until it ends. */
export const killsNodes = (action: FaultAction): boolean =>
  ['kill', 'wipe', 'bitRot', 'powerLoss'].includes(action)
/** Whether the fault can disconnect users. */
export const mayDisconnect = (action: FaultAction): boolean =>
  !isOperation(action) && !isNodeAction(action)

const seconds = withUnits(timeUnits, z.number().min(0.05).max(86_400), timeUnits.s)
const selection = z.string().min(1).max(80)
const share = z.number().min(0).max(1)

const fault = z.strictObject({
  do: z.enum(faultActions),
  /** See `parseTarget`. For link faults: the links between the target and all other nodes. */
  target: selection.optional(),
  /** For link faults: one end of the links. */
  from: selection.optional(),
  /** For link faults: the other end; default: all other nodes. */
  to: selection.optional(),
  /** The added delay, for `delay` and for each write under `slowDisk`. */
  delayMs: withUnits(timeUnits, z.number().int().min(1).max(10_000)).default(50),
  /** Maximum additional random delay. */
  jitterMs: withUnits(timeUnits, z.number().int().min(0).max(10_000)).default(10),
  /** `loss`: the fraction of segments that are lost. */
  share: z.number().min(0.001).max(0.9).default(0.05),
  /** `bandwidth`: the link's rate limit. */
  bytesPerSecond: z.number().int().min(100).max(1e9).default(20_000),
  /** `clockOffset`: how far the clock is set ahead, or behind if negative. */
  offsetMs: withUnits(timeUnits, z.number().int().min(-1e11).max(1e11)).default(3_600_000),
  /** `cpuPressure`: share of time in which the event loop is blocked. */
  stalledShare: z.number().min(0.05).max(0.95).default(0.8),
  /** `memoryPressure`: additional heap that the process holds. */
  heldBytes: withUnits(
    sizeUnits,
    z
      .number()
      .int()
      .min(1)
      .max(2 ** 30)
  ).default(2 ** 28),
  /** `flap`: the duration of each interruption, and of the gap between interruptions. */
  flapMs: withUnits(timeUnits, z.number().int().min(10).max(60_000)).default(500),
  /** `moveSlots`: number of random slots; each moves to another set. */
  slots: z.number().int().min(1).max(1_024).default(8),
  /** `moveSlots`, `addSet`, `removeSet`: maximum number of concurrent slot moves. */
  atOnce: z.number().int().min(1).max(1_024).optional(),
  /** `moveSlots`, `addSet`, `removeSet`: maximum number of moves that start per second. */
  perSecond: z.number().min(0.01).max(10_000).optional(),
  at: withUnits(timeUnits, z.number().min(0).max(86_400), timeUnits.s).optional(),
  every: seconds.optional(),
  /** Duration of the fault. For `kill` and similar faults: time until the restart. */
  seconds: seconds.default(1),
  /** Waits until all other faults with `alone` have ended and the cluster has recovered. */
  alone: z.boolean().default(false),
  /** Maximum number of occurrences of a fault with `every`. */
  times: z.number().int().min(1).max(10_000).optional()
})

/** The topic headings of `ringset chaos list`, in display order. */
export const topics = ['processes', 'outages', 'network', 'disks', 'operations', 'clients'] as const

export const roundTripMaxMs = 500

export const scenarioSchema = z.strictObject({
  name: z.string().regex(/^[a-z][a-z0-9-]{0,40}$/),
  topic: z.enum(topics).optional(),
  /** A description of the drill. Its claims are derived from its checks: see `claimsOf`. */
  about: z.string().max(300).default(''),
  /** Duration of the load, during which all faults occur. */
  seconds: seconds.default(30),
  /** Minimum duration of the shortened scenario, because some effects take a fixed time. */
  leastSeconds: seconds.optional(),
  /** Ends the load early when all faults are over. */
  untilDone: z.boolean().default(false),
  /** If true, a suite runs the scenario only if it is named explicitly. */
  byNameOnly: z.boolean().default(false),
  /** If true, the operator or another tool injects the faults into a running cluster. */
  externalFaults: z.boolean().default(false),
  /** Adds faults chosen by the seed: see `withRandomFaults`. */
  randomFaults: z.boolean().default(false),
  sets: z.number().int().min(1).max(8).default(2),
  /** The number of arbiters. One is enough unless a fault hits it, and saves CPU time. */
  arbiters: z.literal([1, 3]).default(3),
  /**
   * `together`: gateways and logics run on the nodes of routers.
   * `apart`: logics run in their own processes.
   * `split`: gateways also run in their own processes, so that routers are alone.
   */
  layout: z.enum(['together', 'apart', 'split']).default('together'),
  /**
   * The round-trip time between the zones of a temporary cluster, which then serve as the sets'
   * home sites. No latency is added to a running cluster.
   */
  roundTripMs: withUnits(timeUnits, z.number().int().min(2).max(roundTripMaxMs)).optional(),
  workload: z
    .strictObject({
      users: z.number().int().min(2).max(5_000).default(40),
      /** Number of tenants. Each has its own slot, and its users write only to each other. */
      tenants: z.number().int().min(0).max(64).default(0),
      /** Share of users with a second device. */
      secondDevices: share.default(0.25),
      /** If true, users connect over WebSocket instead of TCP. */
      webSocket: z.boolean().default(false),
      messagesPerSecond: z.number().min(1).max(20_000).default(100),
      /** Lowers the rate if the machine or the cluster has too little capacity for it. */
      calibrate: z.boolean().default(true),
      /** Share of messages with more than 1,000 bytes, up to 48 KiB. */
      largeMessages: share.default(0.01),
      /**
       * The number of conversations in a failed set that one user of another set writes to. That
       * user's other traffic must still meet the liveness rule.
       */
      flood: z.number().int().min(1).max(2_000).optional(),
      /** Devices per second that disconnect and reconnect. */
      reconnectsPerSecond: z.number().min(0).max(1_000).default(0.5),
      /** New devices of existing users per second; at most one for each user. */
      newDevicesPerSecond: z.number().min(0).max(1_000).default(0.2),
      /** New users per second, until their number has doubled. */
      newUsersPerSecond: z.number().min(0).max(1_000).default(0.1),
      /**
       * The number of groups, each of about 20 users, and the rate of group operations: messages,
       * read cursor updates and membership changes.
       */
      groups: z.number().int().min(0).max(1_000).default(4),
      groupOperationsPerSecond: z.number().min(1).max(5_000).default(5),
      editsPerSecond: z.number().min(0).max(100).default(1),
      signInsPerSecond: z.number().min(0).max(100).default(1),
      filesPerSecond: z.number().min(0).max(100).default(0.5),
      /**
       * The rate of requests to handlers. If it is set, three handler instances run, and are killed
       * and frozen one at a time.
       */
      handlerRequestsPerSecond: z.number().min(1).max(1_000).optional(),
      /**
       * If true, a temporary cluster gets a webhook sink, and a running cluster's sinks must catch
       * up.
       */
      sink: z.boolean().default(true),
      /**
       * The number of logic clients that append, read the latest msgid and request sequence
       * numbers.
       */
      backends: z.number().int().min(0).max(100).default(2),
      backendOperationsPerSecond: z.number().min(1).max(20_000).default(20)
    })
    .prefault({}),
  faults: z.array(fault).max(100).default([]),
  expect: z
    .strictObject({
      /** p99 latency limit for reading a history page, for users whose own set has no fault. */
      readMs: withUnits(timeUnits, z.number().min(1)).default(3_000),
      /** The p99 limit for acknowledgement latency without faults, measured from the due time. */
      ackMs: withUnits(timeUnits, z.number().min(1)).default(1_000),
      /**
       * The p99 limit for the time from acknowledgement to delivery on the last connected device.
       * See `liveDeliveries` for the messages that count.
       */
      deliveryMs: withUnits(timeUnits, z.number().min(1)).default(1_000),
      /**
       * The p99 limit for the time from a fault to the next acknowledgement in each affected set.
       */
      firstAckMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /** Like `firstAckMs`, but for the median. */
      firstAckMedianMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /**
       * Limit for the p99 of sets without a fault, as a multiple of their p99 before the faults.
       */
      untouchedTimes: z.number().min(1).optional(),
      /** The p99 latency limit for unaffected sets while other sets have a fault. */
      untouchedMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /** The p99 limit for acknowledgement latency while faults are active. */
      duringMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /** The p99 limit for acknowledgement latency while a zone is drained. */
      drainedMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /** Maximum time for a new routing table to spread from the first node to the last. */
      convergeMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /**
       * The maximum ratio of resident memory in the drill's last quarter to that in its second
       * quarter. It applies to the nodes that ran throughout.
       */
      memoryTimes: z.number().min(1).optional(),
      /** Maximum number of operations that the cluster may refuse; default: all but one. */
      refusals: z.number().int().min(0).optional(),
      /** Minimum number of operations that succeed. */
      operations: z.number().int().min(1).optional(),
      /** Maximum time for which lookups return a dead gateway. An election restarts this timer. */
      wrongOnlineMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /**
       * The p99 limit for the time from a fault until the disconnected devices have reconnected.
       */
      usersBackMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /**
       * Limit for the mean number of reconnect attempts by a device that has lost its connection.
       */
      attempts: z.number().min(1).optional(),
      /**
       * Limit for the p99 of the users who stay connected while the others return, as a multiple of
       * their p99 before the faults.
       */
      connectedTimes: z.number().min(1).optional(),
      /** Minimum number of slots that move to another set. */
      slotsMoved: z.number().int().min(1).optional(),
      /** p99 limit for how long a moving slot is unavailable after it is sealed. */
      sealedMs: withUnits(timeUnits, z.number().min(1)).optional(),
      /** Maximum number of operations that fail after all retries. */
      errors: z.number().int().min(0).optional()
    })
    .prefault({})
})

export type Scenario = z.output<typeof scenarioSchema>
export type ScenarioFault = Scenario['faults'][number]

/** Returns a fault with all fields set to their defaults. */
export const plainFault = (action: FaultAction): ScenarioFault => fault.parse({ do: action })

/** Returns a checksum of the scenario as it actually runs, including overrides and shortening. */
export function crc32OfScenario(scenario: Scenario): number {
  return crc32OfString(JSON.stringify({ ...scenario, topic: undefined, about: undefined }))
}
