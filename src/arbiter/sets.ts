/*
 * The life cycle of a set in the routing table, as arbiter-machine.ts applies it.
 *
 * A set must not disappear while it has data that the cluster needs, so it leaves in steps:
 * - `add` creates an active set without slots, or cancels the drain of an existing one.
 * - `drain` stops new moves into the set. Its slots are then moved away (moves.ts).
 * - `clean` records that the set's routers have reported it empty.
 * - `lose` replaces the previous two steps for a set that has lost its majority permanently.
 * - `remove` deletes a clean or lost set from the table.
 *
 * Invariants:
 * - A set is removed only when it owns no slot, and no move, pin or placement names it.
 * - The last active set that is not reserved for a tenant cannot leave.
 * - The id of a removed set cannot be added again. A *note*, a row beside the table, remembers it.
 */

import { assert } from '@ringset/base'
import type { Rows } from '@ringset/raft'
import { type RowFormat, readStored, storedRow } from '@ringset/raft'
import {
  featureLevels,
  hasLevel,
  processCount,
  type ReplicaEntry,
  type RouterEntry,
  type RoutingTable,
  type SetEntry,
  sharedSets,
  tableFault,
  tableLevels,
  tableLimits,
  validReplica
} from '@ringset/routing-table'
import type { SetChange } from './arbiter-commands.ts'
import { skippedEpochs } from './recovery.ts'
import { nextRecovery } from './resumptions.ts'

/** Why a set cannot be changed. */
export type SetRefusal =
  | 'malformed'
  | 'full'
  | 'unknownSet'
  | 'unknownReplica'
  | 'usedSet'
  | 'lostSet'
  | 'lastSet'
  | 'pinnedSet'
  | 'setNotEmpty'

/**
 * What the arbiters store about a set beside the table. An active set has no note.
 * - `leaving`: it has been draining since `epoch`, and is `clean` once its routers report that it
 *   is empty.
 * - `gone`: it was removed. Its id stays reserved, because the channels of other sets and replicas
 *   on old disks still refer to it.
 */
type SetNote =
  | { readonly state: 'leaving'; readonly epoch: number; readonly clean: boolean }
  | { readonly state: 'gone' }

/** The effect of a set change. The table is the same object when it does not change. */
export interface JudgedSet {
  readonly table: RoutingTable
  /** The set's new note. Undefined keeps the stored note, and null deletes it. */
  readonly note: SetNote | null | undefined
}

type GetRow = (key: string) => Buffer | undefined

const noteRow = (setId: string): string => `${noteFormat.name}/${setId}`
const noteFormat: RowFormat = { name: 'sets', version: 1 }

/** Computes the effect of a change without storing it. @param epoch the epoch of the new table. */
export function judgeSet(
  table: RoutingTable,
  change: SetChange,
  epoch: number,
  getRow: GetRow
): JudgedSet | SetRefusal {
  const { setId, step } = change
  const set = table.sets.find(({ id }) => id === setId)
  const note = readNote(noteRow(setId), getRow)
  if (step === 'add') return added(table, change, epoch, note)
  if (set === undefined) {
    return step === 'remove' && note?.state === 'gone' ? unchanged(table) : 'unknownSet'
  }
  if (step === 'drain') return draining(table, set, epoch)
  if (step === 'lose') return lost(table, set, change, epoch)
  const clean = note?.state === 'leaving' && note.clean
  if (step === 'remove') return removed(table, set, clean)
  // Ignore a report that is based on a table from before the drain began.
  if (note?.state !== 'leaving' || change.epoch < note.epoch || clean || inUse(table, setId)) {
    return unchanged(table)
  }
  return { table, note: { ...note, clean: true } }
}

/** Applies the result of `judgeSet`. */
export function applySet(
  table: RoutingTable,
  change: SetChange,
  epoch: number,
  rows: Rows
): RoutingTable | SetRefusal {
  const judged = judgeSet(table, change, epoch, key => rows.get(key))
  if (typeof judged === 'string') return judged
  if (judged.note === null) rows.delete(noteRow(change.setId))
  else if (judged.note !== undefined) rows.put(noteRow(change.setId), writeNote(judged.note))
  return judged.table
}

/**
 * Reconciles the stored set notes with a table that did not come from the log.
 * @param former the last table that the log produced, if any.
 */
export function restoreNotes(
  former: RoutingTable | undefined,
  { sets, epoch }: RoutingTable,
  rows: Rows
): void {
  for (const { id } of former?.sets ?? []) rows.put(noteRow(id), writeNote({ state: 'gone' }))
  for (const { id, state } of sets) {
    if (state !== 'draining') rows.delete(noteRow(id))
    else rows.put(noteRow(id), writeNote({ state: 'leaving', epoch, clean: false }))
  }
}

function unchanged(table: RoutingTable): JudgedSet {
  return { table, note: undefined }
}

/**
 * Adds a set without slots. An existing set with the same routers stays unchanged, or is
 * reactivated if it was draining.
 */
