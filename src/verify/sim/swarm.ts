import { Prng, type Random } from '@ringset/base'
import type { StepKill } from './faults/move-steps.ts'
import type { ClusterShape } from './topology.ts'

/* explain.ts describes each kind of fault. */

export const faultKinds = [
  'crash',
  'powerLoss',
  'setLoss',
  'arbiterLoss',
  'storm',
  'pause',
  'restart',
  'cut',
  'cutOneWay',
  'isolate',
  'split',
  'reset',
  'slowDisk',
  'slowNode',
  'stuckDisk',
  'fullDisk',
  'syncError',
  'logDamage',
  'wipe',
  'newDisk',
  'clientReset',
  'clientMute',
  'clientRestart',
  'wallJump'
] as const

const operationKinds = [
  'changeMembers',
  'handOver',
  'crashInstall',
  'moveSlots',
  'abortMove'
] as const

const pressureKinds = ['herd', 'burst', 'drain', 'oldDisk'] as const
const slowKinds = ['slowLink', 'slowReader'] as const
const scarceKinds = ['narrowLink', 'starve'] as const
const lateKinds = ['lateRepeat', 'takeTurns'] as const
const setsKind = 'changeSets'
const newcomersKind = 'addReplica'
const usersKind = 'changeUsers'
const zonesKind = 'drainZone'
const tenantsKind = 'changeTenants'
const rowsKind = 'rowDamage'
export type FaultKind =
  | (typeof faultKinds)[number]
  | (typeof operationKinds)[number]
  | (typeof pressureKinds)[number]
  | (typeof slowKinds)[number]
  | (typeof scarceKinds)[number]
  | (typeof lateKinds)[number]
  | typeof rowsKind
  | typeof setsKind
  | typeof newcomersKind
  | typeof usersKind
  | typeof zonesKind
  | typeof tenantsKind

/**
 * The properties of the world of one seed. They are random, so that each seed tests different
 * conditions.
 */
