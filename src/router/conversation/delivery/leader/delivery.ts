/*
 * Pushes new messages towards the online devices of this set's users. The state machine reports
 * each message that it applies. At the end of the event-loop turn, the leader looks up the members'
 * connections (`Presence`), and batches the messages into DELIVER packets per gateway.
 * `GroupDelivery` chooses the recipients in groups.
 *
 * Delivery is best effort, and only lowers latency: nothing is logged or retried, and the device's
 * next heartbeat (`DeviceSync`) repairs a loss. Followers remember recent messages
 * (`UnsentChanges`), so that a new leader can push what its predecessor may have missed.
 *
 * Invariants:
 * - Only committed messages are pushed.
 * - DELIVER names the gateway's boot id, so a restarted gateway cannot pass it to another user who
 *   now has the same connection id.
 */

import { SmallMap } from '@ringset/base/collections'
import { type EndpointId, isGroup, transferEndpoint } from '@ringset/protocol'
import {
  hardLimits,
  hasDisappeared,
  type Message,
  messageBytes,
  type Page,
  type PayloadOf,
  packet,
  type Route
} from '@ringset/protocol/packets'
import { GroupDelivery } from '#conversation/groups/leader/group-delivery.ts'
import type { OnlineUsers } from '#conversation/groups/leader/online-users.ts'
import type { Host } from '#conversation/host.ts'
import { unlessWithheld } from '#conversation/messages/state/message-view.ts'
import { messageOverheadBytes } from '#conversation/sync/leader/message-pages.ts'
import type { Term } from '#conversation/term.ts'
import { instanceId } from '#conversation/users/state/transfers.ts'
import type { SessionRoutes } from '#kernel/leader/session-routes.ts'
import type { SessionRow } from '#kernel/state/sessions/sessions.ts'
import type { SessionRef } from '#kernel/state/sessions/timelines.ts'
import { readMessage } from '#kernel/state/sessions/timelines.ts'
import { RecentChanges, UnsentChanges } from './unsent-changes.ts'

/** Approximate size limits for one DELIVER packet. */
const deliverBytes = 256 * 1024
const deliverItems = 1_000

/** A message in a timeline. */
interface MessageRef extends SessionRef {
  readonly msgid: number
}

/** The messages of one session in this turn. */
interface Arrivals extends SessionRef {
  readonly messages: Message[]
}

type Item = PayloadOf<'DELIVER'>['items'][number]

interface Outgoing {
  readonly transferId: string
  readonly transferBootId: number
  items: Item[]
  bytes: number
}

const recentMessages = ({ env }: Host) => new RecentChanges<MessageRef>(env)

/** Collects the messages of one turn, and sends them in `flush`. */
export class Delivery {
  hasWork = false
  readonly groups: GroupDelivery
  readonly #term: Term
  readonly #routes: SessionRoutes
  readonly #arrivals = new SmallMap<string, Arrivals>()
  readonly #unsent: UnsentChanges<MessageRef>
  /** This turn's pages, keyed by the receiving gateway instance. */
  readonly #outgoing = new SmallMap<string, Outgoing>()

  constructor(term: Term, online: OnlineUsers) {
    const { routes } = term
    this.#term = term
    this.#routes = routes
    this.#unsent = new UnsentChanges(term, term.lasting(recentMessages))
    this.hasWork = this.#unsent.isWaiting
    this.groups = new GroupDelivery(term, online, {
      send: (gateway, connIds, page, bytes, interest) => {
        for (let at = 0; at < connIds.length; at += hardLimits.listItems) {
          const some = connIds.slice(at, at + hardLimits.listItems)
          const item = { connIds: some, page, interest }
          this.#addItem(this.#outgoingTo(gateway), item, bytes + 4 * some.length)
        }
      },
      withhold: (userSlot, ref) => this.#unsent.withhold(userSlot, ref)
    })
  }