function added(
  table: RoutingTable,
  { setId, zone, weight, routers }: SetChange,
  epoch: number,
  note: SetNote | undefined
): JudgedSet | SetRefusal {
  if (note?.state === 'gone') return 'usedSet'
  const known = table.sets.find(({ id }) => id === setId)
  if (known !== undefined) {
    if (known.state === 'lost') return 'usedSet'
    if (!sameReplicas(known.routers, routers)) return 'usedSet'
    if (known.state === 'active') return unchanged(table)
    return { table: withState(table, known, 'active'), note: null }
  }
  const newcomers = routers
    .map(({ replicaId, nodeId, address }): RouterEntry => {
      return { replicaId, nodeId, address, role: 'voter', bootId: 0, state: 'down' }
    })
    .sort((a, b) => a.replicaId - b.replicaId)
  const placed = newcomers.every(entry => {
    return validReplica(entry) && entry.nodeId !== '' && entry.address !== ''
  })
  if (routers.length === 0 || !placed) return 'malformed'
  const entry: SetEntry = {
    id: setId,
    zone,
    state: 'active',
    weight: weight / 100,
    transfers: [],
    logics: [],
    routers: newcomers
  }
  if (table.sets.length >= tableLimits.sets) return 'full'
  if (processCount(table.sets) + newcomers.length > tableLimits.processes) return 'full'
  const sets = [...table.sets, entry].sort((a, b) => (a.id < b.id ? -1 : 1))
  if (tableFault({ ...table, epoch, moves: [], sets }) !== undefined) return 'malformed'
  return { table: { ...withIncarnation(table, setId, epoch), sets }, note: undefined }
}

/**
 * Distinguishes a new set from an earlier set with the same id, whose note may have been lost in an
 * arbiter recovery.
 */
function withIncarnation(table: RoutingTable, setId: string, epoch: number): RoutingTable {
  if (epoch <= skippedEpochs || !hasLevel(table, featureLevels.setIncarnations)) return table
  const exists = (one: { setId: string }) => table.sets.some(({ id }) => id === one.setId)
  const resumptions = table.resumptions?.filter(exists)
  const incarnations = [...(table.incarnations?.filter(exists) ?? []), { setId, epoch }]
  return { ...table, ...(resumptions && { resumptions }), incarnations }
}

function draining(table: RoutingTable, set: SetEntry, epoch: number): JudgedSet | SetRefusal {
  if (set.state !== 'active') return unchanged(table)
  const refusal = heldBack(table, set)
  if (refusal !== undefined) return refusal
  return {
    table: withState(table, set, 'draining'),
    note: { state: 'leaving', epoch, clean: false }
  }
}

/**
 * Abandons a set that has lost its majority permanently: one of its replicas provides the remaining
 * data, and moves into the set are cancelled.
 */
function lost(
  table: RoutingTable,
  set: SetEntry,
  { routers }: SetChange,
  epoch: number
): JudgedSet | SetRefusal {
  const [asked] = routers
  if (asked === undefined || routers.length > 1) return 'malformed'
  const survivor = set.routers.find(({ replicaId }) => replicaId === asked.replicaId)
  if (set.state === 'lost') return survivor === undefined ? 'lostSet' : unchanged(table)
  if (survivor === undefined) return 'unknownReplica'
  const refusal = heldBack(table, set)
  if (refusal !== undefined) return refusal
  const entry: SetEntry = { ...set, state: 'lost', routers: [survivor] }
  const sets = table.sets.map(other => (other === set ? entry : other))
  const moves = table.moves.filter(({ to }) => to !== set.id)
  const recovery = table.level >= tableLevels['2.2.0'] && { recovery: nextRecovery(table, epoch) }
  // Delete the note, because earlier reports from the set's routers are no longer valid.
  return { table: { ...table, sets, moves, ...recovery }, note: null }
}

/** Returns the reason why a set cannot be drained or declared lost, if there is one. */
function heldBack(table: RoutingTable, set: SetEntry): SetRefusal | undefined {
  if (sharedSets(table).every(({ id }) => id === set.id)) return 'lastSet'
  return isPinned(table, set.id) ? 'pinnedSet' : undefined
}

function isPinned({ pins, placements = [] }: RoutingTable, id: string): boolean {
  return pins.some(({ setId }) => setId === id) || placements.some(({ sets }) => sets.includes(id))
}

function removed(table: RoutingTable, set: SetEntry, clean: boolean): JudgedSet | SetRefusal {
  if (isPinned(table, set.id)) return 'pinnedSet'
  // A lost set need not be clean, because it has no routers that could report that.
  const left = set.state === 'lost' || (set.state === 'draining' && clean)
  if (!left || inUse(table, set.id)) return 'setNotEmpty'
  assert(table.sets.length > 1, 'the last set is never removed')
  return {
    table: { ...table, sets: table.sets.filter(other => other !== set) },
    note: { state: 'gone' }
  }
}

function inUse({ runs, moves }: RoutingTable, setId: string): boolean {
  return runs.some(run => run.setId === setId) || moves.some(({ to }) => to === setId)
}

function withState(table: RoutingTable, set: SetEntry, state: SetEntry['state']): RoutingTable {
  return { ...table, sets: table.sets.map(other => (other === set ? { ...set, state } : other)) }
}

function sameReplicas(known: readonly RouterEntry[], asked: readonly ReplicaEntry[]): boolean {
  return asked.every(({ replicaId, nodeId }) =>
    known.some(entry => entry.replicaId === replicaId && entry.nodeId === nodeId)
  )
}

const noteStates = { leaving: 1, clean: 2, gone: 3 } as const

function writeNote(note: SetNote): Buffer {
  const row = Buffer.alloc(7)
  if (note.state === 'gone') row.writeUInt8(noteStates.gone)
  else {
    row.writeUInt8(note.clean ? noteStates.clean : noteStates.leaving)
    row.writeUIntBE(note.epoch, 1, 6)
  }
  return storedRow(noteFormat, row)
}

function readNote(key: string, getRow: GetRow): SetNote | undefined {
  const row = getRow(key)
  if (row === undefined) return undefined
  return readStored(noteFormat, key, row, (reader): SetNote => {
    const state = reader.u8()
    if (state === noteStates.gone) return { state: 'gone' }
    const clean = state === noteStates.clean
    assert(clean || state === noteStates.leaving, 'a note about a set is known', { state })
    return { state: 'leaving', epoch: reader.u48(), clean }
  })
}
