import { assert, RingsetError } from '@ringset/base'
import {
  ByteReader,
  ByteWriter,
  blob,
  bool,
  id48,
  list,
  oneOf,
  struct,
  text,
  u8,
  uint,
  type ValueOf,
  variant
} from '@ringset/base/encoding'
import { setMark } from '@ringset/protocol'
import { featureLevels, tableLimits } from '@ringset/routing-table'
import { apiKeyField, apiKeyLimits, leakedKeyField } from '@ringset/routing-table/access'
import { namespacesField } from '@ringset/routing-table/codec'
import { stableChanges } from '@ringset/routing-table/handlers'
import { accessCommand, suspension } from './access-commands.ts'
import { creationChange } from './creations.ts'
import { leaseChange } from './maintenance-lease.ts'
import { resumeCommand } from './resumptions.ts'
import { routingCommandField } from './routing-commands.ts'
import { settingsRevision } from './settings.ts'
import { loggedRevocations } from './table-revocations.ts'
import { zoneChange } from './zone-drains.ts'

const { idBytes, nodeIdBytes, addressBytes, versionBytes, clientAddresses } = tableLimits
const endpointBytes = 2 * idBytes

/**
 * The contents of a process's announcement. A router's `id` is `setId/replicaId`. An arbiter has
 * its number as `id`, and no set.
 */
const announcedProcess = struct({
  role: oneOf(['transfer', 'logic', 'router', 'arbiter']),
  id: text(endpointBytes),
  setId: text(idBytes),
  nodeId: text(nodeIdBytes),
  bootId: id48(),
  address: text(addressBytes),
  clientAddresses: list(text(addressBytes), clientAddresses),
  version: text(versionBytes),
  stopping: bool()
})
export type AnnouncedProcess = ValueOf<typeof announcedProcess>

/**
 * A membership change: the replica's new role in its Raft group, or `none` to remove it. Node and
 * address are used only for a new replica. An empty `setId` means the arbiter group.
 */
const placedReplica = struct({
  setId: text(idBytes),
  replicaId: u8(),
  role: oneOf(['learner', 'voter', 'none']),
  nodeId: text(nodeIdBytes),
  address: text(addressBytes)
})
export type PlacedReplica = ValueOf<typeof placedReplica>

const replicas = list(
  struct({ replicaId: u8(), nodeId: text(nodeIdBytes), address: text(addressBytes) }),
  255
)

/**
 * A change to a set; see sets.ts. The step `clean` means that its routers found the set empty at
 * table epoch `epoch`. Zone, weight (in hundredths) and the voters of its router group are used
 * only for `add`; for `lose`, `routers` is the replica with the remaining data.
 */
const setChange = struct({
  step: oneOf(['add', 'drain', 'clean', 'remove', 'lose']),
  setId: text(idBytes),
  epoch: uint(),
  zone: text(tableLimits.zoneBytes),
  weight: uint(),
  routers: replicas
})
export type SetChange = ValueOf<typeof setChange>

/**
 * Commands in the arbiters' log. A released layout never changes. A command's type byte is its
 * entry in `numbers`, or else its position among the commands not listed there, so new commands
 * must be appended.
 */
