import type { EndpointId, RoleEnv } from '@ringset/protocol'
import { usersConcerned } from '@ringset/protocol/content'
import {
  groupLimits,
  type Interest,
  type Page,
  type PayloadOf,
  packet
} from '@ringset/protocol/packets'
import type { Connection } from '../connections/connection.ts'

/** Maximum reports per turn. Excess reports are dropped; the next page triggers them again. */
const reportsMax = 65_536

/**
 * Corrects the leader's assumptions about each connection's interest in a large group, which only
 * the gateway knows. Each page carries the assumed interest, and the gateway reports any mismatch
 * (ADR 238).
 */
export class Interests {
  readonly #env: RoleEnv
  /** The router that sent the most recent large-group page. */
  #leader: EndpointId | undefined
  #reports: PayloadOf<'INTEREST'>['items'] = []

  constructor(env: RoleEnv) {
    this.#env = env
  }

  /**
   * Records the groups on a device's screen, from its PING. `shown` is undefined unless passive.
   */
  update(connection: Connection, shown: readonly string[] | undefined): void {
    const before = connection.shown
    connection.shown = shown?.length === 0 ? nothing : shown
    if (this.#leader === undefined) return
    for (const session of shown ?? nothing) {
      if (before?.includes(session) === false) this.#report(connection, session, 'shown')
    }
  }

  /** Filters the connections that the leader addressed down to those that should get the page. */
  receivers(leader: EndpointId, page: Page, assumed: Interest, all: Connection[]): Connection[] {
    this.#leader = leader
    const { session, messages } = page
    let concerned: ReadonlySet<string> | undefined
    const mentionsAll = messages.some(({ header }) => header?.mentionsAll)
    return all.filter(connection => {
      const interest = interestOf(connection, session)
      if (interest === assumed) return true
      this.#report(connection, session, interest)
      if (interest !== 'hidden') return assumed === 'all'
      // The leader may send its digest before our report reaches it.
      concerned ??= new Set(messages.flatMap(usersConcerned))
      return mentionsAll || concerned.has(connection.uid)
    })
  }

  flush(): void {
    const reports = this.#reports
    if (reports.length === 0) return
    this.#reports = []
    for (let at = 0; at < reports.length; at += groupLimits.reportedInterests) {
      const items = reports.slice(at, at + groupLimits.reportedInterests)
      this.#env.send(this.#leader!, packet('INTEREST', { items }))
    }
  }

  #report({ uid, connId, route }: Connection, session: string, interest: Interest): void {
    if (this.#reports.length >= reportsMax) return
    this.#reports.push({ session, uid, transferBootId: route!.transferBootId, connId, interest })
  }
}

const nothing: readonly string[] = []

function interestOf({ shown }: Connection, session: string): Interest {
  if (shown === undefined) return 'all'
  return shown.includes(session) ? 'shown' : 'hidden'
}
