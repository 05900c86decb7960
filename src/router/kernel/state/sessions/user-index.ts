import { added, list, struct, uint } from '@ringset/base/encoding'
import { isGroup } from '@ringset/protocol'
import { session } from '@ringset/protocol/packets'
import type { Attempt } from '@ringset/raft'
import { decodeStored } from '@ringset/raft'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { rowOwners } from '../rows/row-owners.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'

export const userRows = 'user'
const sessionsPerRow = 32

interface UserRow extends Row {
  /** The number of the user's direct sessions. */
  sessionCount: number
  groupCount: number
  /**
   * Whether the user is not yet counted as new, having not connected since the first conversation.
   */
  isUncounted: boolean
}

const userCounts = struct({ sessionCount: uint(), groupCount: added(uint(), 0) })

type Count = 'sessionCount' | 'groupCount'

interface UserPageRow extends Row {
  sessions: string[]
}

/** The index positions of the groups that a user has left, as ascending [`from`, `to`) ranges. */
interface LeftRunsRow extends Row {
  runs: { from: number; to: number }[]
}

/** This row exists for each group in the runs of `LeftRunsRow`. */
interface LeftGroupRow extends Row {
  position: number | undefined
}

const runList = list(struct({ from: uint(), to: uint() }))

const userPage = {
  name: 'user-page',
  version: 1,
  holds: 'content',
  grantsAccess: false,
  codec: struct({ sessions: list(session) })
} as const

/** The sessions in a stored page of a user's index. */
export function sessionsOfPage(key: string, page: Buffer): string[] {
  return decodeStored(userPage, key, page).sessions
}

/**
 * Lists each user's sessions in the order in which they were added. The list is paged, so that
 * adding a session always writes just one small row. Groups have pages of their own: slot moves
 * find them by slot, and heartbeats need them without the direct sessions. `groups` skips those
 * that the user has left. Their names stay, because search, export and erasure must find their
 * messages.
 */
export class UserIndex {
  readonly #users: SlotTable<UserRow>
  readonly #pages: Readonly<Record<Count, SlotTable<UserPageRow>>>
  readonly #leftRuns: SlotTable<LeftRunsRow>
  readonly #leftGroups: SlotTable<LeftGroupRow>
  readonly #onAdded: ((slot: number, uid: string) => void) | undefined

