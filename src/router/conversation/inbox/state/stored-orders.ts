import { Queue } from '@ringset/base/collections'
import {
  bool,
  emptyHash,
  extendHash,
  hashValue,
  list,
  struct,
  u16,
  uint
} from '@ringset/base/encoding'
import { escapeUid, isGroup, parseSession } from '@ringset/protocol'
import type { Attempt, Rows } from '@ringset/raft'
import { type SlotSpace, slotOfKey } from '@ringset/routing-table'
import type { GroupTables } from '#conversation/groups/state/group-participant.ts'
import type { Participant } from '#conversation/messages/state/participant.ts'
import { rulesOf } from '#conversation/messages/state/session-rules.ts'
import { isStreamingIn } from '#kernel/state/moves/arrival-progress.ts'
import type { Ownership } from '#kernel/state/ownership.ts'
import { slotRowKey } from '#kernel/state/rows/row-keys.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SetWideTable, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { SessionRow, Sessions, UserRef } from '#kernel/state/sessions/sessions.ts'
import type { UserIndex } from '#kernel/state/sessions/user-index.ts'
import type { UserSettings } from './user-settings.ts'

/** A session's list position. Pinned sessions sort first, then by newest message, then by id. */
export interface ListPosition {
  readonly atMs: number
  readonly session: string
}

interface Tables extends GroupTables {
  readonly catalog: RowCatalog
  readonly ownership: Ownership
  readonly sessions: Sessions
  readonly settings: UserSettings
  readonly users: UserIndex
  ownChanged(row: SessionRow, uid: string): void
}

interface Entry {
  readonly rows: Rows
  readonly space: SlotSpace
}

interface OrderRow extends Row {
  /**
   * How much of the user's index `build` has examined. Both are 0 for a user without a sort index.
   */
  pairs: number
  groups: number
  isComplete: boolean
  /** The number of positions. */
  size: number
}

interface TimeRow extends Row {
  atMs: number | undefined
}

/**
 * Hashes of the users who have had a sort index in this set. Messages for other users need no extra
 * row read.
 */
interface FilterRow extends Row {
  hashes: Set<number>
}

/** This is added to the time of a pinned conversation, so that it sorts before all others. */
const pinnedMs = 2 ** 48
/** Keys encode the distance to this time, in 13 hex digits, so that the newest comes first. */
const endMs = 2 ** 52 - 1
const timeDigits = 13
const positionRows = {
  name: 'order-position',
  version: 1,
  holds: 'copies',
  grantsAccess: false,
  move: 'discarded',
  of: rowOwners.escapedUid
} as const
const positionValue = Buffer.of(positionRows.version)
const hashList = list(u16())
const hashOf = (uid: string): number => hashValue(extendHash(emptyHash, uid)) & 0xffff

/** The time by which a conversation is sorted. Undefined if it has nothing to show. */
export function listTimeOf(
  { settings }: Pick<Tables, 'settings'>,
  rows: RowReader,
  user: UserRef,
  participant: Participant
): number | undefined {
  const preview = participant.preview(rows)
  const isPinned = settings.of(rows, user, participant.row.session)?.pinned
  return preview && preview.atMs + (isPinned ? pinnedMs : 0)
}

const prefixOf = ({ slot, uid }: UserRef): string =>
  slotRowKey(slot, positionRows.name, `${escapeUid(uid)}/`)

function keyOf(user: UserRef, { atMs, session }: ListPosition): string {
  const distance = Math.max(endMs - atMs, 0)
  return prefixOf(user) + distance.toString(16).padStart(timeDigits, '0') + session
}

/**
 * Returns the key range of a user's stored positions.
 * @param begin the position to continue after, or undefined to start at the beginning.
 */
export function positionsAfter(user: UserRef, begin: ListPosition | undefined) {
  return { after: begin ? keyOf(user, begin) : prefixOf(user), before: `${prefixOf(user)}g` }
}

/**
 * Decodes the list position from a stored key.
 * @param key a key within the range returned by `positionsAfter`.
 */
export function positionIn(user: UserRef, key: string): ListPosition {
  const text = key.slice(prefixOf(user).length)
  const distance = Number.parseInt(text.slice(0, timeDigits), 16)
  return { atMs: endMs - distance, session: text.slice(timeDigits) }
}

/**
 * A time-ordered index for users with many conversations. It contains their direct conversations
 * and the groups that they have left. It omits their current groups, so that a message to a group
 * writes no row for each member. It matches the copies in this set, so a slot's new set builds its
 * own.
 */
export class StoredOrders {
  readonly #tables: Tables
  readonly #orders: SlotTable<OrderRow>
  readonly #times: SlotTable<TimeRow>
  readonly #filter: SetWideTable<FilterRow>
  readonly #noted = new Queue<{ readonly row: SessionRow; readonly uid: string | undefined }>()

