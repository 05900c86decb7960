import { RingsetError } from '../../../../base/errors.ts'
import { type EndpointId, isFrom } from '../../../../protocol/endpoint.ts'
import { decodeGroupEvent, type Interest } from '../../../../protocol/packets/group-layouts.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import type { Message, Page, Route } from '../../../../protocol/packets/layouts.ts'
import { messageKinds } from '../../../../protocol/packets/message-header.ts'
import type { GroupRef } from '../../state/groups/groups.ts'
import { endless } from '../../state/groups/member.ts'
import type { RouterParts } from '../admission.ts'
import type { MessagePages } from '../sync/message-pages.ts'
import { Audience } from './audience.ts'
import type { OnlineUsers } from './online-users.ts'
import { type Listener, PageViews, pausePerConnectionMs } from './page-views.ts'
import { PassiveListeners } from './passive-listeners.ts'

/** A group whose messages from `msgid` on are not sent yet. */
export interface Backlog extends GroupRef {
  msgid: number
}

export interface GroupOutput {
  /** Sends a page to some connections of one gateway; `gateway` is the route of any of them. */
  send(gateway: Route, connIds: number[], page: Page, bytes: number, interest?: Interest): void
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
const pageBytes = 128 * 1024
/** The first digest of a leader also covers this many earlier messages. */
const overlapMessages = 256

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
  /** Passive listeners whose digests are not sent yet. */
  readonly #digests = new Map<PassiveListeners, Audience>()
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
    this.#digests.clear()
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

  takeInterests(from: EndpointId, { items }: PayloadOf<'INTEREST'>): void {
    if (!isFrom(from, 'transfer')) throw new RingsetError('FORBIDDEN')
    for (const { session, uid, interest, ...connection } of items) {
      const audience = this.#audiences.get(session)
      if (audience === undefined) continue
      this.#cached -= audience.size
      const change = audience.setInterest(uid, connection, interest)
      this.#cached += audience.size
      if (change === undefined) continue
      const hasMissed =
        interest === 'hidden' ? audience.passive!.hidden.isEmpty : change.before !== 'all'
      if (hasMissed) this.#sendNewest(audience, change.listener, interest)
    }
  }