  constructor(catalog: RowCatalog, onAdded?: (slot: number, uid: string) => void) {
    this.#onAdded = onAdded
    this.#users = new SlotTable<UserRow>(catalog, {
      name: userRows,
      version: 1,
      holds: 'content',
      grantsAccess: false,
      move: 'copied',
      of: rowOwners.name,
      counter: 'users',
      blank: key => ({ key, dirty: false, sessionCount: 0, groupCount: 0, isUncounted: false }),
      read: (row, reader) => {
        Object.assign(row, userCounts.read(reader))
        row.isUncounted = reader.remaining > 0 && reader.u8() === 1
      },
      // Write the flag only if it is set, so that other rows have the same bytes as in version
      // 2.2.0.
      write: (row, writer) => {
        userCounts.write(writer, row)
        if (row.isUncounted) writer.u8(1)
      }
    })
    const pages = (name: string) =>
      new SlotTable<UserPageRow>(catalog, {
        ...userPage,
        name,
        move: 'copied',
        of: rowOwners.afterNumber,
        extraBytes: row => memoryOf(row.sessions),
        blank: key => ({ key, dirty: false, sessions: [] }),
        ...storedAs(userPage.codec)
      })
    this.#pages = { sessionCount: pages(userPage.name), groupCount: pages('user-group-page') }
    // Both left-group tables are derived from this set's rosters, so they do not move with a slot.
    this.#leftRuns = new SlotTable<LeftRunsRow>(catalog, {
      name: 'user-left-runs',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'discarded',
      of: rowOwners.name,
      extraBytes: row => 48 * row.runs.length,
      blank: key => ({ key, dirty: false, runs: [] }),
      read: (row, reader) => Object.assign(row, { runs: runList.read(reader) }),
      write: ({ runs }, writer) => {
        if (runs.length > 0) runList.write(writer, runs)
      }
    })
    this.#leftGroups = new SlotTable<LeftGroupRow>(catalog, {
      name: 'user-left-group',
      version: 1,
      holds: 'numbers',
      grantsAccess: false,
      move: 'discarded',
      of: rowOwners.member,
      blank: key => ({ key, dirty: false, position: undefined }),
      read: (row, reader) => Object.assign(row, { position: reader.varint() }),
      write: ({ position }, writer) => {
        if (position !== undefined) writer.varint(position)
      }
    })
  }

  /** The numbers of a user's sessions and groups, including the groups that the user has left. */
  counts(rows: RowReader, slot: number, uid: string): Readonly<Record<Count, number>> {
    return this.#user(rows, slot, uid)
  }

  /**
   * Adds a session to a user's index. The caller must know that it is not there yet.
   * @returns true if it is the user's first session.
   */
  add(rows: RowReader, slot: number, uid: string, session: string): boolean {
    const count = isGroup(session) ? 'groupCount' : 'sessionCount'
    const user = this.#user(rows, slot, uid)
    const number = Math.floor(user[count] / sessionsPerRow)
    const page = this.#pages[count].ofSlot(rows, slot, `${number}/${uid}`)
    page.sessions.push(session)
    user[count]++
    this.#pages[count].touch(page)
    this.#users.touch(user)
    this.#onAdded?.(slot, uid)
    return user.sessionCount + user.groupCount === 1
  }

  /** Sets whether the statistics have yet to count a user. Returns true if the flag changed. */
  setUncounted(rows: RowReader, slot: number, uid: string, isUncounted: boolean): boolean {
    const user = this.#user(rows, slot, uid)
    if (user.isUncounted === isUncounted) return false
    this.#users.touch(Object.assign(user, { isUncounted }))
    return true
  }

  /** Prefetches the rows that `add` reads for a direct session. Most users have only one page. */
  planAdd(attempt: Attempt, rows: RowReader, slot: number, uid: string): void {
    const count = attempt(() => this.#user(rows, slot, uid).sessionCount) ?? 0
    const id = `${Math.floor(count / sessionsPerRow)}/${uid}`
    attempt(() => this.#pages.sessionCount.ofSlot(rows, slot, id))
  }

  /**
   * Yields the user's direct sessions, and then the groups. The iteration may span several log
   * entries, because sessions are never removed.
   * @param skip the number of leading sessions to skip.
   */
  *sessions(rows: RowReader, slot: number, uid: string, skip = 0): Generator<string, void> {
    const { sessionCount } = this.#user(rows, slot, uid)
    yield* this.#list(rows, slot, uid, 'sessionCount', skip)
    yield* this.#list(rows, slot, uid, 'groupCount', Math.max(skip - sessionCount, 0))
  }

  /** Yields the user's current groups, plus any former groups not yet marked as left. */
  *groups(rows: RowReader, slot: number, uid: string): Generator<string, void> {
    for (const [, session] of this.#unmarkedGroups(rows, slot, uid)) yield session
  }

  /** Returns the first group position, at or after `position`, that is not marked as left. */
  skipLeft(rows: RowReader, slot: number, uid: string, position: number): number {
    const { runs } = this.#leftRuns.ofSlot(rows, slot, uid)
    return runs.find(({ from, to }) => from <= position && position < to)?.to ?? position
  }

  isMarkedLeft(rows: RowReader, slot: number, uid: string, session: string): boolean {
    return this.#leftGroups.peek(rows, slot, `${session}/${uid}`).position !== undefined
  }

  /** Hides groups from `groups`. This set's rosters must show that the user has left them. */
  markLeft(rows: RowReader, slot: number, uid: string, sessions: ReadonlySet<string>): void {
    const row = this.#leftRuns.ofSlot(rows, slot, uid)
    const all = [...row.runs]
    for (const [position, session] of this.#unmarkedGroups(rows, slot, uid)) {
      if (!sessions.has(session)) continue
      const mark = this.#leftGroups.ofSlot(rows, slot, `${session}/${uid}`)
      this.#leftGroups.touch(Object.assign(mark, { position }))
      all.push({ from: position, to: position + 1 })
    }
    row.runs = []
    for (const run of all.sort((a, b) => a.from - b.from)) {
      const last = row.runs.at(-1)
      if (last?.to === run.from) last.to = run.to
      else row.runs.push({ ...run })
    }
    this.#leftRuns.touch(row)
  }

  /** Undoes `markLeft`. Returns false, and writes nothing, if the group is not marked. */
  unmarkLeft(rows: RowReader, slot: number, uid: string, session: string): boolean {
    if (!this.isMarkedLeft(rows, slot, uid, session)) return false
    const mark = this.#leftGroups.ofSlot(rows, slot, `${session}/${uid}`)
    const position = mark.position!
    this.#leftGroups.touch(Object.assign(mark, { position: undefined }))
    const row = this.#leftRuns.ofSlot(rows, slot, uid)
    row.runs = row.runs
      .flatMap(({ from, to }) => [
        { from, to: Math.min(to, position) },
        { from: Math.max(from, position + 1), to }
      ])
      .filter(({ from, to }) => from < to)
    this.#leftRuns.touch(row)
    return true
  }

  /**
   * Yields the groups not marked as left, with their positions. Pages that contain only left groups
   * are not read.
   */
  *#unmarkedGroups(rows: RowReader, slot: number, uid: string): Generator<[number, string], void> {
    const { groupCount } = this.#user(rows, slot, uid)
    if (groupCount === 0) return
    const { runs } = this.#leftRuns.ofSlot(rows, slot, uid)
    let position = 0
    for (const { from, to } of [...runs, { from: groupCount, to: groupCount }]) {
      const sessions = this.#list(rows, slot, uid, 'groupCount', position)
      for (; position < from; position++) yield [position, sessions.next().value!]
      position = to
    }
  }

  /** Lists only the groups of a user, or only the other sessions. Their positions never change. */
  ofType(rows: RowReader, slot: number, uid: string, groups: boolean, skip: number) {
    return this.#list(rows, slot, uid, groups ? 'groupCount' : 'sessionCount', skip)
  }

  *#list(
    rows: RowReader,
    slot: number,
    uid: string,
    count: Count,
    skip: number
  ): Generator<string, void> {
    let page = Math.floor(skip / sessionsPerRow)
    let at = skip % sessionsPerRow
    for (; page * sessionsPerRow < this.#user(rows, slot, uid)[count]; page++) {
      yield* this.#pages[count].ofSlot(rows, slot, `${page}/${uid}`).sessions.slice(at)
      at = 0
    }
  }

  #user(rows: RowReader, slot: number, uid: string): UserRow {
    return this.#users.ofSlot(rows, slot, uid)
  }
}

function memoryOf(sessions: readonly string[]): number {
  let bytes = 40 * sessions.length
  for (const session of sessions) bytes += session.length
  return bytes
}
