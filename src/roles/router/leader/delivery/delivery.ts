import { getOrInsert } from '../../../../base/collections/lookup.ts'
import { decodeMessage } from '../../../../protocol/content/stored-message.ts'
import { transferEndpoint } from '../../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import type { Message, Page } from '../../../../protocol/packets/layouts.ts'
import { hardLimits, type Route } from '../../../../protocol/packets/layouts.ts'
import { packet } from '../../../../protocol/packets/packet.ts'
import { hasDisappeared } from '../../../../protocol/packets/retention-kinds.ts'
import { isGroup } from '../../../../protocol/session.ts'
import type { RouterLimits } from '../../limits.ts'
import { unlessWithheld } from '../../state/conversations/message-view.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import type { SessionRef } from '../../state/sessions/timelines.ts'
import { getMessage } from '../../state/sessions/timelines.ts'
import { instanceId } from '../../state/users/transfers.ts'
import type { RouterParts } from '../admission.ts'
import { GroupDelivery } from '../groups/group-delivery.ts'
import type { SessionRoutes } from '../session-routes.ts'
import { MessagePages } from '../sync/message-pages.ts'
import { UnsentChanges } from './unsent-changes.ts'

/** Limits of one DELIVER, approximately. */
const deliverBytes = 256 * 1024
const deliverItems = 1_000

/** A message in a timeline. */
interface MessageRef extends SessionRef {
  readonly msgid: number
}

/** The messages of one session in this turn. `msgid`: of the last one. */
interface Arrivals extends MessageRef {
  msgid: number
  readonly messages: Buffer[]
}

interface Outgoing {
  readonly transferId: string
  readonly transferBootId: number
  items: PayloadOf<'DELIVER'>['items'][number][]
  bytes: number
}

/**
 * Sends the messages applied in this turn to the gateways of the online members in this set.
 * Nothing is kept for retries: the next heartbeat of the device repairs a lost DELIVER.
 */
export class Delivery {
  readonly groups: GroupDelivery
  readonly #parts: RouterParts
  readonly #routes: SessionRoutes
  #arrivals = new Map<string, Arrivals>()
  readonly #unsent: UnsentChanges<MessageRef>
  /** By gateway instance. */
  readonly #outgoing = new Map<string, Outgoing>()

  constructor(parts: RouterParts, routes: SessionRoutes, limits: RouterLimits) {
    this.#parts = parts
    this.#routes = routes
    this.#unsent = new UnsentChanges(parts)
    this.groups = new GroupDelivery(parts, new MessagePages(parts, limits), {
      send: (gateway, connIds, page, bytes) => {
        for (let at = 0; at < connIds.length; at += hardLimits.listItems) {
          const some = connIds.slice(at, at + hardLimits.listItems)
          this.#addItem(this.#outgoingTo(gateway), some, page, bytes + 4 * some.length)
        }
      },
      withhold: (userSlot, ref) => this.#unsent.withhold(userSlot, ref)
    })
  }

  /** A message was added to a timeline. @param leads whether this replica delivers it. */
  appended(row: SessionRow, msgid: number, message: Buffer, leads: boolean): void {
    const { slot, session } = row
    if (leads) this.#add({ slot, session, msgid }, message)
    else this.#unsent.keep({ slot, session, msgid })
  }

  onLeadership(leading: boolean): void {
    this.#unsent.onLeadership(leading)
    this.groups.onLeadership(leading)
  }