export interface Swarm extends ClusterShape {
  readonly tickMs: number
  /** Replaces `slotCount` in a world with many sets and no faults. Never set at random. */
  readonly slots?: number
  readonly users: number
  /** Share of users with a second device. */
  readonly secondDevices: number
  /** Mean time between two sends of a device. */
  readonly sendEveryMs: number
  readonly backends: number
  readonly latencyMinMs: number
  readonly latencyMeanMs: number
  readonly clientLatencyMs: number
  readonly diskMinMs: number
  readonly diskMeanMs: number
  /** Share of disk batches that take `diskSpikeMs`. */
  readonly diskSpikes: number
  readonly diskSpikeMs: number
  /** The length of an event loop turn. Packets that arrive within it are handled together. */
  readonly turnMs: number
  /** See `RoleEnv.cpuWait`. */
  readonly cpuWait: number
  readonly trailingEntries: number
  readonly snapshotChunkBytes: number
  /** The interval at which replicas compare their rows, or 0 for never. */
  readonly compareMs: number
  readonly heartbeatMaxMs: number
  readonly transferLeaseMs: number
  /** Whether the routers use very small batches, windows, pages and caches. */
  readonly tiny: boolean
  /** Clocks run fast or slow by up to this share. */
  readonly drift: number
  /** Whether packets between processes go through the frame codec. */
  readonly wire: boolean
  readonly carry: 'stamp' | 'always'
  /** Share of Raft messages that are duplicated after a delay. */
  readonly repeats: number
  /** If true, a minority of each group fails permanently when the faults end. */
  readonly lasting: boolean
  /** If true, permanent random faults begin after the recovery; see `checkLiveness`. */
  readonly frozen: boolean
  /** Whether links can detour. If not, roles see partial partitions, as when no detour exists. */
  readonly detours: boolean
  /** Whether back ends look up users continuously, for the `presence` check. */
  readonly lookups: boolean
  /** Whether urgent packets overtake others, as on a real link with a full socket. */
  readonly lanes: boolean
  /**
   * Whether half of the processes run a different version: no pre-vote, the table in every packet,
   * and sometimes packets of an unknown kind.
   */
  readonly mixed: boolean
  /** Whether some users belong to a tenant with its own slots. */
  readonly tenants: boolean
  /** Whether devices also listen and send to rooms. */
  readonly rooms: boolean
  /** Whether the routers keep a journal, which is exported. */
  readonly journal: boolean
  /** Whether devices also send requests to handler instances, which are killed and frozen. */
  readonly handlers: boolean
  /** Whether a service sends messages with permits, and cancels some of them. */
  readonly permits: boolean
  /**
   * Whether a back end replays hundreds of keyed messages. This is slow, so it is never enabled at
   * random.
   */
  readonly replays?: boolean
  /** Whether the users of `amendments` search. Like `replays`, it is never enabled at random. */
  readonly searches?: boolean
  /**
   * Whether users install new devices that start at the newest messages. It needs a world without
   * rollbacks, retention and clock jumps.
   */
  readonly newDevices?: boolean
  /** Whether additional users chat in groups. */
  readonly groups: boolean
  /** If true, a group counts as large as soon as it has three members. */
  readonly largeGroups: boolean
  /**
   * Whether, with `groups`, a guest of one group tries to use all of them. Never enabled at random.
   */
  readonly guests: boolean
  /** Whether additional users edit, recall, react and block. */
  readonly amendments: boolean
  /** If true, the `amendments` users' conversations exist too, and their messages expire. */
  readonly retention: boolean
  /**
   * The messages kept per conversation, or 0 for all. Applies with `retention`, without `groups`.
   */
  readonly keptMessages: number
  /**
   * After the faults, all replicas of one set start from stale disks: see `SetRollback`. With
   * `first`, which needs nodes that are not `shared`, all other nodes start later. With `isolated`
   * they initially cannot reach other nodes, and with `any`, arbitrary nodes are rolled back: see
   * `TimeTravel`. It needs a world for which `mayRollBack` holds.
   */
  readonly rollback: 'none' | 'connected' | 'first' | 'isolated' | 'any'
  /** The token lifetime, or 0 for unlimited. */
  readonly tokenMs: number
  /**
   * The fraction of pushes and notices that devices lose during the faults. Never set at random.
   */
  readonly pushLoss: number
  /**
   * Whether the world has no faults except a shortage of bandwidth or CPUs. This is never drawn at
   * random. In such a world, transfers must neither be repeated nor cancelled.
   */
  readonly scarce?: boolean
  /** Kills a leader when a slot reaches this step of its move. Never set at random. */
  readonly stepKill?: StepKill
  /** Faults of this seed, each with its mean interval. */
  readonly faults: readonly { readonly kind: FaultKind; readonly everyMs: number }[]
}

/** The cluster of cluster-configs/local.yaml. */
export const defaultShape: ClusterShape & Pick<Swarm, 'tickMs'> = {
  sets: 2,
  routers: 3,
  arbiters: 3,
  shared: false,
  tickMs: 20
}

/** Faults that change the members or the disks of a set, or whose checks allow no loss of data. */
const notWithRollback: readonly FaultKind[] = [
  ...(['logDamage', 'wipe', 'newDisk', 'oldDisk', 'crashInstall', 'changeMembers'] as const),
  ...(['lateRepeat', setsKind, newcomersKind, usersKind, zonesKind, tenantsKind] as const),
  rowsKind
]

/** The properties of each world with a rollback. The checks of these features allow no loss. */
export const withRollback = {
  shared: false,
  spare: false,
  newcomers: 0,
  lasting: false,
  backends: 0,
  rooms: false,
  handlers: false,
  permits: false,
  groups: false,
  guests: false,
  amendments: false,
  retention: false
} as const

/**
 * The properties of each world in which arbitrary nodes are rolled back. It has checks of its own.
 */
export const withTimeTravel = {
  lasting: false,
  mixed: false,
  backends: 0,
  rooms: false,
  handlers: false,
  permits: false,
  journal: false,
  guests: false,
  amendments: false,
  retention: false
} as const

function isExcluded(kind: FaultKind, rollback: Swarm['rollback']): boolean {
  if (rollback === 'any') return kind === 'lateRepeat' || kind === usersKind
  return notWithRollback.includes(kind)
}

function neededFor({ rollback, groups }: Pick<Swarm, 'rollback' | 'groups'>) {
  if (rollback === 'any') return withTimeTravel
  return rollback === 'isolated' ? { ...withRollback, groups, mixed: false } : withRollback
}

