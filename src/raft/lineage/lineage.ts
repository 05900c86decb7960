/*
 * Raft assumes that a disk never forgets. If a majority of replicas starts from older copies of
 * their disks, the group reuses the same terms and indexes for different entries, and log matching
 * mistakes two different histories for one.
 *
 * So each leader begins a *branch* of the log, by putting a random id into the first entry of its
 * term. The list of its branches is the *lineage* of a log. Two lineages show exactly where their
 * logs diverge, even after both logs were compacted. PostgreSQL's timeline history is the model for
 * this.
 *
 * This file compares lineages, and `LineageGuard` acts on the result. docs/internals/lineage.md
 * describes the whole design.
 */
import { added, id48, list, optional, struct, uint, type ValueOf } from '@ringset/base/encoding'

/** The number of applied branches that a log remembers. It is part of the storage format. */
export const branchesKept = 256

/**
 * The minimum number of indexes that a refounding skips. No unreachable copy can be this far ahead.
 */
const skippedIndexes = 1_000_000_000

/** The branches of a log, oldest first. Each ends where the next one begins. */
export const branchList = list(struct({ id: id48(), term: uint(), firstIndex: uint() }))

/**
 * What one replica tells another about its log.
 * - `commit`: the replica knows that the entries up to this index are committed.
 * - `refoundedAt`: the index at which an operator last refounded the group; 0 if none has.
 * - `lastChangeIndex`: all later entries are elections and housekeeping. Version 3.0.0 omits it.
 */
export const lineageField = struct({
  branches: branchList,
  commit: uint(),
  lastIndex: uint(),
  refoundedAt: uint(),
  lastChangeIndex: added(optional(uint()), undefined)
})
export type LogLineage = ValueOf<typeof lineageField>

/**
 * How another log is related to this one.
 * - `compatible`: one of them has all committed entries of the other. Raft handles the rest.
 * - `diverged`: they belong to two histories. An operator must choose, unless one `isIdle`.
 * - `abandoned`: the other log lacks a refounding that this one has.
 * - `supersedes`: the other log has a refounding that this one lacks.
 */
export type Relation = 'compatible' | 'diverged' | 'abandoned' | 'supersedes'

/** Compares two logs. Unless a majority has been rolled back, they are never `diverged`. */
export function relationOf(own: LogLineage, other: LogLineage): Relation {
  if (other.refoundedAt < own.refoundedAt) return 'abandoned'
  if (other.refoundedAt > own.refoundedAt) return 'supersedes'
  const common = commonIndex(own, other)
  if (own.commit > common && other.commit > common) return 'diverged'
  // Two different branches in the same term count as diverged even if they are uncommitted, because
  // log matching cannot tell them apart.
  const idsByTerm = new Map(own.branches.map(({ term, id }) => [term, id]))
  const reusesTerm = other.branches.some(({ term, id }) => (idsByTerm.get(term) ?? id) !== id)
  return reusesTerm ? 'diverged' : 'compatible'
}

/**
 * The last index up to which two logs have the same entries. Entries that precede the remembered
 * branches cannot be compared, and count as equal.
 */
export function commonIndex(a: LogLineage, b: LogLineage): number {
  return Math.max(forkOf(a, b).index, forgottenTo(a), forgottenTo(b))
}

/**
 * Whether `log` has recorded only elections and housekeeping since it forked from `other`, so that
 * `other` contains every change that a user or an operator has made in it. False if that cannot be
 * proved.
 */
export function isIdle(log: LogLineage, other: LogLineage): boolean {
  const { index, isExact } = forkOf(log, other)
  return isExact && log.lastChangeIndex !== undefined && log.lastChangeIndex <= index
}

/** Returns the last shared index in the newest branch that both logs remember, if any. */
function forkOf(a: LogLineage, b: LogLineage): { index: number; isExact: boolean } {
  const positionsInB = new Map(b.branches.map(({ id }, at) => [id, at]))
  const inA = a.branches.findLastIndex(({ id }) => positionsInB.has(id))
  const inB = inA < 0 ? -1 : positionsInB.get(a.branches[inA]!.id)!
  return { index: Math.min(endOf(a, inA), endOf(b, inB)), isExact: inA >= 0 }
}

/** The last index of the branch at a position; for −1, the index before the first branch. */
function endOf({ branches, lastIndex }: LogLineage, at: number): number {
  const next = branches[at + 1]
  return next === undefined ? lastIndex : next.firstIndex - 1
}

function forgottenTo(lineage: LogLineage): number {
  return lineage.branches.length < branchesKept ? 0 : endOf(lineage, -1)
}

/**
 * The index at which a refounded group continues. All copies of its earlier histories are then
 * simply behind, and a snapshot replaces them.
 * @param knownIndex the highest index that any copy is known to have reached.
 */
export function refoundingIndex(knownIndex: number): number {
  return (Math.floor(knownIndex / skippedIndexes) + 2) * skippedIndexes
}