const layouts = {
  /** The complete first table, encoded, with epoch 1. Has no effect if a table exists. */
  bootstrap: struct({ table: blob(tableLimits.encodedBytes) }),
  announce: struct({ process: announcedProcess }),
  /** Marks a process down, unless it has restarted and has another boot id. */
  down: struct({ endpoint: text(endpointBytes), bootId: id48() }),
  place: struct({ router: placedReplica }),
  move: struct({ slot: uint(), to: text(idBytes) }),
  /** Ends a move. With `done` the target set owns the slot; otherwise the move is cancelled. */
  endMove: struct({ slot: uint(), epoch: uint(), done: bool() }),
  set: struct({ change: setChange }),
  routing: struct({ request: routingCommandField }),
  /** Raises the feature level. A lower level is ignored. */
  level: struct({ level: uint() }),
  /** Recovers from quorum loss, starting from the newest known table; see recovery.ts. */
  recover: struct({ table: blob(tableLimits.encodedBytes), arbiters: replicas }),
  /** Replaces the cluster-wide settings, if the revision is the next version. */
  settings: struct({ revision: settingsRevision }),
  addKey: struct({ key: apiKeyField }),
  revokeKey: struct({ hash: text(64) }),
  takeOver: struct({}),
  /** Records that another cluster has taken over; see `withReplacement`. */
  replaced: struct({ knownEpoch: uint() }),
  keyScopes: struct({ hash: text(64), scopes: list(text(64), apiKeyLimits.scopes) }),
  zone: struct({ change: zoneChange }),
  /** Records how far a set has committed its own log. Does not change the table. */
  mark: struct({ setId: text(idBytes), mark: setMark }),
  stable: struct({ changes: stableChanges }),
  /** Ends a canary release and marks its version as rejected. */
  reject: struct({
    version: text(versionBytes),
    services: list(text(idBytes), tableLimits.rejectedVersions)
  }),
  /** Like `move`, but for several slots atomically. */
  moves: struct({ slots: list(uint()), to: text(idBytes) }),
  /** Like `endMove`, for each of these moves. */
  endMoves: struct({ moves: list(struct({ slot: uint(), epoch: uint() })), done: bool() }),
  /** Like `takeOver`, but includes the leader's wall-clock time; see `withAncestorsReplaced`. */
  takeOverAt: struct({ atMs: uint() }),
  resume: struct({ request: resumeCommand }),
  access: struct({ request: accessCommand, atMs: uint() }),
  suspend: suspension,
  /** Logs the preceding command's revocations if that command succeeded. Produces no result. */
  logRevocations: struct({ logged: loggedRevocations }),
  /** Stores the records of another history, which a recovery has replayed or declined. */
  copyRevocations: struct({ logged: loggedRevocations }),
  lease: leaseChange,
  leak: leakedKeyField,
  /** Like `level`, for the step to `featureLevels.formerMembers`: see `olderNamespaces`. */
  levelWithNamespaces: struct({ level: uint(), namespaces: namespacesField }),
  creation: creationChange
}
const numbers = {
  settings: 40,
  addKey: 41,
  revokeKey: 42,
  keyScopes: 43,
  takeOver: 50,
  replaced: 51,
  zone: 68,
  mark: 72,
  stable: 80,
  moves: 81,
  endMoves: 82,
  takeOverAt: 83,
  reject: 84,
  resume: 90,
  access: 99,
  logRevocations: 100,
  copyRevocations: 101,
  suspend: 102,
  lease: 103,
  leak: 120,
  levelWithNamespaces: 130,
  creation: 121
}
export const arbiterCommand = variant(layouts, numbers)
const commands = list(arbiterCommand)
export const commandTypes = Object.keys(layouts)
export type ArbiterCommand = ValueOf<typeof commands>[number]

/** The feature level required by each command added after version 3.0.0. */
export const commandLevels: Partial<Record<ArbiterCommand['type'], number>> = {
  logRevocations: featureLevels.revocationLog,
  copyRevocations: featureLevels.revocationLog,
  suspend: featureLevels.tenantControl,
  lease: featureLevels.maintenanceLease,
  leak: featureLevels.leakedKeys,
  creation: featureLevels.creations
}

/** The feature level that a command requires, if it was added after version 3.0.0. */
export function levelOf(command: ArbiterCommand): number | undefined {
  const isSeparation = command.type === 'routing' && command.request.type === 'separateTenants'
  return isSeparation ? featureLevels.sharedTenants : commandLevels[command.type]
}

/** First byte of every entry. */
const formatVersion = 1

/** Encodes `given` as one log entry. */
export function encodeCommands(given: readonly ArbiterCommand[]): Buffer {
  const writer = new ByteWriter(1_024)
  writer.u8(formatVersion)
  commands.write(writer, [...given])
  return writer.copy()
}

/** Whether every field is within its limit. Otherwise the command would stop each replica. */
export function fitsEntry(given: readonly ArbiterCommand[]): boolean {
  try {
    decodeCommands(encodeCommands(given))
    return true
  } catch (error) {
    if (error instanceof RingsetError && error.code === 'BAD_PACKET') return false
    throw error
  }
}

/** Decodes a log entry. Throws if it is malformed. */
export function decodeCommands(data: Buffer): ArbiterCommand[] {
  const reader = new ByteReader(data)
  const version = reader.u8()
  assert(version === formatVersion, 'an arbiter entry has a known format', { version })
  const found = commands.read(reader)
  reader.end()
  return found
}
