import { getOrInsert } from '../../../../base/collections/lookup.ts'
import type { Message, Page, Route } from '../../../../protocol/packets/layouts.ts'
import { messageKinds } from '../../../../protocol/packets/message-header.ts'
import type { GroupRef } from '../../state/groups/groups.ts'
import {
  endless,
  lastInterval,
  latestFor,
  type Member,
  shownTo
} from '../../state/groups/member.ts'
import type { RouterParts } from '../admission.ts'
import type { MessagePages } from '../sync/message-pages.ts'
import type { OnlineUsers } from './online-users.ts'

/** A member in this set who is online. */
interface Listener {
  readonly slot: number
  readonly member: Member
  readonly routes: readonly Route[]
}

/** The listeners of a group. */
interface Audience {
  readonly listeners: Map<string, Listener>
  /** Users whose membership or connections must be read. */
  readonly unread: Set<string>
  /** From this page of the roster on, the users are not in `unread` yet. */
  next: number | undefined
  /** The next page is not sent earlier. */
  dueAtMs: number
}

/** A group whose messages from `msgid` on are not sent yet. */
export interface Backlog extends GroupRef {
  msgid: number
}

export interface GroupOutput {
  /** Sends a page to some connections of one gateway; `gateway` is the route of any of them. */
  send(gateway: Route, connIds: number[], page: Page, bytes: number): void
  /** A member whose slot is sealed gets no message now. */
  withhold(userSlot: number, backlog: Backlog): void
}

/** Groups and listeners in the cache. Above it, the groups that were used first leave. */
export const cachedListenersMax = 200_000
/** Groups with unsent messages. Heartbeats find the messages of further ones. */
export const backlogsMax = 65_536
/** Members that one turn looks up. */
const lookUpsPerTurn = 512
/** A member who is known to be offline counts as this part of a look-up. */
const skippedCost = 1 / 8
/**
 * The pause after a page, for each connection that got it. A write to a connection costs about the
 * same for one message and for twenty, so a busy group sends fewer and larger pages. After a full
 * page the pause is half as long.
 */
const pausePerConnectionMs = 0.1
const pageBytes = 128 * 1024

/**
 * Sends the messages of groups to the gateways of their members in this set, each page once per
 * gateway. The connections of the members are cached, and updated one user at a time.
 */
export class GroupDelivery {
  readonly #parts: RouterParts
  readonly #pages: MessagePages
  readonly #online: OnlineUsers
  readonly #output: GroupOutput
  /** In the order of their last use. */
  readonly #audiences = new Map<string, Audience>()
  readonly #backlogs = new Map<string, Backlog>()
  /** Uid → slot, for users whose connections have changed in this turn. */
  readonly #changedUsers = new Map<string, number>()
  #cached = 0
  #lookUpsLeft = 0
  #wakesAtMs = 0

  constructor(parts: RouterParts, pages: MessagePages, online: OnlineUsers, output: GroupOutput) {
    this.#parts = parts
    this.#pages = pages
    this.#online = online
    this.#output = output
  }

  onLeadership(leading: boolean): void {
    this.#audiences.clear()
    this.#changedUsers.clear()
    this.#cached = 0
    if (!leading) this.#backlogs.clear()
  }

  /** Sends the messages from this one on. */
  add({ slot, session }: GroupRef, msgid: number): void {
    const known = this.#backlogs.get(session)
    if (known !== undefined) known.msgid = Math.min(known.msgid, msgid)
    else if (this.#backlogs.size < backlogsMax) {
      this.#backlogs.set(session, { slot, session, msgid })
    }
  }

  /** @param uids undefined: any member. */
  membersChanged(session: string, uids: readonly string[] | undefined): void {
    if (uids === undefined) this.#evict(session)
    else for (const uid of uids) this.#audiences.get(session)?.unread.add(uid)
  }