  /** Called when a message is appended to a timeline. */
  appended(row: SessionRow, msgid: number, message: Message): void {
    if (this.#term.isLeading) this.#add(row, msgid, message)
    else this.#unsent.keep({ slot: row.slot, session: row.session, msgid })
  }

  onSplit(): void {
    this.groups.onSplit()
    this.hasWork = true
  }

  /** Called when a user gains or loses a connection. */
  connectionsChanged(slot: number, uid: string): void {
    this.groups.connectionsChanged(slot, uid)
    this.hasWork = true
  }

  takeInterests(from: EndpointId, reported: PayloadOf<'INTEREST'>): void {
    this.hasWork = true
    this.groups.takeInterests(from, reported)
  }

  /** Sends this turn's direct messages: they are committed, even if this leader is deposed. */
  end(): void {
    this.#unsent.end()
    // A stalled replica has undone its last entry, and the messages may be of that entry.
    if (this.#term.replica.damage().stalledAt > 0) return
    for (const ofSession of this.#arrivals.values()) this.#route(ofSession)
    for (const toGateway of this.#outgoing.values()) this.#send(toGateway)
  }

  flush(): void {
    if (this.#unsent.isWaiting) this.#prepend(this.#unsent.takeDue())
    const arrivals = this.#arrivals.values()
    this.#arrivals.clear()
    for (const ofSession of arrivals) {
      try {
        this.#route(ofSession)
      } catch (error) {
        this.#term.damage.report(error)
      }
    }
    if (this.#term.isLeading && this.groups.isWaiting) this.groups.flush()
    const outgoing = this.#outgoing.values()
    this.#outgoing.clear()
    for (const toGateway of outgoing) this.#send(toGateway)
    this.hasWork = this.#unsent.isWaiting || this.groups.isWaiting
  }

  /** Queues messages that were held back, ahead of this turn's messages. */
  #prepend(older: readonly MessageRef[]): void {
    if (older.length === 0) return
    const newer = this.#arrivals.values()
    this.#arrivals.clear()
    for (const ref of older) {
      const message = this.#term.damage.run(() => readMessage(this.#term.rows, ref, ref.msgid))
      if (message !== undefined) this.#add(ref, ref.msgid, message)
    }
    for (const arrivals of newer) {
      for (const message of arrivals.messages) this.#add(arrivals, message.msgid, message)
    }
  }

  #add({ slot, session }: SessionRef, msgid: number, message: Message): void {
    this.hasWork = true
    if (isGroup(session)) {
      this.groups.add({ slot, session }, msgid)
      return
    }
    const known = this.#arrivals.get(session)
    if (known === undefined) this.#arrivals.set(session, { slot, session, messages: [message] })
    else known.messages.push(message)
  }

  /** Sends the messages as contiguous pages of bounded size. */
  #route({ slot, session, messages }: Arrivals): void {
    const { machine, rows } = this.#term
    const row = machine.sessions.get(rows, slot, session)
    const { first, latest } = row
    let start = 0
    let bytes = 0
    for (let end = 1; end <= messages.length; end++) {
      const last = messages[end - 1]!
      const next = messages[end]
      bytes += messageBytes(last) + messageOverheadBytes
      if (next?.msgid === last.msgid + 1 && bytes + messageBytes(next) <= deliverBytes) continue
      const run = messages.slice(start, end)
      this.#routePage(row, { session, first, latest, messages: run }, bytes)
      start = end
      bytes = 0
    }
  }

  #routePage(row: SessionRow, page: Page, bytes: number): void {
    const { slot, session, localMembers } = row
    const { members, memberSlots } = this.#routes.route(session, row)
    const ref = { slot, session, msgid: page.messages.at(-1)!.msgid }
    const isShared = !page.messages.some(differsByReader)
    for (let i = 0; i < members.length; i++) {
      const uid = members[i]!
      if ((localMembers & (1 << i)) === 0 || (i > 0 && uid === members[0])) continue
      const routes = this.#unsent.routes(memberSlots[i]!, uid, ref)
      const shown = isShared ? page : pageFor(uid, page)
      for (const route of routes) this.#addPage(route, shown, bytes)
    }
  }

  #outgoingTo({ transferId, transferBootId }: Route): Outgoing {
    const id = instanceId(transferId, transferBootId)
    const known = this.#outgoing.get(id)
    if (known !== undefined) return known
    const outgoing = { transferId, transferBootId, items: [], bytes: 0 }
    this.#outgoing.set(id, outgoing)
    return outgoing
  }

  #addPage(route: Route, page: Page, bytes: number): void {
    const outgoing = this.#outgoingTo(route)
    const last = outgoing.items.at(-1)
    if (last?.page !== page) this.#addItem(outgoing, { connIds: [route.connId], page }, bytes)
    else last.connIds.push(route.connId)
  }

  #addItem(outgoing: Outgoing, item: Item, bytes: number): void {
    const isFull = outgoing.items.length >= deliverItems || outgoing.bytes + bytes > deliverBytes
    if (isFull) this.#send(outgoing)
    outgoing.items.push(item)
    outgoing.bytes += bytes
  }

  #send(outgoing: Outgoing): void {
    const { transferBootId, items } = outgoing
    if (items.length === 0) return
    const { env, machine, rows } = this.#term
    const branch = machine.branches.current(rows)
    const mark = branch === undefined ? undefined : { index: machine.index, branch }
    const sent = env.send(
      transferEndpoint(outgoing.transferId),
      packet('DELIVER', { transferBootId, items, mark })
    )
    env.metrics.count(sent ? 'router_deliveries_total' : 'router_deliveries_dropped_total')
    outgoing.items = []
    outgoing.bytes = 0
  }
}

/**
 * Whether the members of a session see a message differently, because it is withheld or has
 * disappeared. Otherwise both get the same page.
 */
function differsByReader(message: Message): boolean {
  return (
    message.header !== undefined && (message.header.withheld === true || hasDisappeared(message))
  )
}

function pageFor(uid: string, page: Page): Page {
  return { ...page, messages: page.messages.map(message => unlessWithheld(message, uid)) }
}
