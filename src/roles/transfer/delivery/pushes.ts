import type { Metrics } from '../../../base/ports.ts'
import type { ClientLinks } from '../../../protocol/client-links.ts'
import type { Page } from '../../../protocol/packets/layouts.ts'
import { messageBytes } from '../../../protocol/packets/message-header.ts'
import { type Packet, packet } from '../../../protocol/packets/packet.ts'
import type { Connection } from '../connections/connection.ts'

const messageOverheadBytes = 48

/**
 * The pushes of one turn. All pages for one connection are merged into one PUSH (up to a size). A
 * page that goes alone to many connections is one packet object for all of them, so that it is
 * encoded once.
 */
export class Pushes {
  readonly #links: ClientLinks
  readonly #metrics: Metrics
  readonly #maxBytes: number
  #dirty: Connection[] = []
  #shared = new Map<Page, Packet<'PUSH'>[]>()

  constructor(links: ClientLinks, metrics: Metrics, maxBytes: number) {
    this.#links = links
    this.#metrics = metrics
    this.#maxBytes = maxBytes
  }

  add(connection: Connection, page: Page): void {
    if (connection.turnPages.length === 0) this.#dirty.push(connection)
    connection.turnPages.push(page)
  }

  /**
   * Sends the collected pages of one connection, because another packet must follow them. False
   * when any of them was dropped.
   */
  flushOne(connection: Connection): boolean {
    const pages = connection.turnPages
    if (pages.length === 0) return true
    const page = pages[0]!
    const pushes = (pages.length === 1 && this.#shared.get(page)) || this.pack(pages)
    if (pages.length === 1) this.#shared.set(page, pushes)
    let whole = true
    for (const push of pushes) whole = this.send(connection, push) && whole
    pages.length = 0
    return whole
  }

  /** Sends all pages at the end of the turn. */
  flush(): void {
    if (this.#dirty.length === 0) return
    const dirty = this.#dirty
    this.#dirty = []
    for (const connection of dirty) {
      if (connection.phase === 'open') this.flushOne(connection)
      else connection.turnPages.length = 0
    }
    this.#shared = new Map()
  }

  /** The pages in their order, in packets of bounded size. */
  pack(pages: readonly Page[]): Packet<'PUSH'>[] {
    const pushes: Packet<'PUSH'>[] = []
    let roomBytes = -1
    for (const page of pages) {
      const sizeBytes = pageBytes(page)
      if (sizeBytes <= roomBytes) {
        pushes.at(-1)!.payload.pages.push(page)
        roomBytes -= sizeBytes
        continue
      }
      const parts = sizeBytes > this.#maxBytes ? splitPage(page, this.#maxBytes) : [page]
      for (const part of parts) pushes.push(packet('PUSH', { pages: [part] }))
      roomBytes = this.#maxBytes - sizeBytes
    }
    return pushes
  }

  /** Sends a packet at once. False when it was dropped. */
  send(connection: Connection, push: Packet<'PUSH'>): boolean {
    const sent = this.#links.send(connection.connId, push)
    if (sent) {
      let messages = 0
      for (const page of push.payload.pages) {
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

export function pageBytes(page: Page): number {
  let bytes = page.session.length + 24
  for (const message of page.messages) bytes += messageBytes(message) + messageOverheadBytes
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