  /** The gateway may have dropped pages. With this one, the device sees what it lacks. */
  #sendNewest(
    { group }: Audience,
    { member: { uid }, routes }: Listener,
    interest: Interest
  ): void {
    const { machine, rows } = this.#parts
    const { latest } = machine.sessions.get(rows, group.slot, group.session)
    const listener = this.#listener(group, uid)
    if (listener === undefined || !this.#isServed(group, listener.slot, latest)) return
    const { page } = this.#pages.page(group, group.session, latest, 1, pageBytes)
    const [newest] = page.messages
    // The gateway passes a mention of all members on in any case.
    if (newest === undefined || (interest === 'hidden' && newest.header?.mentionsAll)) return
    const views = new PageViews(page)
    views.add(listener.member, routes)
    this.#sendViews(views, interest)
  }

  /** Whether `flush` has something to do, now or later. */
  get isWaiting(): boolean {
    return this.#changedUsers.size + this.#backlogs.size + this.#digests.size > 0
  }

  /** Called on the leader at the end of each turn. */
  flush(): void {
    const { env, machine, rows } = this.#parts
    for (const [uid, slot] of this.#changedUsers) {
      for (const session of machine.users.groups(rows, slot, uid)) {
        this.#audiences.get(session)?.unread.add(uid)
      }
    }
    this.#changedUsers.clear()
    if (this.#backlogs.size + this.#digests.size === 0) return
    const nowMs = env.nowMs()
    this.#lookUpsLeft = lookUpsPerTurn
    let nextMs = Number.POSITIVE_INFINITY
    for (const backlog of this.#backlogs.values()) {
      const audience = this.#audience(backlog)
      if (audience.isDue(nowMs) && this.#update(audience)) this.#send(backlog, audience, nowMs)
      if (this.#backlogs.has(backlog.session)) nextMs = Math.min(nextMs, audience.dueAtMs)
      if (this.#lookUpsLeft <= 0) {
        nextMs = nowMs
        break
      }
    }
    for (const [passive, audience] of this.#digests) {
      if (passive.dueAtMs <= nowMs && this.#update(audience)) passive.flush(nowMs)
      if (passive.dueAtMs === Number.POSITIVE_INFINITY) this.#digests.delete(passive)
      nextMs = Math.min(nextMs, passive.dueAtMs)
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
    const audience = new Audience(group, isByUsers ? online : undefined)
    this.#audiences.set(group.session, audience)
    this.#cached++
    return audience
  }

  #evict(session: string): void {
    const audience = this.#audiences.get(session)
    if (audience === undefined) return
    this.#audiences.delete(session)
    this.#cached -= 1 + audience.size
    for (const passive of Object.values(audience.passive ?? {})) this.#digests.delete(passive)
  }

  /** False if the turn has no time left for it. */
  #update(audience: Audience): boolean {
    const { machine, rows } = this.#parts
    const { group, unread } = audience
    for (;;) {
      for (const uid of unread) {
        if (this.#lookUpsLeft-- <= 0) return false
        unread.delete(uid)
        this.#cached -= audience.size
        audience.set(uid, this.#listener(group, uid))
        this.#cached += audience.size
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
    this.#audiences.delete(session)
    this.#audiences.set(session, audience)
    const read =
      audience.size === 0
        ? undefined
        : this.#pages.page(backlog, session, msgid, endless, pageBytes)
    const last = read?.page.messages.at(-1)?.msgid
    if (read === undefined || last === undefined || read.whole) this.#backlogs.delete(session)
    else backlog.msgid = last + 1
    if (read === undefined || last === undefined) return
    const views = new PageViews(read.page)
    let connections = 0
    for (const { slot, member, routes } of audience.active.values()) {
      if (this.#isServed(backlog, slot, last)) connections += views.add(member, routes)
    }
    const passive = this.#passiveOf(audience, read.page)
    this.#sendViews(views, passive && 'all')
    // Admins get more events than other members.
    if (passive) for (const uid of read.page.messages.flatMap(withNewRole)) audience.unread.add(uid)
    for (const listeners of Object.values(passive ?? {})) {
      listeners.add(read.page, nowMs)
      this.#digests.set(listeners, audience)
    }
    // After a full page the pause is half as long.
    audience.pausedUntilMs = nowMs + connections * pausePerConnectionMs * (read.whole ? 1 : 0.5)
  }

  /** Undefined unless the group is large. @param next the page that is being sent. */
  #passiveOf(audience: Audience, next: Page): Audience['passive'] {
    const { group } = audience
    const { machine, rows } = this.#parts
    if (audience.passive || !machine.groups.info(rows, group).isLarge) return audience.passive
    const listenersWith = (interest: 'shown' | 'hidden') =>
      new PassiveListeners(this.#parts, group, interest, {
        send: views => this.#sendViews(views, interest),
        isListener: uid => audience.has(uid),
        isServed: (userSlot, msgid) => this.#isServed(group, userSlot, msgid)
      })
    audience.passive = { shown: listenersWith('shown'), hidden: listenersWith('hidden') }
    const to = next.messages[0]!.msgid - 1
    const range = { from: Math.max(to - overlapMessages, 0) + 1, to }
    const { page } = this.#pages.page(group, group.session, 0, endless, pageBytes, [range])
    audience.passive.hidden.begin(page.messages)
    return audience.passive
  }

  #isServed({ slot, session }: GroupRef, userSlot: number, msgid: number): boolean {
    const { machine, rows } = this.#parts
    const state = machine.ownership.state(rows, userSlot)
    if (state === 'sealed') this.#output.withhold(userSlot, { slot, session, msgid })
    return state === 'owned'
  }

  #sendViews(views: PageViews, interest: Interest | undefined): void {
    const { machine, rows } = this.#parts
    const { sizeBytes } = views
    for (const { pages, gateways } of views.all()) {
      for (const { route, connIds } of gateways) {
        if (!machine.transfers.alive(rows, route.transferId, route.transferBootId)) continue
        for (const page of pages) this.#output.send(route, connIds, page, sizeBytes, interest)
      }
    }
  }
}

/** The users whose role a message may have changed. */
function withNewRole({ header, body }: Message): readonly string[] {
  if (header?.kind !== messageKinds.membership) return []
  const { action, uids, owner } = decodeGroupEvent(body)
  return action === 'role' ? uids : owner === '' ? [] : [owner]
}
