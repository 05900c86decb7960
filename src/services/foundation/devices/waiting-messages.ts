import type { Message, Page } from '@ringset/protocol/packets/layouts.ts'
import type { Inbox } from '@ringset/sdk/client/receiving/inbox.ts'
import { pageBytes } from '@ringset/transfer'

/** The size limit for pages queued for a slow client. Further messages are reread later. */
const waitingBytesMax = 256 * 1024

/** The next undelivered message in each conversation. Conversations are served round-robin. */
export class WaitingMessages extends Map<string, Message> {
  #waitingBytes = 0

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
