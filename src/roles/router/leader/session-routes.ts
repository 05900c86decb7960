import { parseSession, readSession, type SessionParts } from '../../../protocol/session.ts'
import type { TableView } from '../../../protocol/table/table-view.ts'
import type { AppendRouting } from '../state/commands/append.ts'

/** Routing data derived from a session id and the routing table. */
export interface SessionRoute extends AppendRouting {
  readonly epoch: number
  /** Home slot. */
  readonly slot: number
  readonly members: readonly string[]
  readonly memberSlots: readonly number[]
}

/** A cache of parsed session ids with their routing. */
export class SessionRoutes {
  readonly #setId: string
  readonly #table: () => TableView
  readonly #capacity: number
  #young = new Map<string, SessionRoute>()
  #old = new Map<string, SessionRoute>()

  constructor(setId: string, table: () => TableView, capacity = 16_384) {
    this.#setId = setId
    this.#table = table
    this.#capacity = capacity
  }

  /** Throws BAD_SESSION, or NO_TABLE while no table is known. */
  route(session: string): SessionRoute {
    return this.#known(session) ?? this.#keep(session, parseSession(session))
  }

  /** Undefined when the id is malformed or the user is not a member. Throws NO_TABLE. */
  ofMember(session: string, uid: string): SessionRoute | undefined {
    let route = this.#known(session)
    if (route === undefined) {
      const parts = readSession(session)
      if (parts === undefined) return undefined
      route = this.#keep(session, parts)
    }
    return route.members.includes(uid) ? route : undefined
  }

  #known(session: string): SessionRoute | undefined {
    const { epoch } = this.#table()
    const young = this.#young.get(session)
    if (young !== undefined && young.epoch === epoch) return young
    const old = this.#old.get(session)
    return old !== undefined && old.epoch === epoch ? this.#remember(session, old) : undefined
  }

  #keep(session: string, parts: SessionParts): SessionRoute {
    return this.#remember(session, this.#make(parts))
  }

  #remember(session: string, route: SessionRoute): SessionRoute {
    if (this.#young.size >= this.#capacity) {
      this.#old = this.#young
      this.#young = new Map()
    }
    this.#young.set(session, route)
    return route
  }

  #make(parts: SessionParts): SessionRoute {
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
    return { epoch: table.epoch, slot, members, memberSlots, localMembers, targetSets }
  }
}
