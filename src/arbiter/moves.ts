/*
 * The arbiters' part of moving a slot, a share of the users and their data, to another set.
 *
 * The routers copy the data (docs/internals/slot-moves.md), but two sets cannot decide alone who
 * owns the slot if one of them fails halfway. The arbiters' log decides. A move begins as an entry
 * in `table.moves`. It ends either as done, after the target has reported that it has the data, or
 * as cancelled. Whichever outcome is logged first wins.
 *
 * Invariants:
 * - A slot has at most one move, and keeps its owner until that move is done.
 * - A move is identified by its slot and the epoch at which it began, so a late report cannot end a
 *   later move of the same slot.
 * - No move may violate a pin or a tenant's placement, or target a draining or lost set.
 */

import {
  assignRuns,
  movesMax,
  ownersOf,
  pinnedSlots,
  placementAgainst,
  type RoutingTable,
  type SlotMove,
  slotTotal
} from '@ringset/routing-table'

/** Why a slot cannot move. */
export type MoveRefusal =
  'drainingSet' | 'lostSet' | 'unknownSet' | 'unknownSlot' | 'pinned' | 'moving' | 'full'

/**
 * Starts moving a slot to another set. Returns the same object when the slot is already moving
 * there, or already belongs to that set.
 * @param epoch the epoch of the new table; it identifies the move.
 */
export function withMove(
  table: RoutingTable,
  slot: number,
  to: string,
  epoch: number
): RoutingTable | MoveRefusal {
  return withMoves(table, [slot], to, epoch)
}

/** Like `withMove`, but for several slots atomically. */
export function withMoves(
  table: RoutingTable,
  slots: readonly number[],
  to: string,
  epoch: number
): RoutingTable | MoveRefusal {
  const target = table.sets.find(set => set.id === to)
  if (target === undefined) return 'unknownSet'
  const pinned = pinnedSlots(table)
  const owners = ownersOf(table.runs)
  const moving = movesBySlot(table)
  const begun: SlotMove[] = []
  for (const slot of new Set(slots)) {
    if (slot >= slotTotal(table)) return 'unknownSlot'
    const isPinnedElsewhere = pinned.has(slot) && pinned.get(slot) !== to
    if (isPinnedElsewhere || placementAgainst(table, slot, to)) return 'pinned'
    const move = moving.get(slot)
    if (move !== undefined && move.to !== to) return 'moving'
    if (move !== undefined || owners[slot] === to) continue
    if (target.state === 'draining') return 'drainingSet'
    if (target.state === 'lost') return 'lostSet'
    begun.push({ slot, to, epoch })
  }
  if (begun.length === 0) return table
  if (table.moves.length + begun.length > movesMax(table)) return 'full'
  return { ...table, moves: [...table.moves, ...begun].sort((a, b) => a.slot - b.slot) }
}

/** The fields that identify a move. */
export type MoveId = Pick<SlotMove, 'slot' | 'epoch'>

/**
 * Completes or cancels moves. With `done` their slots belong to the target sets from `nextEpoch`
 * on; otherwise they keep their owners. Moves that have already finished are skipped, and the same
 * table is returned if none remain.
 */
export function withMovesFinished(
  table: RoutingTable,
  ids: readonly MoveId[],
  done: boolean,
  nextEpoch: number
): RoutingTable {
  const ended = new Map(listedMoves(table, ids).map(({ slot, to }) => [slot, to]))
  if (ended.size === 0) return table
  const moves = table.moves.filter(({ slot }) => !ended.has(slot))
  if (!done) return { ...table, moves }
  return { ...table, moves, runs: assignRuns(table.runs, ended, nextEpoch) }
}

/** Returns the moves among `ids` that are still in progress. */
export function listedMoves(table: RoutingTable, ids: readonly MoveId[]): SlotMove[] {
  const moving = movesBySlot(table)
  return ids.flatMap(({ slot, epoch }) => {
    const move = moving.get(slot)
    return move?.epoch === epoch ? move : []
  })
}

export function moveOf(table: RoutingTable, slot: number): SlotMove | undefined {
  return table.moves.find(move => move.slot === slot)
}

function movesBySlot({ moves }: RoutingTable): Map<number, SlotMove> {
  return new Map(moves.map(move => [move.slot, move]))
}
