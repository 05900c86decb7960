/*
 * The replicated state machine of the arbiters: it applies log entries to the routing table.
 *
 * Every replica must derive the same table, byte for byte. So each command (arbiter-commands.ts) is
 * a deterministic function. By convention, a `with…` function returns a new table, the same object
 * if nothing changes, or a string that names the refusal. A `judge…` function also reads the rows
 * stored beside the table, and an `apply…` function writes them. The leader (arbiter.ts) uses the
 * first two kinds to refuse requests early, but only the result here counts.
 *
 * Invariants:
 * - The *epoch*, the table's version number, is assigned here. An entry that changes the table
 *   raises it by one, however many commands it has; only a recovery and a second arbiter skip
 *   epochs.
 * - An entry that leaves the table as it was creates no epoch.
 * - A replica throws rather than encode a table with a feature level that it does not know.
 * - A command that needs a damaged row fails the entry, until the replicas have marked that row
 *   (raft/damage/damage.ts). The rows beside the table are then dropped, and begin anew as after a
 *   recovery without arbiters. A damaged table refuses all commands but a recovery.
 */

import { assert } from '@ringset/base'
import { id48, list, u8 } from '@ringset/base/encoding'
import type { Rows, StateMachine } from '@ringset/raft'
import {
  asDamage,
  damagedKey,
  decodeStored,
  encodeRow,
  markedKeys,
  type RowFormat,
  readStored,
  rowContent,
  storedRow
} from '@ringset/raft'
import {
  featureLevels,
  hasLevel,
  highestLevel,
  levelFault,
  type RoutingTable,
  tableLevels,
  withAncestorsReplaced,
  withReplacement,
  withTakeover
} from '@ringset/routing-table'
import { decodeTable, encodeTable, hasSameContent } from '@ringset/routing-table/codec'
import { withRejection, withStableChanges } from '@ringset/routing-table/handlers'
import { closedForTakeover, withAccessCommand, withSuspension } from './access-commands.ts'
import { type KeyRefusal, withKey, withLeak, withoutKey, withScopes } from './api-keys.ts'
import {
  type AnnouncedProcess,
  type ArbiterCommand,
  decodeCommands,
  type PlacedReplica
} from './arbiter-commands.ts'
import { withCreation } from './creations.ts'
import { applyLease } from './maintenance-lease.ts'
import { type MoveRefusal, withMove, withMoves, withMovesFinished } from './moves.ts'
import { type AnnounceRefusal, bootIdOf, endpointOf, withAnnounced, withDown } from './processes.ts'
import { recoveredTable } from './recovery.ts'
import { arbiterGroupId, highestReplica, type PlaceRefusal, withPlaced } from './replicas.ts'
import { withResumed } from './resumptions.ts'
import { type RoutingRefusal, withRoutingCommand } from './routing-commands.ts'
import { applySet, restoreNotes, type SetRefusal } from './sets.ts'
import { applySettings, type SettingsRefusal } from './settings.ts'
import { appendRevocations } from './table-revocations.ts'
import { applyMark } from './witnessed-sets.ts'
import { withZoneChange } from './zone-drains.ts'

/**
 * The result of a command. `done` means that the table is now in the requested state, even if
 * nothing changed. `replaced` means that a newer incarnation of the process is known.
 */
export type ArbiterResult =
  | 'done'
  | 'noTable'
  | 'replaced'
  | 'damaged'
  | AnnounceRefusal
  | PlaceRefusal
  | MoveRefusal
  | SetRefusal
  | RoutingRefusal
  | SettingsRefusal
  | KeyRefusal

/** The key of the row that stores the encoded routing table. */
export const tableRow = 'table'
export const tableFormat: RowFormat = { name: tableRow, version: 1 }

/** The encoded routing table; undefined while there is none. @throws DATA_DAMAGED */
export function storedTable(getRow: GetRow): Buffer | undefined {
  const row = getRow(tableRow)
  return row && readStored(tableFormat, tableRow, row, () => rowContent(tableFormat, row))
}

/**
 * The key of the row with a process's former boot ids, newest first. They keep a delayed
 * announcement from before a restart from replacing the current one.
 */
const bootsRow = (process: AnnouncedProcess): string => `${bootsFormat.name}/${endpointOf(process)}`
const bootsFormat = { name: 'boots', version: 1, codec: list(id48()) } as const
const bootsKept = 8

/**
 * The key of the row that stores the highest replica number a group has ever used. The row is
 * absent while the group still has its initial replicas.
 */
const highestRow = (setId: string): string => `${highestFormat.name}/${setId}`
const highestFormat = { name: 'replicas', version: 1, codec: u8() } as const

/**
 * Commands triggered by process reports, which the processes resend no matter which history
 * survives.
 */
const housekeeping: readonly ArbiterCommand['type'][] = [
  'announce',
  'down',
  'mark',
  'stable',
  'lease'
]

/**
 * The number of epochs that the arbiter group skips when it grows. A lone arbiter restored from a
 * snapshot can elect itself at any later time and issue tables. The skip ensures that no node
 * prefers those tables to its current table.
 */
