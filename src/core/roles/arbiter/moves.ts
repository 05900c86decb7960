import { pinnedSlots } from '#protocol/table/pins.ts'
import { assignRuns, ownersOf } from '#protocol/table/runs.ts'
import { slotTotal } from '#protocol/table/slot-of.ts'
import type { RoutingTable, SlotMove } from '#protocol/table/table.ts'
import { tableLimits } from '#protocol/table/table-rules.ts'
import { placementAgainst } from '#protocol/table/tenants/placements.ts'

/** Why a slot cannot move. */
export type MoveRefusal =
  | 'drainingSet'
  | 'lostSet'
  | 'unknownSet'
  | 'unknownSlot'
  | 'pinned'
  | 'moving'
  | 'full'

/**
 * The table with a slot in a move to another set. Returns the same object when the slot is already
 * moving there, or already belongs to that set.
 * @param epoch of the new table; it identifies the move.
 */
export function withMove(
  table: RoutingTable,
  slot: number,
  to: string,
  epoch: number
): RoutingTable | MoveRefusal {
  return withMoves(table, [slot], to, epoch)
}

/** Like `withMove`, for several slots: all of them, or none. */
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
  const begun: SlotMove[] = []
  for (const slot of slots) {
    if (slot >= slotTotal(table)) return 'unknownSlot'
    if ((pinned.get(slot) ?? to) !== to || placementAgainst(table, slot, to)) return 'pinned'
    const move = moveOf(table, slot)
    if (move !== undefined && move.to !== to) return 'moving'
    if (move !== undefined || owners[slot] === to) continue
    if (target.state === 'draining') return 'drainingSet'
    if (target.state === 'lost') return 'lostSet'
    begun.push({ slot, to, epoch })
  }
  if (begun.length === 0) return table
  if (table.moves.length + begun.length > tableLimits.moves) return 'full'
  return { ...table, moves: [...table.moves, ...begun].sort((a, b) => a.slot - b.slot) }
}

/**
 * The table after the end of a move. With `done` the slot belongs to its new set from this epoch
 * on; this is the only way in which ownership changes. Otherwise it stays. Returns the same object
 * when that move is over already.
 */
export function withMoveEnded(
  table: RoutingTable,
  { slot, epoch }: Pick<SlotMove, 'slot' | 'epoch'>,
  done: boolean,
  nextEpoch: number
): RoutingTable {
  const move = moveOf(table, slot)
  if (move === undefined || move.epoch !== epoch) return table
  const moves = table.moves.filter(other => other !== move)
  if (!done) return { ...table, moves }
  return { ...table, moves, runs: assignRuns(table.runs, new Map([[slot, move.to]]), nextEpoch) }
}

export function moveOf(table: RoutingTable, slot: number): SlotMove | undefined {
  return table.moves.find(move => move.slot === slot)
}
