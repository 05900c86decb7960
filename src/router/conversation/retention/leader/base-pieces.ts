import { isGroup } from '@ringset/protocol'
import type { BaseCursor } from '@ringset/protocol/packets'
import type { Term } from '#conversation/term.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { encodeBase, hasLargeBase } from '../state/bases.ts'

const firstPieceBytes = 32 * 1024
/**
 * Size of one piece of a large group's base. At the limit: no more roster rows are added to the
 * piece; pieces are smaller on a slow link.
 */
export const pieceBytesMax = 256 * 1024

/**
 * Reads the base for a copy that needs the messages from `from` on, or the next piece of that base.
 * See `encodeBase`.
 * @param limitBytes the maximum piece size, regardless of what the cursor asks for.
 */
export function readBase(
  term: Term,
  row: SessionRow,
  { from, staged }: { readonly from: number; readonly staged?: BaseCursor | undefined },
  limitBytes: number
): Buffer | undefined {
  const { machine, rows } = term
  const sizeBytes = Math.min(staged?.sizeBytes ?? firstPieceBytes, limitBytes)
  const base = encodeBase(machine, rows, row, from, { first: 0, next: 0, ...staged, sizeBytes })
  if (base !== undefined) holdExpiry(term, row)
  return base
}

/** Asks a large group's home set to postpone message expiry; see `BaseReaders`. */
export function holdExpiry(term: Term, row: SessionRow): void {
  const { env, machine, rows, replica, calls, baseReaders } = term
  const { slot, session } = row
  if (!hasLargeBase(machine, rows, row)) return
  baseReaders.note(session)
  const home = env.table().owner(slot)
  if (home === undefined || home.setId === term.setId || !replica.leading()) return
  const staged = { first: 0, next: 0, sizeBytes: 0 }
  const smallest = { uid: '', session, from: 1, limit: 1, copy: false, staged }
  calls.send(home.setId, 'HISTORY_READ', smallest, { slot, slotEpoch: home.slotEpoch }, () => {})
}

/**
 * The cursor used to ask for the next piece of a base; undefined unless the copy has some pieces.
 * The answering set chooses a size that its link can deliver in time.
 */
export function cursorOf({ machine, rows }: Term, copy: SessionRef): BaseCursor | undefined {
  if (!isGroup(copy.session)) return undefined
  const { first, next } = machine.groups.staged(rows, copy)
  return first === 0 ? undefined : { first, next, sizeBytes: pieceBytesMax }
}