const epochsSkippedAtGrowth = 100_000

export type GetRow = (key: string) => Buffer | undefined

/** Applies entries to the stored routing table, and caches the decoded table. */
export class ArbiterMachine implements StateMachine {
  /** The cached table; undefined if it was not read yet, and null if none is stored. */
  #table: RoutingTable | null | undefined
  readonly #knownLevel: number

  constructor(knownLevel = highestLevel) {
    this.#knownLevel = knownLevel
  }

  /**
   * Returns the table as of the last applied entry.
   * @param getRow reads a row, and must reflect at least that entry.
   * @throws DATA_DAMAGED
   */
  table(getRow: GetRow): RoutingTable | undefined {
    if (this.#table === undefined) {
      const row = getRow(tableRow)
      const table =
        row &&
        readStored(tableFormat, tableRow, row, () => decodeTable(rowContent(tableFormat, row)))
      this.#table = table === undefined ? null : this.#checked(table)
    }
    return this.#table ?? undefined
  }

  /**
   * Returns the table, or throws if this release cannot encode its feature level exactly as other
   * replicas do. It accepts levels back to release 1.1.0, even those too old to serve, because an
   * upgraded cluster's log may begin with them.
   */
  #checked(table: RoutingTable): RoutingTable {
    if (table.level >= tableLevels['1.1.0'] && table.level <= this.#knownLevel) return table
    throw levelFault(table.level, this.#knownLevel)
  }

  isHousekeeping(data: Buffer): boolean {
    return decodeCommands(data).every(({ type }) => housekeeping.includes(type))
  }

  reset(): void {
    this.#table = undefined
  }

  apply(_index: number, data: Buffer, rows: Rows): ArbiterResult[] {
    const stored = unlessMarked(rows, () => this.table(key => rows.get(key)))
    const before = stored === 'damaged' ? undefined : stored
    let table = before
    const epoch = (before?.epoch ?? 0) + 1
    const results: ArbiterResult[] = []
    for (const command of decodeCommands(data)) {
      if (command.type === 'logRevocations') {
        if (results.at(-1) === 'done')
          unlessMarked(rows, () => appendRevocations(command.logged, rows))
        continue
      }
      // Only a recovery can replace a damaged table, with the one that the nodes hold.
      const isLost = table === undefined && stored === 'damaged' && command.type !== 'recover'
      const outcome: RoutingTable | ArbiterResult = isLost
        ? 'damaged'
        : unlessMarked(rows, () => applyCommand(table, command, rows, epoch))
      if (typeof outcome === 'string') {
        results.push(outcome)
      } else {
        // A recovery brings its own table, and input must not stop a replica.
        const leastLevel = command.type === 'recover' ? 0 : (table?.level ?? 0)
        assert(outcome.level >= leastLevel, 'the feature level never falls')
        table = this.#checked(outcome)
        results.push('done')
      }
    }
    if (table === undefined || table === before) return results
    const next = { ...table, epoch: Math.max(epoch, table.epoch) }
    const encoded = encodeTable(next)
    // Check whether the table has really changed, because the commands in one entry may cancel each
    // other out.
    const isSame =
      table.epoch === before?.epoch && hasSameContent(storedTable(key => rows.get(key))!, encoded)
    if (isSame) return results
    this.#table = next
    rows.put(tableRow, storedRow(tableFormat, encoded))
    return results
  }
}

/** Runs `work` without the marked rows on which it fails; `damaged` if that is the table. */
function unlessMarked<T>(rows: Rows, work: () => T): T | 'damaged' {
  try {
    return work()
  } catch (error) {
    const damage = asDamage(error, tableRow)
    const key = damagedKey(damage)!
    if (!markedKeys(rows).includes(key)) throw damage
    if (key === tableRow || rows.get(key) === undefined) return 'damaged'
    rows.delete(key)
    return unlessMarked(rows, work)
  }
}

/** Dry-runs an announcement. Returns the new table, the same table if unchanged, or a refusal. */
export function judgeAnnounce(
  table: RoutingTable,
  process: AnnouncedProcess,
  getRow: GetRow
): RoutingTable | 'replaced' | AnnounceRefusal {
  const next = withAnnounced(table, process)
  if (next === table || typeof next === 'string') return next
  return replacedBoots(process, getRow).includes(process.bootId) ? 'replaced' : next
}

function applyCommand(
  table: RoutingTable | undefined,
  command: Exclude<ArbiterCommand, { type: 'logRevocations' }>,
  rows: Rows,
  epoch: number
): RoutingTable | ArbiterResult {
  if (command.type === 'bootstrap') {
    if (table !== undefined) return table
    const first = decodeTable(command.table)
    assert(first.epoch === 1, 'the first table has epoch 1', { epoch: first.epoch })
    return first
  }
  if (command.type === 'recover') return applyRecovery(table, command, rows)
  if (table === undefined) return 'noTable'
  if (command.type === 'down') return withDown(table, command.endpoint, command.bootId)
  if (command.type === 'place') return applyPlace(table, command.router, rows)
  if (command.type === 'set') return applySet(table, command.change, epoch, rows)
  if (command.type === 'move') return withMove(table, command.slot, command.to, epoch)
  if (command.type === 'endMove') return withMovesFinished(table, [command], command.done, epoch)
  if (command.type === 'moves') return withMoves(table, command.slots, command.to, epoch)
  if (command.type === 'endMoves')
    return withMovesFinished(table, command.moves, command.done, epoch)
  if (command.type === 'routing') return withRoutingCommand(table, command.request, epoch)
  if (command.type === 'settings') return applySettings(table, command.revision, rows)
  if (command.type === 'addKey') return withKey(table, command.key)
  if (command.type === 'revokeKey') return withoutKey(table, command.hash)
  if (command.type === 'leak') return withLeak(table, command)
  if (command.type === 'creation') return withCreation(table, command)
  if (command.type === 'keyScopes') return withScopes(table, command)
  if (command.type === 'zone') return withZoneChange(table, command.change)
  if (command.type === 'stable') return withStableChanges(table, command.changes)
  if (command.type === 'reject') return withRejection(table, command)
  if (command.type === 'takeOver') return withTakeover(table, epoch)
  if (command.type === 'takeOverAt') {
    return withAncestorsReplaced(withTakeover(closedForTakeover(table, epoch), epoch), command.atMs)
  }
  if (command.type === 'replaced') return withReplacement(table, command.knownEpoch)
  if (command.type === 'resume') return withResumed(table, command.request, epoch)
  if (command.type === 'access') return withAccessCommand(table, command, epoch)
  if (command.type === 'suspend') return withSuspension(table, command)
  if (command.type === 'mark') {
    applyMark(table, command.setId, command.mark, rows)
    return table
  }
  if (command.type === 'copyRevocations') {
    appendRevocations(command.logged, rows)
    return table
  }
  if (command.type === 'lease') {
    applyLease(command, rows)
    return table
  }
  if (command.type === 'level') {
    return command.level > table.level ? { ...table, level: command.level } : table
  }
  if (command.type === 'levelWithNamespaces') {
    const { level, namespaces: olderNamespaces } = command
    return level > table.level ? { ...table, level, olderNamespaces } : table
  }
  const { process } = command
  const next = judgeAnnounce(table, process, key => rows.get(key))
  if (typeof next !== 'string' && next !== table) rememberBoot(table, process, rows)
  return next
}

/** Dry-runs a replica placement. The result is the same as for `judgeAnnounce`. */
export function judgePlace(
  table: RoutingTable,
  router: PlacedReplica,
  getRow: GetRow
): RoutingTable | PlaceRefusal {
  return withPlaced(table, router, highestEver(router.setId, getRow))
}

function highestEver(setId: string, getRow: GetRow): number {
  const row = getRow(highestRow(setId))
  return row === undefined ? 0 : decodeStored(highestFormat, highestRow(setId), row)
}

/**
 * Adds, changes or removes a replica, and records the group's highest replica number, so that no
 * number is reused after its replica has left the table.
 */
function applyPlace(
  table: RoutingTable,
  router: PlacedReplica,
  rows: Rows
): RoutingTable | PlaceRefusal {
  const next = judgePlace(table, router, key => rows.get(key))
  if (typeof next === 'string' || next === table) return next
  rememberHighest([table, next], router.setId, rows)
  const grows = table.arbiters.length === 1 && next.arbiters.length > 1
  const skips = grows && hasLevel(table, featureLevels.housekeeping)
  return skips ? { ...next, epoch: next.epoch + epochsSkippedAtGrowth } : next
}

function rememberHighest(tables: readonly RoutingTable[], setId: string, rows: Rows): void {
  const known = highestEver(setId, key => rows.get(key))
  const highest = Math.max(...tables.map(table => highestReplica(table, setId)))
  if (highest > known) rows.put(highestRow(setId), encodeRow(highestFormat, highest))
}

function applyRecovery(
  stored: RoutingTable | undefined,
  { table, arbiters }: Extract<ArbiterCommand, { type: 'recover' }>,
  rows: Rows
): RoutingTable {
  const given = decodeTable(table)
  const newest = stored !== undefined && stored.epoch > given.epoch ? stored : given
  const next = recoveredTable(newest, arbiters)
  restoreNotes(stored, next, rows)
  const tables = [stored ?? given, given, next]
  for (const { id } of next.sets) rememberHighest(tables, id, rows)
  rememberHighest(tables, arbiterGroupId, rows)
  return next
}

function rememberBoot(table: RoutingTable, process: AnnouncedProcess, rows: Rows): void {
  const bootId = bootIdOf(table, process)
  if (bootId === 0 || bootId === process.bootId) return
  const boots = [bootId, ...replacedBoots(process, key => rows.get(key))].slice(0, bootsKept)
  rows.put(bootsRow(process), encodeRow(bootsFormat, boots))
}

function replacedBoots(process: AnnouncedProcess, getRow: GetRow): number[] {
  const row = getRow(bootsRow(process))
  return row === undefined ? [] : decodeStored(bootsFormat, bootsRow(process), row)
}
