import { bool, list, struct, u16, uint } from '@ringset/base/encoding'
import { parseSession } from '@ringset/protocol'
import { session } from '@ringset/protocol/packets'
import { slotOfKey } from '@ringset/routing-table'
import type { KernelState } from '../kernel-state.ts'
import { command } from '../kernel-state.ts'
import type { RowReader } from '../rows/row-table.ts'

/** The commands that make split slots independent of their parents: see `Divisions`. */
export const divisionCommands = {
  /**
   * Corrects which slots of a family need which groups. It has no effect if the division has
   * changed since the leader began to read the slots, at `changedIndex`. `isLast` marks the final
   * batch of corrections.
   */
  divideGroups: command({
    number: 230,
    isHousekeeping: false,
    layout: struct({
      original: u16(),
      changedIndex: uint(),
      needs: list(struct({ slot: u16(), session, isNeeded: bool() })),
      isLast: bool()
    }),
    apply({ copies, divisions, sessions }, { original, changedIndex, needs, isLast }, entry) {
      const { rows, space } = entry
      const division = divisions.of(rows, original)
      const isCurrent = division.changedIndex === changedIndex && !division.hasGroups
      if (division.parts.length === 0 || !isCurrent) return { done: false }
      for (const { slot, session, isNeeded } of needs) {
        const row = sessions.get(rows, slotOfKey(parseSession(session).routingKey, space), session)
        if (isNeeded) copies.addSlot(rows, row, slot)
        else copies.removeSlot(rows, row, slot)
      }
      divisions.change(rows, original, { changedIndex, hasGroups: isLast })
      return { done: true }
    }
  }),

  /** Ends a division for which `mayEndDivision` holds. Its slots can then move. */
  endDivision: command({
    number: 231,
    isHousekeeping: false,
    layout: struct({ original: u16() }),
    apply: (state, { original }, { rows }) => ({ done: endDivision(state, rows, original) })
  }),

  /** Applies `divideGroups` without corrections, and `endDivision`, to each of these families. */
  endDivisions: command({
    number: 243,
    isHousekeeping: false,
    layout: struct({ families: list(struct({ original: u16(), changedIndex: uint() })) }),
    apply(state, { families }, { rows }) {
      for (const { original, changedIndex } of families) {
        const division = state.divisions.of(rows, original)
        if (division.parts.length === 0 || division.changedIndex !== changedIndex) continue
        state.divisions.change(rows, original, { hasGroups: true })
        endDivision(state, rows, original)
      }
      return { done: true }
    }
  })
}

function endDivision(state: KernelState, rows: RowReader, original: number): boolean {
  const { divisions, rules } = state
  if (!mayEndDivision(state, rows, original)) return false
  for (const { slot } of divisions.of(rows, original).parts) {
    rules.moves.divided(rows, divisions.sourceOf(rows, slot), slot)
  }
  divisions.change(rows, original, { parts: [] })
  return true
}

/**
 * Whether the groups are divided, and all sinks have the events from before the split. An event has
 * no body, so it must be exported while its message is in the same set.
 */
export function mayEndDivision(
  { divisions, rules }: KernelState,
  rows: RowReader,
  original: number
): boolean {
  const { parts, hasGroups } = divisions.of(rows, original)
  return (
    hasGroups &&
    parts.every(({ parent, position }) => rules.moves.isExported(rows, parent, position))
  )
}
