/*
 * Delivery receipts in direct conversations. A receipt says that a device of one member has all
 * messages up to a msgid; the other member, the *viewer*, then sees them as delivered. Logging each
 * receipt would add a command for each message. So this is a write-behind cache: the leader tells
 * the viewer at once (through `Notices`, or the viewer's set), and logs only the newest receipt
 * after `storeAfterMs`, or later if `ReceiptPacer` lets messages go first. If the member has read
 * the messages by then, no receipt needs to be logged.
 *
 * Invariants:
 * - A stored receipt only moves forward.
 * - Unstored receipts are bounded, and are lost when leadership changes. That is safe because
 *   gateways resend them to a new leader, and devices report them in heartbeats until they are
 *   stored.
 */

import { RingsetError } from '@ringset/base'
import { restMs } from '@ringset/base/collections'
import { type EndpointId, isFrom, routerEndpoint } from '@ringset/protocol'
import { type Packet, type PayloadOf, packet, priorities } from '@ringset/protocol/packets'
import { blocks } from '#conversation/messages/leader/user-views.ts'
import { cursorCommands } from '#conversation/messages/state/cursor-commands.ts'
import type { Term } from '#conversation/term.ts'
import type { SessionRoute } from '#kernel/leader/session-routes.ts'
import { isContact } from '#kernel/state/sessions/read-cursors.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { Notices } from './notices.ts'
import { ReceiptPacer } from './receipt-pacer.ts'

type Item = PayloadOf<'RECEIPTS'>['items'][number]

/** An in-memory receipt that is newer than the stored receipt. */
interface Receipt {
  readonly session: string
  /** `viewer` sees the receipt. `member` is the other member's index in the session id. */
  readonly viewer: string
  readonly member: number
  msgid: number
  dueAtMs: number
  /** The wall-clock time at which the viewer's devices were notified, or 0 if they were not. */
  shownAtMs: number
  /**
   * Whether the receipt came from the other member's set, which should store it and send it through
   * the channel. This set waits one extra `storeAfterMs` for that, and then stores it itself.
   */
  waits: boolean
}

/** A receipt is stored after this time, unless the user has read the messages by then. */
export const storeAfterMs = 30_000
/** The maximum time for which a due receipt is postponed in favor of messages. */
const yieldMaxMs = 300_000
/** Limit on the due receipts that one tick examines, including those that need no command. */
const visitsPerTick = 64
/** Due times are rounded to multiples of this interval, so that receipts share log entries. */
const gridMs = 500
/** Margin for the time that a connection takes to open, and for clock skew. */
const connectMarginMs = 10_000
/**
 * The maximum number of heartbeat receipts announced per `restMs`. Heartbeats may report hundreds
 * at once, each for a different connection. The excess is announced when it is stored.
 */
const repeatedNoticesMax = 80
/**
 * Maximum number of unstored receipts. Further receipts are dropped, and device heartbeats report
 * them again.
 */
const receiptsMax = 65_536
/** The backlog size at which receipts are no longer postponed in favor of messages. */
const urgentReceipts = 0.75 * receiptsMax
/** The maximum number of receipts per packet to another set. */
const itemsMax = 1_000

/** The leader's receipts that are not stored yet. */
export class Receipts {
  readonly workKind = 'receipts'
  hasWork = false
  readonly #term: Term
  readonly #notices: Notices
  /** Viewer → session → receipt. */
  readonly #byViewer = new Map<string, Map<string, Receipt>>()
  /** The receipts in the order in which they are due. */
  readonly #queue = new Set<Receipt>()
  /** This turn's receipts for viewers in other sets, keyed by set id. */
  #outgoing = new Map<string, Item[]>()
  #repeatedNotices = 0
  readonly #pacer = new ReceiptPacer()

  constructor(term: Term, notices: Notices) {
    this.#term = term
    this.#notices = notices
  }

  /** Accepts device receipts from their gateways or from the leader of their set. */
  take(from: EndpointId, received: Packet<'RECEIPTS'>): void {
    const isFromRouter = isFrom(from, 'router')
    if (!isFromRouter && !isFrom(from, 'transfer')) throw new RingsetError('FORBIDDEN')
    const { env, replica, setId } = this.#term
    if (replica.leading()) {
      for (const item of received.payload.items) this.#add(item, isFromRouter)
    } else if (isFromRouter && received.hop === 0 && replica.leader() !== 0) {
      // Forward the receipts to the leader. The other set may have sent them to a follower because
      // it does not know the leader.
      env.send(routerEndpoint(setId, replica.leader()), { ...received, hop: 1 })
    }
  }