  flush(leading: boolean): void {
    const due = this.#unsent.takeDue()
    if (due.length > 0) this.#prepend(due)
    if (this.#arrivals.size > 0) {
      const arrivals = this.#arrivals
      this.#arrivals = new Map()
      for (const arrival of arrivals.values()) this.#route(arrival)
    }
    if (leading) this.groups.flush()
    if (this.#outgoing.size === 0) return
    for (const outgoing of this.#outgoing.values()) this.#send(outgoing)
    this.#outgoing.clear()
  }

  /** Older messages are sent before those of this turn. */
  #prepend(older: readonly MessageRef[]): void {
    const newer = this.#arrivals
    this.#arrivals = new Map()
    for (const ref of older) {
      const message = getMessage(this.#parts.rows, ref.slot, ref.session, ref.msgid)
      if (message !== undefined) this.#add(ref, message)
    }
    for (const arrivals of newer.values()) {
      for (const message of arrivals.messages) this.#add(arrivals, message)
    }
  }

  #add({ slot, session, msgid }: MessageRef, message: Buffer): void {
    if (isGroup(session)) {
      this.groups.add({ slot, session }, msgid)
      return
    }
    const known = this.#arrivals.get(session)
    if (known === undefined) {
      this.#arrivals.set(session, { slot, session, msgid, messages: [message] })
      return
    }
    known.msgid = msgid
    known.messages.push(message)
  }

  #route({ slot, session, msgid, messages }: Arrivals): void {
    const { machine, rows } = this.#parts
    const row = machine.sessions.get(rows, slot, session)
    const { members, memberSlots } = this.#routes.route(session)
    const ref = { slot, session, msgid }
    let pages: { page: Page; bytes: number }[] | undefined
    for (let i = 0; i < members.length; i++) {
      if ((row.localMembers & (1 << i)) === 0) continue
      if (i > 0 && members.indexOf(members[i]!) < i) continue
      for (const route of this.#unsent.routes(memberSlots[i]!, members[i]!, ref)) {
        pages ??= pagesOf(row, messages)
        for (const { page, bytes } of pages) this.#addPage(route, pageFor(members[i]!, page), bytes)
      }
    }
  }

  #outgoingTo({ transferId, transferBootId }: Route): Outgoing {
    const id = instanceId(transferId, transferBootId)
    return getOrInsert(this.#outgoing, id, () => ({
      transferId,
      transferBootId,
      items: [],
      bytes: 0
    }))
  }

  #addPage(route: Route, page: Page, bytes: number): void {
    const { connId } = route
    const one = this.#outgoingTo(route)
    for (let i = one.items.length - 1; i >= 0; i--) {
      const item = one.items[i]!
      if (item.page.session !== page.session) break
      if (item.page === page) {
        item.connIds.push(connId)
        return
      }
    }
    this.#addItem(one, [connId], page, bytes)
  }

  #addItem(outgoing: Outgoing, connIds: number[], page: Page, bytes: number): void {
    if (outgoing.items.length >= deliverItems || outgoing.bytes + bytes > deliverBytes)
      this.#send(outgoing)
    outgoing.items.push({ connIds, page })
    outgoing.bytes += bytes
  }

  #send(outgoing: Outgoing): void {
    if (outgoing.items.length === 0) return
    const { env } = this.#parts
    const { transferBootId, items } = outgoing
    const sent = env.send(
      transferEndpoint(outgoing.transferId),
      packet('DELIVER', { transferBootId, items })
    )
    env.metrics.count(sent ? 'router_deliveries_total' : 'router_deliveries_dropped_total')
    outgoing.items = []
    outgoing.bytes = 0
  }
}

/** Both members get the same page, unless one of them has blocked the other. */
function pageFor(uid: string, page: Page): Page {
  if (!page.messages.some(message => message.header?.withheld || hasDisappeared(message)))
    return page
  return { ...page, messages: page.messages.map(message => unlessWithheld(message, uid)) }
}

/** The messages as pages of bounded size without a gap. */
function pagesOf(of: SessionRow, rows: readonly Buffer[]): { page: Page; bytes: number }[] {
  const pages: { page: Page; bytes: number }[] = []
  let run: Message[] = []
  let bytes = 0
  const close = (): void => {
    const { session, first, latest } = of
    pages.push({ page: { session, first, latest, messages: run }, bytes })
    run = []
    bytes = 0
  }
  for (const row of rows) {
    const message = decodeMessage(row)
    const last = run.at(-1)
    const full = bytes + row.length > deliverBytes
    if (last !== undefined && (full || message.msgid !== last.msgid + 1)) close()
    run.push(message)
    bytes += row.length
  }
  close()
  return pages
}
