import type { Interest, Page, Route } from '@ringset/protocol/packets'
import type { GroupRef } from '../state/groups.ts'
import type { Listener } from './page-views.ts'
import type { PassiveListeners } from './passive-listeners.ts'

export type ConnectionRef = Pick<Route, 'transferBootId' | 'connId'>

const isSame = (a: ConnectionRef, b: ConnectionRef): boolean =>
  a.connId === b.connId && a.transferBootId === b.transferBootId

/** A page being sent to the active listeners, which may take several turns. */
export interface Round {
  readonly page: Page
  /** Whether the page ends with the newest message. */
  readonly isWhole: boolean
  readonly listeners: Iterator<Listener>
  connections: number
}

/**
 * The members of a group who are online in this set, grouped by the interest of their connections.
 * A user with several connections can be in several lists. See docs/internals/large-groups.md.
 */
export class Audience {
  readonly group: GroupRef
  /**
   * The listeners who get each message. A connection stays in this map until its gateway reports a
   * different interest.
   */
  readonly active = new Map<string, Listener>()
  /** The listeners who receive digests. Only set for a large group, when its first page is sent. */
  passive: { readonly shown: PassiveListeners; readonly hidden: PassiveListeners } | undefined
  /**
   * The users whose membership and connections the leader must look up before it sends the next
   * page.
   */
  readonly unread = new Set<string>()
  /** Users who may be listeners, and are not in `unread` yet. */
  candidates: Iterator<string> | undefined
  /** The first roster page not yet added to `unread`; undefined once all pages are added. */
  next: number | undefined
  /** The page that is being sent, which some active listeners have not received yet. */
  round: Round | undefined
  pausedUntilMs = 0
  readonly #onResize: (change: number) => void

  /**
   * Creates an empty audience.
   * @param candidates all users who may be listeners. Default: the members in the roster.
   */
  constructor(
    { slot, session }: GroupRef,
    candidates: Iterator<string> | undefined,
    onResize: (change: number) => void
  ) {
    this.group = { slot, session }
    this.candidates = candidates
    this.next = candidates === undefined ? 0 : undefined
    this.#onResize = onResize
  }

  /**
   * Whether the audience has messages that have left the backlog, and that some listeners have not
   * received yet.
   */
  get hasUnsent(): boolean {
    const digests = Object.values(this.passive ?? {})
    return this.round !== undefined || digests.some(({ dueAtMs }) => Number.isFinite(dueAtMs))
  }

  get size(): number {
    const { active, passive } = this
    return (
      active.size + (passive ? passive.shown.listeners.size + passive.hidden.listeners.size : 0)
    )
  }

  /** The earliest time at which the group's next page may be sent. */
  get dueAtMs(): number {
    return Math.max(this.pausedUntilMs, this.passive?.shown.pausedUntilMs ?? 0)
  }

  isDue(nowMs: number): boolean {
    return this.dueAtMs <= nowMs && !this.passive?.shown.isFull && !this.passive?.hidden.isFull
  }

  has(uid: string): boolean {
    return this.#lists().some(([, listeners]) => listeners.has(uid))
  }

  /** Replaces a user's listener entry. Existing connections keep their interest. */
  set(uid: string, listener: Listener | undefined): void {
    const { size } = this
    if (listener !== undefined && this.passive !== undefined) {
      this.#divide(listener, route => this.#interestOf(uid, route))
    } else if (listener !== undefined) this.active.set(uid, listener)
    else for (const [, listeners] of this.#lists()) listeners.delete(uid)
    this.#onResize(this.size - size)
  }

  /**
   * Changes a connection's interest.
   * @returns the listener with only this connection, and its former interest; undefined if nothing
   *   has changed.
   */
  setInterest(uid: string, connection: ConnectionRef, interest: Interest) {
    const known = this.#lists().flatMap(([, listeners]) => listeners.get(uid) ?? [])
    const routes = known.flatMap(listener => listener.routes)
    const route = routes.find(other => isSame(other, connection))
    const before = this.#interestOf(uid, connection)
    if (route === undefined || this.passive === undefined || before === interest) return undefined
    const { size } = this
    this.#divide({ ...known[0]!, routes }, other =>
      other === route ? interest : this.#interestOf(uid, other)
    )
    this.#onResize(this.size - size)
    return { listener: { ...known[0]!, routes: [route] }, before }
  }

  #divide(listener: Listener, interestOf: (route: Route) => Interest): void {
    const { uid } = listener.member
    const interests = listener.routes.map(interestOf)
    for (const [interest, listeners] of this.#lists()) {
      const routes = listener.routes.filter((_, i) => interests[i] === interest)
      if (routes.length > 0) listeners.set(uid, { ...listener, routes })
      else listeners.delete(uid)
    }
  }

  #interestOf(uid: string, connection: ConnectionRef): Interest {
    const has = ([, listeners]: List): boolean | undefined =>
      listeners.get(uid)?.routes.some(route => isSame(route, connection))
    return this.#lists().find(has)?.[0] ?? 'all'
  }

  #lists(): List[] {
    const { active, passive } = this
    const lists: List[] = [['all', active]]
    if (passive)
      lists.push(['shown', passive.shown.listeners], ['hidden', passive.hidden.listeners])
    return lists
  }
}

type List = readonly [Interest, Map<string, Listener>]
