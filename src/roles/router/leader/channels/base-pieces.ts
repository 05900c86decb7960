import type { BaseCursor } from '../../../../protocol/packets/layouts.ts'
import { isGroup } from '../../../../protocol/session.ts'
import { encodeBase, hasLargeBase } from '../../state/retention/bases.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import type { SessionRef } from '../../state/sessions/timelines.ts'
import type { RouterParts } from '../admission.ts'

const firstPieceBytes = 32 * 1024
const pieceBytesMin = 4 * 1024
export const pieceBytesMax = 256 * 1024
/** A piece of twice the size still arrives before the call times out. */
const fastAnswerMs = 400

/**
 * The base for a copy that needs the messages from `from` on, or its next piece. See `encodeBase`.
 * @param limitBytes of a piece, whatever the cursor asks for.
 */
export function readBase(
  parts: RouterParts,
  row: SessionRow,
  { from, staged }: { readonly from: number; readonly staged?: BaseCursor | undefined },
  limitBytes: number
): Buffer | undefined {
  const { machine, rows } = parts
  const sizeBytes = Math.min(staged?.sizeBytes ?? firstPieceBytes, limitBytes)
  const base = encodeBase(machine, rows, row, from, { first: 0, next: 0, ...staged, sizeBytes })
  if (base !== undefined) holdExpiry(parts, row)
  return base
}

/** Makes the home of a large group postpone its expiry: see `BaseReaders`. */
export function holdExpiry(parts: RouterParts, row: SessionRow): void {
  const { env, machine, rows, replica, calls, baseReaders } = parts
  const { slot, session } = row
  if (!hasLargeBase(machine, rows, row)) return
  baseReaders.note(session)
  const home = env.table().owner(slot)
  if (home === undefined || home.setId === parts.setId || !replica.leading()) return
  const staged = { first: 0, next: 0, sizeBytes: 0 }
  const smallest = { uid: '', session, from: 1, limit: 1, copy: false, staged }
  calls.send(home.setId, 'HISTORY_READ', smallest, { slot, slotEpoch: home.slotEpoch }, () => {})
}

/** Asks for the next pieces of bases, in a size that the link to their set carries in time. */
export class PieceRequests {
  readonly #parts: RouterParts
  /** By set. */
  readonly #sizesBytes = new Map<string, number>()

  constructor(parts: RouterParts) {
    this.#parts = parts
  }

  /** Undefined unless the copy has some pieces of a base. */
  cursor(copy: SessionRef, setId: string): BaseCursor | undefined {
    if (!isGroup(copy.session)) return undefined
    const { first, next } = this.#parts.machine.groups.staged(this.#parts.rows, copy)
    return first === 0 ? undefined : { first, next, sizeBytes: this.#sizeBytes(setId) }
  }

  /** A request with a cursor has ended. */
  ended(setId: string, sentAtMs: number, hasFailed: boolean): void {
    const isFast = this.#parts.env.nowMs() - sentAtMs < fastAnswerMs
    // A refusal says nothing about the link.
    if (isFast === hasFailed) return
    const sizeBytes = this.#sizeBytes(setId) * (hasFailed ? 0.5 : 2)
    this.#sizesBytes.set(setId, Math.min(Math.max(sizeBytes, pieceBytesMin), pieceBytesMax))
  }

  #sizeBytes(setId: string): number {
    return this.#sizesBytes.get(setId) ?? firstPieceBytes
  }
}
