import { ByteReader } from '../../../../base/bytes.ts'
import { list, struct, uint } from '../../../../base/fields.ts'
import { session } from '../../../../protocol/packets/layouts.ts'
import type { Rows } from '../../../../raft/replica/state-machine.ts'
import { type Row, type RowReader, RowTable, storedAs } from '../rows/row-table.ts'

const sessionsPerRow = 32

interface UserRow extends Row {
  sessionCount: number
}

interface UserPageRow extends Row {
  sessions: string[]
}

const userPage = struct({ sessions: list(session) })

/** @param page a stored row with some of the sessions of a user. */
export function sessionsOfPage(page: Buffer): string[] {
  return userPage.read(new ByteReader(page)).sessions
}

/**
 * uid → sessions, in the order in which they were added. Paged, so that a new session of a user
 * with many sessions writes one small row.
 */
export class UserIndex {
  readonly #users: RowTable<UserRow>
  readonly #pages: RowTable<UserPageRow>

  constructor(capacity: number) {
    this.#users = new RowTable<UserRow>({
      name: 'user',
      capacity,
      blank: key => ({ key, dirty: false, sessionCount: 0 }),
      ...storedAs(struct({ sessionCount: uint() }))
    })
    this.#pages = new RowTable<UserPageRow>({
      name: 'user-page',
      capacity,
      blank: key => ({ key, dirty: false, sessions: [] }),
      ...storedAs(userPage)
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

  /** @param user the user's row; otherwise a page of sessions. */
  forget(user: boolean, id: string): void {
    if (user) this.#users.forget(id)
    else this.#pages.forget(id)
  }

  flush(rows: Rows): void {
    this.#users.flush(rows)
    this.#pages.flush(rows)
  }

  trim(): void {
    this.#users.trim()
    this.#pages.trim()
  }

  reset(): void {
    this.#users.reset()
    this.#pages.reset()
  }

  #user(rows: RowReader, slot: number, uid: string): UserRow {
    return this.#users.ofSlot(rows, slot, uid)
  }

  #page(rows: RowReader, slot: number, uid: string, page: number): UserPageRow {
    return this.#pages.ofSlot(rows, slot, `${page}/${uid}`)
  }
}
