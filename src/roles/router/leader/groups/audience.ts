import type { Interest } from '../../../../protocol/packets/group-layouts.ts'
import type { Route } from '../../../../protocol/packets/layouts.ts'
import type { GroupRef } from '../../state/groups/groups.ts'
import type { Listener } from './page-views.ts'
import type { PassiveListeners } from './passive-listeners.ts'

export type ConnectionRef = Pick<Route, 'transferBootId' | 'connId'>

const isSame = (a: ConnectionRef, b: ConnectionRef): boolean =>
  a.connId === b.connId && a.transferBootId === b.transferBootId

/** The members of a group who are online in this set, by the interest of their connections. */
export class Audience {
  readonly group: GroupRef
  /** Those who get each message. A connection is here until its gateway reports otherwise. */
  readonly active = new Map<string, Listener>()
  /** Only in a large group, from its first page on. */
  passive: { readonly shown: PassiveListeners; readonly hidden: PassiveListeners } | undefined
  /** Users whose membership or connections must be read. */
  readonly unread: Set<string>
  /** From this page of the roster on, the users are not in `unread` yet. */
  next: number | undefined
  pausedUntilMs = 0

  /** @param uids all who may be listeners. Default: the roster. */
  constructor({ slot, session }: GroupRef, uids?: Iterable<string>) {
    this.group = { slot, session }
    this.unread = new Set(uids)
    this.next = uids === undefined ? 0 : undefined
  }

  get size(): number {
    const { active, passive } = this
    return (
      active.size + (passive ? passive.shown.listeners.size + passive.hidden.listeners.size : 0)
    )
  }

  /** The next page is not sent earlier. */
  get dueAtMs(): number {
    return Math.max(this.pausedUntilMs, this.passive?.shown.pausedUntilMs ?? 0)
  }

  isDue(nowMs: number): boolean {
    return this.dueAtMs <= nowMs && !this.passive?.shown.isFull && !this.passive?.hidden.isFull
  }

  has(uid: string): boolean {
    return this.#lists().some(([, listeners]) => listeners.has(uid))
  }

  /** Replaces what is known of a user. Connections keep their interest. */
  set(uid: string, listener: Listener | undefined): void {
    if (listener !== undefined && this.passive !== undefined) {
      this.#divide(listener, route => this.#interestOf(uid, route))
    } else if (listener !== undefined) this.active.set(uid, listener)
    else for (const [, listeners] of this.#lists()) listeners.delete(uid)
  }

  /** @returns the listener with only this connection, if its interest has changed. */
  setInterest(uid: string, connection: ConnectionRef, interest: Interest) {
    const known = this.#lists().flatMap(([, listeners]) => listeners.get(uid) ?? [])
    const routes = known.flatMap(listener => listener.routes)
    const route = routes.find(other => isSame(other, connection))
    const before = this.#interestOf(uid, connection)
    if (route === undefined || this.passive === undefined || before === interest) return undefined
    this.#divide({ ...known[0]!, routes }, other =>
      other === route ? interest : this.#interestOf(uid, other)
    )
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