  constructor(tables: Tables) {
    const { catalog } = tables
    this.#tables = tables
    catalog.addSlotRows(positionRows)
    // An entry that fails leaves its notes behind.
    const reset = (): void => {
      while (this.#noted.size > 0) this.#noted.shift()
    }
    catalog.addCache({ reportsChanges: true, flush: () => {}, reset })
    this.#orders = new SlotTable<OrderRow>(catalog, {
      name: 'order',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      move: 'discarded',
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, pairs: 0, groups: 0, isComplete: false, size: 0 }),
      ...storedAs(struct({ pairs: uint(), groups: uint(), isComplete: bool(), size: uint() }))
    })
    this.#times = new SlotTable<TimeRow>(catalog, {
      name: 'order-time',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      move: 'discarded',
      of: rowOwners.member,
      blank: key => ({ key, dirty: false, atMs: undefined }),
      read: (row, reader) => Object.assign(row, { atMs: reader.varint() }),
      write: ({ atMs }, writer) => {
        if (atMs !== undefined) writer.varint(atMs)
      }
    })
    this.#filter = new SetWideTable<FilterRow>(catalog, {
      name: 'order-filter',
      version: 1,
      holds: 'copies',
      grantsAccess: false,
      extraBytes: row => 24 * row.hashes.size,
      blank: key => ({ key, dirty: false, hashes: new Set() }),
      read: (row, reader) => Object.assign(row, { hashes: new Set(hashList.read(reader)) }),
      write: ({ hashes }, writer) => hashList.write(writer, [...hashes])
    })
  }

  of(rows: RowReader, { slot, uid }: UserRef): Readonly<Pick<OrderRow, 'isComplete' | 'size'>> {
    return this.#orders.ofSlot(rows, slot, uid)
  }

  /**
   * Indexes up to `count` more of a user's conversations. `update` tracks all of them from now on.
   */
  build({ rows, space }: Entry, user: UserRef, count: number): void {
    const { sessions, users } = this.#tables
    const { slot, uid } = user
    const filter = this.#filter.ofGroup(rows)
    if (filter.hashes.size < filter.hashes.add(hashOf(uid)).size) this.#filter.touch(filter)
    const order = this.#orders.ofSlot(rows, slot, uid)
    this.#orders.touch(order)
    let examined = 0
    for (const type of ['pairs', 'groups'] as const) {
      for (const session of users.ofType(rows, slot, uid, type === 'groups', order[type])) {
        if (examined++ === count) return
        order[type]++
        const home = slotOfKey(parseSession(session).routingKey, space)
        this.#place(rows, user, order, sessions.get(rows, home, session))
      }
    }
    order.isComplete = true
  }

  /** Whether any user has had a sort index in this set. */
  isUsed(rows: RowReader): boolean {
    return this.#filter.ofGroup(rows).hashes.size > 0
  }

  /** Prefetches the rows that `update` reads for a new message in a direct session. */
  plan(attempt: Attempt, rows: RowReader, user: UserRef, session: string): void {
    if (!attempt(() => this.#filter.ofGroup(rows).hashes.has(hashOf(user.uid)))) return
    attempt(() => this.of(rows, user))
    attempt(() => this.#times.ofSlot(rows, user.slot, `${session}/${user.uid}`))
    attempt(() => this.#tables.settings.of(rows, user, session))
  }

  /**
   * Records that the entry may have changed the position of a conversation.
   * @param uid the affected user, or undefined for both members of a direct conversation.
   */
  note(row: SessionRow, uid?: string): void {
    if (uid !== undefined || !isGroup(row.session)) this.#noted.push({ row, uid })
  }

  /** Corrects the noted positions, at the end of an entry. */
  update({ rows, space }: Entry): void {
    if (this.#noted.size === 0) return
    const { ownership } = this.#tables
    const { hashes } = this.#filter.ofGroup(rows)
    while (this.#noted.size > 0) {
      const { row, uid: only } = this.#noted.shift()!
      if (hashes.size === 0) continue
      const id = parseSession(row.session)
      for (const uid of id.type === 'p2p' ? id.members : [only!]) {
        if (!hashes.has(hashOf(uid))) continue
        const slot = slotOfKey(uid, space)
        const state = ownership.state(rows, slot)
        if (state !== 'owned' && state !== 'sealed' && !isStreamingIn(ownership, rows, slot))
          continue
        const order = this.#orders.ofSlot(rows, slot, uid)
        if (order.pairs + order.groups > 0) this.#place(rows, { slot, uid }, order, row)
      }
    }
  }

  #place(rows: Rows, user: UserRef, order: OrderRow, row: SessionRow): void {
    const { session } = row
    const participant = rulesOf(session).participant(this.#tables, rows, row, user)
    const isStored = participant?.isListed && !(participant.member && participant.isPresent)
    const atMs = isStored ? listTimeOf(this.#tables, rows, user, participant) : undefined
    const time = this.#times.ofSlot(rows, user.slot, `${session}/${user.uid}`)
    if (time.atMs === atMs) return
    if (time.atMs !== undefined) rows.delete(keyOf(user, { atMs: time.atMs, session }))
    if (atMs !== undefined) rows.put(keyOf(user, { atMs, session }), positionValue)
    // The user has rejoined the group, so the leader must add it to the list sorted in memory.
    else this.#tables.ownChanged(row, user.uid)
    order.size += Number(atMs !== undefined) - Number(time.atMs !== undefined)
    this.#orders.touch(order)
    this.#times.touch(Object.assign(time, { atMs }))
  }
}
