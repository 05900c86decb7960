/*
 * The limits and the validation of a routing table (table.ts).
 *
 * Tables arrive from the network, and the code that routes by them does not revalidate them. So
 * table-codec.ts calls `tableFault` whenever it encodes or decodes one. In a valid table, every
 * slot has exactly one owner, and slots, pins and moves refer only to existing sets. The fields
 * `origin`, `recovery`, `resumptions`, `closure` and `cutoffs` are checked only by their codecs.
 *
 * Each `…Fault` function describes the first violation that it finds, or returns undefined. The
 * arbiters use the `valid…` functions to refuse a bad change before it gets into a table.
 */

import { platformBytes } from '@ringset/base/encoding'
import { apiKeyLimits, validApiKey } from './api-keys.ts'
import { tableLevels } from './feature-level.ts'
import { ancestorsMax } from './lineage.ts'
import { ownersOf } from './runs.ts'
import { declaredTenants, slotTotal } from './slot-of.ts'
import type {
  CanaryRule,
  ProcessEntry,
  RejectedVersion,
  ReplicaEntry,
  RoutingTable,
  SetEntry,
  Settings,
  StableVersion,
  Tenant,
  TransferEntry
} from './table.ts'

/** Limits on a table (I-7). Strings are limited by their UTF-8 bytes. */
export const tableLimits = {
  /**
   * The maximum slot count. Slot numbers have 16 bits, and the highest value means "no slot".
   * @limit Cluster: slots → the configuration is rejected
   */
  slotCount: 32_768,
  /**
   * Maximum total slots, including those created by splits.
   * @limit Cluster: slots, with `cluster.slotCount` for each added prefix → `TOO_MANY_TENANTS`
   */
  slotTotal: 0xffff,
  /** The maximum epoch, which must fit in 32 bits. */
  epoch: 0xffff_ffff,
  level: 0xffff,
  /** @limit Cluster: sets → no table is created */
  sets: 1_000,
  setWeight: 100,
  processWeight: 1_000,
  /**
   * Maximum gateways, logics and routers, summed over all sets.
   * @limit Cluster: gateways, logics and routers together → `OVERLOADED` for a new process
   */
  processes: 4_096,
  /**
   * The total size of one process's strings. With the other limits, this keeps every table within
   * `encodedBytes`.
   */
  processBytes: 1_024,
  /** Client addresses per gateway. At the limit: `BAD_PACKET`. */
  clientAddresses: 16,
  /** @limit Cluster: pins → `OVERLOADED` for a new pin */
  pins: 10_000,
  /**
   * @limit Cluster: tenants with slots of their own → the configuration is rejected, or
   * `TOO_MANY_TENANTS`
   */
  tenants: 64,
  /** @limit Cluster: prefixes that ever get slots of their own → `TOO_MANY_TENANTS` */
  splits: 64,
  /**
   * Maximum slots per declared tenant, because a pin moves all of them at once.
   * @limit Cluster: slots per declared tenant → the configuration is rejected
   */
  tenantSlots: 1_024,
  /** @limit Cluster: size of a tenant's prefix (bytes) → the configuration is rejected */
  tenantPrefixBytes: 32,
  /** Maximum moves in the first section of an encoded table. See also `movesMax`. */
  moves: 1_024,
  /**
   * Maximum number of canary rules.
   * @limit Cluster: canary rules → `OVERLOADED` for a new rule
   */
  canaryRules: 16,
  /**
   * Maximum uids and prefixes, combined, per canary rule.
   * @limit Cluster: users and prefixes that one rule names → `USAGE`
   */
  canaryNames: 256,
  /** Maximum handlers with a stored stable version. */
  stableVersions: 4_096,
  /** Rejected versions. At the limit: the oldest version is dropped. */
  rejectedVersions: 256,
  /**
   * Maximum total size of the names and values of all cluster-wide settings.
   * @limit Cluster: total size of all cluster-wide settings (bytes) → `SETTING_INVALID`
   */
  settingsBytes: 32 * 1024,
  /** @limit Cluster: replicas per group → the configuration is rejected */
  arbiters: 255,
  idBytes: 64,
  nodeIdBytes: 128,
  addressBytes: 256,
  versionBytes: 32,
  zoneBytes: 64,
  drainedZones: 16,
  /** Maximum total number of nodes in drained zones. */
  drainedNodes: 4_096,
  pinBytes: 128,
  /**
   * Size of an encoded table. At the limit: the table is refused; the other limits keep every table
   * below this size.
   */
  encodedBytes: 8 * 1024 * 1024
} as const

