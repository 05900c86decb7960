import { list, u16 } from '@ringset/base/encoding'
import { escapeUid, unescapeUid } from '@ringset/protocol'
import type { Rows } from '@ringset/raft'
import { storedRow } from '@ringset/raft'
import { slotFamily } from '@ringset/routing-table'
import type { Ownership } from '../ownership.ts'
import { slotRowKey } from '../rows/row-keys.ts'
import type { Row, RowCatalog, SlotRowKind } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'
import type { Divisions } from '../splits/divisions.ts'
import type { SessionRow, Sessions } from './sessions.ts'
import type { SessionRef } from './timelines.ts'

interface CopyRow extends Row {
  /** The slots in this set that need the copy: the home, and those with listed users. */
  slots: number[]
}

/** One user's entry for one group, stored in the user's slot. */
export interface ListingRow extends Row {
  /** Whether the group is in the user's index. */
  listed: boolean
  readTo: number
}

/** One empty row for each group that a slot needs. Its id is the session. */
export const slotGroupRows: SlotRowKind = {
  name: 'slot-group',
  version: 1,
  holds: 'numbers',
  grantsAccess: false,
  move: 'copied',
  of: 'slot'
}

/** The row kind with one row per group in a user's index. */
export const listingRows = 'group-listing'

interface State {
  readonly ownership: Ownership
  readonly sessions: Sessions
  readonly divisions: Divisions
  /** The index of the entry that is being applied. */
  readonly index: number
}

const slotList = list(u16())

/** Tracks which groups this set's slots and users need copies of. */
export class GroupCopies {
  readonly listings: SlotTable<ListingRow>
  readonly #copies: SlotTable<CopyRow>
  readonly #state: State

  constructor(catalog: RowCatalog, state: State) {
    this.#state = state
    catalog.addSlotRows(slotGroupRows)
    this.#copies = new SlotTable<CopyRow>(catalog, {
      name: 'group-copy',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'derived',
      of: rowOwners.session,
      extraBytes: row => 8 * row.slots.length,
      blank: key => ({ key, dirty: false, slots: [] }),
      read: (row, reader) => {
        row.slots = slotList.read(reader)
      },
      write: ({ slots }, writer) => {
        if (slots.length > 0) slotList.write(writer, slots)
      }
    })
    this.listings = new SlotTable<ListingRow>(catalog, {
      name: listingRows,
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.member,
      blank: key => ({ key, dirty: false, listed: false, readTo: 0 }),
      read: (row, reader) => Object.assign(row, { listed: true, readTo: reader.varint() }),
      write: ({ listed, readTo }, writer) => {
        if (listed) writer.varint(readTo)
      }
    })
  }

  listing(rows: RowReader, userSlot: number, uid: string, session: string): ListingRow {
    return this.listings.ofSlot(rows, userSlot, `${session}/${uid}`)
  }

  /** Whether a slot that is here, or is arriving, needs the copy. */
  isNeeded(rows: RowReader, group: SessionRef): boolean {
    return this.#copy(rows, group).slots.some(slot => this.#isHere(rows, slot))
  }

  /** Whether this very slot needs the copy. That is known only once its division is complete. */
  isNeededBy(rows: RowReader, slot: number, session: string): boolean {
    return rows.get(slotRowKey(slot, slotGroupRows.name, session)) !== undefined
  }

  /** The slots in this set that may have listings of the group. */
  slotsOf(rows: RowReader, group: SessionRef): number[] {
    const space = this.#state.ownership.space(rows)
    const slots = this.#copy(rows, group).slots.flatMap(slot => slotFamily(slot, space))
    return [...new Set(slots)].filter(slot => this.#isHere(rows, slot))
  }

  /**
   * Records that a slot needs the copy.
   * @returns false if that was already recorded.
   */
  addSlot(rows: Rows, row: SessionRow, slot: number): boolean {
    const { divisions, sessions, index } = this.#state
    // Mark any division in progress as changed, because it may already have concluded that the slot
    // does not need the group.
    if (divisions.holds(rows, slot)) divisions.change(rows, slot, { changedIndex: index })
    const copy = this.#copy(rows, row)
    if (copy.slots.includes(slot)) return false
    copy.slots.push(slot)
    this.#copies.touch(copy)
    const key = slotRowKey(slot, slotGroupRows.name, row.session)
    rows.put(key, storedRow(slotGroupRows, Buffer.alloc(0)))
    row.localMembers = 1
    sessions.touch(row)
    return true
  }

  /**
   * Records that a slot no longer needs the copy, because only the slots that were split off it
   * need it.
   */
  removeSlot(rows: Rows, row: SessionRow, slot: number): void {
    const copy = this.#copy(rows, row)
    copy.slots = copy.slots.filter(other => other !== slot)
    this.#copies.touch(copy)
    rows.delete(slotRowKey(slot, slotGroupRows.name, row.session))
  }

  /** Removes the slots that have moved away from the copy's slot list. */
  dropSlots(rows: RowReader, row: SessionRow): void {
    const copy = this.#copy(rows, row)
    copy.slots = copy.slots.filter(slot => this.#isHere(rows, slot))
    this.#copies.touch(copy)
    row.localMembers = Math.min(copy.slots.length, 1)
  }

  #isHere(rows: RowReader, slot: number): boolean {
    const state = this.#state.ownership.state(rows, slot)
    return state !== 'gone' && state !== 'none'
  }

  #copy(rows: RowReader, { slot, session }: SessionRef): CopyRow {
    return this.#copies.ofSlot(rows, slot, session)
  }
}

/** A channel item that tells a user's set to add a group to the user's conversation list. */
export interface Introduction {
  readonly uid: string
  readonly session: string
}

const introductionPrefix = 'member/'

/** Returns the id that an introduction uses in place of a session id. Clients cannot use it. */
export function introductionId({ uid, session }: Introduction): string {
  return `${introductionPrefix}${escapeUid(uid)}/${session}`
}

/** Parses an id from `introductionId`. Returns undefined for an ordinary session id. */
export function introductionOf(id: string): Introduction | undefined {
  if (!id.startsWith(introductionPrefix)) return undefined
  const slash = id.indexOf('/', introductionPrefix.length)
  return {
    uid: unescapeUid(id.slice(introductionPrefix.length, slash)),
    session: id.slice(slash + 1)
  }
}

/**
 * The multiplier applied to an event's size in a page or batch. Events are expensive, because a
 * copy writes rows for every user that they name.
 */
export const eventWorkFactor = 8