  connectionsChanged(slot: number, uid: string): void {
    if (this.#audiences.size > 0) this.#changedUsers.set(uid, slot)
  }

  /** Called on the leader at the end of each turn. */
  /** Whether `flush` has something to do, now or later. */
  get isWaiting(): boolean {
    return this.#changedUsers.size + this.#backlogs.size > 0
  }

  flush(): void {
    const { env, machine, rows } = this.#parts
    for (const [uid, slot] of this.#changedUsers) {
      for (const session of machine.users.groups(rows, slot, uid)) {
        this.#audiences.get(session)?.unread.add(uid)
      }
    }
    this.#changedUsers.clear()
    if (this.#backlogs.size === 0) return
    const nowMs = env.nowMs()
    this.#lookUpsLeft = lookUpsPerTurn
    let nextMs = Number.POSITIVE_INFINITY
    for (const backlog of this.#backlogs.values()) {
      const audience = this.#audience(backlog)
      if (audience.dueAtMs <= nowMs && this.#update(backlog, audience)) {
        this.#send(backlog, audience, nowMs)
      }
      if (this.#backlogs.has(backlog.session)) nextMs = Math.min(nextMs, audience.dueAtMs)
      if (this.#lookUpsLeft <= 0) {
        nextMs = nowMs
        break
      }
    }
    for (const session of this.#audiences.keys()) {
      if (this.#cached <= cachedListenersMax) break
      this.#evict(session)
    }
    const isScheduled = this.#wakesAtMs > nowMs && this.#wakesAtMs <= nextMs
    if (nextMs === Number.POSITIVE_INFINITY || isScheduled) return
    this.#wakesAtMs = nextMs
    env.flushIn(Math.max(nextMs - nowMs, 0))
  }

  #audience(group: GroupRef): Audience {
    const known = this.#audiences.get(group.session)
    if (known !== undefined) return known
    const { machine, rows } = this.#parts
    const { isLarge, memberCount } = machine.groups.info(rows, group)
    const online = this.#online.all
    const isByUsers = isLarge && online !== undefined && online.size < memberCount
    const unread = new Set(isByUsers ? online : [])
    const audience = { listeners: new Map(), unread, next: isByUsers ? undefined : 0, dueAtMs: 0 }
    this.#audiences.set(group.session, audience)
    this.#cached++
    return audience
  }

  #evict(session: string): void {
    const audience = this.#audiences.get(session)
    if (audience === undefined) return
    this.#audiences.delete(session)
    this.#cached -= 1 + audience.listeners.size
  }

  /** False if the turn has no time left for it. */
  #update(group: GroupRef, audience: Audience): boolean {
    const { machine, rows } = this.#parts
    const { listeners, unread } = audience
    for (;;) {
      for (const uid of unread) {
        if (this.#lookUpsLeft-- <= 0) return false
        unread.delete(uid)
        const listener = this.#listener(group, uid)
        this.#cached -= listeners.size
        if (listener === undefined) listeners.delete(uid)
        else listeners.set(uid, listener)
        this.#cached += listeners.size
      }
      if (audience.next === undefined) return true
      if (this.#lookUpsLeft <= 0) return false
      const { members, next } = machine.groups.page(rows, group, audience.next)
      audience.next = next
      const online = this.#online.all
      for (const { uid } of members) {
        if (online?.has(uid) === false) this.#lookUpsLeft -= skippedCost
        else unread.add(uid)
      }
    }
  }

  #listener(group: GroupRef, uid: string): Listener | undefined {
    const { env, machine, rows } = this.#parts
    const slot = env.table().slotOf(uid)
    const state = machine.ownership.state(rows, slot)
    const routes =
      state === 'owned' || state === 'sealed' ? machine.presence.routes(rows, slot, uid) : []
    if (routes.length === 0) {
      this.#online.noteOffline(uid)
      return undefined
    }
    const member = machine.groups.member(rows, group, uid)
    const isListed = member && machine.copies.listing(rows, slot, uid, group.session).listed
    return isListed ? { slot, member, routes } : undefined
  }

  /** Sends one page of the backlog. */
  #send(backlog: Backlog, audience: Audience, nowMs: number): void {
    const { session, msgid } = backlog
    const { listeners } = audience
    this.#audiences.delete(session)
    this.#audiences.set(session, audience)
    const read =
      listeners.size === 0
        ? undefined
        : this.#pages.page(backlog, session, msgid, endless, pageBytes)
    const last = read?.page.messages.at(-1)?.msgid
    if (read === undefined || last === undefined || read.whole) this.#backlogs.delete(session)
    else backlog.msgid = last + 1
    if (read === undefined || last === undefined) return
    const { machine, rows } = this.#parts
    const views = new PageViews(read.page)
    const sealed = new Set<number>()
    let connections = 0
    for (const { slot, member, routes } of listeners.values()) {
      const state = machine.ownership.state(rows, slot)
      if (state === 'sealed') sealed.add(slot)
      if (state === 'owned') connections += views.add(member, routes)
    }
    for (const slot of sealed) this.#output.withhold(slot, { ...backlog, msgid: last })
    for (const { pages, gateways } of views.all()) {
      for (const { route, connIds } of gateways) {
        if (!machine.transfers.alive(rows, route.transferId, route.transferBootId)) continue
        for (const page of pages) this.#output.send(route, connIds, page, read.bytes)
      }
    }
    audience.dueAtMs = nowMs + connections * pausePerConnectionMs * (read.whole ? 1 : 0.5)
  }
}

/** What some members see of a page, and their connections. */
interface PageView {
  readonly pages: readonly Page[]
  readonly gateways: { readonly route: Route; readonly connIds: number[] }[]
}

/** Sorts members by what they may see of a page. Most of them see all of it. */
export class PageViews {
  readonly #page: Page
  readonly #whole: PageView
  readonly #others = new Map<string, PageView>()
  readonly #first: number
  /** A member who may read from this message on gets the page as it is; 0: no member does. */
  readonly #oldest: number