const idPattern = /^[A-Za-z0-9][A-Za-z0-9._-]*$/
const clusterIdPattern = /^[0-9a-f]{12}$/
const printable = /^[^\p{Cc}\p{Cs}]*$/u

/**
 * Whether `id` may name a set or a process: 1 to 64 of `A–Z a–z 0–9 . _ -`, the first a letter or
 * digit.
 */
export function validId(id: string): boolean {
  return id.length <= tableLimits.idBytes && idPattern.test(id)
}

/** Whether `text` has no control characters and at most `limitBytes` bytes of UTF-8. */
function validText(text: string, limitBytes: number): boolean {
  return (
    text.length <= limitBytes &&
    printable.test(text) &&
    platformBytes.encodedLength(text) <= limitBytes
  )
}

/**
 * The first violated rule, or undefined for a valid table. Checks limits, order, references, and
 * that runs have no gaps and are minimal, so that equal content has equal bytes.
 *
 * @param valid a table known to be valid. Sets and runs shared with it are not checked again.
 */
export function tableFault(table: RoutingTable, valid?: RoutingTable): string | undefined {
  if (!clusterIdPattern.test(table.clusterId)) return 'the cluster id is not 12 hex digits'
  if (!whole(table.epoch, 1, tableLimits.epoch)) return 'the epoch is out of range'
  if (!whole(table.level, 1, tableLimits.level)) return 'the feature level is out of range'
  const { slotCount } = table
  if (!whole(slotCount, 1, tableLimits.slotCount) || (slotCount & (slotCount - 1)) !== 0) {
    return 'the slot count is not a power of two within the limit'
  }
  return (
    setsFault(table, valid) ??
    runsFault(table, valid) ??
    splitsFault(table) ??
    tenantsFault(table) ??
    placementsFault(table) ??
    pinsFault(table) ??
    arbitersFault(table.arbiters) ??
    movesFault(table) ??
    settingsFault(table) ??
    apiKeysFault(table) ??
    lineageFault(table) ??
    replacementsFault(table) ??
    drainedZonesFault(table) ??
    stableVersionsFault(table) ??
    rejectedVersionsFault(table) ??
    canaryFault(table)
  )
}

function setsFault(table: RoutingTable, valid?: RoutingTable): string | undefined {
  if (table.sets.length === 0 || table.sets.length > tableLimits.sets)
    return 'too few or too many sets'
  if (!ascending(table.sets, set => set.id)) return 'sets are not sorted by id'
  for (const [i, set] of table.sets.entries()) {
    const fault = set === valid?.sets[i] ? undefined : setFault(set)
    if (fault !== undefined) return fault
  }
  if (processCount(table.sets) > tableLimits.processes) return 'too many processes'
  const transfers = table.sets.flatMap(set => set.transfers.map(entry => entry.id))
  const logics = table.sets.flatMap(set => set.logics.map(entry => entry.id))
  if (new Set(transfers).size < transfers.length || new Set(logics).size < logics.length) {
    return 'a process is listed in two sets'
  }
  return undefined
}

/** Counts the gateways, logics and routers in these sets. */
export function processCount(sets: readonly SetEntry[]): number {
  return sets.reduce(
    (sum, set) => sum + set.transfers.length + set.logics.length + set.routers.length,
    0
  )
}

/** Whether a weight is a multiple of 0.01 between 0.01 and the limit. */
function validSetWeight(weight: number): boolean {
  return (
    weight >= 0.01 && weight <= tableLimits.setWeight && Math.round(weight * 100) / 100 === weight
  )
}

function setFault(set: SetEntry): string | undefined {
  if (!validId(set.id)) return 'a set id is malformed'
  if (!validText(set.zone, tableLimits.zoneBytes)) return 'a zone is malformed'
  if (!validSetWeight(set.weight)) return 'a set weight is out of range'
  if (!ascending(set.transfers, entry => entry.id)) return 'transfers are not sorted by id'
  if (!ascending(set.logics, entry => entry.id)) return 'logics are not sorted by id'
  if (set.transfers.some(entry => !validTransfer(entry))) return 'a transfer entry is malformed'
  if (set.logics.some(entry => !validProcess(entry))) return 'a logic entry is malformed'
  if (!ascending(set.routers, entry => entry.replicaId)) return 'routers are not sorted by id'
  if (set.routers.some(entry => !validReplica(entry) || !validBootId(entry.bootId))) {
    return 'a router entry is malformed'
  }
  if (set.state === 'lost' && set.routers.length !== 1)
    return 'a lost set does not have exactly one replica'
  return undefined
}

