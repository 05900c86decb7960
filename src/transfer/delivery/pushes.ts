import type { Metrics } from '@ringset/base'
import { Queue } from '@ringset/base/collections'
import type { ClientLinks } from '@ringset/protocol'
import {
  type LogMark,
  messageBytes,
  type Packet,
  type Page,
  packet
} from '@ringset/protocol/packets'
import type { Connection } from '../connections/connection.ts'

const messageOverheadBytes = 48

/**
 * Batches the gateway's pushes, because the cost of fan-out is mostly per packet. A *page* is a run
 * of messages of one session. The pages that a connection gets in one event-loop turn are merged,
 * in order, into PUSH packets of bounded size. A page that is sent on its own to many connections
 * is one packet object for all of them, so that `ClientListener` can reuse its encoding.
 *
 * A push to a slow connection may be dropped. `PushRetransmits` and the device's heartbeat repair
 * the loss.
 */
export class Pushes {
  /**
   * The set's log position in the last DELIVER. Each push carries it, so that a device can later
   * find out whether it has messages from log entries that the set has lost.
   */
  mark: LogMark | undefined
  readonly #links: ClientLinks
  readonly #metrics: Metrics
  readonly #maxBytes: number
  readonly #due = new Queue<Connection>()
  /**
   * Caches the packets of the last page sent by itself. Its receivers are flushed consecutively.
   */
  #page: Page | undefined
  #pushes: Packet<'PUSH'>[] = []

  constructor(links: ClientLinks, metrics: Metrics, maxBytes: number) {
    this.#links = links
    this.#metrics = metrics
    this.#maxBytes = maxBytes
  }

  add(connection: Connection, page: Page): void {
    if (connection.turnPages !== undefined) connection.turnPages.push(page)
    else {
      connection.turnPages = [page]
      this.#due.push(connection)
    }
  }

  /**
   * Sends the collected pages of one connection, because another packet must follow them. Returns
   * false if any page was dropped.
   */
  flushOne(connection: Connection): boolean {
    const pages = connection.turnPages
    if (pages === undefined) return true
    connection.turnPages = undefined
    const isAlone = pages.length === 1
    const pushes = isAlone && pages[0] === this.#page ? this.#pushes : this.pack(pages)
    if (isAlone) {
      this.#page = pages[0]
      this.#pushes = pushes
    }
    let whole = true
    for (const push of pushes) whole = this.send(connection, push) && whole
    return whole
  }

  /** Sends all pages at the end of the turn. */
  flush(): void {
    while (this.#due.size > 0) {
      const connection = this.#due.shift()!
      if (connection.phase === 'open') this.flushOne(connection)
      else connection.turnPages = undefined
    }
  }

  /** Packs the pages, in order, into packets of bounded size. */
  pack(pages: Page[]): Packet<'PUSH'>[] {
    const { mark } = this
    if (pages.length === 1 && pageBytes(pages[0]!) <= this.#maxBytes)
      return [packet('PUSH', { pages, mark })]
    const pushes: Packet<'PUSH'>[] = []
    let roomBytes = 0
    for (const page of pages) {
      const sizeBytes = pageBytes(page)
      const last = pushes.at(-1)
      if (last !== undefined && sizeBytes <= roomBytes) {
        last.payload.pages.push(page)
        roomBytes -= sizeBytes
        continue
      }
      const parts = sizeBytes > this.#maxBytes ? splitPage(page, this.#maxBytes) : [page]
      for (const part of parts) pushes.push(packet('PUSH', { pages: [part], mark }))
      roomBytes = this.#maxBytes - sizeBytes
    }
    return pushes
  }

  /** Sends a packet immediately. Returns false if it was dropped. */
  send(connection: Connection, push: Packet<'PUSH'>): boolean {
    const sent = this.#links.send(connection.connId, push)
    if (sent) {
      let messages = 0
      const { pages } = push.payload
      for (const page of pages) {
        messages += page.messages.length
        connection.recentPushes?.add(page)
      }
      this.#metrics.count('transfer_pushed_messages_total', messages)
    }
    this.#metrics.count(sent ? 'transfer_pushes_total' : 'transfer_pushes_dropped_total')
    return sent
  }
}

export function pushSizeBytes({ payload }: Packet<'PUSH'>): number {
  return payload.pages.reduce((sum, page) => sum + pageBytes(page), 0)
}

export function pageBytes({ session, messages }: Page): number {
  let bytes = session.length + 24
  for (const message of messages) bytes += messageBytes(message) + messageOverheadBytes
  return bytes
}

function splitPage(page: Page, maxBytes: number): Page[] {
  const parts: Page[] = []
  let messages: Page['messages'] = []
  let bytes = 0
  for (const message of page.messages) {
    const size = messageBytes(message) + messageOverheadBytes
    if (bytes + size > maxBytes && messages.length > 0) {
      parts.push({ ...page, messages })
      messages = []
      bytes = 0
    }
    messages.push(message)
    bytes += size
  }
  parts.push({ ...page, messages })
  return parts
}
