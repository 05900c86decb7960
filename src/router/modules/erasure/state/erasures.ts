import { list, struct, u16, uint, type ValueOf } from '@ringset/base/encoding'
import { uid } from '@ringset/protocol/packets'
import { decodeRow } from '@ringset/raft'
import type { Ownership } from '#kernel/state/ownership.ts'
import type { SlotRowName } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { UserRef } from '#kernel/state/sessions/sessions.ts'
import type { JournalState } from '#modules/journal/state/journal.ts'
import type { RoomState } from '#modules/rooms/state/rooms.ts'

/** The maximum number of unfinished erasures per slot. */
export const erasuresPerSlot = 100

/**
 * An unfinished erasure.
 *
 * - `beginsAtMs`: a wall-clock time. It also distinguishes the erasures of one user.
 * - `position`: the number of the user's sessions that are done.
 */
const erasure = struct({ uid, beginsAtMs: uint(), position: uint() })
export type Erasure = ValueOf<typeof erasure>

const erasureList = list(erasure)
/** The slots that a finished erasure has not reached yet, because their set was down. */
const postponed = struct({ uid, slots: list(u16()) })
type Postponed = ValueOf<typeof postponed>
const postponedList = list(postponed)

const running = {
  name: 'erasures',
  version: 1,
  holds: 'internal',
  grantsAccess: true,
  codec: erasureList
} as const
const finished = {
  name: 'erased-user',
  version: 1,
  holds: 'numbers',
  grantsAccess: true,
  codec: struct({ atMs: uint() })
} as const

/**
 * Returns the erased users recorded in a stored row of any kind, each with the erasure's end time.
 */
export function erasuresIn({ kind, id }: SlotRowName, row: Buffer) {
  if (kind === finished.name) return [{ uid: id, untilMs: decodeRow(finished, row).atMs }]
  const unfinished = kind === running.name ? decodeRow(running, row) : []
  return unfinished.map(({ uid }) => ({ uid, untilMs: Number.POSITIVE_INFINITY }))
}

/** Tracks unfinished erasures, and when each erased user's last erasure finished. */
export class Erasures {
  readonly #running: SlotTable<Row & { erasures: Erasure[] }>
  readonly #postponed: SlotTable<Row & { users: Postponed[] }>
  readonly #finished: SlotTable<Row & { atMs: number }>
  readonly #ownership: Ownership

  constructor(catalog: RowCatalog, ownership: Ownership) {
    this.#ownership = ownership
    this.#running = new SlotTable<Row & { erasures: Erasure[] }>(catalog, {
      ...running,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      extraBytes: row => 150 * row.erasures.length,
      blank: key => ({ key, dirty: false, erasures: [] }),
      read: (row, reader) => Object.assign(row, { erasures: erasureList.read(reader) }),
      write: ({ erasures }, writer) => erasures.length > 0 && erasureList.write(writer, erasures)
    })
    this.#postponed = new SlotTable<Row & { users: Postponed[] }>(catalog, {
      name: 'postponed-erasures',
      version: 1,
      holds: 'internal',
      grantsAccess: false,
      move: 'copied',
      of: 'slot',
      inheritedId: String,
      extraBytes: row => row.users.reduce((sum, { slots }) => sum + 150 + 8 * slots.length, 0),
      blank: key => ({ key, dirty: false, users: [] }),
      read: (row, reader) => Object.assign(row, { users: postponedList.read(reader) }),
      write: ({ users }, writer) => users.length > 0 && postponedList.write(writer, users)
    })
    this.#finished = new SlotTable<Row & { atMs: number }>(catalog, {
      ...finished,
      move: 'copied',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, atMs: 0 }),
      ...storedAs(finished.codec)
    })
  }

  ofSlot(rows: RowReader, slot: number): readonly Erasure[] {
    return this.#own(rows, slot, this.#running.peek(rows, slot, `${slot}`).erasures)
  }

  of(rows: RowReader, { slot, uid }: UserRef): Erasure | undefined {
    return this.ofSlot(rows, slot).find(erasure => erasure.uid === uid)
  }

  postponedIn(rows: RowReader, slot: number): readonly Postponed[] {
    return this.#own(rows, slot, this.#postponed.peek(rows, slot, `${slot}`).users)
  }

  isPostponed(rows: RowReader, { slot, uid }: UserRef): boolean {
    return this.postponedIn(rows, slot).some(erasure => erasure.uid === uid)
  }

  /**
   * Stores the slots whose rooms are still to be examined for a user. An empty list means that all
   * are done.
   */
  postpone(rows: RowReader, { slot, uid }: UserRef, slots: number[]): void {
    const row = this.#postponed.ofSlot(rows, slot, `${slot}`)
    row.users = this.#own(rows, slot, row.users).filter(user => user.uid !== uid)
    if (slots.length > 0) row.users.push({ uid, slots })
    this.#postponed.touch(row)
  }

  /** When the user's last erasure finished; 0 if none has. */
  finishedAtMs(rows: RowReader, { slot, uid }: UserRef): number {
    return this.#finished.peek(rows, slot, uid).atMs
  }

  put(rows: RowReader, slot: number, erasure: Erasure): void {
    this.#replace(rows, { slot, uid: erasure.uid }, [erasure])
  }

  finish(rows: RowReader, user: UserRef, atMs: number): void {
    this.#replace(rows, user, [])
    this.#finished.touch(Object.assign(this.#finished.ofSlot(rows, user.slot, user.uid), { atMs }))
  }

  #replace(rows: RowReader, { slot, uid }: UserRef, added: readonly Erasure[]): void {
    const row = this.#running.ofSlot(rows, slot, `${slot}`)
    row.erasures = [...this.ofSlot(rows, slot).filter(erasure => erasure.uid !== uid), ...added]
    this.#running.touch(row)
  }

  /** Filters a list to the slot's own users. After a split, both slots store the whole list. */
  #own<T extends { uid: string }>(rows: RowReader, slot: number, all: readonly T[]): T[] {
    return all.filter(({ uid }) => this.#ownership.holds(rows, slot, uid))
  }
}

/** An erasure also deletes the user's messages in rooms, and adds an event to the journal. */
export type ErasureState = RoomState & JournalState & { readonly erasures: Erasures }