function runsFault(table: RoutingTable, valid?: RoutingTable): string | undefined {
  const sets = new Set(table.sets.map(set => set.id))
  const total = slotTotal(table)
  const isKnown =
    table.runs === valid?.runs && total === slotTotal(valid) && table.epoch >= valid.epoch
  if (isKnown && valid.sets.every(({ id }) => sets.has(id))) return undefined
  let next = 0
  let before: { setId: string; slotEpoch: number } | undefined
  for (const run of table.runs) {
    if (run.first !== next || !whole(run.count, 1, total - next)) {
      return 'slot runs do not cover the slots without a gap'
    }
    if (!sets.has(run.setId)) return 'a slot run refers to an unknown set'
    if (!whole(run.slotEpoch, 1, table.epoch)) return 'a slot epoch is higher than the table epoch'
    if (before?.setId === run.setId && before.slotEpoch === run.slotEpoch) {
      return 'two neighbouring slot runs must be merged'
    }
    before = run
    next += run.count
  }
  return next === total ? undefined : 'slot runs do not cover all slots'
}

function pinsFault(table: RoutingTable): string | undefined {
  if (table.pins.length > tableLimits.pins) return 'too many pins'
  const sets = new Set(table.sets.map(set => set.id))
  if (!ascending(table.pins, pin => `${pin.match}\u0000${pin.value}`)) {
    return 'pins are not sorted by match and value'
  }
  for (const pin of table.pins) {
    if (!validName(pin.value)) return 'a pin is malformed'
    if (!sets.has(pin.setId)) return 'a pin refers to an unknown set'
    if (pin.match === 'tenant' && !table.tenants.some(({ id }) => id === pin.value)) {
      return 'a pin refers to an unknown tenant'
    }
  }
  return undefined
}

function splitsFault(table: RoutingTable): string | undefined {
  const { splits, epoch } = table
  if (splits === undefined) return undefined
  if (!whole(splits.length, 1, tableLimits.splits) || slotTotal(table) > tableLimits.slotTotal) {
    return 'too few or too many splits'
  }
  for (const [i, split] of splits.entries()) {
    const hasEpochs = whole(split.epoch, 1, epoch) && whole(split.changedEpoch, 0, epoch)
    if (!hasEpochs || !validPrefix(split.prefix) || !validId(split.tenant)) {
      return 'a split is malformed'
    }
    if (splits.slice(0, i).some(({ prefix }) => prefix.startsWith(split.prefix))) {
      return 'a split covers an earlier one'
    }
  }
  return undefined
}

function tenantsFault(table: RoutingTable): string | undefined {
  const { tenants, slotCount, splits } = table
  if (tenants.length === 0) return undefined
  if (tenants.length > tableLimits.tenants) return 'too many tenants'
  if (!ascending(tenants, tenant => tenant.prefix)) return 'tenants are not sorted by prefix'
  if (new Set(tenants.map(({ id }) => id)).size < tenants.length)
    return 'two tenants have the same id'
  for (const [i, { id, prefix, first, count }] of tenants.entries()) {
    if (!validId(id) || !validPrefix(prefix)) return 'a tenant is malformed'
    // Strings between a prefix and a key with this prefix also have the prefix, so comparing
    // neighbours is sufficient.
    if (tenants[i + 1]?.prefix.startsWith(prefix)) return 'two tenant prefixes overlap'
    const split = splits?.[first / slotCount - 1]
    const hasSplit = split?.prefix === prefix && split.tenant === id && count === slotCount
    if (first >= slotCount && !hasSplit) return 'an added tenant has no split'
  }
  return declaredFault(declaredTenants(table), slotCount)
}

function declaredFault(tenants: readonly Tenant[], slotCount: number): string | undefined {
  let next = tenants[0]?.first ?? slotCount
  if (!whole(next, 1, slotCount)) return 'the tenants leave no slots for other users'
  for (const { first, count } of tenants) {
    if (first !== next || !whole(count, 1, tableLimits.tenantSlots)) {
      return 'the tenant slots are not contiguous'
    }
    next += count
  }
  return next === slotCount ? undefined : 'the tenant slots are not at the end of the slot range'
}

