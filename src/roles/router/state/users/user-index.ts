import { list, struct, uint } from '../../../../base/fields.ts'
import { session } from '../../../../protocol/packets/layouts.ts'
import { decodeRow } from '../../../../raft/replica/row-format.ts'
import { type Row, type RowCatalog, storedAs } from '../rows/row-kind.ts'
import { type RowReader, SlotTable } from '../rows/row-table.ts'

const sessionsPerRow = 32

interface UserRow extends Row {
  sessionCount: number
}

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
 * with many sessions writes one small row.
 */
export class UserIndex {
  readonly #users: SlotTable<UserRow>
  readonly #pages: SlotTable<UserPageRow>

  constructor(catalog: RowCatalog) {
    this.#users = new SlotTable<UserRow>(catalog, {
      name: 'user',
      version: 1,
      move: 'copied',
      counter: 'users',
      blank: key => ({ key, dirty: false, sessionCount: 0 }),
      ...storedAs(struct({ sessionCount: uint() }))
    })
    this.#pages = new SlotTable<UserPageRow>(catalog, {
      ...userPage,
      move: 'copied',
      extraBytes: row => row.sessions.reduce((sum, { length }) => sum + 40 + length, 0),
      blank: key => ({ key, dirty: false, sessions: [] }),
      ...storedAs(userPage.codec)
    })
  }

  /**
   * The caller knows that the session is not in the index yet. True when it is the user's first.
   */
  add(rows: RowReader, slot: number, uid: string, session: string): boolean {
    const user = this.#user(rows, slot, uid)
    const page = this.#page(rows, slot, uid, Math.floor(user.sessionCount / sessionsPerRow))
    page.sessions.push(session)
    user.sessionCount++
    this.#pages.touch(page)
    this.#users.touch(user)
    return user.sessionCount === 1
  }

  /**
   * The iteration may last over several entries: entries never remove sessions.
   *
   * @param skip the number of sessions to begin after.
   */
  *sessions(rows: RowReader, slot: number, uid: string, skip = 0): Generator<string, void> {
    let page = Math.floor(skip / sessionsPerRow)
    let at = skip % sessionsPerRow
    for (; page * sessionsPerRow < this.#user(rows, slot, uid).sessionCount; page++) {
      yield* this.#page(rows, slot, uid, page).sessions.slice(at)
      at = 0
    }
  }

  #user(rows: RowReader, slot: number, uid: string): UserRow {
    return this.#users.ofSlot(rows, slot, uid)
  }

  #page(rows: RowReader, slot: number, uid: string, page: number): UserPageRow {
    return this.#pages.ofSlot(rows, slot, `${page}/${uid}`)
  }
}
