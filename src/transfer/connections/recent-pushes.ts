import type { Page } from '@ringset/protocol/packets'

/** Maximum sessions tracked. Messages of other sessions are sent twice. */
const sessionsMax = 64

/** Tracks the messages pushed since a heartbeat, which its cursors do not reflect. */
export class RecentPushes {
  /** The first contiguous range of messages pushed for each session. */
  #ranges: Map<string, { readonly from: number; upTo: number }> | undefined

  add({ session, messages }: Page): void {
    this.#ranges ??= new Map()
    for (const { msgid } of messages) {
      const range = this.#ranges.get(session)
      if (range?.upTo === msgid - 1) range.upTo = msgid
      else if (range === undefined && this.#ranges.size < sessionsMax) {
        this.#ranges.set(session, { from: msgid, upTo: msgid })
      }
    }
  }

  /**
   * Trims pushed messages from a page's start only, as clients may discard anything after a gap.
   */
  omitFrom(page: Page): Page {
    const range = this.#ranges?.get(page.session)
    if (range === undefined || range.from !== page.messages[0]?.msgid) return page
    return { ...page, messages: page.messages.filter(({ msgid }) => msgid > range.upTo) }
  }
}