function placementsFault({ placements, tenants, sets }: RoutingTable): string | undefined {
  if (placements === undefined) return undefined
  const isValid =
    placements.length > 0 &&
    ascending(placements, ({ tenant }) => tenant) &&
    placements.every(
      placement =>
        tenants.some(({ id }) => id === placement.tenant) &&
        placement.sets.length > 0 &&
        ascending(placement.sets, id => id) &&
        placement.sets.every(setId => sets.some(({ id }) => id === setId))
    )
  return isValid ? undefined : 'a placement is malformed'
}

/** Whether `prefix` is valid for a tenant. */
export function validPrefix(prefix: string): boolean {
  return prefix !== '' && validText(prefix, tableLimits.tenantPrefixBytes)
}

/** Maximum number of concurrent slot moves. */
export function movesMax({ level }: Pick<RoutingTable, 'level'>): number {
  return level >= tableLevels['2.2.0'] ? tableLimits.slotTotal : tableLimits.moves
}

function movesFault(table: RoutingTable): string | undefined {
  const { moves, sets, runs, epoch } = table
  if (moves.length === 0) return undefined
  if (moves.length > movesMax(table)) return 'too many moves'
  if (!ascending(moves, move => move.slot)) return 'moves are not sorted by slot'
  const known = new Set(sets.map(set => set.id))
  const owners = ownersOf(runs)
  for (const move of moves) {
    if (!whole(move.slot, 0, slotTotal(table) - 1)) return 'a move has an unknown slot'
    if (!whole(move.epoch, 1, epoch)) return "a move's epoch is higher than the table epoch"
    if (!known.has(move.to)) return 'a move refers to an unknown set'
    if (owners[move.slot] === move.to) return 'a slot is moving to the set that already owns it'
  }
  return undefined
}

function canaryFault({ grey }: RoutingTable): string | undefined {
  if (grey.length > tableLimits.canaryRules) return 'too many canary rules'
  if (!ascending(grey, rule => rule.version)) return 'rules are not sorted by version'
  return grey.every(validCanaryRule) ? undefined : 'a canary rule is malformed'
}

function stableVersionsFault({ stableVersions }: RoutingTable): string | undefined {
  if (stableVersions === undefined) return undefined
  const isValid =
    whole(stableVersions.length, 1, tableLimits.stableVersions) &&
    ascending(stableVersions, poolIdOf) &&
    stableVersions.every(validStableVersion)
  return isValid ? undefined : 'a stable version is malformed'
}

function rejectedVersionsFault({ rejectedVersions }: RoutingTable): string | undefined {
  if (rejectedVersions === undefined) return undefined
  const isValid =
    whole(rejectedVersions.length, 1, tableLimits.rejectedVersions) &&
    rejectedVersions.every(validRejectedVersion)
  return isValid ? undefined : 'a rejected version is malformed'
}

/** Whether each field of a rejected version is within its bounds. */
export function validRejectedVersion({ service, version }: RejectedVersion): boolean {
  return validStableVersion({ tenant: '', name: service || 'any', version })
}

/** Identifies the instances that offer one handler to one tenant, or to all users. */
export const poolIdOf = ({ tenant, name }: Omit<StableVersion, 'version'>): string =>
  `${tenant} ${name}`

/** Whether each field of a stable version is within its bounds. */
export function validStableVersion({ tenant, name, version }: StableVersion): boolean {
  return (
    (tenant === '' || validId(tenant)) &&
    name.length <= tableLimits.idBytes &&
    /^[\w.-]+$/.test(name) &&
    version !== '' &&
    validText(version, tableLimits.versionBytes)
  )
}

function replacementsFault({ replacedAtMs, lineage }: RoutingTable): string | undefined {
  if (replacedAtMs === undefined) return undefined
  const isValid =
    whole(replacedAtMs.length, 1, lineage?.ancestors.length ?? 0) &&
    replacedAtMs.every(atMs => whole(atMs, 0, Number.MAX_SAFE_INTEGER))
  return isValid ? undefined : 'the takeover times are malformed'
}

function lineageFault({ lineage, clusterId, epoch }: RoutingTable): string | undefined {
  if (lineage === undefined) return undefined
  const { ancestors, takeoverEpoch = 1 } = lineage
  const isValid =
    whole(takeoverEpoch, 1, epoch) &&
    ancestors.length <= ancestorsMax &&
    ancestors.every(id => clusterIdPattern.test(id) && id !== clusterId)
  return isValid ? undefined : 'the lineage is malformed'
}

