import { RingsetError } from '@ringset/base'
import { type EndpointId, isFrom } from '@ringset/protocol'
import {
  decodeGroupEvent,
  type Interest,
  type Message,
  messageKinds,
  type Page,
  type PayloadOf,
  type Route
} from '@ringset/protocol/packets'
import type { Host } from '#conversation/host.ts'
import { MessagePages } from '#conversation/sync/leader/message-pages.ts'
import type { GroupRef } from '../state/groups.ts'
import { endless } from '../state/member.ts'
import type { Audience, Round } from './audience.ts'
import { AudienceCache } from './audience-cache.ts'
import { accessOf } from './member-access.ts'
import type { OnlineUsers } from './online-users.ts'
import { type Listener, PageViews, pausePerConnectionMs } from './page-views.ts'
import { PassiveListeners } from './passive-listeners.ts'

/** A group with unsent messages, starting at `msgid`. */
export interface Backlog extends GroupRef {
  msgid: number
}

export interface GroupOutput {
  /** Sends a page to some connections of one gateway; `gateway` is the route of any of them. */
  send(gateway: Route, connIds: number[], page: Page, bytes: number, interest?: Interest): void
  /** Keeps a message for the members of a sealed slot. They get it only if the move is aborted. */
  withhold(userSlot: number, backlog: Backlog): void
}

/** The maximum number of groups with a backlog. Beyond it, delivery is left to heartbeats. */
export const backlogsMax = 65_536
/** The maximum member lookups per turn. Pages and digests each get this budget. */
const lookUpsPerTurn = 512
/** The cost, in lookups, of skipping a member known to be offline or of sending a member a page. */
const visitCost = 1 / 8
/** The retry delay for a group whose audience does not fit in the cache. */
const roomRetryMs = 10
const pageBytes = 128 * 1024
/**
 * A new leader's first digest also covers this many earlier messages, which the previous leader may
 * have collected and not sent.
 */
const overlapMessages = 256

/**
 * Sends group messages to the gateways of this set's members, each page once per gateway. Member
 * connections are cached, and updated one user at a time. Each turn has a work budget, and the
 * group that exhausts it goes last in the next turn.
 */
export class GroupDelivery {
  readonly #host: Host
  readonly #pages: MessagePages
  readonly #online: OnlineUsers
  readonly #output: GroupOutput
  readonly #audiences: AudienceCache
  readonly #backlogs = new Map<string, Backlog>()
  /** Passive listeners whose digests are not sent yet. */
  readonly #digests = new Map<PassiveListeners, Audience>()
  /** The slot of each user whose connections changed in this turn, keyed by uid. */
  readonly #changedUsers = new Map<string, number>()
  #lookUpsLeft = 0
  #wakesAtMs = 0

  constructor(host: Host, online: OnlineUsers, output: GroupOutput) {
    this.#host = host
    this.#pages = new MessagePages(host)
    this.#audiences = new AudienceCache(host, online, host.limits.cachedListeners)
    this.#online = online
    this.#output = output
  }

