import { getOrInsert } from '@ringset/base/collections'
import {
  bytesOf,
  type MoveProgress,
  type MoveReport,
  type PlannedMove,
  slotsText,
  usualMs
} from '@ringset/operations/operators'
import { bytesText, clean, tableLines } from '@ringset/operations/terminal'

export const nothingToMove = 'nothing to move: every slot is in its target set'

/** Captures the ranges that fit into a line. */
const longList = /^(?=.{60})(.{1,36}),.*/

/** The planned moves as text. */
export function planLines(plan: readonly PlannedMove[]): string[] {
  if (plan.length === 0) return [nothingToMove]
  const ways = new Map<string, PlannedMove[]>()
  for (const move of plan) {
    const way = `${move.from} ${move.to}`
    getOrInsert(ways, way, () => []).push(move)
  }
  const rows = [...ways.values()].map(moves => [
    moves[0]!.from,
    moves[0]!.to,
    moves.length,
    slotsText(moves.map(({ slot }) => slot)).replace(longList, '$1,... (all with --json)')
  ])
  const lines = tableLines(['from', 'to', 'slots', 'which'], rows)
  if (plan.some(({ sizeBytes }) => sizeBytes === undefined)) return lines
  return [
    ...lines,
    `these slots hold about ${bytesText(bytesOf(plan))}, with their users' copies of conversations; moving them takes roughly ${timeText(usualMs(plan))}`
  ]
}

/** The end of a sentence about finished moves. Empty if their pause is not known. */
export function pauseText({ longestPauseMs }: Pick<MoveReport, 'longestPauseMs'>): string {
  return longestPauseMs === undefined ? '' : `, each sealed for at most ${longestPauseMs} ms`
}

/** The progress of moves, and the reasons why they wait. */
export function progressText(progress: MoveProgress): string {
  const { moved, aborted, total, movedBytes, totalBytes, remainingMs, waits } = progress
  const bytes = totalBytes === 0 ? '' : `, ${bytesText(movedBytes)} of ${bytesText(totalBytes)}`
  const left = remainingMs ? `, about ${timeText(remainingMs)} left` : ''
  const stay = aborted === 0 ? '' : `, ${aborted} aborted`
  const why = waits.length === 0 ? '' : `; ${clean(waits.join(', '))}`
  return `${moved} of ${total} slots moved${stay}${bytes}${left}${why}`
}

/** An estimated duration, rounded up. */
function timeText(ms: number): string {
  if (ms <= 90_000) return `${Math.ceil(ms / 1_000)} s`
  return ms <= 90 * 60_000 ? `${Math.ceil(ms / 60_000)} min` : `${(ms / 3_600_000).toFixed(1)} h`
}
