import { RingsetError } from '@ringset/base'
import { checkUid, isGroup, memberIndexOf, parseSession, readSession } from '@ringset/protocol'
import type { AppendRouting } from '../state/commands/append.ts'
import { introductionOf } from '../state/sessions/group-copies.ts'
import type { SessionRow } from '../state/sessions/sessions.ts'
import type { KernelHost } from './host.ts'

/**
 * Routing data derived from a session id and the routing table. A group's members and target sets
 * cannot be derived from its id.
 */
export interface SessionRoute extends AppendRouting {
  /** The epoch of the table from which the route was derived. */
  readonly epoch: number
  /** The home slot of the session. */
  readonly slot: number
  readonly members: readonly string[]
  readonly memberSlots: readonly number[]
}

/**
 * Routes session ids by the current table. A message needs the route of its session at admission,
 * for its delivery and for its receipts, so the route of a direct session is cached.
 */
export class SessionRoutes {
  readonly #host: KernelHost
  /**
   * Keyed by the session's cached row, so the row cache also bounds this cache. Routes are not
   * stored in the rows, because they depend on the local table, which commands must not read.
   */
  readonly #cache = new WeakMap<SessionRow, SessionRoute>()

  constructor(host: KernelHost) {
    this.#host = host
  }

  /**
   * The route of a session. Throws BAD_SESSION, or NO_TABLE while no table is known.
   * @param row the session's row, if the caller already has it, to save a lookup.
   */
  route(session: string, row?: SessionRow): SessionRoute {
    const known = this.#ofPair(session, row)
    if (known !== undefined) return known
    const parts = parseSession(session)
    const { machine, rows } = this.#host
    const route = this.#routeOf(parts.routingKey, [])
    const localMembers = Number(machine.copies.isNeeded(rows, { slot: route.slot, session }))
    return { ...route, localMembers }
  }

  /** Like `route`, but it reads no row: for a group, `localMembers` is 0. */
  byTable(session: string): SessionRoute {
    return this.#ofPair(session, undefined) ?? this.#routeOf(parseSession(session).routingKey, [])
  }

  /**
   * Like `byTable`, for a session that a user specified. Throws BAD_SESSION, or FORBIDDEN if the
   * session is between two other users.
   */
  forUser(session: string, uid: string): SessionRoute {
    const route = this.byTable(session)
    if (route.members.includes(uid)) return route
    checkUid(uid)
    if (isGroup(session) || memberIndexOf(session, uid) >= 0) return route
    throw new RingsetError('FORBIDDEN')
  }

  /** Like `route`, but for a channel item. An introduction has only one member. */
  ofItem(id: string): SessionRoute {
    const introduction = introductionOf(id)
    if (introduction === undefined) return this.route(id)
    return this.#routeOf(parseSession(introduction.session).routingKey, [introduction.uid])
  }

  homeSlot(session: string): number {
    return this.#host.env.table().slotOf(parseSession(session).routingKey)
  }

  /**
   * The route of a direct session; undefined if the id is malformed, or the user is not one of its
   * members. Throws NO_TABLE.
   */
  ofMember(session: string, uid: string, row?: SessionRow): SessionRoute | undefined {
    const route = this.#ofPair(session, row)
    return route?.members.includes(uid) ? route : undefined
  }

  /** The route of a direct session; undefined for a group, and for a malformed id. */
  #ofPair(session: string, given: SessionRow | undefined): SessionRoute | undefined {
    const { env, machine } = this.#host
    const row = given ?? machine.sessions.ifCached(session)
    const kept = row && this.#cache.get(row)
    if (kept !== undefined && kept.epoch === env.table().epoch) return kept
    const parts = isGroup(session) ? undefined : readSession(session)
    if (parts?.type !== 'p2p') return undefined
    const route = this.#routeOf(parts.routingKey, parts.members)
    if (row !== undefined) this.#cache.set(row, route)
    return route
  }

  #routeOf(routingKey: string, members: readonly string[]): SessionRoute {
    const table = this.#host.env.table()
    const memberSlots = members.map(uid => table.slotOf(uid))
    let targetSets: readonly string[] = []
    let localMembers = 0
    for (const [i, memberSlot] of memberSlots.entries()) {
      const setId = table.owner(memberSlot)?.setId
      if (setId === this.#host.setId) localMembers |= 1 << i
      else if (setId !== undefined && !targetSets.includes(setId))
        targetSets = [...targetSets, setId]
    }
    const slot = memberSlots[members.indexOf(routingKey)] ?? table.slotOf(routingKey)
    return { epoch: table.epoch, slot, members, memberSlots, localMembers, targetSets }
  }
}
