import type { Message, Packet, Page } from '@ringset/protocol/packets'
import type { Inbox } from '@ringset/sdk/internal/client'
import { pageBytes } from '@ringset/transfer'

/** The size limit for pages queued for a slow client. Further messages are reread later. */
const waitingBytesMax = 256 * 1024
/** The longest delay of a PONG. It is well below the time after which a PING counts as lost. */
const holdMs = 2_000

/** The next undelivered message in each conversation. Conversations are served round-robin. */
export class WaitingMessages extends Map<string, Message> {
  #waitingBytes = 0
  #held: { readonly pass: () => void; readonly untilMs: number } | undefined

  /**
   * Calls `pass` for a packet from the gateway. A PONG that announces more messages waits until the
   * client has taken the earlier ones. Otherwise the device would fetch pages that `admit` drops.
   */
  pace(received: Packet, nowMs: number, pass: () => void): void {
    if (received.kind === 'PONG' && received.payload.more && this.size > 0) {
      this.#held = { pass, untilMs: nowMs + holdMs }
    } else pass()
  }

  /** Call when messages have been taken, and at each tick. */
  resume(nowMs: number): void {
    const held = this.#held
    if (held === undefined || (this.size > 0 && nowMs < held.untilMs)) return
    this.#held = undefined
    held.pass()
  }

  /**
   * Returns the pages of a PUSH that fit into the inbox. The rest are fetched once there is room.
   */
  admit(pages: Page[], inbox: Inbox): Page[] {
    if (this.size === 0) this.#waitingBytes = 0
    if (this.#waitingBytes < waitingBytesMax) {
      for (const page of pages) this.#waitingBytes += pageBytes(page)
      return pages
    }
    const heads = pages.map(({ session, latest }) => ({ session, msgid: latest }))
    inbox.confirm([], heads)
    return []
  }
}