  /** Drops all audiences, because their listeners have stale cached slots. */
  onSplit(): void {
    for (const session of this.#audiences.sessions()) this.membersChanged(session, undefined)
    this.#changedUsers.clear()
  }

  /** Schedules a group's messages for delivery, starting at `msgid`. */
  add({ slot, session }: GroupRef, msgid: number): void {
    const known = this.#backlogs.get(session)
    if (known !== undefined) known.msgid = Math.min(known.msgid, msgid)
    else if (this.#backlogs.size < backlogsMax) {
      this.#backlogs.set(session, { slot, session, msgid })
    }
  }

  /**
   * Records that the membership of some users has changed.
   * @param uids the affected users, or undefined if unknown, which rebuilds the audience.
   */
  membersChanged(session: string, uids: readonly string[] | undefined): void {
    const audience = this.#audiences.find(session)
    if (audience === undefined) return
    for (const uid of uids ?? []) audience.unread.add(uid)
    if (uids !== undefined) return
    // Requeue the unfinished page, so that the rebuilt audience resends it.
    if (audience.round) this.add(audience.group, audience.round.page.messages[0]!.msgid)
    this.#audiences.remove(audience)
    for (const passive of Object.values(audience.passive ?? {})) this.#digests.delete(passive)
  }

  connectionsChanged(slot: number, uid: string): void {
    if (!this.#audiences.isEmpty) this.#changedUsers.set(uid, slot)
  }

  takeInterests(from: EndpointId, { items }: PayloadOf<'INTEREST'>): void {
    if (!isFrom(from, 'transfer')) throw new RingsetError('FORBIDDEN')
    for (const { session, uid, interest, ...connection } of items) {
      const audience = this.#audiences.find(session)
      if (audience === undefined) continue
      const change = audience.setInterest(uid, connection, interest)
      if (change === undefined) continue
      const hasMissed =
        interest === 'hidden' ? audience.passive!.hidden.isEmpty : change.before !== 'all'
      if (hasMissed) this.#sendNewest(audience, change.listener, interest)
    }
  }

  /**
   * Sends the newest message to a connection whose interest has changed. Its gateway may have
   * dropped pages that were made for the former interest. The newest message lets the device detect
   * what it missed.
   */
  #sendNewest(
    { group }: Audience,
    { member: { uid }, routes }: Listener,
    interest: Interest
  ): void {
    const { machine, rows } = this.#host
    const { latest } = machine.sessions.get(rows, group.slot, group.session)
    const listener = this.#listener(group, uid)
    if (listener === undefined || !this.#isServed(group, listener.slot, latest)) return
    const { page } = this.#pages.page(group, group.session, latest, 1, pageBytes)
    const [newest] = page.messages
    // Do not resend a message that mentions all members to a hidden connection, because the gateway
    // always forwards such messages.
    if (newest === undefined || (interest === 'hidden' && newest.header?.mentionsAll)) return
    const views = new PageViews(page)
    views.add(listener.member, routes)
    this.#sendViews(views, interest)
  }

  /** Whether `flush` has something to do, now or later. */
  get isWaiting(): boolean {
    return this.#changedUsers.size + this.#backlogs.size + this.#digests.size > 0
  }

  /** Sends the pages and digests that are due. The leader calls this at the end of each turn. */
  flush(): void {
    const { damage, env, machine, rows } = this.#host
    for (const [uid, slot] of this.#changedUsers) {
      for (const session of damage.run(() => [...machine.users.groups(rows, slot, uid)]) ?? []) {
        this.#audiences.find(session)?.unread.add(uid)
      }
    }
    this.#changedUsers.clear()
    if (this.#backlogs.size + this.#digests.size === 0) return
    const nowMs = env.nowMs()
    const nextMs = Math.min(this.#sendBacklogs(nowMs), this.#sendDigests(nowMs))
    this.#audiences.trim(session => this.#backlogs.has(session))
    const isScheduled = this.#wakesAtMs > nowMs && this.#wakesAtMs <= nextMs
    if (nextMs === Number.POSITIVE_INFINITY || isScheduled) return
    this.#wakesAtMs = nextMs
    env.flushIn(Math.max(nextMs - nowMs, 0))
  }

  /**
   * Sends one page for each group with a backlog, within the turn's budget.
   * @returns the time at which more work is due.
   */
  #sendBacklogs(nowMs: number): number {
    this.#lookUpsLeft = lookUpsPerTurn
    let nextMs = Number.POSITIVE_INFINITY
    for (const [session, backlog] of this.#backlogs) {
      let audience: Audience | undefined
      try {
        audience = this.#audiences.open(backlog)
        if (audience !== undefined && this.#maySend(audience, nowMs) && this.#update(audience)) {
          this.#send(backlog, audience, nowMs)
        }
      } catch (error) {
        this.#host.damage.report(error)
        // The audience may be incomplete. The devices learn of the messages by their heartbeats.
        this.membersChanged(session, undefined)
        this.#backlogs.delete(session)
        continue
      }
      const isLeft = this.#backlogs.has(session)
      if (this.#lookUpsLeft <= 0) {
        if (this.#backlogs.delete(session)) this.#backlogs.set(session, backlog)
        return nowMs
      }
      if (audience === undefined || this.#audiences.isLeaving(audience)) {
        nextMs = Math.min(nextMs, nowMs + roomRetryMs)
      } else if (isLeft) nextMs = Math.min(nextMs, audience.dueAtMs)
    }
    return nextMs
  }

  #maySend(audience: Audience, nowMs: number): boolean {
    if (audience.round !== undefined) return true
    return audience.isDue(nowMs) && !this.#audiences.isLeaving(audience)
  }

  /**
   * Sends the digests that are due, within the turn's budget.
   * @returns the time at which more work is due.
   */
  #sendDigests(nowMs: number): number {
    this.#lookUpsLeft = lookUpsPerTurn
    let nextMs = Number.POSITIVE_INFINITY
    for (const [passive, audience] of this.#digests) {
      if (passive.dueAtMs <= nowMs && this.#update(audience)) {
        this.#lookUpsLeft -= 1 + visitCost * passive.flush(nowMs)
      }
      if (passive.dueAtMs === Number.POSITIVE_INFINITY) this.#digests.delete(passive)
      if (this.#lookUpsLeft <= 0) {
        if (this.#digests.delete(passive)) this.#digests.set(passive, audience)
        return nowMs
      }
      nextMs = Math.min(nextMs, passive.dueAtMs)
    }
    return nextMs
  }

  /**
   * Looks up an audience's new and changed users.
   * @returns false if the turn has used up its look-ups before the audience is complete.
   */
  #update(audience: Audience): boolean {
    const { group, unread } = audience
    for (;;) {
      for (const uid of unread) {
        if (this.#lookUpsLeft-- <= 0) return false
        unread.delete(uid)
        audience.set(
          uid,
          this.#host.damage.run(() => this.#listener(group, uid))
        )
      }
      if (audience.candidates === undefined && audience.next === undefined) return true
      if (this.#lookUpsLeft <= 0) return false
      this.#addUnread(audience)
    }
  }

  /** Queues the next candidate, or the next roster page, for lookup. */
  #addUnread(audience: Audience): void {
    const { group, unread, candidates } = audience
    if (candidates !== undefined) {
      const { done, value } = candidates.next()
      if (done) audience.candidates = undefined
      else unread.add(value)
      return
    }
    const { machine, rows } = this.#host
    const { members, next } = machine.groups.page(rows, group, audience.next!)
    audience.next = next
    const online = this.#online.all
    for (const { uid } of members) {
      if (online?.has(uid) === false) this.#lookUpsLeft -= visitCost
      else unread.add(uid)
    }
  }

  #listener(group: GroupRef, uid: string): Listener | undefined {
    const { env, machine, rows } = this.#host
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
    return isListed ? { slot, member: accessOf(this.#host, group, member), routes } : undefined
  }

  /** Sends the first page of the backlog, to as many listeners as the turn allows. */
  #send(backlog: Backlog, audience: Audience, nowMs: number): void {
    this.#lookUpsLeft--
    audience.round ??= this.#beginRound(backlog, audience, nowMs)
    const { round, group } = audience
    if (round !== undefined) {
      const last = round.page.messages.at(-1)!.msgid
      const views = new PageViews(round.page)
      do {
        const { done, value } = round.listeners.next()
        if (done) audience.round = undefined
        else if (this.#isServed(group, value.slot, last)) {
          round.connections += views.add(value.member, value.routes)
        }
        this.#lookUpsLeft -= visitCost
      } while (audience.round !== undefined && this.#lookUpsLeft > 0)
      this.#sendViews(views, audience.passive && 'all')
      if (audience.round !== undefined) return
      // Halve the pause after a full page, because more messages are waiting.
      const pauseMs = round.connections * pausePerConnectionMs * (round.isWhole ? 1 : 0.5)
      audience.pausedUntilMs = nowMs + pauseMs
    }
    if (backlog.msgid === endless) this.#backlogs.delete(group.session)
  }

  /**
   * Takes a page from the backlog, and adds it to the digests. Returns undefined if there is
   * nothing to send. An empty backlog has the msgid `endless`.
   */
  #beginRound(backlog: Backlog, audience: Audience, nowMs: number): Round | undefined {
    const { session, msgid } = backlog
    this.#audiences.use(audience)
    backlog.msgid = endless
    if (audience.size === 0) return undefined
    const { page, whole } = this.#pages.page(backlog, session, msgid, endless, pageBytes)
    if (page.messages.length === 0) return undefined
    if (!whole) backlog.msgid = page.messages.at(-1)!.msgid + 1
    const passive = this.#passiveOf(audience, page)
    // Admins get more events than other members, so a member with a new role is looked up again.
    if (passive) for (const uid of page.messages.flatMap(withNewRole)) audience.unread.add(uid)
    for (const listeners of Object.values(passive ?? {})) {
      listeners.add(page, nowMs)
      this.#digests.set(listeners, audience)
    }
    return { page, isWhole: whole, listeners: audience.active.values(), connections: 0 }
  }

  /**
   * Returns a large group's passive listeners, creating them for its first page. Returns undefined
   * for other groups.
   * @param next the page that is being sent.
   */
  #passiveOf(audience: Audience, next: Page): Audience['passive'] {
    const { group } = audience
    const { machine, rows } = this.#host
    if (audience.passive || !machine.groups.info(rows, group).isLarge) return audience.passive
    const listenersWith = (interest: 'shown' | 'hidden') =>
      new PassiveListeners(this.#host, group, interest, {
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
    const { machine, rows } = this.#host
    const state = machine.ownership.state(rows, userSlot)
    if (state === 'sealed') this.#output.withhold(userSlot, { slot, session, msgid })
    return state === 'owned'
  }

  #sendViews(views: PageViews, interest: Interest | undefined): void {
    const { machine, rows } = this.#host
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
