import { transferEndpoint } from '../../../../protocol/endpoint.ts'
import type { PayloadOf } from '../../../../protocol/packets/kinds.ts'
import type { Message, Page } from '../../../../protocol/packets/layouts.ts'
import { packet } from '../../../../protocol/packets/packet.ts'
import type { SessionRow } from '../../state/sessions/sessions.ts'
import { decodeMessage, getMessage } from '../../state/sessions/timelines.ts'
import { instanceId } from '../../state/users/transfers.ts'
import type { RouterParts } from '../admission.ts'
import type { SessionRoutes } from '../session-routes.ts'

/** Limits of one DELIVER, approximately. */
const deliverBytes = 256 * 1024
const deliverItems = 1_000
/**
 * Followers remember this many of the newest messages: one of them may lead before the old leader
 * has delivered them.
 */
const recentMax = 1_024
const recentMs = 2_000
/** This many of them are read per turn: a new leader has more urgent work. */
const againPerTurn = 32

interface Arrivals {
  readonly slot: number
  readonly session: string
  readonly messages: Buffer[]
}

interface Recent {
  readonly slot: number
  readonly session: string
  readonly msgid: number
  readonly atMs: number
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
  readonly #parts: RouterParts
  readonly #routes: SessionRoutes
  #arrivals = new Map<string, Arrivals>()
  #recent: Recent[] = []
  #recentNext = 0
  /** Recent messages that this leader has not delivered yet. */
  #again: Recent[] = []

  constructor(parts: RouterParts, routes: SessionRoutes) {
    this.#parts = parts
    this.#routes = routes
  }

  /** A message was added to a timeline. @param leads whether this replica delivers it. */
  appended(row: SessionRow, msgid: number, message: Buffer, leads: boolean): void {
    if (leads) this.#arrived(row.slot, row.session, message)
    else this.#keep({ slot: row.slot, session: row.session, msgid, atMs: this.#parts.env.nowMs() })
  }

  /** Delivers the messages (again) that the previous leader may not have delivered. */
  onLeadership(leading: boolean): void {
    const left = this.#again
    this.#again = []
    // This replica may lead again before any other has led.
    for (const one of left) this.#keep(one)
    if (!leading) return
    const sinceMs = this.#parts.env.nowMs() - recentMs
    const oldestFirst = [
      ...this.#recent.slice(this.#recentNext),
      ...this.#recent.slice(0, this.#recentNext)
    ]
    this.#again = oldestFirst.filter(({ atMs }) => atMs >= sinceMs)
    this.#recent = []
    this.#recentNext = 0
  }

  /** They are sent before the messages that have arrived since. */
  #handOutAgain(): void {
    const { env, rows } = this.#parts
    const younger = this.#arrivals
    this.#arrivals = new Map()
    for (const { slot, session, msgid } of this.#again.splice(0, againPerTurn)) {
      const message = getMessage(rows, slot, session, msgid)
      if (message !== undefined) this.#arrived(slot, session, message)
    }
    for (const { slot, session, messages } of younger.values()) {
      for (const message of messages) this.#arrived(slot, session, message)
    }
    if (this.#again.length > 0) env.flushIn(0)
  }

  flush(): void {
    if (this.#again.length > 0) this.#handOutAgain()
    if (this.#arrivals.size === 0) return
    const arrivals = this.#arrivals
    this.#arrivals = new Map()
    const outgoing = new Map<string, Outgoing>()
    for (const arrival of arrivals.values()) this.#route(arrival, outgoing)
    for (const one of outgoing.values()) this.#send(one)
  }

  #arrived(slot: number, session: string, message: Buffer): void {
    const known = this.#arrivals.get(session)
    if (known === undefined) this.#arrivals.set(session, { slot, session, messages: [message] })
    else known.messages.push(message)
  }

  #keep(one: Recent): void {
    if (this.#recent.length < recentMax) this.#recent.push(one)
    else this.#recent[this.#recentNext] = one
    this.#recentNext = (this.#recentNext + 1) % recentMax
  }

  #route({ slot, session, messages }: Arrivals, outgoing: Map<string, Outgoing>): void {
    const { machine, rows } = this.#parts
    const row = machine.sessions.get(rows, slot, session)
    const { members, memberSlots } = this.#routes.route(session)
    let pages: { page: Page; bytes: number }[] | undefined
    for (let i = 0; i < members.length; i++) {
      if ((row.localMembers & (1 << i)) === 0) continue
      if (i > 0 && members.indexOf(members[i]!) < i) continue
      for (const route of machine.presence.routes(rows, memberSlots[i]!, members[i]!)) {
        pages ??= pagesOf(row, messages)
        for (const { page, bytes } of pages) {
          this.#add(outgoing, route.transferId, route.transferBootId, route.connId, page, bytes)
        }
      }
    }
  }

  #add(
    outgoing: Map<string, Outgoing>,
    transferId: string,
    transferBootId: number,
    connId: number,
    page: Page,
    bytes: number
  ): void {
    const id = instanceId(transferId, transferBootId)
    let one = outgoing.get(id)
    if (one === undefined) {
      one = { transferId, transferBootId, items: [], bytes: 0 }
      outgoing.set(id, one)
    }
    for (let i = one.items.length - 1; i >= 0; i--) {
      const item = one.items[i]!
      if (item.page.session !== page.session) break
      if (item.page === page) {
        item.connIds.push(connId)
        return
      }
    }
    if (one.items.length >= deliverItems || one.bytes + bytes > deliverBytes) this.#send(one)
    one.items.push({ connIds: [connId], page })
    one.bytes += bytes
  }

  #send(one: Outgoing): void {
    if (one.items.length === 0) return
    const { env } = this.#parts
    const { transferBootId, items } = one
    const sent = env.send(
      transferEndpoint(one.transferId),
      packet('DELIVER', { transferBootId, items })
    )
    env.metrics.count(sent ? 'router_deliveries_total' : 'router_deliveries_dropped_total')
    one.items = []
    one.bytes = 0
  }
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
