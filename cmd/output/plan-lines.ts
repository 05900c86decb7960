import { slotsText } from '@ringset/operations/operators/slot-list.ts'
import type { MoveProgress, PlannedMove } from '@ringset/operations/operators/slot-operator.ts'
import { clean, tableLines } from './terminal.ts'

export const nothingToMove = 'nothing to move: every slot is in its target set'

/** Captures the ranges that fit into a line. */
const longList = /^(?=.{60})(.{1,36}),.*/

/** The planned moves as text. */
export function planLines(plan: readonly PlannedMove[]): string[] {
  if (plan.length === 0) return [nothingToMove]
  const ways = new Map<string, PlannedMove[]>()
  for (const move of plan) {
    const way = `${move.from} ${move.to}`
    ways.set(way, [...(ways.get(way) ?? []), move])
  }
  const rows = [...ways.values()].map(moves => [
    moves[0]!.from,
    moves[0]!.to,
    moves.length,
    slotsText(moves.map(({ slot }) => slot)).replace(longList, '$1,... (all with --json)')
  ])
  return tableLines(['from', 'to', 'slots', 'which'], rows)
}

/** The progress of moves, and the reasons why they wait. */
export function progressText({ moved, aborted, total, waits }: MoveProgress): string {
  const stay = aborted === 0 ? '' : `, ${aborted} aborted`
  const why = waits.length === 0 ? '' : `; ${clean(waits.join(', '))}`
  return `${moved} of ${total} slots moved${stay}${why}`
}