function mayRollBack(swarm: Swarm): boolean {
  const needed = neededFor(swarm)
  return (
    (swarm.sets > 1 || swarm.rollback === 'any') &&
    Object.entries(needed).every(([name, value]) => swarm[name as keyof Swarm] === value) &&
    swarm.faults.every(({ kind }) => !isExcluded(kind, swarm.rollback))
  )
}

/** Removes the world's rollback if explicitly set properties rule it out. */
export function checkedSwarm(swarm: Swarm): Swarm {
  return mayRollBack(swarm) ? swarm : { ...swarm, rollback: 'none' }
}

/**
 * Draws the world for a seed. One world in eight rolls back a set, and another one in eight rolls
 * back arbitrary nodes. A third one may damage rows.
 */
export function drawSwarm(seed: number): Swarm {
  const swarm = drawWithoutRollback(seed)
  const random = new Prng(seed, 'rollbacks')
  const eighth = random.below(8)
  if (eighth === 1) {
    const faults = swarm.faults.filter(({ kind }) => !isExcluded(kind, 'any'))
    return { ...swarm, ...withTimeTravel, rollback: 'any', faults }
  }
  if (eighth === 6) return withRowDamage(swarm)
  if (eighth > 0) return swarm
  const rollback = pick(random, ['connected', 'isolated'] as const)
  return {
    ...swarm,
    ...neededFor({ ...swarm, rollback }),
    sets: pick(random, [2, 3]),
    rollback,
    faults: swarm.faults.filter(({ kind }) => !isExcluded(kind, rollback))
  }
}

/**
 * Adds the fault `rowDamage`, unless a damaged row could reach a majority before anything has read
 * it: by a snapshot or a move, or because the other replicas leave.
 */
function withRowDamage(swarm: Swarm): Swarm {
  if (swarm.trailingEntries < 10_000 || swarm.lasting || swarm.mixed) return swarm
  const copying = [...notWithRollback, 'moveSlots', 'abortMove']
  const faults = swarm.faults.filter(({ kind }) => !copying.includes(kind))
  return { ...swarm, faults: [...faults, { kind: rowsKind, everyMs: 1_000 }] }
}

