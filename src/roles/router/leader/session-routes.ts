import { parseSession, readSession, type SessionParts } from '../../../protocol/session.ts'
import type { TableView } from '../../../protocol/table/table-view.ts'
import type { AppendRouting } from '../state/commands/append.ts'

/** Routing data derived from a session id and the routing table. */
export interface SessionRoute extends AppendRouting {
  /** Home slot. */
  readonly slot: number
  readonly members: readonly string[]
  readonly memberSlots: readonly number[]
}

/** Routes session ids by the current table. */
export class SessionRoutes {
  readonly #setId: string
  readonly #table: () => TableView

  constructor(setId: string, table: () => TableView) {
    this.#setId = setId
    this.#table = table
  }

  /** Throws BAD_SESSION, or NO_TABLE while no table is known. */
  route(session: string): SessionRoute {
    return this.#routeOf(parseSession(session))
  }

  /** Undefined when the id is malformed or the user is not a member. Throws NO_TABLE. */
  ofMember(session: string, uid: string): SessionRoute | undefined {
    const parts = readSession(session)
    return parts?.type === 'p2p' && parts.members.includes(uid) ? this.#routeOf(parts) : undefined
  }

  #routeOf(parts: SessionParts): SessionRoute {
    const table = this.#table()
    const members = parts.type === 'p2p' ? parts.members : []
    const memberSlots = members.map(uid => table.slotOf(uid))
    const targetSets: string[] = []
    let localMembers = 0
    for (const [i, slot] of memberSlots.entries()) {
      const setId = table.owner(slot)?.setId
      if (setId === this.#setId) localMembers |= 1 << i
      else if (setId !== undefined && !targetSets.includes(setId)) targetSets.push(setId)
    }
    const slot = table.slotOf(parts.routingKey)
    return { slot, members, memberSlots, localMembers, targetSets }
  }
}
