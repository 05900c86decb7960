import {
  emptyHash,
  extendHash,
  hashValue,
  id48,
  list,
  platformBytes,
  struct,
  uint
} from '@ringset/base/encoding'
import { newestWithin } from '@ringset/protocol'
import {
  type RoomMessage,
  type RoomSettings,
  roomLimits,
  roomMessage,
  roomSettings
} from '@ringset/protocol/packets'
import { roomSettingsRows } from '#conversation/hooks.ts'
import { storedOverheadBytes } from '#conversation/retention/state/stored-bytes.ts'
import type { Home, TenantBytes } from '#conversation/retention/state/tenant-bytes.ts'
import type { RouterState } from '#conversation/router-state.ts'
import { type Row, type RowCatalog, storedAs } from '#kernel/state/rows/row-kind.ts'
import { rowOwners } from '#kernel/state/rows/row-owners.ts'
import { type RowReader, SlotTable } from '#kernel/state/rows/row-table.ts'
import type { Divisions } from '#kernel/state/splits/divisions.ts'

/** The number of ids reserved for each era, which is more than a slot can use. */
const eraIds = 2 ** 40
/** The requests of a slot are spread over this many rows, so that each row is small. */
const requestRows = 64
/**
 * Remembered requests in each of the 64 rows of a slot. At the limit: the oldest request is
 * evicted; if it is retried, it counts as new.
 */
const requestsPerRow = 64

const defaultSettings: RoomSettings = { id: 0, keep: 0, readOnly: false, banned: [] }

/** Identifies a request across retries. */
export interface RoomRequest {
  readonly slot: number
  readonly room: string
  /** The message's sender, or an empty string for a settings change. */
  readonly uid: string
  readonly nonce: number
}

/** A request's result. */
interface Accepted {
  readonly id: number
  readonly atMs: number
}

interface CounterRow extends Row {
  newestId: number
}

interface RequestsRow extends Row {
  /** The recent requests and their results, oldest first. */
  requests: (Accepted & { readonly hash: number })[]
}

interface SettingsRow extends Row {
  settings: RoomSettings
}

/** The retained messages are numbered from `first` (inclusive) to `end` (exclusive). */
interface RangeRow extends Row {
  first: number
  end: number
}

interface MessageRow extends Row {
  message: RoomMessage | undefined
}

/** The row kind with one row per room that has kept messages. Its id is the room. */
export const keepingRoomRows = 'room-range'

const common = { version: 1, move: 'copied' } as const

/**
 * The persistent state of rooms. A room with the default settings has no row: ids and the
 * deduplication of requests belong to its slot, in a fixed number of rows. So users cannot fill the
 * disk with rooms.
 */
export class Rooms {
  readonly #counters: SlotTable<CounterRow>
  readonly #requests: SlotTable<RequestsRow>
  readonly #settings: SlotTable<SettingsRow>
  readonly #ranges: SlotTable<RangeRow>
  readonly #messages: SlotTable<MessageRow>

  readonly #starts = new Map<number, number>()
  readonly #divisions: Divisions
  readonly #tenantBytes: TenantBytes

