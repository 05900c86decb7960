import { namesOfSession } from '@ringset/protocol'
import type { Member } from '#conversation/groups/state/member.ts'
import type { Host } from '#conversation/host.ts'
import type { ReadSteps } from '#kernel/leader/requests/handler.ts'
import type { ArchivedPart, Scope } from './index/scope.ts'
import type { SearchIndex } from './index/search-index.ts'
import { SearchedSession } from './searched-session.ts'

interface Wanted {
  readonly uid: string
  /** The sessions to search, each with the roster entry of a visitor. By default, the user's. */
  readonly sessions?: ReadonlyMap<string, Member | undefined> | undefined
  /** Limits the search to the sessions of a tenant. */
  readonly prefix?: string | undefined
}

/** The sessions that one request searches, and the scopes of the index that hold them. */
export class Reach {
  readonly #host: Host
  readonly #index: SearchIndex
  readonly #wanted: Wanted
  readonly #own: Scope | undefined
  readonly #opened = new Map<string, SearchedSession>()

  constructor(host: Host, index: SearchIndex, wanted: Wanted) {
    this.#host = host
    this.#index = index
    this.#wanted = wanted
    this.#own = wanted.sessions === undefined ? index.ofUser(wanted.uid) : undefined
  }

  /** Updates the user's scope. @returns false if that has not finished by `untilMs`. */
  *update(untilMs: number): ReadSteps<boolean> {
    if (this.#own === undefined) return true
    return (yield* this.#index.update(this.#own, untilMs)) === 'done' && !this.#own.isDropped
  }

  /**
   * Yields the scopes, except those in `known`. A session can outgrow the user's scope during a
   * request, so a later call may find more.
   */
  *scopes(known?: ReadonlyMap<string, unknown>): Generator<Scope, void> {
    if (this.#own !== undefined && !known?.has(this.#own.key)) yield this.#own
    for (const session of this.#sharedSessions()) {
      if (!known?.has(session) && this.open(session)?.horizon) yield this.#index.ofSession(session)
    }
  }

  /** Whether a session is searched, as of the last `update`. */
  has(session: string): boolean {
    return (this.#own?.entries ?? this.#wanted.sessions!).has(session) && this.#includes(session)
  }

  /** All sessions as of the last `update`, whatever their tenant. */
  sessions(): string[] {
    return [...(this.#own?.entries ?? this.#wanted.sessions!).keys()]
  }

  /** Opens a session once per request. Undefined if it belongs to another tenant. */
  open(session: string): SearchedSession | undefined {
    if (!this.#includes(session)) return undefined
    const source = this.#opened.get(session) ?? this.reopen(session)
    this.#opened.set(session, source)
    return source
  }

  reopen(session: string): SearchedSession {
    const { uid, sessions } = this.#wanted
    return new SearchedSession(this.#host, uid, session, sessions?.get(session))
  }

  /** The readable messages that have left the routers, as of the last `update`. */
  archived(): ArchivedPart[] {
    const { machine, rows } = this.#host
    const shared = [...this.#sharedSessions()].flatMap(session => {
      const hasExpired = machine.retention.hasBase(rows, machine.sessions.at(rows, session))
      return (hasExpired && this.reopen(session).archived()) || []
    })
    const all = shared.concat([...(this.#own?.archived.values() ?? [])])
    return all.filter(({ session }) => this.#includes(session))
  }

  #sharedSessions(): Iterable<string> {
    return this.#own?.long ?? this.#wanted.sessions!.keys()
  }

  #includes(session: string): boolean {
    const { prefix } = this.#wanted
    return !prefix || namesOfSession(session).every(name => name.startsWith(prefix))
  }
}
