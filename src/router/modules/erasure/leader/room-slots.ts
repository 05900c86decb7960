import type { PayloadOf } from '@ringset/protocol/packets'
import type { RowRange } from '@ringset/raft'
import { readPage } from '#kernel/leader/steps.ts'
import type { Steps } from '#kernel/leader/tasks.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { keepingRoomRows } from '#modules/rooms/state/rooms.ts'
import type { ErasureTerm } from './erasure-term.ts'

type Scanned = NonNullable<PayloadOf<'USER_ROOMS_OK'>['scanned']>

/** The unknown slots that one request looks into, so that it is answered soon. */
const looksMax = 256

/** The rows of a slot's rooms that keep messages, after the room `after`. */
export function roomsRange(slot: number, after: string, maxBytes: number): RowRange {
  const prefix = slotRowKey(slot, keepingRoomRows, '')
  // `0` is the character after `/`, so the range covers all keys with the prefix.
  return { after: prefix + after, before: `${prefix.slice(0, -1)}0`, maxBytes }
}

/**
 * Knows which slots have no room that keeps messages. No index leads from a user to rooms, so each
 * erasure and export visits the other slots. A leader looks into each slot once.
 */
export class RoomSlots {
  readonly #term: ErasureTerm
  /** Slot → `Rooms.startsIn` before the slot was found to have no room, or -1 if it had one. */
  #found = new Map<number, number>()
  #ownershipChanges = -1
  /** The requests that wait while slots are looked into. */
  readonly #waiting: (() => void)[] = []

  constructor(term: ErasureTerm) {
    this.#term = term
  }

  /**
   * Tells about this set's next slots, for `EmptySlots`. The caller must have confirmed its
   * leadership. The result is empty if a slot has moved meanwhile.
   */
  ahead(after: number, done: (scanned: Scanned) => void): void {
    const { machine, rows, tasks } = this.#term
    const { changes } = machine.ownership
    if (changes !== this.#ownershipChanges) this.#found = new Map()
    this.#ownershipChanges = changes
    const found = this.#found
    const end = after + machine.ownership.space(rows).slotCount
    const slots = machine.ownership.slotsIn(rows, 'owned').filter(at => at > after && at < end)
    const answer = (): void => {
      const isCurrent = found === this.#found && changes === machine.ownership.changes
      const known = isCurrent ? slots.filter(slot => found.has(slot)) : []
      done(known.map(slot => ({ slot, isEmpty: found.get(slot) === machine.rooms.startsIn(slot) })))
    }
    const unknown = slots.filter(slot => !found.has(slot)).slice(0, looksMax)
    if (unknown.length === 0) answer()
    else if (this.#waiting.push(answer) === 1) tasks.start(this.#look(unknown, found))
  }

  *#look(slots: readonly number[], found: Map<number, number>): Steps {
    try {
      for (const slot of slots) {
        const starts = this.#term.machine.rooms.startsIn(slot)
        const { rows } = yield* readPage(this.#term, roomsRange(slot, '', 1))
        found.set(slot, rows.length === 0 ? starts : -1)
      }
    } finally {
      for (const answer of this.#waiting.splice(0)) answer()
    }
  }
}
