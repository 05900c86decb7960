import { added, list, struct, uint } from '../../../../base/fields.ts'
import { session } from '../../../../protocol/packets/layouts.ts'
import { isGroup } from '../../../../protocol/session.ts'
import { decodeRow } from '../../../../raft/replica/row-format.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'

export const userRows = 'user'
const sessionsPerRow = 32

interface UserRow extends Row {
  /** Sessions of two users. */
  sessionCount: number
  groupCount: number
}

type Count = 'sessionCount' | 'groupCount'

interface UserPageRow extends Row {
  sessions: string[]
}

const userPage = {
  name: 'user-page',
  version: 1,
  codec: struct({ sessions: list(session) })
} as const

/** @param page a stored row with some of the sessions of a user. */
export function sessionsOfPage(page: Buffer): string[] {
  return decodeRow(userPage, page).sessions
}

/**
 * uid → sessions, in the order in which they were added. Paged, so that a new session of a user
 * with many sessions writes one small row. Groups have pages of their own: slot moves find them by
 * slot, and heartbeats need them without the others.
 */
export class UserIndex {
  readonly #users: SlotTable<UserRow>
  readonly #pages: Readonly<Record<Count, SlotTable<UserPageRow>>>

  constructor(catalog: RowCatalog) {
    this.#users = new SlotTable<UserRow>(catalog, {
      name: userRows,
      version: 1,
      move: 'copied',
      counter: 'users',
      blank: key => ({ key, dirty: false, sessionCount: 0, groupCount: 0 }),
      ...storedAs(struct({ sessionCount: uint(), groupCount: added(uint(), 0) }))
    })
    const pages = (name: string) =>
      new SlotTable<UserPageRow>(catalog, {
        ...userPage,
        name,
        move: 'copied',
        extraBytes: row => row.sessions.reduce((sum, { length }) => sum + 40 + length, 0),
        blank: key => ({ key, dirty: false, sessions: [] }),
        ...storedAs(userPage.codec)
      })
    this.#pages = { sessionCount: pages(userPage.name), groupCount: pages('user-group-page') }
  }

  /**
   * The caller knows that the session is not in the index yet. True when it is the user's first.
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
    return user.sessionCount + user.groupCount === 1
  }

  /**
   * The sessions with other users, then the groups. The iteration may last over several entries:
   * entries never remove sessions.
   *
   * @param skip the number of sessions to begin after.
   */
  *sessions(rows: RowReader, slot: number, uid: string, skip = 0): Generator<string, void> {
    const { sessionCount } = this.#user(rows, slot, uid)
    yield* this.#list(rows, slot, uid, 'sessionCount', skip)
    yield* this.#list(rows, slot, uid, 'groupCount', Math.max(skip - sessionCount, 0))
  }

  /** Including those that the user has left. */
  groups(rows: RowReader, slot: number, uid: string): Generator<string, void> {
    return this.#list(rows, slot, uid, 'groupCount', 0)
  }

  /** Only the groups, or only the other sessions. Their positions never change. */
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