function drawWithoutRollback(seed: number): Swarm {
  const random = new Prng(seed, 'swarm')
  const chosen = shuffled(faultKinds, random).slice(0, 2 + random.below(7))
  const shape = new Prng(seed, 'shape')
  const operations = new Prng(seed, 'operations')
  const operated = operationKinds.filter(() => operations.below(5) < 2)
  const pressure = new Prng(seed, 'pressure')
  const slow = new Prng(seed, 'slow')
  const slowed = slowKinds.filter(() => slow.below(4) === 0)
  const scarcity = new Prng(seed, 'scarcity')
  const scarce = scarceKinds.filter(() => scarcity.below(6) === 0)
  const sets = new Prng(seed, 'sets')
  const spare = sets.below(4) === 0
  const replicas = new Prng(seed, 'newcomers')
  const newcomers = pick(replicas, [0, 0, 0, 1, 2])
  const late = new Prng(seed, 'late')
  const belated = lateKinds.filter(() => late.below(5) === 0)
  const access = new Prng(seed, 'access')
  const pressed = pressureKinds.filter(() => pressure.below(4) === 0)
  const setCount = pick(shape, [1, 1, 1, 2, 2, 3])
  return {
    sets: setCount,
    shared: setCount > 1 && new Prng(seed, 'shared').below(5) < 2,
    routers: pick(shape, [3, 3, 3, 3, 3, 5]),
    arbiters: pick(shape, [1, 3]),
    tickMs: pick(shape, [20, 50]),
    users: 4 + random.below(10),
    secondDevices: pick(random, [0, 0.3, 1]),
    sendEveryMs: pick(random, [100, 400, 1_500]),
    backends: random.below(6),
    latencyMinMs: pick(random, [0.05, 0.2, 2]),
    latencyMeanMs: pick(random, [0.1, 1, 8]),
    clientLatencyMs: pick(random, [1, 20, 120]),
    diskMinMs: pick(random, [0.1, 0.5, 4]),
    diskMeanMs: pick(random, [0.2, 1, 8, 30]),
    diskSpikes: pick(random, [0, 0.001, 0.01]),
    diskSpikeMs: pick(random, [50, 300, 1_500]),
    turnMs: pick(random, [0.01, 0.1, 1]),
    cpuWait: pick(new Prng(seed, 'processors'), [0, 0, 0.3, 1]),
    trailingEntries: pick(random, [8, 60, 1_000, 10_000]),
    heartbeatMaxMs: pick(random, [2_000, 5_000, 10_000]),
    snapshotChunkBytes: pick(operations, [256, 256, 2_048, 128 * 1024]),
    transferLeaseMs: pick(random, [1_300, 2_000, 4_000, 10_000]),
    tiny: random.below(3) === 0,
    drift: pick(random, [0, 0.001, 0.02]),
    wire: random.below(4) === 0,
    carry: random.below(6) === 0 ? 'always' : 'stamp',
    faults: [
      ...chosen.map(kind => ({ kind, everyMs: pick(random, [600, 2_000, 6_000]) })),
      ...operated.map(kind => ({ kind, everyMs: pick(operations, [200, 600, 2_000]) })),
      ...pressed.map(kind => ({ kind, everyMs: pick(pressure, [500, 1_500, 4_000]) })),
      ...slowed.map(kind => ({ kind, everyMs: pick(slow, [300, 1_000, 3_000]) })),
      ...scarce.map(kind => ({ kind, everyMs: pick(scarcity, [1_000, 3_000]) })),
      ...belated.map(kind => ({ kind, everyMs: pick(late, [300, 1_000, 3_000]) })),
      ...(spare ? [{ kind: setsKind, everyMs: pick(sets, [100, 300, 1_000]) } as const] : []),
      ...(newcomers > 0
        ? [{ kind: newcomersKind, everyMs: pick(replicas, [50, 200, 600]) } as const]
        : []),
      ...sometimes(usersKind, access, [50, 200, 600]),
      ...sometimes(zonesKind, new Prng(seed, 'zones'), [500, 1_500, 4_000]),
      ...sometimes(tenantsKind, new Prng(seed, 'tenants'), [100, 300, 1_000])
    ],
    repeats: pick(random, [0, 0, 0.01, 0.1]),
    lasting: operations.below(4) === 0,
    lanes: pressure.below(2) === 0,
    spare,
    newcomers,
    mixed: late.below(5) === 0,
    tenants: late.below(4) === 0,
    ...drawFeatures(seed),
    tokenMs: pick(access, [0, 0, 0, 3_000, 6_000])
  }
}

/** Enables the fault in a quarter of the seeds, with one of these mean intervals. */
function sometimes(kind: FaultKind, random: Random, timesMs: number[]): Swarm['faults'] {
  return random.below(4) === 0 ? [{ kind, everyMs: pick(random, timesMs) }] : []
}

function drawFeatures(seed: number) {
  return {
    pushLoss: 0,
    compareMs: pick(new Prng(seed, 'comparisons'), [0, 0, 1_000, 3_000]),
    frozen: new Prng(seed, 'frozen').below(2) === 0,
    detours: new Prng(seed, 'detours').below(2) === 0,
    lookups: new Prng(seed, 'lookups').below(2) === 0,
    rollback: 'none' as const,
    rooms: new Prng(seed, 'rooms').below(3) === 0,
    handlers: new Prng(seed, 'services').below(4) === 0,
    permits: new Prng(seed, 'permits').below(4) === 0,
    journal: new Prng(seed, 'journal').below(2) === 0,
    groups: new Prng(seed, 'groups').below(3) === 0,
    largeGroups: new Prng(seed, 'large').below(2) === 0,
    guests: new Prng(seed, 'guests').below(3) === 0,
    amendments: new Prng(seed, 'amendments').below(3) === 0,
    retention: new Prng(seed, 'retention').below(3) === 0,
    keptMessages: pick(new Prng(seed, 'kept'), [0, 2, 8, 30])
  }
}

export function pick<T>(random: Random, values: readonly T[]): T {
  return values[random.below(values.length)]!
}

/** Returns an exponentially distributed random number. */
export function exponential(random: Random, mean: number): number {
  return -mean * Math.log(1 - random.float())
}

export function shuffled<T>(values: readonly T[], random: Random): T[] {
  const result = [...values]
  for (let i = result.length - 1; i > 0; i--) {
    const at = random.below(i + 1)
    const other = result[at]!
    result[at] = result[i]!
    result[i] = other
  }
  return result
}