  constructor(catalog: RowCatalog, divisions: Divisions, tenantBytes: TenantBytes) {
    this.#tenantBytes = tenantBytes
    this.#divisions = divisions
    this.#counters = new SlotTable<CounterRow>(catalog, {
      ...common,
      name: 'room-counter',
      holds: 'numbers',
      grantsAccess: false,
      of: 'slot',
      inheritedId: String,
      blank: key => ({ key, dirty: false, newestId: 0 }),
      ...storedAs(struct({ newestId: uint() }))
    })
    this.#requests = new SlotTable<RequestsRow>(catalog, {
      ...common,
      name: 'room-requests',
      holds: 'numbers',
      grantsAccess: false,
      of: 'slot',
      extraBytes: row => 96 * row.requests.length,
      blank: key => ({ key, dirty: false, requests: [] }),
      ...storedAs(struct({ requests: list(struct({ hash: id48(), id: uint(), atMs: uint() })) }))
    })
    this.#settings = new SlotTable<SettingsRow>(catalog, {
      ...common,
      name: roomSettingsRows,
      holds: 'content',
      grantsAccess: true,
      of: rowOwners.name,
      extraBytes: row => 96 * (1 + row.settings.banned.length),
      blank: key => ({ key, dirty: false, settings: defaultSettings }),
      read: (row, reader) => Object.assign(row, { settings: roomSettings.read(reader) }),
      write: ({ settings }, writer) => settings.id > 0 && roomSettings.write(writer, settings)
    })
    const range = storedAs(struct({ first: uint(), end: uint() }))
    this.#ranges = new SlotTable<RangeRow>(catalog, {
      ...common,
      name: keepingRoomRows,
      holds: 'numbers',
      grantsAccess: false,
      of: rowOwners.name,
      blank: key => ({ key, dirty: false, first: 0, end: 0 }),
      read: range.read,
      write: (row, writer) => row.end > 0 && range.write(row, writer)
    })
    this.#messages = new SlotTable<MessageRow>(catalog, {
      ...common,
      name: 'room-message',
      holds: 'content',
      grantsAccess: false,
      of: rowOwners.beforeNumber,
      extraBytes: row => 256 + (row.message?.body.length ?? 0),
      blank: key => ({ key, dirty: false, message: undefined }),
      read: (row, reader) => Object.assign(row, { message: roomMessage.read(reader) }),
      write: ({ message }, writer) => message && roomMessage.write(writer, message)
    })
  }

  /** The result of an earlier attempt. A slot remembers roughly its last 4,096 requests. */
  earlier(rows: RowReader, request: RoomRequest): Accepted | undefined {
    const hash = hashOf(request)
    return this.#requestsRow(rows, request.slot, hash).requests.find(
      request => request.hash === hash
    )
  }

  /**
   * Assigns the slot's next id to a request.
   * @param era the number of times the slot was recovered from a lost set. Each era has a new id
   *   range, because the lost set's last ids are unknown.
   */
  accept(rows: RowReader, request: RoomRequest, atMs: number, era: number): Accepted {
    const { slot } = request
    const counter = this.#counters.ofSlot(rows, slot, `${slot}`)
    const id = Math.max(counter.newestId, era * eraIds) + 1
    counter.newestId = id
    this.#counters.touch(counter)
    const hash = hashOf(request)
    const row = this.#requestsRow(rows, slot, hash)
    if (row.requests.push({ hash, id, atMs }) > requestsPerRow) row.requests.shift()
    this.#requests.touch(row)
    return { id, atMs }
  }

  /** Gives a split slot a copy of the recent requests, which it has shared with `source` so far. */
  copyRequests(rows: RowReader, source: number, slot: number): void {
    if (this.#counters.peek(rows, slot, `${slot}`).newestId === 0) return
    for (let i = 0; i < requestRows; i++) {
      const { requests } = this.#requests.peek(rows, source, `${source}/${i}`)
      if (requests.length === 0) continue
      const row = this.#requests.ofSlot(rows, slot, `${slot}/${i}`)
      this.#requests.touch(Object.assign(row, { requests: [...requests] }))
    }
  }

  settings(rows: RowReader, slot: number, room: string): RoomSettings {
    return this.#settings.ofSlot(rows, slot, room).settings
  }

  /**
   * Stores the settings of a room, and returns them. It also deletes the messages that the room no
   * longer keeps.
   */
  configure(rows: RowReader, slot: number, room: string, settings: RoomSettings): RoomSettings {
    const { keep, readOnly, banned } = settings
    const row = this.#settings.ofSlot(rows, slot, room)
    const beforeBytes = sizeOfSettings(row.settings)
    row.settings = keep > 0 || readOnly || banned.length > 0 ? settings : defaultSettings
    this.#settings.touch(row)
    this.#tenantBytes.change(rows, { slot, name: room }, sizeOfSettings(row.settings) - beforeBytes)
    this.#trim(rows, slot, room, keep)
    return row.settings
  }

  /** Stores a message if the room keeps messages. */
  keep(rows: RowReader, slot: number, room: string, message: RoomMessage): void {
    const { keep } = this.settings(rows, slot, room)
    if (keep === 0) return
    const range = this.#trim(rows, slot, room, keep - 1)
    if (range.end === 0) this.#starts.set(slot, this.startsIn(slot) + 1)
    const row = this.#messageRow(rows, slot, room, range.end++)
    // The body is copied, because it is a view that would keep the whole log entry in memory.
    row.message = { ...message, body: platformBytes.own(message.body) }
    this.#messages.touch(row)
    this.#count(rows, { slot, name: room }, message, 1)
  }

  /** How often a room of the slot has kept its first message, since this process started. */
  startsIn(slot: number): number {
    return this.#starts.get(slot) ?? 0
  }

  /** The kept messages with an id above `after`, oldest first. */
  kept(rows: RowReader, slot: number, room: string, after: number): RoomMessage[] {
    if (this.settings(rows, slot, room).keep === 0) return []
    const { first, end } = this.#ranges.ofSlot(rows, slot, room)
    const messages: RoomMessage[] = []
    for (let number = end - 1; number >= first; number--) {
      const { message } = this.#messageRow(rows, slot, room, number)
      if (message === undefined || message.id <= after) break
      messages.push(message)
    }
    return newestWithin(messages.reverse(), messages.length, roomLimits.keptBytes)
  }

  /** The stored messages of a user, or of all users, oldest first. */
  stored(rows: RowReader, slot: number, room: string, uid?: string): RoomMessage[] {
    const { first, end } = this.#ranges.ofSlot(rows, slot, room)
    return Array.from({ length: end - first }, (_, i) => first + i)
      .flatMap(number => this.#messageRow(rows, slot, room, number).message ?? [])
      .filter(({ from }) => uid === undefined || from === uid)
  }

  /** Deletes the kept messages of a user. */
  erase(rows: RowReader, slot: number, room: string, uid: string): void {
    const others = this.stored(rows, slot, room).filter(({ from }) => from !== uid)
    this.#trim(rows, slot, room, 0)
    for (const message of others) this.keep(rows, slot, room, message)
  }

  #trim(rows: RowReader, slot: number, room: string, countMax: number): RangeRow {
    const range = this.#ranges.ofSlot(rows, slot, room)
    while (range.end - range.first > countMax) {
      const row = this.#messageRow(rows, slot, room, range.first++)
      if (row.message !== undefined) this.#count(rows, { slot, name: room }, row.message, -1)
      row.message = undefined
      this.#messages.touch(row)
    }
    if (range.first === range.end) Object.assign(range, { first: 0, end: 0 })
    this.#ranges.touch(range)
    return range
  }

  #count(rows: RowReader, home: Home, { body, atMs }: RoomMessage, sign: 1 | -1): void {
    this.#tenantBytes.change(rows, home, sign * (body.length + storedOverheadBytes), atMs)
  }

  #messageRow(rows: RowReader, slot: number, room: string, number: number): MessageRow {
    return this.#messages.ofSlot(rows, slot, `${room}/${number % roomLimits.keptMessages}`)
  }

  #requestsRow(rows: RowReader, slot: number, hash: number): RequestsRow {
    const keeper = this.#divisions.sourceOf(rows, slot)
    return this.#requests.ofSlot(rows, keeper, `${keeper}/${hash % requestRows}`)
  }
}

/**
 * A 48-bit hash that identifies a request. Equal nonces of different users or rooms give different
 * values.
 */
function hashOf({ room, uid, nonce }: RoomRequest): number {
  const salt = hashValue(extendHash(emptyHash, `${room}\n${uid}`))
  return nonce - (nonce % 2 ** 32) + ((nonce ^ salt) >>> 0)
}

/** Estimates the size of a settings row. Default settings take no space. */
function sizeOfSettings({ id, banned }: RoomSettings): number {
  return id === 0 ? 0 : banned.reduce((sum, uid) => sum + uid.length, storedOverheadBytes)
}

export type RoomState = RouterState & { readonly rooms: Rooms }