  constructor(page: Page) {
    this.#page = page
    this.#whole = { pages: [page], gateways: [] }
    this.#first = page.messages[0]!.msgid
    this.#oldest = page.messages.reduce((oldest, { header }) => {
      if (header?.kind === messageKinds.roster || header?.thread?.author) return 0
      return Math.min(oldest, header?.target || oldest)
    }, this.#first)
  }

  /** @returns the number of connections that get anything. */
  add(member: Member, routes: readonly Route[]): number {
    const { from, to } = lastInterval(member)
    if (to < this.#first) return 0
    const readsFrom = member.historyTo === from ? 1 : from
    const seesAll = to === endless && from <= this.#first && readsFrom <= this.#oldest
    const { gateways } = seesAll ? this.#whole : this.#viewOf(member)
    for (const route of routes) {
      const known = gateways.find(
        ({ route: other }) =>
          other.transferBootId === route.transferBootId && other.transferId === route.transferId
      )
      if (known === undefined) gateways.push({ route, connIds: [route.connId] })
      else known.connIds.push(route.connId)
    }
    return routes.length
  }

  all(): PageView[] {
    return [this.#whole, ...this.#others.values()]
  }

  #viewOf(member: Member): PageView {
    const { messages } = this.#page
    const runs: Message[][] = member.intervals.map(({ from, to }) =>
      messages
        .filter(({ msgid }) => from <= msgid && msgid <= to)
        .map(message => shownTo(member, message))
    )
    const latest = latestFor(member, this.#page.latest)
    const shown = runs.flat().map(({ msgid, header }) => `${msgid}:${header?.kind}`)
    const key = `${latest} ${shown.join()}`
    return getOrInsert(this.#others, key, () => {
      const pages = runs
        .filter(run => run.length > 0)
        .map(run => ({ ...this.#page, latest, messages: run }))
      return { pages, gateways: [] }
    })
  }
}