  /** Treats a heartbeat cursor as a receipt. */
  addFromHeartbeat(item: Item, route: SessionRoute, row: SessionRow): void {
    if (!this.#raise(item, route, row, false)) return
    if (this.#repeatedNotices++ < repeatedNoticesMax) this.#announce(item, route, row, false)
  }

  /**
   * Records one receipt.
   * @param checked if true, the user's set has already validated the receipt. The local copy of the
   *   session may have fewer messages.
   */
  #add(item: Item, checked: boolean): void {
    const route = this.#term.routes.ofMember(item.session, item.uid)
    if (route === undefined) return
    const { machine, rows } = this.#term
    const row = machine.sessions.get(rows, route.slot, item.session)
    if (this.#raise(item, route, row, checked)) this.#announce(item, route, row, checked)
  }

  /**
   * Records that a device of a user has all messages of a session up to `msgid`.
   * @returns false if that was already known.
   */
  #raise(item: Item, route: SessionRoute, row: SessionRow, checked: boolean): boolean {
    const { uid, session, msgid } = item
    const member = route.members.indexOf(uid)
    const viewer = route.members[1 - member]!
    const { members } = row.state
    const stored = members[member]!.deliveredTo
    if (msgid <= stored || viewer === uid) return false
    const known = Math.max(stored, this.deliveredTo(viewer, session))
    if (msgid <= known) return false
    // A user's own messages need no receipt, and a device cannot have more messages than its set.
    if (!checked && (msgid > row.latest || members[1 - member]!.newest <= known)) return false
    if (!checked && this.isFrozen(uid, route)) return false
    return this.#keep(viewer, session, member, msgid, checked)
  }

  /** Whether a receipt is withheld: users of this set send none to users they have blocked. */
  isFrozen(uid: string, { members }: SessionRoute): boolean {
    return blocks(this.#term, uid, members[1 - members.indexOf(uid)]!)
  }

  #announce(item: Item, route: SessionRoute, row: SessionRow, checked: boolean): void {
    const member = route.members.indexOf(item.uid)
    const bit = 1 << (1 - member)
    if ((route.localMembers & bit) !== 0) {
      this.#notices.delivered(row, bit)
      const receipt = this.#byViewer.get(route.members[1 - member]!)!.get(item.session)!
      if (isContact(row, 1 - member)) receipt.shownAtMs = this.#term.env.wallMs()
    } else if (!checked) this.#send(route, member, item)
  }

  /**
   * Decides who needs a second notice when a receipt is stored. Older connections were notified
   * when the receipt arrived, or learn of it through a heartbeat.
   * @param viewers a bitmask in which bit i is set if member i sees the receipt.
   * @returns a wall-clock time. Connections opened since then must be notified; 0 means all.
   */
  unknownSinceMs({ session, state }: SessionRow, viewers: number): number {
    if (this.#queue.size === 0 || (viewers !== 1 && viewers !== 2)) return 0
    const viewer = this.#term.routes.route(session).members[viewers >> 1]!
    const receipt = this.#byViewer.get(viewer)?.get(session)
    const isShown = receipt && receipt.msgid >= state.members[receipt.member]!.deliveredTo
    return isShown ? Math.max(0, receipt.shownAtMs - connectMarginMs) : 0
  }

  /** Returns the msgid of the other member's unstored receipt, or 0 if there is none. */
  deliveredTo(viewer: string, session: string): number {
    return this.#byViewer.get(viewer)?.get(session)?.msgid ?? 0
  }

  /**
   * Stores all receipts that the viewer may have seen, so that a conversation list read afterwards
   * does not show delivered messages as undelivered.
   * @returns false if there is nothing to store. Otherwise `done` is called on completion.
   */
  settle(viewer: string, done: () => void): boolean {
    const receipts = [...(this.#byViewer.get(viewer)?.values() ?? [])]
    let left = receipts.length
    for (const receipt of receipts) {
      this.#store(receipt, () => {
        if (--left === 0) done()
      })
    }
    return receipts.length > 0
  }

  tick(nowMs: number): number {
    this.#repeatedNotices = 0
    const [oldest] = this.#queue
    const lateMs = nowMs - (oldest?.dueAtMs ?? nowMs)
    const isUrgent = lateMs > yieldMaxMs || this.#queue.size > urgentReceipts
    let room = this.#pacer.tick(nowMs, this.#term.proposals, isUrgent)
    let visits = 0
    for (const receipt of this.#queue) {
      if (receipt.dueAtMs > nowMs) break
      if (room === 0 || visits++ === visitsPerTick) return 0
      if (receipt.waits) {
        receipt.waits = false
        this.#delay(receipt)
      } else if (this.#store(receipt, () => {})) {
        this.#pacer.stored()
        room--
      }
    }
    return restMs - (nowMs % restMs)
  }

  /** Sends receipts to other sets, without retries: the channel redelivers them once stored. */
  flush(): void {
    this.hasWork = false
    if (!this.#term.isLeading) return
    const { env, hints } = this.#term
    for (const [setId, items] of this.#outgoing) {
      const to = hints.endpoint(env.table(), setId)
      if (to !== undefined)
        env.send(to, packet('RECEIPTS', { items }, { priority: priorities.low }))
    }
    this.#outgoing = new Map()
  }

  #keep(viewer: string, session: string, member: number, msgid: number, waits: boolean): boolean {
    let receipts = this.#byViewer.get(viewer)
    const known = receipts?.get(session)
    if (known !== undefined) {
      known.msgid = msgid
      known.shownAtMs = 0
      return true
    }
    if (this.#queue.size >= receiptsMax) return false
    if (receipts === undefined) {
      receipts = new Map()
      this.#byViewer.set(viewer, receipts)
    }
    const receipt = { session, viewer, member, msgid, dueAtMs: 0, shownAtMs: 0, waits }
    receipts.set(session, receipt)
    if (!waits) this.#pacer.arrived()
    this.#delay(receipt)
    return true
  }

  #delay(receipt: Receipt): void {
    receipt.dueAtMs = Math.floor((this.#term.env.nowMs() + storeAfterMs) / gridMs) * gridMs
    this.#queue.delete(receipt)
    this.#queue.add(receipt)
  }

  #send({ memberSlots }: SessionRoute, member: number, item: Item): void {
    const setId = this.#term.env.table().owner(memberSlots[1 - member]!)?.setId
    if (setId === undefined) return
    this.hasWork = true
    const items = this.#outgoing.get(setId)
    if (items === undefined) this.#outgoing.set(setId, [item])
    else if (items.push(item) >= itemsMax) this.flush()
  }

  /**
   * Proposes the command that stores a receipt.
   * @param done is called exactly once, even if nothing can be stored now.
   * @returns whether it has proposed a command.
   */
  #store(receipt: Receipt, done: () => void): boolean {
    const { machine, rows } = this.#term
    const { session, member, msgid } = receipt
    const route = this.#term.routes.route(session)
    const isStored = (): boolean => {
      const { state } = machine.sessions.get(rows, route.slot, session)
      return state.members[member]!.deliveredTo >= receipt.msgid
    }
    if (isStored()) {
      this.#forget(receipt)
      done()
      return false
    }
    this.#delay(receipt)
    const writer = this.#term.proposals.open()
    if (writer === undefined) {
      done()
      return false
    }
    const isOwn = (route.localMembers & (1 << member)) !== 0
    const slot = route.memberSlots[isOwn ? member : 1 - member]!
    cursorCommands.receipt.write(writer, {
      slot,
      slotEpoch: machine.ownership.slotEpoch(rows, slot),
      localMembers: route.localMembers,
      // Only the recipient's set forwards the stored receipt to the other set.
      targetSets: isOwn ? route.targetSets : [],
      homeSlot: route.slot,
      session,
      position: member,
      msgid
    })
    this.#term.env.metrics.count('router_receipt_writes_total')
    this.#term.proposals.own(() => {
      if (isStored()) this.#forget(receipt)
      done()
    })
    return true
  }

  #forget(receipt: Receipt): void {
    this.#queue.delete(receipt)
    const receipts = this.#byViewer.get(receipt.viewer)
    if (receipts?.get(receipt.session) !== receipt) return
    receipts.delete(receipt.session)
    if (receipts.size === 0) this.#byViewer.delete(receipt.viewer)
  }
}