/** The first rule that the drained zones violate, or undefined. */
export function drainedZonesFault({ drainedZones }: RoutingTable): string | undefined {
  if (drainedZones === undefined) return undefined
  const all = drainedZones.flatMap(({ nodes }) => nodes)
  const isValid =
    whole(drainedZones.length, 1, tableLimits.drainedZones) &&
    all.length <= tableLimits.drainedNodes &&
    all.every(id => id !== '' && validText(id, tableLimits.nodeIdBytes)) &&
    ascending(drainedZones, ({ zone }) => zone) &&
    drainedZones.every(
      ({ zone, nodes }) =>
        zone !== '' && validText(zone, tableLimits.zoneBytes) && ascending(nodes, id => id)
    )
  return isValid ? undefined : 'a drained zone is malformed'
}

function apiKeysFault({ apiKeys }: RoutingTable): string | undefined {
  if (apiKeys === undefined) return undefined
  const isValid =
    whole(apiKeys.length, 1, apiKeyLimits.keys) &&
    ascending(apiKeys, ({ name }) => name) &&
    apiKeys.every(validApiKey)
  return isValid ? undefined : 'an API key is malformed'
}

function settingsFault({ settings }: RoutingTable): string | undefined {
  return settings === undefined || validSettings(settings) ? undefined : 'a setting is malformed'
}

/** Checks only the syntax. The nodes check names and values against their schema. */
export function validSettings({ version, values }: Settings): boolean {
  const texts = values.map(({ name, json }) => `${name}=${json}`)
  return (
    whole(version, 1, tableLimits.epoch) &&
    ascending(values, ({ name }) => name) &&
    validText(texts.join(''), tableLimits.settingsBytes)
  )
}

/** Whether `name` is a valid uid or a prefix of one. */
export function validName(name: string): boolean {
  return name !== '' && validText(name, tableLimits.pinBytes)
}

/** Whether each field of a rule is within its bounds. */
export function validCanaryRule({ version, percent, uids, prefixes }: CanaryRule): boolean {
  const names = [...uids, ...prefixes]
  return (
    version !== '' &&
    validText(version, tableLimits.versionBytes) &&
    percent >= 0 &&
    percent <= 100 &&
    Math.round(percent * 100) / 100 === percent &&
    names.length <= tableLimits.canaryNames &&
    names.every(validName) &&
    ascending(uids, uid => uid) &&
    ascending(prefixes, prefix => prefix)
  )
}

function arbitersFault(arbiters: readonly ReplicaEntry[]): string | undefined {
  if (arbiters.length > tableLimits.arbiters) return 'too many arbiters'
  if (!ascending(arbiters, entry => entry.replicaId)) return 'arbiters are not sorted by id'
  return arbiters.every(validReplica) ? undefined : 'an arbiter entry is malformed'
}

/** Whether each field of a transfer or logic entry is within its bounds. */
export function validProcess(entry: ProcessEntry): boolean {
  return (
    validId(entry.id) &&
    validText(entry.nodeId, tableLimits.nodeIdBytes) &&
    validBootId(entry.bootId) &&
    validText(entry.address, tableLimits.addressBytes) &&
    validText(entry.version, tableLimits.versionBytes) &&
    whole(entry.weight, 0, tableLimits.processWeight)
  )
}

export function validTransfer(entry: TransferEntry): boolean {
  const { clientAddresses } = entry
  const texts = [entry.id, entry.nodeId, entry.address, entry.version, ...clientAddresses]
  return (
    validProcess(entry) &&
    clientAddresses.length <= tableLimits.clientAddresses &&
    clientAddresses.every(address => validText(address, tableLimits.addressBytes)) &&
    platformBytes.encodedLength(texts.join('')) <= tableLimits.processBytes
  )
}

/** Whether each field of an arbiter or router entry is within its bounds. */
export function validReplica(entry: ReplicaEntry): boolean {
  return (
    whole(entry.replicaId, 1, 255) &&
    validText(entry.nodeId, tableLimits.nodeIdBytes) &&
    validText(entry.address, tableLimits.addressBytes)
  )
}

function validBootId(bootId: number): boolean {
  return whole(bootId, 0, 2 ** 48 - 1)
}

function whole(value: number, least: number, most: number): boolean {
  return Number.isSafeInteger(value) && value >= least && value <= most
}

function ascending<T>(items: readonly T[], key: (item: T) => string | number): boolean {
  return items.every((item, i) => i === 0 || key(items[i - 1]!) < key(item))
}

/** The arbiters' maintenance lease expires this long after its last renewal. */
export const maintenanceLeaseMs = 30_000
