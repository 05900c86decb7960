import { list, struct, uint, type ValueOf } from '@ringset/base/encoding'
import type { RetentionPolicy } from '@ringset/protocol/packets'
import { type ErasedRun, erasedRuns } from '#conversation/messages/state/erased-runs.ts'
import type { Row, RowCatalog } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'

/** Maximum timers with pending messages per session. */
export const timersMax = 64

/** A timer covers the messages that were sent under one conversation policy. */
const timer = struct({
  maxAgeMs: uint(),
  maxCount: uint(),
  first: uint(),
  /** The last message, and its ordinal. Both are 0 while the policy is in force. */
  last: uint(),
  lastOrdinal: uint(),
  /** The oldest message that was not examined yet, and the number of content messages before it. */
  next: uint(),
  ordinal: uint(),
  /**
   * The `emptyFrom` field of the next `disappearance`: the msgid after the last event or break that
   * was examined.
   */
  emptyFrom: uint()
})
export type Timer = ValueOf<typeof timer>
const timerList = list(timer)

/**
 * Creates a timer for the messages starting at `first`.
 * @param ordinal the number of content messages before `first`.
 */
export function newTimer(
  { maxAgeMs, maxCount }: RetentionPolicy,
  first: number,
  ordinal: number
): Timer {
  return {
    maxAgeMs,
    maxCount,
    first,
    last: 0,
    lastOrdinal: 0,
    next: first,
    ordinal,
    emptyFrom: first
  }
}

/** Whether this timer still has content messages to expire. */
export function hasMessages({ last, lastOrdinal, ordinal }: Timer, { state }: SessionRow): boolean {
  return ordinal < (last === 0 ? state.ordinal : lastOrdinal)
}

/** Stores each session's timers in its home, and tracks the disappeared messages in each copy. */
export class Timers {
  readonly #timers: SlotTable<Row & { timers: Timer[] }>
  readonly #stubs: SlotTable<Row & { runs: ErasedRun[] }>

  constructor(catalog: RowCatalog) {
    this.#timers = new SlotTable<Row & { timers: Timer[] }>(catalog, {
      name: 'timers',
      version: 1,
      holds: 'numbers',
      grantsAccess: true,
      move: 'copied',
      of: rowOwners.session,
      extraBytes: row => 100 * row.timers.length,
      blank: key => ({ key, dirty: false, timers: [] }),
      read: (row, reader) => Object.assign(row, { timers: timerList.read(reader) }),
      write: ({ timers }, writer) => timers.length > 0 && timerList.write(writer, timers)
    })
    this.#stubs = new SlotTable<Row & { runs: ErasedRun[] }>(catalog, {
      name: 'stubs',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 48 * row.runs.length,
      blank: key => ({ key, dirty: false, runs: [] }),
      read: (row, reader) => Object.assign(row, { runs: erasedRuns.read(reader) }),
      write: ({ runs }, writer) => runs.length > 0 && erasedRuns.write(writer, runs)
    })
  }

  /** The timers of a session, ascending. */
  of(rows: RowReader, { slot, session }: SessionRef): readonly Timer[] {
    return this.#timers.ofSlot(rows, slot, session).timers
  }

  /** Stores a session's timers, dropping those that have ended and have no messages left. */
  put(rows: RowReader, row: SessionRow, all: readonly Timer[]): void {
    const timers = all.filter(timer => timer.last === 0 || hasMessages(timer, row))
    this.#timers.touch(Object.assign(this.#timers.ofSlot(rows, row.slot, row.session), { timers }))
  }

  /** Returns the ordinals of the stubs that the stored unread counters still include. */
  stubs(rows: RowReader, { slot, session }: SessionRef): ErasedRun[] {
    return this.#stubs.peek(rows, slot, session).runs
  }

  putStubs(rows: RowReader, at: SessionRef, runs: ErasedRun[]): void {
    if (runs.length === 0 && this.stubs(rows, at).length === 0) return
    this.#stubs.touch(Object.assign(this.#stubs.ofSlot(rows, at.slot, at.session), { runs }))
  }
}
